"""The QoS class rules: how they divide the cases, and their exact messages."""

from __future__ import annotations

import json
import random

import pytest

from tests.builders import build_object
from tests.conftest import Repository
from tests.scenarios.builders import format_with_help

POD_COUNT = 400
AMOUNTS = ("0", "100m", "1")
RESOURCES = ("cpu", "memory", "ephemeral-storage", "nvidia.com/gpu")
LIMIT_RANGES = (
    {},
    {"max": {"cpu": "1", "memory": "1"}},
    {"max": {"memory": "1"}, "default": {"cpu": "1"}},
    {"defaultRequest": {"memory": "100m", "ephemeral-storage": "1"}},
)


def make_random_container(rng, number):
    def amounts():
        names = rng.sample(RESOURCES, rng.randint(0, 2))
        return {name: "1" if "/" in name else rng.choice(AMOUNTS) for name in names}

    resources = {"requests": amounts(), "limits": amounts()}
    return {"name": f"c{number}", "image": "i", "resources": resources}


def make_random_pod(rng, number):
    containers = [make_random_container(rng, index) for index in range(rng.randint(1, 3))]
    spec = {"containers": containers}
    if len(containers) > 1 and rng.random() < 0.5:
        spec["initContainers"] = [containers.pop()]
    if rng.random() < 0.2:
        resources = rng.choice(({}, {"limits": {"cpu": "2", "memory": "2"}}))
        spec["resources"] = resources
    return build_object("Pod", f"p{number}", f"n{number % len(LIMIT_RANGES)}", spec=spec)


@pytest.fixture(scope="module")
def checked_pods(tmp_path_factory):
    """Return (pod facts, reported rule codes) for many random pods."""
    repository = Repository(tmp_path_factory.mktemp("evaluated"))
    rng = random.Random(101)
    objects = [make_random_pod(rng, number) for number in range(POD_COUNT)]
    for number, item in enumerate(LIMIT_RANGES):
        metadata = {"name": "l", "namespace": f"n{number}"}
        spec = {"limits": [{"type": "Container", **item}]}
        objects.append(
            {"apiVersion": "v1", "kind": "LimitRange", "metadata": metadata, "spec": spec}
        )
    repository.write({"all.yaml": "\n---\n".join(map(json.dumps, objects))})
    repository.write({".qoslint.yaml": "rules: {extend: [QOS105]}"})
    (cluster,) = repository.facts()["clusters"]
    rules = {f"Pod {pod['namespace']}/{pod['name']}": [] for pod in cluster["pods"]}
    for finding in repository.check().findings:
        for label in finding.objects:
            rules.setdefault(label, []).append(finding.rule)
    return [(pod, rules[f"Pod {pod['namespace']}/{pod['name']}"]) for pod in cluster["pods"]]


@pytest.mark.slow
def test_exactly_one_rule_reports_best_effort_pod(checked_pods):
    results = [
        (pod["qosClass"] == "BestEffort", [rule for rule in rules if rule in ("QOS103", "QOS104")])
        for pod, rules in checked_pods
    ]
    assert all(len(rules) == is_best_effort for is_best_effort, rules in results)
    assert {rule for _, rules in results for rule in rules} == {"QOS103", "QOS104"}


@pytest.mark.slow
@pytest.mark.parametrize("pair", [("QOS110", "QOS205"), ("QOS105", "QOS106"), ("QOS102", "QOS105"),
                                  ("QOS102", "QOS106")])  # fmt: skip
def test_overlapping_rules_are_mutually_exclusive(checked_pods, pair):
    results = [{*rules} & {*pair} for _, rules in checked_pods]
    assert {len(codes) for codes in results} == {0, 1}
    assert set.union(*results) == {*pair}


def test_findings_agree_with_qos_class(checked_pods):
    for pod, rules in checked_pods:
        if {"QOS102", "QOS105"} & {*rules}:
            assert pod["qosClass"] == "Burstable"
        if "QOS110" in rules:
            assert pod["qosClass"] == "Guaranteed"
        if pod["admitted"] is False:
            assert not [rule for rule in rules if rule.startswith("QOS1")]


