"""Building a kubelet from a node profile."""

import pytest

from qoslint.cluster.nodes.kubelet import build_kubelet
from qoslint.cluster.nodes.profile import ProfileError, parse_node_profile
from qoslint.core.results.findings import FieldRef, ObjectId
from qoslint.k8s.api.features import KubernetesVersion, resolve_features

REF = FieldRef(ObjectId("node.yaml", 0, ()), ())


def make_kubelet(version="1.36", **data):
    data = {"name": "n", "capacity": {"memory": "16Gi"}, **data}
    return build_kubelet(
        parse_node_profile(data, KubernetesVersion.parse(version), REF), resolve_features(version)
    )


def get_allocatable(node, name="memory"):
    return node.resources.allocatable.allocatable[name]


def test_allocatable_subtracts_reservations_and_hard_threshold():
    node = make_kubelet(
        kubelet={"kubeReserved": {"memory": "1Gi"}, "systemReserved": {"memory": "512Mi"}}
    )
    assert get_allocatable(node).value() == 14748 << 20


def test_eviction_hard_replaces_all_defaults():
    node = make_kubelet(kubelet={"evictionHard": {"nodefs.available": "10%"}})
    assert get_allocatable(node).value() == 16 << 30
    assert node.configuration.eviction_hard == {"nodefs.available": "10%"}


def test_max_pods_defaults_to_pod_capacity():
    assert (
        get_allocatable(make_kubelet(capacity={"memory": "1Gi", "pods": 58}), "pods").value() == 58
    )
    both = make_kubelet(capacity={"memory": "1Gi", "pods": 58}, kubelet={"maxPods": 20})
    assert get_allocatable(both, "pods").value() == 20
    assert get_allocatable(make_kubelet(), "pods").value() == 110


def test_reservation_of_unknown_capacity_is_ignored():
    node = make_kubelet(kubelet={"kubeReserved": {"cpu": "100m", "memory": "1Gi"}})
    assert "cpu" not in node.resources.allocatable.allocatable
    assert get_allocatable(node).value() == 15260 << 20


def test_kubelet_feature_gates_apply():
    node = make_kubelet("1.34", kubelet={"featureGates": {"PodLevelResources": False}})
    assert not node.features.is_enabled("PodLevelResources")
    assert make_kubelet("1.34").features.is_enabled("PodLevelResources")


@pytest.mark.parametrize(
    ("fields", "path", "message"),
    [
        ({"kubeReserved": {"memory": "20Gi"}}, "kubeReserved", "capacity of 16Gi"),
        ({"kubeReserved": {"memory": "-1"}}, "kubeReserved", "cannot be negative: -1"),
        ({"kubeReserved": {"disk": "1"}}, "kubeReserved", 'cannot reserve "disk"'),
        ({"evictionHard": {"memory.available": "-1%"}}, "evictionHard", "must be >= 0%"),
        ({"evictionHard": {"memory.available": "101%"}}, "evictionHard", "must be <= 100%"),
        ({"evictionHard": {"memory.free": "1Gi"}}, "evictionHard", "memory.free"),
        ({"evictionSoft": {"memory.available": "1Gi"}}, "evictionSoft", "grace period must be"),
        ({"maxPods": "many"}, None, "maxPods"),
    ],
)
def test_invalid_configuration_is_rejected_at_its_field(fields, path, message):
    with pytest.raises(
        ProfileError, match=r"is rejected by the Kubernetes 1\.36 kubelet"
    ) as caught:
        make_kubelet(kubelet=fields)
    assert caught.value.path == (("kubelet", path) if path else ("kubelet",))
    assert message in caught.value.message


def test_node_smaller_than_default_threshold_has_no_allocatable():
    node = make_kubelet(capacity={"memory": "64Mi"})
    assert get_allocatable(node).value() == 0
    assert [failure.step for failure in node.resources.failures] == ["nodeAllocatable"]
