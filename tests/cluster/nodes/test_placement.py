"""Matching of pods to node profiles."""

import pytest

from qoslint.cluster.nodes.placement import HOSTNAME_LABEL, explain_node_mismatch
from qoslint.cluster.nodes.profile import parse_node_profile
from qoslint.core.results.findings import FieldRef, ObjectId
from qoslint.k8s.api.features import KubernetesVersion
from qoslint.k8s.api.pod import Pod, Toleration
from tests.k8s.builders import make_affinity_pod

REF = FieldRef(ObjectId("node.yaml", 0, ()), ())


def make_profile(**data):
    data = {"name": "node-1", "capacity": {"memory": "16Gi"}, **data}
    return parse_node_profile(data, KubernetesVersion.parse("1.36"), REF)


def test_unconstrained_pod_matches_any_node():
    assert explain_node_mismatch(make_profile(), Pod(()), "Deployment") is None


@pytest.mark.parametrize(
    ("pod", "reason"),
    [
        (Pod((), os="windows"), "it requires windows"),
        (
            Pod((), node_selector=(("disk", "ssd"),)),
            "its nodeSelector requires disk: ssd, but the node has no such label",
        ),
        (
            Pod((), node_selector=(("zone", "b"),)),
            "its nodeSelector requires zone: b, but the node has 'a'",
        ),
        (
            make_affinity_pod(("zone", "In", ("b",))),
            "its required node affinity for zone does not match the node's labels",
        ),
    ],
)
def test_os_or_label_mismatch_excludes_pod(pod, reason):
    assert explain_node_mismatch(make_profile(labels={"zone": "a"}), pod, "Deployment") == reason


def test_every_node_has_os_label():
    assert (
        explain_node_mismatch(
            make_profile(), Pod((), node_selector=(("kubernetes.io/os", "linux"),)), ""
        )
        is None
    )


@pytest.mark.parametrize(
    "pod",
    [
        Pod((), node_selector=((HOSTNAME_LABEL, "node-7"),)),
        make_affinity_pod((HOSTNAME_LABEL, "In", ("node-7",))),
        make_affinity_pod(fields=[("metadata.name", "In", ("node-7",))]),
        make_affinity_pod((HOSTNAME_LABEL, "In", ("node-7",)), ("zone", "In", ("a",))),
    ],
)
def test_node_name_requirement_is_assumed_to_match(pod):
    assert explain_node_mismatch(make_profile(labels={"zone": "a"}), pod, "Deployment") is None


def test_other_requirements_apply_with_node_name():
    pod = make_affinity_pod((HOSTNAME_LABEL, "In", ("node-7",)), ("zone", "In", ("b",)))
    assert explain_node_mismatch(make_profile(labels={"zone": "a"}), pod, "Deployment") == (
        "its required node affinity for zone does not match the node's labels"
    )


def test_affinity_mismatch_names_each_key_once():
    pod = make_affinity_pod(("tier", "Exists", ()), ("gpu", "Exists", ()), ("tier", "In", ("db",)))
    assert explain_node_mismatch(make_profile(), pod, "Deployment") == (
        "its required node affinity for tier and gpu does not match the node's labels"
    )
    assert explain_node_mismatch(make_profile(labels={"tier": "db", "gpu": "a"}), pod, "") is None


def test_affinity_mismatch_names_no_key_for_an_empty_term():
    assert explain_node_mismatch(make_profile(), make_affinity_pod(), "Deployment") == (
        "its required node affinity does not match the node's labels"
    )


def test_declared_hostname_is_compared():
    pod = Pod((), node_selector=((HOSTNAME_LABEL, "node-7"),))
    assert (
        explain_node_mismatch(make_profile(labels={HOSTNAME_LABEL: "node-1"}), pod, "Deployment")
        is not None
    )


def test_untolerated_taint_excludes_pod():
    tainted = make_profile(taints=[{"key": "team", "value": "a", "effect": "NoSchedule"}])
    reason = "it does not tolerate the taint team=a:NoSchedule"
    assert explain_node_mismatch(tainted, Pod(()), "Deployment") == reason
    assert (
        explain_node_mismatch(tainted, Pod((), tolerations=(Toleration("team", "Exists"),)), "")
        is None
    )
    assert explain_node_mismatch(tainted, Pod((), node_name="node-1"), "Pod") is None


def test_daemon_set_tolerates_unschedulable_node():
    taint = {"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}
    cordoned = make_profile(taints=[taint])
    assert explain_node_mismatch(cordoned, Pod(()), "DaemonSet") is None
    assert explain_node_mismatch(cordoned, Pod(()), "Deployment") is not None


@pytest.mark.parametrize(
    ("labels", "key", "value", "matches"),
    [
        ({}, "beta.kubernetes.io/os", "linux", True),
        ({}, "beta.kubernetes.io/os", "windows", False),
        ({}, "kubernetes.io/arch", "arm64", True),
        ({}, "topology.kubernetes.io/zone", "a", True),
        ({"kubernetes.io/arch": "arm64"}, "beta.kubernetes.io/arch", "arm64", True),
        ({"kubernetes.io/arch": "arm64"}, "beta.kubernetes.io/arch", "amd64", False),
    ],
)
def test_well_known_labels_are_assumed(labels, key, value, matches):
    pod = Pod((), node_selector=((key, value),))
    assert (explain_node_mismatch(make_profile(labels=labels), pod, "Pod") is None) is matches


def test_kubelet_rejects_bound_pod_for_no_execute_taint():
    node = make_profile(taints=[{"key": "a", "effect": "NoExecute"}])
    pod = Pod((), node_name="node-1")
    assert "a:NoExecute" in explain_node_mismatch(node, pod, "Pod")
    assert explain_node_mismatch(node, pod._replace(static=True), "Pod") is None
