"""The default report spends its lines on what an owner would act on."""

import json
import subprocess

import pytest

from tests.cli.test_default_report import list_entries, stage
from tests.renderers.helm.builders import POD, chart
from tests.scenarios.checks.builders import EQUAL, app

HOOK = """
apiVersion: batch/v1
kind: Job
metadata: {name: seed, annotations: {argocd.argoproj.io/hook: PreSync}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: seed, image: seed}]}}}
"""
APPLICATION = """
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: shop, namespace: argocd}
spec:
  destination: {name: harbour, namespace: shop}
  source: {repoURL: "https://git.example/fleet.git", path: apps}
"""
DEPLOYED = {"argo.yaml": APPLICATION, "apps/api.yaml": app(EQUAL, name="api")}
NODE = "name: pool, capacity: {cpu: 4, memory: 8Gi}"


def list_findings(qoslint, *arguments):
    findings = json.loads(qoslint("check", "-o", "json", *arguments).stdout)["findings"]
    return sorted((item["rule"], item["severity"]) for item in findings)


def test_a_full_run_counts_its_notes(qoslint, repository):
    repository.write({"seed.yaml": HOOK})
    output = qoslint("check").stdout
    assert output.startswith("Not shown: 1 note (QOS103 best-effort-pod).\n")
    assert "seed" not in output
    assert list_findings(qoslint) == [("QOS103", "note")]
    assert "seed" in qoslint("check", "-o", "concise").stdout


@pytest.mark.parametrize(
    ("config", "arguments"),
    [
        ("{}", ["-v"]),
        ("{}", ["--fail-on=note"]),
        ("{}", ["--select=QOS103"]),
        ("rules: {severity: {QOS103: note}}", []),
        ("rules: {extend: [QOS103]}", []),
    ],
)
def test_a_note_that_the_user_asks_for_is_printed(qoslint, repository, config, arguments):
    repository.write({"seed.yaml": HOOK, ".qoslint.yaml": config})
    output = qoslint("check", *arguments).stdout
    assert "note QOS103" in output
    assert "Not shown" not in output


def test_a_note_about_an_expectation_is_printed(qoslint, repository):
    annotation = "annotations: {qoslint.dev/expect-qos: Guaranteed}"
    repository.write(
        {"web.yaml": app("{limits: {cpu: '${CPU}', memory: 1Gi}}", metadata=annotation)}
    )
    assert "note QOS101" in qoslint("check").stdout


def test_a_change_prints_its_notes(qoslint, repository):
    repository.write({"seed.yaml": HOOK})
    subprocess.run(["git", "init", "-q"], cwd=repository.root, check=True)
    stage(repository)
    assert "note QOS103" in qoslint("check", "--staged").stdout


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ("", [("QOS409", "note")]),
        ("maxPods: 31", [("QOS409", "note")]),
        ("kubelet: {podPidsLimit: 900}", [("QOS409", "note"), ("QOS605", "note")]),
        ("kubelet: {kubeReserved: {cpu: 100m}}", [("QOS409", "note"), ("QOS605", "warning")]),
        ("kubeletConfig: kubelet.yaml", [("QOS409", "warning"), ("QOS605", "warning")]),
    ],
)
def test_a_kubelet_setting_that_nobody_stated_is_a_note(qoslint, repository, fields, expected):
    database = app(EQUAL, spec="terminationGracePeriodSeconds: 60")
    files = {"db.yaml": database.replace("Deployment", "StatefulSet")}
    if "kubeletConfig" in fields:
        files["kubelet.yaml"] = (
            "{apiVersion: kubelet.config.k8s.io/v1beta1, kind: KubeletConfiguration, maxPods: 31}"
        )
    repository.write(files | {".qoslint.yaml": f"nodes: [{{{NODE}, {fields}}}]"})
    assert sorted(set(list_findings(qoslint))) == expected


@pytest.mark.parametrize(
    "kubelet", ["evictionHard: {nodefs.available: 10%}", "evictionHard: {memory.available: 1Gi}"]
)
def test_a_stated_kubelet_setting_still_fails(qoslint, repository, kubelet):
    config = f"nodes: [{{{NODE}, kubelet: {{{kubelet}}}}}]"
    repository.write({"web.yaml": app(EQUAL), ".qoslint.yaml": config})
    assert "error" in dict(list_findings(qoslint)).values()


