"""The README's blocking promises for each kind with replicas, with and without a policy."""

import json
import re

import pytest

from tests.builders import build_container, build_object, build_pod, build_workload, deployment
from tests.cluster.mutation.builders import kyverno, patch
from tests.scenarios.diff.builders import check, list_errors

API_VERSIONS = {
    "Deployment": "apps/v1",
    "Rollout": "argoproj.io/v1alpha1",
    "DeploymentConfig": "apps.openshift.io/v1",
    "CloneSet": "apps.kruise.io/v1alpha1",
    "StatefulSet": "apps.kruise.io/v1beta1",
}
PLATFORM = """\
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: standard}
value: 100
---
apiVersion: v1
kind: LimitRange
metadata: {name: bounds, namespace: shop}
spec:
  limits: [{type: Container, max: {memory: 2Gi}}]
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: team, namespace: shop}
spec:
  hard: {requests.memory: 600Mi}
"""
POLICY = """\
apiVersion: kyverno.io/v1
kind: ClusterPolicy
metadata: {name: fill-in-cpu}
spec:
  rules:
    - name: cpu
      match: {any: [{resources: {kinds: [Pod]}}]}
      mutate:
        patchStrategicMerge:
          spec:
            containers:
              - (name): "*"
                resources: {requests: {cpu: "{{ request.object.metadata.labels.cpu }}"}}
"""
HEALTHY = {"requests": {"memory": "200Mi"}, "limits": {"memory": "400Mi"}}
ABOVE_LIMIT = HEALTHY | {"limits": {"memory": "100Mi"}}


def format_kind(kind, replicas=2, resources=HEALTHY, priority="standard", **spec):
    container = build_container(resources=resources)
    obj = build_workload("web", container, replicas=replicas, priorityClassName=priority)
    obj |= {"apiVersion": API_VERSIONS[kind], "kind": kind}
    if kind == "DeploymentConfig":
        obj["spec"]["selector"] = {"app": "web"}
    obj["spec"] |= spec
    return json.dumps(obj, indent=1)


def run_hook(history, before, after):
    """Return the errors of a staged change, and its warnings."""
    history.commit({"platform.yaml": PLATFORM} | before).repository.write(after)
    history.git("add", "--all")
    status, report = check(history, "--staged")
    errors, warnings = (
        {item["rule"] for item in report["findings"] if item["severity"] == severity}
        for severity in ("error", "warning")
    )
    assert status == bool(errors)
    return errors, warnings


# The edit, its errors, and its errors beside a policy, which may change any request or limit.
EDITS = {
    "correct": ({"replicas": 3}, set(), set()),
    "above the limit": ({"resources": ABOVE_LIMIT}, {"QOS201"}, {"QOS201"}),
    "misspelled key": (
        {"resources": {"requests": HEALTHY["requests"], "limit": HEALTHY["limits"]}},
        {"QOS710"},
        {"QOS710"},
    ),
    "unit": ({"resources": HEALTHY | {"requests": {"memory": "200m"}}}, {"QOS701"}, {"QOS701"}),
    "misspelled class": ({"priority": "standrad"}, {"QOS010"}, {"QOS010"}),
    "LimitRange": ({"resources": HEALTHY | {"limits": {"memory": "4Gi"}}}, {"QOS203"}, set()),
    "quota": ({"replicas": 4}, {"QOS803"}, set()),
}


@pytest.mark.parametrize("policy", ["", POLICY], ids=["alone", "beside a policy"])
@pytest.mark.parametrize("kind", API_VERSIONS)
@pytest.mark.parametrize("edit", EDITS)
def test_the_hook_blocks_the_same_edits_for_each_kind(history, edit, kind, policy):
    fields, alone, beside_policy = EDITS[edit]
    before = {"web.yaml": format_kind(kind), "policy.yaml": policy}

    errors, _ = run_hook(history, before, {"web.yaml": format_kind(kind, **fields)})

    assert errors == (beside_policy if policy else alone)


def format_with_placeholder(resources):
    requests = resources["requests"] | {"cpu": "${CPU}"}
    return {"web.yaml": format_kind("Deployment", resources=resources | {"requests": requests})}


def test_a_policy_and_a_placeholder_do_not_hide_a_request_above_its_limit(history):
    before = format_with_placeholder(HEALTHY) | {"policy.yaml": POLICY}
    assert run_hook(history, before, format_with_placeholder(ABOVE_LIMIT))[0] == {"QOS201"}


def test_a_placeholder_does_not_block_a_request_whose_limit_a_policy_raises(history):
    policy = kyverno(patch("(name): '*', resources: {limits: {memory: 1Gi}}"))
    before = format_with_placeholder(HEALTHY) | {"policy.yaml": policy}
    assert run_hook(history, before, format_with_placeholder(ABOVE_LIMIT))[0] == set()


