"""Parsing of VerticalPodAutoscalers."""

import pytest

from qoslint.cluster.manifests.autoscalers import ContainerPolicy, parse_vertical_autoscaler
from qoslint.cluster.manifests.objects import iter_objects
from qoslint.k8s.api.pod import CPU, MEMORY
from qoslint.source.document import Source, parse_documents

TYPE_META = "apiVersion: autoscaling.k8s.io/v1\nkind: VerticalPodAutoscaler\n"


def parse_vpa(spec):
    source = Source("s", "s.yaml", f"{TYPE_META}metadata: {{name: app}}\nspec: {spec}\n")
    (document,) = parse_documents(source)
    (obj,) = iter_objects(document)
    return parse_vertical_autoscaler(obj)


def test_default_policy_controls_cpu_and_memory():
    vpa = parse_vpa("{targetRef: {apiVersion: apps/v1, kind: Deployment, name: app}}")
    assert (vpa.mode, vpa.updates_pods) == ("Auto", True)
    assert vpa.target == ("apps", "Deployment", "app")
    assert vpa.get_policy("any") == ContainerPolicy()
    assert vpa.get_policy("any").resources == (CPU, MEMORY)


def test_named_policy_overrides_wildcard():
    vpa = parse_vpa(
        "{resourcePolicy: {containerPolicies: ["
        "{containerName: '*', mode: 'Off'}, {containerName: a, controlledResources: [memory]}]}}"
    )
    assert vpa.get_policy("a").resources == (MEMORY,)
    assert not vpa.get_policy("b").enabled


def test_first_named_policy_and_last_wildcard_win():
    policies = ", ".join(f"{{containerName: '{name}'}}" for name in "a*a*")
    vpa = parse_vpa(f"{{resourcePolicy: {{containerPolicies: [{policies}]}}}}")
    assert [vpa.get_policy(name).path[-1] for name in "ab"] == [0, 3]


@pytest.mark.parametrize(
    "spec",
    [
        "null",
        "[]",
        "{updatePolicy: {updateMode: [Auto]}, targetRef: text}",
        "{targetRef: {apiVersion: 1, kind: [], name: {}}}",
        "{resourcePolicy: {containerPolicies: {a: b}}}",
        "{resourcePolicy: {containerPolicies: [null, 1, [], {containerName: [], mode: {}}]}}",
        "{resourcePolicy: {containerPolicies: [{controlledResources: [{a: b}], minAllowed: 3}]}}",
        "{resourcePolicy: {containerPolicies: [{maxAllowed: {cpu: [], memory: x}}]}}",
    ],
)
def test_wrong_types_are_treated_as_missing(spec):
    vpa = parse_vpa(spec)
    assert vpa.target[1:] == ("", "")
    assert all(policy.min_allowed == policy.max_allowed == () for policy in vpa.policies[:1])
