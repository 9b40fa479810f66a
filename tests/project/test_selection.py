"""What PATH and a change select, and what they leave unloaded."""

import json
import os

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from tests.project import builders
from tests.remote.download.builders import chart_files
from tests.scenarios.inputs.builders import (
    LIMITS,
    RELEASE_FROM_GIT,
    URL,
    app,
    chart,
    flux,
    sized_pod,
)
from tests.scenarios.operators.builders import make, make_prometheus_operator

pytestmark = pytest.mark.slow


def overlay(directory, text):
    return {f"{directory}/kustomization.yaml": "resources: [a.yaml]", f"{directory}/a.yaml": text}


@pytest.fixture
def check(repository, monkeypatch):
    monkeypatch.chdir(repository.root)
    return lambda *arguments: CliRunner().invoke(
        cli, ["check", *arguments], standalone_mode=False, catch_exceptions=False
    )


@pytest.mark.parametrize(
    ("path", "names"),
    [("apps/db", "db"), ("apps/db/a.yaml", "db"), ("apps/web", "web"), ("clusters", "db web")],
)
def test_path_selects_a_part_of_a_build(repository, check, path, names):
    files = {"clusters/prod/a.yaml": flux("apps", "apps"), **chart(sized_pod("web"))}
    repository.write(
        files | overlay("apps/db", sized_pod("db")) | overlay("apps/web", RELEASE_FROM_GIT)
    ).commit()
    pods = json.loads(check(path, "-o", "json").stdout)["pods"]
    assert " ".join(item["name"] for item in pods) == names
    assert "Not checked" not in check(path).stdout


@pytest.mark.parametrize("file", ["kustomization.yaml", "app.env"])
def test_input_of_a_generator_selects_what_its_kustomization_includes(repository, check, file):
    files = overlay("apps/db", sized_pod("db")) | overlay("apps/web", sized_pod("web"))
    files["apps/kustomization.yaml"] = "resources: [db, web]"
    files["apps/db/kustomization.yaml"] += "\nconfigMapGenerator: [{name: db, envs: [app.env]}]"
    repository.write(files | {"apps/db/app.env": "A=1"}).commit()
    pods = json.loads(check(f"apps/db/{file}", "-o", "json").stdout)["pods"]
    assert [item["name"] for item in pods] == ["db"]


def test_change_selects_a_part_of_a_build(repository, check):
    files = overlay("apps/db", sized_pod("db").replace("shop", "bank")) | overlay(
        "apps/web", sized_pod("web")
    )
    repository.write(files | {"apps/kustomization.yaml": "resources: [db, web]"}).commit()
    repository.write({"apps/web/a.yaml": sized_pod("web", "1Gi")})
    pods = json.loads(check("--since=HEAD", "-o", "json").stdout)["pods"]
    assert [item["name"] for item in pods] == ["web"]


def test_paths_select_plain_manifests_and_a_build_of_another_cluster(repository, check):
    config = json.dumps({"clusters": [{"name": name, "paths": [name]} for name in "abc"]})
    files = {
        ".qoslint.yaml": config,
        "a/pod.yaml": sized_pod("db"),
        "c/pod.yaml": sized_pod("other"),
    }
    repository.write(files | overlay("b", sized_pod("web"))).commit()
    pods = json.loads(check("a", "b", "-o", "json").stdout)["pods"]
    assert [item["name"] for item in pods] == ["db", "web"]


@pytest.mark.parametrize("selection", ["web", "--since=HEAD"])
def test_unrelated_target_is_not_rendered(repository, check, selection):
    other = overlay("other", sized_pod("other").replace("shop", "bank"))
    repository.write(
        overlay("web", sized_pod("web", "1Gi")) | overlay("platform", LIMITS) | other
    ).commit()
    repository.write({"web/a.yaml": sized_pod("web")})
    result = check(selection, "--debug")
    assert "QOS203" in result.stdout
    assert "skipped other" in result.stderr
    assert "cache miss for other" not in result.stderr
    assert "cache miss for platform" in result.stderr