@pytest.mark.parametrize(
    ("namespace", "cpu", "expected"),
    [
        ("shop", "100m", (set(), {"QOS201"})),
        ("shop", "${CPU}", (set(), set())),
        ("kube-system", "100m", ({"QOS201"}, set())),
    ],
)
def test_autopilot_may_lower_a_request_to_its_limit(history, namespace, cpu, expected):
    def format_web(memory):
        # With a node selector, qoslint cannot compute what Autopilot does.
        sizes = {"requests": {"cpu": cpu, "memory": memory}, "limits": {"memory": "400Mi"}}
        workload = build_workload("web", namespace=namespace, nodeSelector={"a": "b"}, **sizes)
        return {"web.yaml": json.dumps(workload, indent=1)}

    config = {".qoslint.yaml": "clusters: [{name: prod, paths: [.], autopilot: true}]"}
    assert run_hook(history, config | format_web("200Mi"), format_web("500Mi")) == expected


def test_the_comment_in_the_help_accepts_a_request_that_a_policy_corrects(history):
    web = deployment(resources=json.dumps(ABOVE_LIMIT))
    history.commit({"policy.yaml": POLICY, "web.yaml": web})
    (error,) = list_errors(history)
    (comment,) = re.findall(r"add `([^`]+)` to the request", error["help"])

    lines = web.split("\n")
    lines[error["at"]["line"] - 1] += f" {comment}"

    assert list_errors(history.commit({"web.yaml": "\n".join(lines)})) == []


def test_an_exception_accepts_such_a_request_in_json(history):
    web = format_kind("Deployment", resources=ABOVE_LIMIT, priority="")
    (error,) = list_errors(history.commit({"policy.yaml": POLICY, "web.json": web}))
    assert "as in JSON or a string, use `rules.exceptions`" in error["help"]

    config = "rules: {exceptions: [{rule: QOS201, object: shop/Deployment/web, reason: policy}]}"

    assert list_errors(history.commit({".qoslint.yaml": config})) == []


def test_no_suppression_is_offered_without_a_policy(history):
    web = json.dumps(build_pod("web", **ABOVE_LIMIT))
    (error,) = list_errors(history.commit({"web.yaml": web}))
    assert (error["rule"], "ignore[" in error["help"]) == ("QOS201", False)


def test_a_request_above_a_default_limit_is_a_warning_beside_a_policy(history):
    before = {
        "platform.yaml": PLATFORM.replace("max:", "default: {memory: 256Mi}, max:"),
        "policy.yaml": POLICY,
        "web.yaml": format_kind("Deployment", 1, {"requests": {"memory": "200Mi"}}),
    }
    after = {"web.yaml": format_kind("Deployment", 1, {"requests": {"memory": "300Mi"}})}

    errors, warnings = run_hook(history, before, after)

    assert (errors, "QOS202" in warnings) == (set(), True)


@pytest.mark.parametrize(
    ("kind", "spec", "is_counted"),
    [
        ("Rollout", {}, True),
        ("Rollout", {"workloadRef": {"kind": "Deployment", "name": "web"}}, False),
        ("DeploymentConfig", {"test": False}, True),
        ("DeploymentConfig", {"test": True}, False),
    ],
)
def test_only_an_object_that_keeps_its_own_pods_adds_to_a_quota(history, kind, spec, is_counted):
    before = {"web/web.yaml": format_kind("Deployment")}
    errors, warnings = run_hook(history, before, {"new/web.yaml": format_kind(kind, **spec)})
    assert (errors, "QOS803" in warnings) == ({"QOS803"} if is_counted else set(), False)


def format_exported_pod(name, api_version, kind, owner, labels):
    pod = build_pod(name, build_container(resources=HEALTHY), namespace="shop")
    reference = {"apiVersion": api_version, "kind": kind, "name": owner, "controller": True}
    pod["metadata"] |= {"uid": name, "labels": labels, "ownerReferences": [reference]}
    return pod | {"status": {"phase": "Running"}}


LABELED = {"deploymentconfig": "web"}


@pytest.mark.parametrize(
    ("kind", "owner", "errors"),
    [
        ("Rollout", ("apps/v1", "ReplicaSet", "web-5d", {"rollouts-pod-template-hash": "5d"}), []),
        ("CloneSet", (API_VERSIONS["CloneSet"], "CloneSet", "web", {}), []),
        ("StatefulSet", (API_VERSIONS["StatefulSet"], "StatefulSet", "web", {}), []),
        ("DeploymentConfig", ("v1", "ReplicationController", "web-3", LABELED), []),
        ("DeploymentConfig", ("v1", "ReplicationController", "copy", LABELED), ["QOS803"]),
    ],
)
def test_exported_pods_count_only_if_they_have_another_owner(history, kind, owner, errors):
    pods = [format_exported_pod(name, *owner) for name in ("a", "b")]
    before = {
        ".qoslint.yaml": "context: [live.yaml]",
        "live.yaml": json.dumps(build_object("List", "live", items=pods)),
        "web.yaml": format_kind(kind, replicas=1),
    }
    assert run_hook(history, before, {"web.yaml": format_kind(kind, replicas=3)})[0] == set(errors)