POD = """
apiVersion: {api}
kind: {kind}
metadata:
  name: p
  annotations: {{qoslint.dev/expect-qos: {expected}}}
spec:
  {spec}
"""
CONTAINERS = "containers: [{name: app, image: x, resources: {limits: {cpu: 1, memory: 1Gi}}}]"


def collect_messages(repository, text, config="", rule="QOS101"):
    report = repository.write({"app.yaml": text, ".qoslint.yaml": config}).check()
    assert report.failed_checks == ()
    return [(str(f.severity), format_with_help(f)) for f in report.findings if f.rule == rule]


def make_pod_expecting(expected, spec=CONTAINERS, api="v1", kind="Pod"):
    return POD.format(api=api, kind=kind, expected=expected, spec=spec)


@pytest.mark.parametrize(
    ("value", "hint"),
    [
        ("BURSTABLE", "Did you mean Burstable?"),
        ("best-effort", "Did you mean BestEffort?"),
        ('"Guaranteed "', "Did you mean Guaranteed?"),
        ("first", "Use Guaranteed, Burstable or BestEffort."),
    ],
)
def test_invalid_class_suggests_closest_name(repository, value, hint):
    ((severity, message),) = collect_messages(repository, make_pod_expecting(value))
    assert severity == "error"
    assert message.endswith(f", which is not a QoS class. help: {hint}")


@pytest.mark.parametrize("value", ["x" * 10_000, '"\\e[31mred"'])
def test_invalid_value_is_truncated_and_escaped(repository, value):
    ((_, message),) = collect_messages(repository, make_pod_expecting(value))
    assert len(message) < 200
    assert "\x1b" not in message


def test_checks_both_workload_and_template_annotations(repository):
    template = "template: {metadata: {annotations: {qoslint.dev/expect-qos: Guaranteed}, labels: " \
        "{a: b}}, spec: {" + CONTAINERS + "}}"  # fmt: skip
    text = make_pod_expecting(
        "Burstable", f"selector: {{matchLabels: {{a: b}}}}\n  {template}", "apps/v1", "Deployment"
    )
    ((severity, message),) = collect_messages(repository, text)
    assert severity == "error"
    assert message == (
        "Deployment default/p should be Burstable, but it is Guaranteed: all CPU and "
        "memory requests equal their limits."
    )


def test_long_container_list_is_truncated(repository):
    names = [f"c{number}" for number in range(7)]
    containers = ", ".join(f"{{name: {name}, image: x}}" for name in names)
    ((_, message),) = collect_messages(
        repository, make_pod_expecting("Guaranteed", f"containers: [{containers}]")
    )
    assert "container 'c3' has no CPU limit and no memory limit; and 3 more." in message


LIMIT_RANGE = """
---
apiVersion: v1
kind: LimitRange
metadata: {{name: {name}}}
spec: {{limits: [{{type: Container, default: {{cpu: {cpu}}}, defaultRequest: {{cpu: 1}}}}]}}
"""
NO_CPU = "containers: [{name: app, image: x, resources: {limits: {memory: 1Gi}}}]"
UNKNOWN_CASES = {
    "an order": (
        make_pod_expecting("Guaranteed", NO_CPU)
        + LIMIT_RANGE.format(name="a", cpu=1)
        + LIMIT_RANGE.format(name="b", cpu=2),
        "it is Burstable or Guaranteed, depending on the admission order.",
    ),
    "a placeholder": (
        make_pod_expecting("Guaranteed", NO_CPU.replace("1Gi", '"${MEMORY}"')),
        "it depends on unknown input (a placeholder in containers[0].resources.limits.memory).",
    ),
    "a controller": (
        make_pod_expecting(
            "Guaranteed", f"template: {{spec: {{{CONTAINERS}}}}}", "acme.io/v1", "Gadget"
        ),
        "the template is Guaranteed, but the Gadget controller may change its pods.",
    ),
}