CHARTS = chart_files(name="web") | chart_files(name="api")
QUOTA = """
    apiVersion: v1
    kind: ResourceQuota
    metadata: {name: pods, namespace: default}
    spec: {hard: {pods: 1}}
    """


@pytest.mark.parametrize("selection", ["web", "--since=HEAD"])
def test_other_charts_of_a_collection_are_not_rendered(repository, check, selection):
    repository.write(CHARTS).commit()
    repository.write(chart_files(name="web", resources="{requests: {memory: 1Gi}}"))
    result = check(selection, "--debug")
    assert "1 pod: 1 Burstable" in result.stdout
    assert "skipped api" in result.stderr


@pytest.mark.parametrize("files", [{"quota.yaml": QUOTA}, overlay("platform", QUOTA)])
def test_charts_of_a_collection_share_a_quota(repository, check, files):
    pods = {
        f"{name}/templates/pod.yaml": sized_pod(name).replace("shop", "default")
        for name in ("web", "api")
    }
    repository.write(CHARTS | pods | files).commit()
    assert "QOS803" in check("web", "--no-cache").stdout
    repository.write({"web/templates/pod.yaml": sized_pod("web", "1Gi").replace("shop", "default")})
    assert "2 pods" in check("--since=HEAD", "--no-cache").stdout


@pytest.mark.parametrize("owner", ["web", "api"])
@pytest.mark.parametrize("namespace", ["", ", namespace: default"])
def test_quota_of_one_chart_does_not_load_the_other_charts(repository, check, owner, namespace):
    quota = QUOTA.replace(", namespace: default", namespace)
    repository.write(CHARTS | {f"{owner}/templates/quota.yaml": quota}).commit()
    assert "QOS803" not in check().stdout, "the quota does not count the pod of the other chart"
    repository.write(chart_files(name="web", resources="{requests: {memory: 1Gi}}"))
    assert "1 pod: 1 Burstable" in check("--since=HEAD").stdout
    assert "skipped api" in check("--since=HEAD", "--no-cache", "--debug").stderr


def test_quota_of_a_chart_counts_other_charts_in_the_namespace_that_it_names(repository, check):
    pods = {f"{name}/templates/pod.yaml": sized_pod(name) for name in ("web", "api")}
    quota = chart_files(name="db") | {"db/templates/quota.yaml": QUOTA.replace("default", "shop")}
    repository.write(CHARTS | pods | quota).commit()
    assert "QOS803" in check().stdout
    assert "QOS803" in check("web").stdout
    assert "QOS803" in check("web", "--no-cache").stdout


@pytest.mark.parametrize(("chart_name", "is_reported"), [("web", True), ("api", False)])
def test_autoscaler_stays_in_its_chart(repository, check, chart_name, is_reported):
    autoscaler = """
        apiVersion: autoscaling.k8s.io/v1
        kind: VerticalPodAutoscaler
        metadata: {name: web}
        spec: {targetRef: {kind: Pod, name: web-web}}
        """
    repository.write(CHARTS | {f"{chart_name}/templates/vpa.yaml": autoscaler}).commit()
    assert ("QOS806" in check().stdout) is is_reported
    assert ("QOS806" in check("web").stdout) is is_reported


WEBHOOK = """
    apiVersion: admissionregistration.k8s.io/v1
    kind: MutatingWebhookConfiguration
    metadata: {name: inject, namespace: stray}
    webhooks:
      - name: inject.example.com
        rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
    """


def test_webhook_stays_in_its_chart(repository, check):
    repository.write(CHARTS | {"api/templates/webhook.yaml": WEBHOOK}).commit()
    assert "skipped api" in check("web", "--debug").stderr
    lines = [line for line in check("-v").stdout.splitlines() if "inject" in line]
    assert lines
    assert "inject" not in check("web", "-v").stdout
    assert all("web-web" not in line and "2 " not in line for line in lines)


@pytest.mark.parametrize(("group", "is_loaded"), [('""', True), ("example.com", False)])
def test_webhook_is_loaded_if_it_sees_pods(repository, check, group, is_loaded):
    webhook = WEBHOOK.replace('[""]', f"[{group}]")
    repository.write(overlay("web", sized_pod("web")) | overlay("platform", webhook)).commit()
    assert ("inject" in check("-v").stdout) is is_loaded  # This caches the exact summary.
    result = check("web", "-v", "--debug")
    assert ("inject" in result.stdout) is is_loaded
    assert ("skipped platform" not in result.stderr) is is_loaded


