"""Every type of remote source is fetched and rendered, with findings in the user's files."""

import json
import subprocess

import pytest

from tests.builders import deployment, pod
from tests.remote.download.builders import (
    BURSTABLE,
    GUARANTEED,
    application,
    argo_object,
    chart,
    chart_files,
    chart_spec,
    flux_kustomization,
    flux_source,
    release,
)
from tests.remote.download.servers import FLUX_TYPES, pack
from tests.usage.snapshot.builders import PEAK, snapshot

RULES = "best-effort-pod,QOS901,QOS902"
CHART_REF = "chartRef: {kind: OCIRepository, name: src}"
QUOTA = """\
apiVersion: v1
kind: ResourceQuota
metadata: {name: team, namespace: shop}
spec: {hard: {limits.memory: 8Gi}}
"""


def list_best_effort_lines(project):
    findings = project.findings(RULES, "--fetch")
    assert all("BestEffort" in message for _, message in findings), findings
    return [line for line, _ in findings]


def test_releases_share_one_download_and_later_runs_make_no_request(project, server):
    server.add_chart("web", "1.0.0", chart(resources=GUARANTEED))
    project.configure(mirrors={"https://charts.example": server.url})
    releases = "".join(release(*chart_spec("1.0.0"), name=name) for name in "abc")
    project.write({"a.yaml": flux_source("HelmRepository", "https://charts.example/") + releases})
    assert "run `qoslint fetch`" in project.findings(RULES)[0][1]
    assert server.requests == []

    first = project.run("pods", "--fetch").stdout

    assert first.count("Guaranteed") >= 3
    for options in (["--fetch"], [], ["--no-cache"]):
        assert project.run("pods", *options).stdout == first
    assert project.run("fetch").stdout == "1 remote source: 1 cached.\n"
    assert [path for path, _ in server.requests] == ["/index.yaml", "/web-1.0.0.tgz"]


def test_upgrade_of_a_downloaded_chart_advises_a_value_or_a_patch(project, server):
    server.add_chart("web", "1.0.0", chart(resources=GUARANTEED))
    server.add_chart("web", "2.0.0", chart("2.0.0", BURSTABLE))
    project.write({"a.yaml": application(server.url, "1.0.0", "chart: web")}).commit()
    project.write({"a.yaml": application(server.url, "2.0.0", "chart: web")})

    output = project.run("check", "--fetch", "--since=HEAD", "--select=QOS005").stdout

    assert "with a Helm value or, if there is none, a patch." in " ".join(output.split())


def test_a_default_is_reported_at_the_release_and_a_value_at_its_line(project, server):
    server.add_chart("web", "1.0.0", chart(resources="{limits: {memory: 100m}}"))
    values = "helm: {valuesObject: {app: {resources: {limits: {memory: 200m}}}}}"
    text = application(server.url, "1.0.0", "chart: web")
    project.write(
        {"a.yaml": text, "b.yaml": application(server.url, "1.0.0", "chart: web", values, name="b")}
    )

    assert [line for line, _ in project.findings("tiny-memory", "--fetch")] == [
        "chart: web",
        values,
    ]
    project.write({"a.yaml": f"# The cached location must move.\n{text}"})
    assert project.findings("tiny-memory")[0][0] == "chart: web"
    output = project.run("check", "--select=tiny-memory").stdout
    assert output.count("`app.resources.limits.memory`") == 1
    project.run("check", "--fix")
    assert (project.root / "a.yaml").read_text().endswith(text)


@pytest.mark.slow
def test_oci_charts_by_tag_range_and_digest(project, registry):
    old = registry.push("charts/web", "1.0.0", chart(resources=GUARANTEED))
    registry.push("charts/web", "1.1.0_b1", chart("1.1.0+b1", BURSTABLE))
    registry.push("charts/web", "2.0.0", chart("2.0.0"))
    url = f"oci://{registry.host}/charts"
    project.write(
        {
            "a.yaml": flux_source(
                "OCIRepository", f"{url}/web", f"ref: {{tag: 2.0.0, digest: '{old}'}}"
            )
            + release(CHART_REF),
            "b.yaml": flux_source("HelmRepository", url, "type: oci")
            + release(*chart_spec("1.x"), name="b"),
            "c.yaml": application(f"{registry.host}/charts", "2.0.0", "chart: web", name="c"),
            "d.yaml": application(f"{url}/web", "1.0.0", "path: .", name="d"),
        }
    )

    assert project.classes("--fetch") == {
        "a-web": "Guaranteed",
        "b-web": "Burstable",
        "c-web": "BestEffort",
        "d-web": "Guaranteed",
    }


