"""The summary has one outcome for each request that does not fit its usage."""

import re

import pytest

from qoslint.cli.streams import wrap_for_stderr
from tests.builders import deployment
from tests.fixing.builders import REMOTES, argo_application, autoscaler, env
from tests.usage.snapshot.builders import HISTORY, KILL, PEAK, memory, snapshot

LINKERD = "labels: {app: a}, annotations: {linkerd.io/inject: enabled}}"
INIT = f"      initContainers: [{{name: app, image: a, resources: {memory(2000)}}}]\n"


def list_held_back(output):
    return re.findall(r"(?m)^Held back, because (.*):\n((?:  .*\n)+)", output)


@pytest.mark.parametrize(
    ("text", "usage", "reason"),
    [
        (deployment("web", memory(60)), {**PEAK, "memory": "10Mi"}, "the saving is small"),
        (deployment("web", memory(2000, 2000)), {**PEAK, **KILL}, "it was OOM-killed"),
        (deployment("web", f"{memory(100)} # qoslint: ignore[QOS412] ok"), PEAK, "is suppressed"),
        (deployment().replace("name: app", "name: main") + INIT, PEAK, "an init container"),
        (deployment("web", "{requests: {memory: '${MEMORY}'}}"), PEAK, "limits are unknown"),
    ],
)
def test_request_without_a_finding_is_listed(resize, text, usage, reason):
    changed, output = resize({"web.yaml": text}, {"shop/web": usage}, "--downsize")
    ((heading, lines),) = list_held_back(output)
    assert not changed
    assert reason in heading
    assert lines.startswith("  Deployment shop/web")


def test_indented_prose_wraps_on_a_terminal(monkeypatch):
    monkeypatch.setenv("COLUMNS", "30")
    monkeypatch.setattr("sys.stderr.isatty", lambda: True)
    line = "  Deployment shop/web [app]: memory in prod"
    assert wrap_for_stderr(line) == ["  Deployment shop/web [app]:", "    memory in prod"]


def test_usage_of_two_workloads_with_one_name_is_listed(resize):
    files = {"a/web.yaml": deployment("web", memory(100)), "b/web.yaml": deployment()}
    changed, output = resize(files, {"shop/web": PEAK})
    assert not changed
    assert "its usage matches several workloads" in output


def test_fitting_request_is_not_listed(resize):
    _, output = resize(
        {"web.yaml": deployment("web", memory(500))}, {"shop/web": PEAK}, "--downsize"
    )
    assert output == "0 containers resized in 0 files.\n"


def test_other_cluster_is_not_listed(resize):
    files = {
        "envs/prod/web.yaml": deployment("web", memory(500)),
        "envs/dev/api.yaml": deployment("api", memory(2000)),
    }
    usage = {"shop/web": PEAK, "shop/api": {**PEAK, **KILL}}
    assert "shop/api" in resize(files, usage, "--downsize")[1]
    assert "shop/api" not in resize(files, usage, "--downsize", "--cluster=prod")[1]


@pytest.mark.parametrize(
    ("text", "usage", "note"),
    [
        (deployment("web", memory(1000, 1000)), {**PEAK, **KILL}, None),
        (deployment("web", memory(2000)) + env("-Xmx512m"), PEAK, "its declared heap must fit"),
        (deployment("web", memory(100, 420)) + autoscaler("memory"), PEAK, "autoscaler's"),
    ],
)
def test_resized_request_is_not_also_held_back(resize, text, usage, note):
    changed, output = resize({"web.yaml": text}, {"shop/web": usage}, "--downsize")
    assert changed
    assert not list_held_back(output)
    notes = re.findall(r"(?m)^\(1\) Differs from the recommended size, because .*", output)
    assert [note in line for line in notes] == ([True] if note else [])


def test_total_counts_the_minimum_of_an_autoscaler(resize):
    scaler = autoscaler("cpu").replace('"metrics"', '"minReplicas": 3, "metrics"')
    _, output = resize({"web.yaml": deployment("web", memory(364)) + scaler}, {"shop/web": PEAK})
    assert "memory +300Mi" in output


