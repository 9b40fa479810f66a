"""Horizontal autoscalers that memory holds, and the smallest pods of vertical ones."""

import json
import re

import pytest

from tests.builders import build_object, deployment
from tests.usage.snapshot.builders import limit_range, memory, snapshot

TARGET = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
PODS = [f"web-7d9c6b5f48-4xk2{letter}" for letter in "bcdf"]
SIDECAR = f"        - {{name: log, image: log, resources: {memory(1000)}}}\n"
NODES = 'nodes: [{name: small, capacity: {cpu: "4", memory: 8Gi}}]'


def dump(*objects):
    return "".join(f"---\n{json.dumps(obj)}\n" for obj in objects)


def horizontal(target=None, container=None, **spec):
    source = {"name": "memory", "target": target or {"averageUtilization": 75}}
    metric = {"type": "Resource", "resource": source}
    if container:
        source["container"] = container
        metric = {"type": "ContainerResource", "containerResource": source}
    spec = {"scaleTargetRef": TARGET, "maxReplicas": 4, "metrics": [metric], **spec}
    return dump(build_object("HorizontalPodAutoscaler", "web", "shop", "autoscaling/v2", spec=spec))


def vertical(mode="Recreate", name="web", **policy):
    policy = {"containerName": "*", "minAllowed": {"memory": "1Gi"}, **policy}
    spec = {
        "targetRef": TARGET,
        "updatePolicy": {"updateMode": mode},
        "resourcePolicy": {"containerPolicies": [policy]},
    }
    version = "autoscaling.k8s.io/v1"
    return dump(build_object("VerticalPodAutoscaler", name, "shop", version, spec=spec))


def quota(amount, key="limits.memory"):
    return dump(build_object("ResourceQuota", "quota", spec={"hard": {key: amount}}))


def top(*mebibytes, container="app"):
    rows = zip(PODS, mebibytes, strict=False)
    return "".join(f"shop {pod} {container} 1m {amount}Mi\n" for pod, amount in rows)


def prometheus(*series, name="container_memory_working_set_bytes"):
    """Return a response with the mebibytes of each pod over time."""
    result = []
    for pod, amounts in zip(PODS, series, strict=False):
        labels = {"__name__": name} if name else {"resource": "memory"}
        points = [[time, str(amount * 2**20)] for time, amount in enumerate(amounts)]
        samples = {"values": points} if len(points) > 1 else {"value": points[0]}
        result.append({"metric": {**labels, "pod": pod, "container": "app"}, **samples})
    kind = "matrix" if len(series[0]) > 1 else "vector"
    return json.dumps({"status": "success", "data": {"resultType": kind, "result": result}})


@pytest.fixture
def check(history):
    def run(files, *arguments):
        history.repository.write(files)
        result = history.run("check", "-o", "json", *arguments)
        assert result.exit_code == 0, result.output or result.exception
        return json.loads(result.stdout)["findings"]

    return run


KEDA = dump(
    build_object(
        "ScaledObject",
        "web",
        api_version="keda.sh/v1alpha1",
        spec={
            "scaleTargetRef": {"name": "web"},
            "maxReplicaCount": 4,
            "triggers": [
                {"type": "memory", "metricType": "Utilization", "metadata": {"value": "75"}}
            ],
        },
    )
)
HIGH = top(900, 900, 900, 900)