@pytest.mark.parametrize(("path", "is_loaded"), [("web", False), ("metrics", True)])
def test_operator_settings_are_loaded_for_its_pods(repository, check, path, is_loaded):
    operator = make_prometheus_operator("--config-reloader-memory-request=77Mi")
    repository.write(
        overlay("operator", operator.replace("shop", "operators"))
        | overlay("web", sized_pod("web").replace("shop", "bank"))
        | overlay("metrics", make("Prometheus", "{}"))
    ).commit()
    assert ("skipped operator" not in check(path, "--debug").stderr) is is_loaded


PRIORITY_CLASS = builders.dump_object("scheduling.k8s.io/v1", "PriorityClass", "batch", "", value=5)
TEMPLATE = "template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: i}], %s}}"


def serve(fields="", replicas=1):
    selector = "selector: {matchLabels: {a: b}}"
    return overlay(
        "web", make("Deployment", f"{{replicas: {replicas}, {selector}, {TEMPLATE % fields}}}")
    )


def preempt():
    job = make("Job", "{%s}" % (TEMPLATE % "restartPolicy: Never, priorityClassName: batch"))
    return overlay("classes", PRIORITY_CLASS) | overlay("jobs", job.replace("shop", "jobs"))


@pytest.mark.parametrize(
    ("base", "is_new"),
    [
        (serve("priorityClassName: batch"), True),
        (serve(replicas=0), True),
        (serve("initContainers: [{name: c, image: rejected}]"), True),
        (serve("hostname: web"), False),
    ],
)
def test_change_that_exposes_a_workload_to_a_job(repository, check, base, is_new):
    repository.write(preempt() | base).commit()
    check()
    repository.write(serve())
    result = check("--since=HEAD", "--debug")
    assert ("QOS308" in result.stdout) is is_new
    assert ("skipped jobs" not in result.stderr) is is_new


@pytest.mark.parametrize(("path", "is_reported"), [("classes", True), ("web", False)])
def test_preempting_job_is_loaded_for_its_class(repository, check, path, is_reported):
    repository.write(preempt() | serve()).commit()
    result = check(path, "--debug")
    assert ("QOS308" in result.stdout) is is_reported
    assert ("skipped jobs" not in result.stderr) is is_reported


@pytest.mark.parametrize(("text", "is_context"), [(LIMITS, True), (sized_pod("x"), False)])
def test_broken_file_outside_the_selection(repository, check, text, is_context):
    repository.write(
        {"web/a.yaml": sized_pod("web"), "other/a.yaml": text.replace("spec:", "spec: [")}
    ).commit()
    result = check("web")
    assert result.return_value == 0
    assert ("other/a.yaml" in result.stdout) is is_context
    assert check("web", "--require-complete").return_value == int(is_context)
    assert check("web", "--require-complete", "--isolated").return_value == 0


@pytest.mark.parametrize(("variant", "status"), [("prod", 1), ("dev", 0)])
def test_broken_context_matters_only_in_its_variant(repository, check, variant, status):
    files = {f"web/{name}/a.yaml": sized_pod("web") for name in ("dev", "prod")}
    files[f"platform/{variant}/a.yaml"] = LIMITS.replace("spec:", "spec: [")
    repository.write(files).commit()
    assert check("web/prod", "--require-complete").return_value == status


def test_any_user_of_a_quota_selects_its_finding(repository, check):
    quota = "{apiVersion: v1, kind: ResourceQuota, metadata: {name: q, namespace: shop}, spec: %s}"
    files = {"quota.yaml": quota % "{hard: {limits.memory: 2Gi}}"}
    repository.write(
        files | overlay("big", sized_pod("big")) | overlay("small", sized_pod("small", "1Gi"))
    ).commit()
    assert "QOS803" in check("small").stdout