@pytest.mark.parametrize("case_name", UNKNOWN_CASES)
def test_unknown_class_is_a_note(repository, case_name):
    text, reason = UNKNOWN_CASES[case_name]
    ((severity, message),) = collect_messages(repository, text)
    assert severity == "note"
    assert message.startswith("Cannot verify that ")
    assert message.endswith(f"is Guaranteed: {reason}")


def test_ignores_placeholder_expectation(repository):
    assert collect_messages(repository, make_pod_expecting('"${QOS}"')) == []


def test_mismatch_in_every_limit_range_order_is_an_error(repository):
    text = make_pod_expecting("BestEffort", NO_CPU) + LIMIT_RANGE.format(name="a", cpu=1)
    text += LIMIT_RANGE.format(name="b", cpu=2)
    ((severity, message),) = collect_messages(repository, text)
    assert severity == "error"
    assert "but it is Burstable or Guaranteed: container 'app' has requests.cpu 1" in message


POD_LEVEL = """
apiVersion: v1
kind: Pod
metadata: {name: p}
spec:
  resources: %s
  containers: [{name: app, image: x, resources: {requests: {memory: 1Gi}}}]
"""
BLOCKS = ("{}", "{limits: {cpu: 1, memory: 1Gi}}", "{requests: {memory: 2Gi}}")


@pytest.mark.parametrize("block", BLOCKS)
@pytest.mark.parametrize("version", ["1.31", "1.33", "1.34", "1.36", "1.37"])
def test_reported_classes_match_each_version(repository, block, version):
    classes = {}
    for minor in range(31, 38):
        files = {"app.yaml": POD_LEVEL % block, ".qoslint.yaml": f'kubernetes: "1.{minor}"'}
        (cluster,) = repository.write(files).facts()["clusters"]
        classes[f"1.{minor}"] = cluster["pods"][0]["qosClass"]
    results = collect_messages(repository, POD_LEVEL % block, f'kubernetes: "{version}"', "QOS107")
    others = [other for other in classes if classes[other] not in (None, classes[version])]
    is_dropped = version < "1.34" and block != "{}"
    assert len(results) == (bool(others) or is_dropped)
    for severity, message in results:
        minor = int(version[2:])
        near = {f"1.{minor - 1}", f"1.{minor + 1}"} & {*others}
        assert severity == ("warning" if near or is_dropped else "note")
        assert ("Move `resources` into container 'app'" in message) == is_dropped
        assert f"is {classes[version]} on Kubernetes {version} (" in message
        assert (") but " in message) == bool(others)
        assert {classes[other] for other in others} <= {*message.split()}


def test_message_mentions_feature_gates(repository):
    config = "featureGates: {PodLevelResources: false}"
    ((severity, message),) = collect_messages(repository, POD_LEVEL % BLOCKS[1], config, "QOS107")
    assert severity == "warning"
    assert message == (
        "Pod default/p is Burstable on Kubernetes 1.36 with this cluster's feature gates "
        "(pod-level resources are dropped) but Guaranteed on 1.34 to 1.36 (pod-level resources "
        "apply) and Guaranteed on 1.37 (pod-level resources are defaulted after LimitRanges). "
        "help: Move `resources` into container 'app', beside `image`. "
        "Merge it with the `resources` that the container already has."
    )


@pytest.mark.parametrize(("limit", "rules"), [("1Gi", ["QOS201"]), ("2Gi", []), ("${MAX}", [])])
def test_placeholder_does_not_hide_a_request_above_its_limit(repository, limit, rules):
    resources = {"requests": {"memory": "2Gi", "cpu": "${CPU}"}, "limits": {"memory": limit}}
    spec = {"containers": [{"name": "app", "image": "app", "resources": resources}]}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": spec}
    findings = repository.write({"web.yaml": json.dumps(pod)}).check().findings
    assert [finding.rule for finding in findings] == rules