@pytest.mark.parametrize(
    ("suffix", "usage", "expected"),
    [
        (horizontal(), top(700, 900, 1000, 1000), "they average 90% of the request"),
        (horizontal(), top(830, 830, 830, 830), "83% of the request, above the target of 75%"),
        (horizontal(), top(829, 829, 829, 829), None),
        (horizontal(), top(1900, 400, 400, 400), None),
        (horizontal(), top(900, 900, 900), None),
        (horizontal(minReplicas=4), HIGH, None),
        (horizontal(behavior={"scaleUp": {"tolerance": 0.25}}), HIGH, None),
        (horizontal(behavior={"scaleUp": {"tolerance": "10m"}}), top(*[780] * 4), "78%"),
        (horizontal({"averageUtilization": "${TARGET}"}), HIGH, None),
        (horizontal({"averageValue": "500Mi"}), HIGH, "900Mi, above the target of 500Mi"),
        (horizontal({"averageValue": "1Gi"}), HIGH, None),
        (horizontal() + vertical(), HIGH, None),
        (KEDA, HIGH, "the ScaledObject of Deployment shop/web at its maximum of 4 pods"),
        (SIDECAR + horizontal(), HIGH + top(*[100] * 4, container="log"), None),
        (SIDECAR + horizontal(), HIGH + top(*[800] * 4, container="log"), "average 85%"),
        (SIDECAR + horizontal(container="app"), HIGH, "average 90%"),
        (SIDECAR + horizontal(container="log"), HIGH + top(*[100] * 4, container="log"), None),
        (horizontal(), HIGH + top(*[10] * 4, container="injected"), None),
        (horizontal(), prometheus(*[[900]] * 4), "average 90%"),
        (horizontal(), prometheus(*[[900]] * 4, name=None), None),
        (horizontal(), prometheus([900, 990], [850, 950]), "never use less than 85%"),
        (horizontal(), prometheus([900, 990], [850, 950], name=None), None),
        (horizontal(), prometheus(*[[300, 990]] * 4), None),
        (horizontal(), "usage: {shop/Deployment/web: {memory: {min: 900Mi}}}", "less than 90%"),
        (horizontal(), "usage: {shop/Deployment/web: {memory: 900Mi}}", None),
    ],
)
def test_memory_holds_an_autoscaler(check, suffix, usage, expected):
    files = {"app.yaml": deployment(resources=memory(1000)) + suffix, "usage.txt": usage}
    findings = check(files, "--usage=usage.txt", "--select=QOS812")
    assert [expected in item["message"] for item in findings] == ([True] if expected else [])


@pytest.mark.parametrize(
    ("limit", "target", "advice", "edits"),
    [
        (4000, {"averageUtilization": 75}, "raise the target to 120%", [(": 75", ": 120")]),
        (
            1000,
            {"averageUtilization": 75},
            "request and limit of 'app' to 1664Mi, or drop the memory metric. Do not just raise",
            [("1000Mi", "1664Mi")],
        ),
        (
            1100,
            {"averageValue": "500Mi"},
            "target to 1280Mi and the memory limit of 'app' to 1664Mi",
            [("500Mi", "1280Mi"), ("1100Mi", "1664Mi")],
        ),
    ],
)
def test_advice_leaves_room_to_scale_up_within_the_limit(check, limit, target, advice, edits):
    manifest = deployment(resources=memory(1000, limit)) + horizontal(target)
    options = "--usage=usage.txt", "--select=QOS812"
    (finding,) = check({"app.yaml": manifest, "usage.txt": HIGH}, *options)
    assert advice in finding["help"]
    for old, new in edits:
        manifest = manifest.replace(old, new)
    assert not check({"app.yaml": manifest}, *options)
    at_limit = int(re.search(r"limits\W+memory\W+(\d+)", manifest)[1])
    assert check({"usage.txt": top(*[at_limit] * 4)}, *options)


@pytest.mark.parametrize("entry", [{"days": 14}, {"sample": True}])
def test_peak_of_a_snapshot_does_not_hold_an_autoscaler(check, entry):
    files = {
        "app.yaml": deployment(resources=memory(1000)) + horizontal(),
        "qoslint-snapshot.yaml": snapshot({"shop/web": {"memory": "1200Mi", **entry}}),
    }
    (finding,) = check(files)
    assert finding["rule"] == "QOS412"
    assert "raise the request, raise the target, or drop the metric" in finding["help"]


WIDE = deployment(resources=memory(100, 1000))
WEBHOOK = dump(
    build_object(
        "MutatingWebhookConfiguration",
        "vpa",
        None,
        "admissionregistration.k8s.io/v1",
        webhooks=[
            {
                "name": "vpa.k8s.io",
                "rules": [
                    {
                        "apiGroups": [""],
                        "apiVersions": ["v1"],
                        "operations": ["CREATE"],
                        "resources": ["pods"],
                    }
                ],
            }
        ],
    )
)
REJECTED = "limit of container 'app' to at least 10Gi, so ResourceQuota shop/quota rejects"