@pytest.mark.slow
def test_a_flux_artifact_can_name_another_source(project, registry, server):
    server.add_chart("web", "1.0.0", chart())
    nested = flux_source("HelmRepository", server.url) + release(*chart_spec("1.0.0"))
    registry.push(
        "fleet", "latest", pack({"apps/a.yaml": nested, "apps/b.yaml": pod("b")}), FLUX_TYPES
    )
    source = flux_source("OCIRepository", f"oci://{registry.host}/fleet")
    project.write({"a.yaml": source + flux_kustomization("OCIRepository", "./apps")})

    assert list_best_effort_lines(project) == ["path: ./apps"] * 2


@pytest.mark.slow
def test_git_revisions(project, server):
    first = server.commit(
        "app", {"k8s/pod.yaml": pod("one"), ".gitattributes": "* export-ignore"}, "v1.0.0"
    )
    second = server.commit("app", {"k8s/pod.yaml": pod("two")}, "v1.1.0")
    third = server.commit("app", {"k8s/pod.yaml": pod("three")}, "v2.0.0")
    commits = {
        "v1.0.0": first,
        first: first,
        second[:8]: second,
        "1.*": second,
        "main": third,
        "HEAD": third,
    }
    for index, ref in enumerate(commits):
        text = application(f"{server.url}/org/app.git", ref, "path: k8s", name=f"a{index}")
        project.write({f"{index}.yaml": text})

    rows = project.run_json("fetch")["sources"]

    assert {row["requested"]: row["digest"] for row in rows} == commits
    assert project.classes().keys() == {"one", "two", "three"}
    assert set(list_best_effort_lines(project)) == {"path: k8s"}


def test_a_flux_chart_in_git_over_ssh(project, server, home, monkeypatch):
    server.commit("app", chart_files(), "v1.0.0")
    home.write({"ssh": 'for command; do :; done; eval "git ${command#git-}"'})
    monkeypatch.setenv("GIT_SSH_COMMAND", f"sh {home.root}/ssh")
    url = f"ssh://git@127.0.0.1{server.directory}/org/app.git"
    source = flux_source("GitRepository", url, "ref: {branch: main}")
    project.write({"a.yaml": source + release(*chart_spec("*", "GitRepository"))})

    assert project.classes("--fetch") == {"a-web": "BestEffort"}


def test_remote_values_files_and_git_generators(project, server):
    server.add_chart("web", "1.0.0", chart())
    server.routes["/cpu.yaml"] = b"app: {resources: {limits: {cpu: 1}}}"
    server.commit(
        "env", {"v.yaml": f"app: {{resources: {BURSTABLE}}}", "apps/x/p.yaml": pod("x")}, "v1"
    )
    git = f"repoURL: '{server.url}/org/env.git'"
    project.write(
        {
            "a.yaml": argo_object(
                "sources:",
                f"- {{{git}, ref: env}}",
                f"- repoURL: {server.url}",
                "  chart: web",
                f"  helm: {{valueFiles: [$env/v.yaml, '{server.url}/cpu.yaml']}}",
            ),
            "b.yaml": argo_object(
                f"generators: [git: {{{git}, revision: HEAD, directories: [path: apps/*]}}]",
                "template:",
                "  metadata: {name: '{{path.basename}}'}",
                "  spec: {source: {" + git + ", path: '{{path}}'}}",
                kind="ApplicationSet",
            ),
        }
    )

    assert project.classes("--fetch") == {"a-web": "Guaranteed", "x": "BestEffort"}


def test_dependencies_honor_chart_lock_and_continue_after_a_failure(project, server):
    server.add_chart("web", "1.0.0", chart())
    server.add_chart("web", "1.1.0", chart("1.1.0", GUARANTEED))
    entries = [
        {"name": "absent", "version": "3.0.0", "repository": server.url},
        {"name": "web", "version": "1.x", "repository": server.url, "alias": "front"},
    ]
    metadata = {"apiVersion": "v2", "name": "a", "version": "0.1.0", "dependencies": entries}
    lock = {"dependencies": [{**entries[1], "version": "1.0.0"}]}
    project.write(
        {"a/Chart.yaml": json.dumps(metadata, indent=1), "a/Chart.lock": json.dumps(lock)}
    )

    (_, failure), (line, _) = project.findings(RULES, "--fetch")

    assert "the repository has no chart 'absent'" in failure
    assert line == '"version": "1.x",'
    (project.root / "a/Chart.lock").unlink()
    assert project.classes("--fetch") == {"a-front": "Guaranteed"}