def test_unknown_sidecar_does_not_hide_a_container(resize):
    resources = "{requests: {cpu: 1, memory: %dMi}, limits: {cpu: 1, memory: %dMi}}"
    text = deployment("web", resources % (420, 420)).replace("labels: {app: a}}", LINKERD)
    changed, output = resize(
        {"web.yaml": text}, {"shop/web": {**PEAK, "cpu": "100m"}}, "--downsize"
    )
    assert changed == {"web.yaml": text.replace("420Mi", "528Mi")}
    assert "memory +108Mi" in output
    assert "cpu has a request of 1000m and a limit of 1000m." in output
    assert "The 95th percentile of its usage is 100m." in output


@pytest.mark.parametrize(("usage", "label"), [(HISTORY, "p95"), ({"sample": True}, "sample")])
def test_cpu_is_not_called_a_peak(resize, usage, label):
    _, output = resize({"web.yaml": deployment()}, {"shop/web": {"cpu": "100m", **usage}})
    assert f"100m {label}" in output


@pytest.mark.parametrize("amount", ["10m", "2"])
@pytest.mark.parametrize(("usage", "is_labeled"), [(HISTORY, True), ({"sample": True}, False)])
def test_findings_label_the_cpu_percentile(repository, qoslint, amount, usage, is_labeled):
    files = {
        "web.yaml": deployment("web", f"{{requests: {{cpu: {amount}}}}}"),
        "qoslint-snapshot.yaml": snapshot({"shop/web": {"cpu": "100m", **usage}}),
    }
    repository.write(files)
    output = qoslint("check", "--select=QOS414,QOS415", "-o", "json").stdout
    assert "100m" in output
    assert ("100m (p95)" in output) == is_labeled


def test_request_within_the_configured_utilization_is_not_listed(resize):
    files = {
        ".qoslint.yaml": "rules: {options: {QOS413: {min-utilization: 10}}}",
        "web.yaml": deployment("web", memory(2000)),
    }
    _, output = resize(files, {"shop/web": PEAK}, "--downsize")
    assert output == "0 containers resized in 0 files.\n"


def test_unused_copy_of_a_deployed_workload_says_so(resize):
    files = REMOTES | {
        "argo/app.yaml": argo_application("prod", {"path": "apps/web"}),
        "apps/web/kustomization.yaml": "resources: [web.yaml]\n",
        "apps/web/web.yaml": deployment("web", memory(100, 1000)),
        "all/kustomization.yaml": "resources: [../apps/web]\n",
    }
    changed, output = resize(files, {"shop/web": PEAK}, cluster="standalone")
    ((heading, _),) = list_held_back(output)
    assert not changed
    assert heading.startswith("it repeats a workload that Argo CD or Flux deploys")


def test_refusal_always_names_the_same_unmeasured_cluster(resize):
    files = REMOTES | {"apps/web.yaml": deployment("web", memory(100, 1000))}
    for name in ("prod", *(f"site-{number:02}" for number in range(30))):
        files[f"argo/{name}.yaml"] = argo_application(name, {"path": "apps"})
    changed, output = resize(files, {"shop/web": PEAK}, cluster="prod")
    ((heading, _),) = list_held_back(output)
    assert not changed
    assert "site-29, which was not measured" in heading


NAMESPACE = "---\napiVersion: v1\nkind: Namespace\nmetadata: {name: shop}\n"


@pytest.mark.parametrize(
    ("text", "is_shown"),
    [
        pytest.param(deployment(), True, id="new request"),
        pytest.param(deployment("web", memory(100)), True, id="raised request"),
        pytest.param(deployment("web", memory(100, 1000)), False, id="with a limit"),
        pytest.param(deployment("web", memory(464)), True, id="second run"),
        pytest.param(deployment() + NAMESPACE, False, id="Namespace in Git"),
        pytest.param(
            deployment() + NAMESPACE + deployment("api", memory(100), "lab"),
            False,
            id="only another namespace is unknown",
        ),
    ],
)
def test_request_without_a_limit_keeps_the_assumption_in_the_report(
    repository, qoslint, text, is_shown
):
    usage = "NAMESPACE POD NAME CPU(cores) MEMORY(bytes)\nshop web-7d9c5b6f4-x2k4p app 0m 400Mi\n"
    repository.write({"web.yaml": text, "top.txt": usage})
    result = qoslint("check", "--usage=top.txt", "--fix", "--unsafe-fixes")
    assert result.returncode == 0
    assert ("Assuming no LimitRange in namespace" in result.stdout) is is_shown