@pytest.mark.parametrize(
    ("manifest", "expected"),
    [
        *(
            (WIDE + quota("6Gi") + vertical(mode), REJECTED)
            for mode in (None, "Initial", "Recreate", "InPlaceOrRecreate", "InPlace")
        ),
        (WIDE + quota("6Gi") + vertical() + WEBHOOK, REJECTED),
        (WIDE + quota("6Gi") + vertical("Off"), None),
        (WIDE + quota("6Gi") + vertical(controlledValues="RequestsOnly"), None),
        (WIDE + quota("6Gi") + vertical(controlledValues="${VALUES}"), None),
        (WIDE + quota("6Gi") + vertical(controlledResources=["cpu"]), None),
        (WIDE + quota("6Gi") + vertical(containerName="other"), None),
        (WIDE + quota("6Gi") + vertical(minAllowed={}, maxAllowed={"memory": "9Gi"}), None),
        (WIDE + quota("6Gi") + vertical() + vertical(name="rival", minAllowed={}), None),
        (WIDE + quota("6Gi") + vertical().replace('"*"', '"*", "mode": "Off"'), None),
        (WIDE + quota("20Gi") + vertical(), None),
        (
            deployment(resources=memory(100, 300))
            + SIDECAR.replace(memory(1000), memory(900, 4000))
            + dump(limit_range(max={"memory": "4Gi"}))
            + vertical(),
            "limit of container 'log'",
        ),
        (deployment(resources=memory(300, 1000)) + quota("2Gi") + vertical(), "at least 3413Mi"),
        (
            WIDE + quota("15Gi") + vertical(),
            "with 1 surge pod, ResourceQuota shop/quota would need 20Gi",
        ),
        (WIDE + quota("30Gi") + vertical() + horizontal(), "would need 40Gi limits.memory"),
        (
            WIDE + quota("512Mi", "memory") + vertical(),
            "request of container 'app' to at least 1Gi",
        ),
        # The limit caps the request.
        (WIDE + quota("2000Mi", "memory") + vertical(controlledValues="RequestsOnly"), None),
        (WIDE + dump(limit_range(max={"memory": "4Gi"})) + vertical(), "rejects the pods (4Gi"),
        (WIDE + dump(limit_range(max={"memory": "4Gi"})) + vertical(minAllowed={}), None),
        (
            deployment(resources=memory(100))
            + dump(limit_range(default={"memory": "1000Mi"}))
            + quota("6Gi")
            + vertical(),
            REJECTED,
        ),
        (
            deployment(resources=memory(500, 1000), replicas=20)
            + dump(limit_range(min={"memory": "256Mi"}))
            + quota("6Gi")
            + vertical(minAllowed={}),
            "they need 10Gi limits.memory",
        ),
        (
            deployment(resources=memory(500, 1000), replicas=20)
            + quota("6Gi")
            + vertical(minAllowed={}),
            None,
        ),
    ],
)
def test_smallest_pod_against_quotas_and_limit_ranges(check, manifest, expected):
    findings = check({"app.yaml": manifest}, "--select=QOS803,QOS813")
    assert [expected in item["message"] for item in findings] == ([True] if expected else [])


@pytest.mark.parametrize(
    ("manifest", "rule", "expected"),
    [
        (WIDE + vertical(), "QOS813", "limits exceed every node's memory"),
        (WIDE + vertical(minAllowed={"memory": "500Mi"}), None, ""),
        (
            WIDE + vertical(minAllowed={"memory": "9Gi"}),
            "QOS813",
            "9Gi, so the pod fits on no node",
        ),
        (WIDE + vertical(minAllowed={"cpu": "5"}), "QOS813", "CPU request of container 'app'"),
        (deployment(resources=memory(2048, 20480)) + vertical(), "QOS503", "limit 20Gi"),
    ],
)
def test_smallest_pod_against_nodes(check, manifest, rule, expected):
    findings = check({"app.yaml": manifest, ".qoslint.yaml": NODES})
    actual = [(item["rule"], expected in item["message"]) for item in findings]
    assert actual == ([(rule, True)] if rule else [])


@pytest.mark.parametrize("path", ["app.yaml", "vpa.yaml"])
def test_workload_and_autoscaler_both_select_the_finding(check, path):
    files = {"app.yaml": WIDE, "vpa.yaml": vertical(), "quota.yaml": quota("6Gi")}
    (finding,) = check(files, path)
    assert (finding["rule"], finding["at"]["file"]) == ("QOS813", "vpa.yaml")


def test_explain_shows_what_the_autoscaler_sets(history):
    history.repository.write({"app.yaml": WIDE + vertical()})
    text = " ".join(history.run("explain", "web").stdout.split())
    assert "VerticalPodAutoscaler web then sets:" in text
    assert "app: memory request at least 1Gi, limit 10 times that, so at least 10Gi" in text
    assert "app: cpu request by usage" in text