def require_pool(pool):
    term = f"{{matchExpressions: [{{key: duty, operator: In, values: [{pool}]}}]}}"
    required = f"requiredDuringSchedulingIgnoredDuringExecution: {{nodeSelectorTerms: [{term}]}}"
    return f"affinity: {{nodeAffinity: {{{required}}}}}"


@pytest.mark.parametrize(
    "select", ["nodeSelector: {{duty: {}}}".format, require_pool, "priorityClassName: {}".format]
)
def test_warnings_with_one_cause_share_an_entry(qoslint, repository, select):
    files = {f"a{n:02}.yaml": app(EQUAL, spec=select("crawl"), name=f"a{n}") for n in range(18)}
    files["z.yaml"] = app(EQUAL, spec=select("typo"), name="z")
    repository.write(files | {".qoslint.yaml": f"nodes: [{{{NODE}, labels: {{duty: web}}}}]"})

    output = qoslint("check").stdout

    assert list_entries(output) == ["a00.yaml", "z.yaml"]
    assert "To see" not in output
    assert len(list_findings(qoslint)) == 19


def test_a_rejected_object_has_one_entry_unless_it_is_an_error(qoslint, repository):
    broken = app(EQUAL, spec="restartPolicy: Never").replace("name: app", "name: Main_1")
    files = {"a.yaml": broken, "b.yaml": broken.replace("name: web", "name: cart")}
    repository.write(files | DEPLOYED)

    output = qoslint("check").stdout

    assert list_entries(output) == ["a.yaml", "b.yaml"]
    assert "To see 2 more" in output
    assert qoslint("check", "a.yaml").stdout.count("error QOS213") == 2


UNSIZED = POD.replace("{{ toJson .Values.server.resources }}", "{}")
BLOCK = "server: {}\nresources: {requests: {memory: 1Gi}}"


@pytest.mark.slow
def test_a_helm_test_comes_after_the_workloads(qoslint, repository):
    test = UNSIZED.replace('-{{ .Chart.Name }}"', '_Test", annotations: {helm.sh/hook: test}')
    files = chart(template=UNSIZED, values="server: {}") | {"web/templates/a.yaml": test}
    repository.write(files | DEPLOYED)
    output = qoslint("check").stdout
    assert output.index("QOS103") < output.index("QOS213")


@pytest.mark.slow
def test_an_unread_block_explains_the_best_effort_pod_of_its_template(qoslint, repository):
    repository.write(chart(template=UNSIZED, values=BLOCK))
    assert list_findings(qoslint) == [("QOS711", "warning")]
    assert "Pod default/web-web is BestEffort" in qoslint("check").stdout
    assert list_findings(qoslint, "--select=QOS103") == [("QOS103", "warning")]

    repository.write({"web/templates/pod.yaml": POD.replace("server.resources", "resources")})
    assert list_findings(qoslint) == []


@pytest.mark.slow
def test_a_baseline_with_the_explained_pod_is_not_outdated(qoslint, repository):
    config = "baseline: baseline.json"
    repository.write(chart(template=UNSIZED, values="server: {}"))
    qoslint("check", "--write-baseline=baseline.json")
    repository.write({"web/values.yaml": BLOCK, ".qoslint.yaml": config})
    output = qoslint("check", "-v").stdout
    assert "1 by baseline" in output
    assert "no longer" not in output


@pytest.mark.slow
def test_an_unread_block_explains_neither_of_two_pods_of_a_template(qoslint, repository):
    twin = UNSIZED.replace("{{ .Chart.Name }}", "twin")
    repository.write(chart(template=f"{UNSIZED}---\n{twin}", values=BLOCK))
    assert "QOS103" in dict(list_findings(qoslint))


def test_the_row_without_a_cluster_says_how_to_select_it(qoslint, repository):
    repository.write(DEPLOYED | {"tools/wiki.yaml": app(EQUAL, name="wiki")})
    assert "To select them, use `--cluster standalone`." in qoslint("check").stdout
    pods = qoslint("pods", "--cluster", "standalone").stdout
    assert "wiki" in pods
    assert "api" not in pods


@pytest.mark.slow
def test_explain_counts_the_many_workloads_that_share_a_value(qoslint, repository):
    pods = (POD.replace("{{ .Chart.Name }}", f"unit{number}") for number in range(9))
    values = "server: {resources: {requests: {memory: 1Gi}, limits: {memory: 2Gi}}}"
    repository.write(chart(template="---\n".join(pods), values=values))
    output = " ".join(qoslint("explain", "web-unit0").stdout.split())
    assert "This also changes 8 other workloads, such as" in output
    assert "unit8" not in output