@pytest.mark.slow
def test_kustomize_bases_files_and_charts(project, server):
    server.add_chart("web", "1.0.0", chart())
    server.routes["/nested.yaml"] = pod("nested").encode()
    server.routes["/file.yaml"] = f"{pod('file')}---\n{pod('patched')}".encode()
    server.routes["/patch.yaml"] = pod("patched", GUARANTEED).encode()
    files = {
        "base/kustomization.yaml": f"resources: [pod.yaml, '{server.url}/nested.yaml']",
        "base/pod.yaml": pod("base"),
        "prod/kustomization.yaml": "resources: [../base]",
    }
    server.commit("app", files, "v1.0.0")
    base, file = f"- {server.url}/org/app.git//prod?ref=v1.0.0", f"- {server.url}/file.yaml"
    inflated = f"helmCharts: [{{name: web, version: 1.0.0, repo: '{server.url}', releaseName: a}}]"
    patches = f"patches: [path: '{server.url}/patch.yaml']"
    project.write(
        {"app/kustomization.yaml": "\n".join(("resources:", base, file, inflated, patches))}
    )

    assert list_best_effort_lines(project) == [base, base, file, inflated]
    assert project.classes()["patched"] == "Guaranteed"


def test_a_local_patch_of_a_remote_file_is_reported_in_the_patch(project, server):
    server.routes["/pod.yaml"] = pod("a", GUARANTEED).encode()
    project.write(
        {
            "kustomization.yaml": f"resources: ['{server.url}/pod.yaml']\npatches: [path: p.yaml]",
            "p.yaml": pod("a", "{limits: {memory: 100m}}"),
        }
    )

    [(line, _)] = project.findings("tiny-memory", "--fetch")

    assert line == "resources: {limits: {memory: 100m}}"


def test_errors_in_fetched_content_are_reported_at_the_reference(project, server):
    server.add_chart(
        "web", "1.0.0", pack({**chart_files(), "web/templates/x.yaml": '{{ fail "no" }}'})
    )
    server.commit("app", {"pod.yaml": pod("a")}, "v1")
    base = f"resources: ['{server.url}/org/app.git//typo?ref=v1']"
    project.write(
        {"a.yaml": application(server.url, "1.0.0", "chart: web"), "b/kustomization.yaml": base}
    )

    project.commit()
    [(line, message)] = project.findings(RULES, "--fetch", "a.yaml")
    assert line == "chart: web"
    assert "no (remote file templates/x.yaml:1)" in message
    [(line, message)] = project.findings(RULES, "--fetch", "b")
    assert line == base
    assert "path is missing" in message


@pytest.mark.parametrize(
    "style", ["argocd", "flux", pytest.param("oci", marks=pytest.mark.slow), "dependency"]
)
def test_an_upgrade_is_reported_on_the_version_line(project, server, request, style):
    host = (registry := request.getfixturevalue("registry")).host if style == "oci" else ""
    for version, resources in (("1.0.0", GUARANTEED), ("2.0.0", BURSTABLE)):
        publish = registry.push if style == "oci" else server.add_chart
        publish("web", version, chart(version, resources))
    text = {
        "argocd": application(server.url, "1.0.0", "chart: web"),
        "flux": flux_source("HelmRepository", server.url) + release(*chart_spec("1.0.0")),
        "oci": flux_source("OCIRepository", f"oci://{host}/web", "ref:", "  tag: 1.0.0")
        + release(CHART_REF),
        "dependency": "apiVersion: v2\nname: a\nversion: 0.1.0\ndependencies:\n"
        f"- name: web\n  repository: {server.url}\n  version: 1.0.0\n",
    }[style]
    file = "a/Chart.yaml" if style == "dependency" else "a.yaml"
    project.write({file: text}).commit().write({file: text.replace("1.0.0", "2.0.0")})
    subprocess.run(["git", "add", "-A"], cwd=project.root, check=True)

    [(line, message)] = project.findings(
        "QOS001,QOS005", "--fetch", "--staged" if style == "flux" else "--since=HEAD"
    )

    assert "2.0.0" in line
    assert "Guaranteed → Burstable" in message
    assert "Upgrade of web 1.0.0 → 2.0.0" in project.run("diff", "HEAD", "-o", "markdown").stdout