def test_rival_definition_does_not_exempt_a_change(repository, check):
    repository.write({"platform/limits.yaml": LIMITS}).commit()
    repository.write(
        {"web/a.yaml": sized_pod("web"), "decoy/limits.yaml": LIMITS.replace("1Gi", "9Gi")}
    )
    assert "QOS216" in check().stdout
    assert "error QOS203" in check("--since=HEAD").stdout


def test_program_in_the_repository_renders_no_revision(repository, check, monkeypatch):
    marker = repository.root / "ran"
    repository.write({**chart(sized_pod("web")), "bin/helm": f"#!/bin/sh\n: > {marker}\n"})
    (repository.root / "bin/helm").chmod(0o755)
    repository.commit().write(chart(sized_pod("new")))
    monkeypatch.setenv("QOSLINT_RENDERER_PATH", os.fspath(repository.root / "bin"))
    monkeypatch.setenv("QOSLINT_CONFINEMENT", "off")
    assert check("--since=HEAD").return_value == 0
    assert not marker.exists()


@pytest.mark.parametrize(
    ("files", "status"),
    [
        (chart("{{ end }}"), 1),
        (chart(sized_pod("x")) | {"chart/values.yaml": "a: [b"}, 1),
        (chart('{{ include "generated" . }}'), 0),
        ({"k/kustomization.yaml": "resources: [gone.yaml]"}, 0),
        ({"prod/kustomization.yaml": "resources: [gone.yaml]"}, 1),
        ({"k/kustomization.yaml": "patches: [{path: p.yaml}]", "k/p.yaml": "a: [b"}, 1),
        ({"k/kustomization.yaml": "patches: [{path: p.yaml}]", "k/p.yaml": sized_pod("x")}, 0),
        (
            {"prod/kustomization.yaml": "patches: [{path: p.yaml}]", "prod/p.yaml": sized_pod("x")},
            1,
        ),
    ],
)
def test_standalone_failure_is_an_error_if_plainly_broken_or_named(
    repository, check, files, status
):
    repository.write(overlay("web", sized_pod("web")) | files).commit()
    assert check().return_value == status
    assert check(min(files).partition("/")[0]).return_value == 1


THIS_REPOSITORY = {".qoslint.yaml": f'remotes: {{"{URL}": .}}'}
BROKEN_ROOT = {
    "root.yaml": app("root", "argo"),
    "argo/kustomization.yaml": """
        resources: [web.yaml, gone.yaml]
        patches: [{target: {name: web}, patch: '[{op: remove, path: /spec/destination}]'}]
        """,
    "argo/web.yaml": app("web", "web"),
}


@pytest.mark.parametrize(
    "files", [overlay("web", sized_pod("web")), {"web/a.yaml": sized_pod("web")}]
)
def test_edit_of_a_withheld_target_is_a_gap(repository, check, files):
    repository.write(THIS_REPOSITORY | BROKEN_ROOT | files).commit()
    repository.write({"README.md": "Unrelated."})
    assert check("--since=HEAD", "--require-complete").return_value == 0

    repository.write({"web/a.yaml": sized_pod("web", "1Gi")})
    result = check("--since=HEAD", "--require-complete")
    assert "argocd/web (part of a chart or kustomization that does not render)" in result.stdout
    assert result.return_value == 1


def test_withheld_target_points_at_the_failure(repository, check):
    repository.write(THIS_REPOSITORY | BROKEN_ROOT | overlay("web", sized_pod("web"))).commit()
    assert "To see what to fix, run `qoslint check root.yaml`" in check("web").stdout
    assert "gone.yaml does not exist" in check("root.yaml").stdout
    repository.write({"argo/kustomization.yaml": "resources: [web.yaml]"})
    assert check("web", "--require-complete").return_value == 0


def test_broken_deployer_may_affect_a_standalone_target(repository, check):
    files = {"root.yaml": app("root", "chart"), **chart(app("web", "web") + "{{ end }}")}
    repository.write(THIS_REPOSITORY | files | overlay("web", sized_pod("web"))).commit()
    result = check("web", "--require-complete")
    assert "may affect the selected pods" in result.stdout
    assert result.return_value == 1