@pytest.mark.slow
def test_values_and_versions_are_located_in_patches_generators_and_parameters(project, server):
    server.add_chart("web", "1.0.0", chart(resources=GUARANTEED))
    server.add_chart("web", "2.0.0", chart("2.0.0", BURSTABLE))
    values = "app: {{resources: {{limits: {{memory: {}}}}}}}".format
    patch = release("chart: {spec: {version: 1.0.0}}", f"values: {{{values('100m')}}}")
    parameter = "helm: {parameters: [{name: app.resources.limits.memory, value: 300m}]}"
    project.write(
        {
            "flux/base.yaml": flux_source("HelmRepository", server.url)
            + release(*chart_spec("0.1.0"), f"values: {{{values('1Gi')}}}")
            + release(*chart_spec("1.0.0"), "valuesFrom: [{kind: ConfigMap, name: v}]", name="b"),
            "flux/patch.yaml": patch,
            "flux/values.yaml": f"other: 1\n{values('200m')}\n",
            "flux/kustomization.yaml": """
            resources: [base.yaml]
            patches: [path: patch.yaml]
            configMapGenerator: [{name: v, namespace: shop, files: [values.yaml]}]
            generatorOptions: {disableNameSuffixHash: true}
        """,
            "z.yaml": application(server.url, "1.0.0", "chart: web", parameter, name="z"),
        }
    ).commit()

    assert [line for line, _ in project.findings("tiny-memory", "--fetch")] == [
        f"values: {{{values('100m')}}}",
        values("200m"),
        parameter,
    ]
    project.write({"flux/patch.yaml": patch.replace("1.0.0", "2.0.0")})
    [(line, _)] = project.findings("QOS005", "--fetch", "--since=HEAD")
    assert line == "chart: {spec: {version: 2.0.0}}"


@pytest.mark.parametrize("is_literal", [False, True])
def test_pod_with_a_gpu_needs_a_patch_only_if_the_chart_has_no_value(project, server, is_literal):
    resources = "{limits: {nvidia.com/gpu: 1}}"
    files = chart_files(resources=resources)
    if is_literal:
        files["web/templates/pod.yaml"] = pod("web", resources)
    server.add_chart("web", "1.0.0", pack(files))
    project.write({"a.yaml": application(server.url, "1.0.0", "chart: web")})

    [finding] = project.run_json("check", "--fetch", "--select=QOS104")["findings"]

    assert "nvidia.com/gpu" not in finding["help"]
    assert ("patch the rendered manifest" in finding["help"]) == is_literal


@pytest.mark.parametrize("is_literal", [False, True])
def test_pod_under_a_quota_needs_a_patch_only_if_the_chart_has_no_value(
    project, server, is_literal
):
    files = chart_files()
    if is_literal:
        files["web/templates/pod.yaml"] = pod("web")
    server.add_chart("web", "1.0.0", pack(files))
    project.write({"a.yaml": application(server.url, "1.0.0", "chart: web"), "quota.yaml": QUOTA})

    report = project.run_json("check", "--fetch", "--select=QOS802", "--context=quota.yaml")

    [finding] = report["findings"]
    assert ("patch the rendered manifest" in finding["help"]) == is_literal


def test_missing_resources_name_their_key_and_no_output_shows_a_mount(project, server):
    server.add_chart("web", "1.0.0", chart())
    project.write({"a.yaml": application(server.url, "1.0.0", "chart: web")})

    assert "The Helm value to set is `app.resources`." in project.run("check", "--fetch").stdout
    for command in ("check", "facts", "clusters", "explain a-web"):
        assert "a.yaml" in str(project.run_json(*command.split()))


@pytest.mark.parametrize(("path", "severity"), [("", "error"), ("/private", "Not checked")])
def test_version_is_an_error_only_if_the_index_lacks_it(project, server, path, severity):
    server.add_chart("web", "1.0.0", chart())
    project.write({"a.yaml": application(server.url + path, "1.0.1", "chart: web")})

    output = project.run("check", "--fetch").stdout

    assert output.startswith(severity)
    assert "--fetch" not in output


def test_build_revision_looks_like_a_commit(project):
    is_commit = 'regexMatch "^[0-9a-f]{40}$" .Values.r | and (trimAll "0" .Values.r)'
    parameter = "helm: {parameters: [{name: r, value: $ARGOCD_APP_REVISION, forceString: true}]}"
    project.write(
        {
            **chart_files(),
            "web/templates/extra.yaml": f"{{{{ if {is_commit} }}}}\n{pod('extra')}{{{{ end }}}}",
            "a.yaml": application("https://example.com/a", "HEAD", "path: web", parameter),
        }
    )
    assert "extra" in project.classes()


def test_resize_overrides_the_values_files_of_a_fetched_chart(project, server):
    files = chart_files() | {"web/small.yaml": "app: {resources: {requests: {memory: 100Mi}}}"}
    files["web/templates/pod.yaml"] = deployment("a", "{{ toJson .Values.app.resources }}")
    server.add_chart("web", "1.0.0", pack(files))
    app = application(server.url, "1.0.0", "chart: web", "helm: {valueFiles: [small.yaml]}")
    project.write({"a.yaml": app, "qoslint-snapshot.yaml": snapshot({"shop/a": PEAK})})

    diff = project.run("check", "--fetch", "--fix", "--unsafe-fixes", "--dry-run").stdout

    assert "valuesObject: {app: {resources: {requests: {memory: 464Mi}}}}" in diff