def test_missing_directory_is_not_context(repository, check):
    files = {"web.yaml": app("web", "web"), "gone.yaml": app("gone", "gone")}
    repository.write(THIS_REPOSITORY | files | overlay("web", sized_pod("web"))).commit()
    assert "error QOS901" in check().stdout
    assert "QOS901" not in check("web").stdout


@pytest.mark.parametrize("deleted", ["chart/prod.yaml", "chart/Chart.yaml"])
def test_deleting_an_input_of_an_application_is_an_error(repository, check, deleted):
    files = {
        "web.yaml": app("web", "chart", source="helm: {valueFiles: [prod.yaml]}"),
        "chart/prod.yaml": "a: 1",
    }
    repository.write(THIS_REPOSITORY | files | chart(sized_pod("web"))).commit()
    (repository.root / deleted).unlink()
    assert "error QOS901" in check().stdout
    result = check("--since=HEAD")
    assert "error QOS010 Application argocd/web still needs chart" in result.stdout
    assert "Not checked" not in result.stdout  # the finding stands for the gap
    gaps = json.loads(check("--since=HEAD", "-o", "json").stdout)["coverage"]["unchecked"]
    assert ["Application argocd/web"] in [gap["names"] for gap in gaps]


def test_change_without_workloads_says_so(repository, check):
    repository.write(
        overlay("web", sized_pod("web")) | overlay("platform", PRIORITY_CLASS)
    ).commit()
    repository.write({"README.md": "Unrelated."})
    result = check("--since=HEAD", "--debug")
    assert "the change affects no selected workload" in result.stdout
    assert "skipped platform" in result.stderr


SUPPRESSION = "# qoslint: ignore[QOS103]\n"
VALUES = builders.list_applications({"web": "1Gi"})


@pytest.mark.parametrize(
    ("old", "new", "names"),
    [
        (VALUES, VALUES.replace("1Gi", "'1Gi'"), ["web"]),
        (SUPPRESSION + VALUES, VALUES, ["web"]),
        (VALUES, SUPPRESSION + VALUES, ["web"]),
        (f"# Old.\n{VALUES}{SUPPRESSION}", f"# New.\n{VALUES}{SUPPRESSION}", []),
    ],
    ids=["quotes", "removed suppression", "added suppression", "other comment"],
)
def test_equal_values_select_a_release_if_a_finding_may_differ(repository, check, old, new, names):
    files = {"root.yaml": app("root", "charts/apps"), "charts/apps/values.yaml": old}
    repository.write(THIS_REPOSITORY | builders.APP_OF_APPS | builders.chart("charts/web") | files)
    repository.commit().write({"charts/apps/values.yaml": new})
    pods = json.loads(check("--since=HEAD", "-o", "json").stdout)["pods"]
    assert [item["name"] for item in pods] == names


DEPLOYED_POD = {"argo/web.yaml": app("web", "web", "name: prod"), "web/a.yaml": sized_pod("web")}


def test_standalone_context_is_loaded_for_a_cluster(repository, check):
    repository.write(THIS_REPOSITORY | DEPLOYED_POD | {"limits.yaml": LIMITS}).commit()
    assert "QOS216" in check("--cluster=prod").stdout


def test_named_context_is_loaded_from_another_variant(repository, check):
    files = {"web/prod/a.yaml": sized_pod("web"), "web/dev/a.yaml": sized_pod("web")}
    repository.write(files | overlay("platform/dev", WEBHOOK)).commit()
    assert "inject" in check("web/prod", "--context=platform/dev", "-v").stdout


def test_path_selects_what_a_cached_hub_deploys_to_the_cluster(repository, check):
    edge = builders.application("web", "web").replace("in-cluster", "edge")
    files = {"root.yaml": builders.application("root", "apps"), ".qoslint.yaml": "{}"}
    repository.write(files | overlay("apps", edge) | overlay("web", sized_pod("web"))).commit()
    check()
    pods = json.loads(check("apps/kustomization.yaml", "--cluster=edge", "-o", "json").stdout)[
        "pods"
    ]
    assert [item["name"] for item in pods] == ["web"]
