"""Parsing and validation of node profiles."""

import pytest

from qoslint.cluster.nodes.profile import (
    ProfileError,
    build_kubelet_fields,
    parse_node_profile,
)
from qoslint.core.results.findings import FieldRef, ObjectId
from qoslint.k8s.api.features import KubernetesVersion
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.api.scheduling import Taint
from qoslint.k8s.kubelet.thresholds import FilesystemLayout

VERSION = KubernetesVersion(1, 36)


def make_ref(document=0):
    return FieldRef(ObjectId("nodes.yaml", document, ()), ())


def make_profile(capacity, **changes):
    return parse_node_profile({"name": "n1", "capacity": capacity, **changes}, VERSION, make_ref())


def test_parses_capacity_as_quantities():
    node = make_profile({"memory": "16Gi", "cpu": 3.5, "pods": 110, "nvidia.com/gpu": "8"})
    assert node.capacity["cpu"] == parse_quantity("3.5")
    assert node.capacity["pods"] == parse_quantity("110")
    assert node.memory_bytes == 17179869184


def test_fractional_bytes_round_up():
    assert make_profile({"memory": "1500m"}).memory_bytes == 2


def test_version_defaults_to_cluster_version():
    assert make_profile({"memory": "1Gi"}).version == VERSION
    assert make_profile({"memory": "1Gi"}, version="v1.33.4-eks-1").version == KubernetesVersion(
        1, 33
    )


def test_defaults_to_linux_with_cgroup_v2():
    node = make_profile({"memory": "1Gi"})
    assert (node.os, node.cgroup, node.labels, node.taints, node.count) == (
        "linux", "v2", {}, (), None,
    )  # fmt: skip


def test_parses_optional_fields():
    node = make_profile(
        {"memory": "1Gi"},
        os="windows",
        cgroup="v1",
        labels={"pool": "big"},
        taints=[{"key": "dedicated", "effect": "NoSchedule"}],
        kubelet={"evictionHard": {"memory.available": "1Gi"}, "reservedMemory": [1]},
        count=3,
    )
    assert (node.os, node.cgroup, node.count) == ("windows", "v1", 3)
    assert node.taints == (Taint("dedicated", "NoSchedule"),)
    assert node.labels == {"pool": "big"}
    assert {name: setting.value for name, setting in node.kubelet.items()} == {
        "evictionHard": {"memory.available": "1Gi"},
        "reservedMemory": (1,),
    }


def test_kubelet_fields_keep_their_refs():
    node = make_profile({"memory": "1Gi"}, kubelet={"maxPods": 10})
    assert node.kubelet["maxPods"].ref == FieldRef(make_ref().object, ("kubelet", "maxPods"))


def test_profile_kubelet_fields_override_file():
    file_fields = build_kubelet_fields(make_ref(7), {"maxPods": 20, "podsPerCore": 2})
    data = {"name": "n1", "capacity": {"memory": "1Gi"}, "kubelet": {"maxPods": 10}}
    kubelet = parse_node_profile(data, VERSION, make_ref(), file_fields).kubelet
    assert {name: setting.value for name, setting in kubelet.items()} == {
        "maxPods": 10,
        "podsPerCore": 2,
    }
    assert kubelet["podsPerCore"].ref.object.document == 7


def test_parses_daemons_and_pod_selectors():
    node = make_profile(
        {"memory": "16Gi"},
        daemons={"memory": "600Mi", "pid": 300},
        filesystems="split",
        pods=[{"namespace": "shop", "name": "api-*"}, {"labels": {"app": "web"}}],
    )
    assert node.daemons["memory"].value() == 600 * 2**20
    assert node.filesystems is FilesystemLayout.SPLIT
    first, second = node.pods
    assert first.selects("shop", "Deployment", "api-1", {})
    assert not first.selects("bank", "Deployment", "api-1", {})
    assert second.selects("any", "Pod", "any", {"app": "web", "tier": "front"})
    assert not second.selects("any", "Pod", "any", {"app": "api"})


def test_disk_sizes_are_separate_from_capacity():
    sizes = {"memory": "1Gi", "inodes": "1M", "imagefs": "10Gi", "imagefs-inodes": 1000}
    node = make_profile(sizes, filesystems="imagefs")
    assert [*node.capacity] == ["memory"]
    assert {name: size.value() for name, size in node.disks.items()} == {
        "inodes": 10**6,
        "imagefs": 10 * 2**30,
        "imagefs-inodes": 1000,
    }


def test_approximate_profile_has_memory_range():
    node = make_profile({"memory": "7Gi"}, approximate={"source": "a page", "memory": "8Gi"})
    assert (node.memory_bytes, node.max_memory_bytes) == (7 * 2**30, 8 * 2**30)
    assert make_profile({"memory": "7Gi"}).max_memory_bytes == 7 * 2**30


@pytest.mark.parametrize(
    ("changes", "path", "message"),
    [
        (
            {"approximate": {"source": "a page", "memory": "3Gi"}},
            ("approximate", "memory"),
            "must be at least capacity.memory ('4Gi')",
        ),
        ({"daemons": {"memory": "-1"}}, ("daemons", "memory"), "must not be negative, not '-1'"),
        (
            {"daemons": {"memory": "5Gi"}},
            ("daemons", "memory"),
            "must be at most the node's capacity of '4Gi'",
        ),
        (
            {"daemons": {"imagefs": "1Gi"}},
            ("daemons", "imagefs"),
            "requires `filesystems: imagefs` or `filesystems: split`; with a single filesystem, "
            "set ephemeral-storage and inodes",
        ),
    ],
)
def test_rejects_invalid_daemons_and_memory_range(changes, path, message):
    with pytest.raises(ProfileError) as raised:
        make_profile({"memory": "4Gi"}, **changes)
    assert (raised.value.path, raised.value.message) == (path, message)


def test_rejects_disk_usage_above_capacity():
    with pytest.raises(ProfileError) as raised:
        make_profile({"memory": "4Gi", "inodes": 10}, daemons={"inodes": 11})
    assert raised.value.message == "must be at most the node's capacity of 10"


def test_profile_is_immutable():
    node = make_profile({"memory": "1Gi"}, kubelet={"evictionHard": {}})
    with pytest.raises(TypeError):
        node.kubelet["evictionHard"]["memory.available"] = "1Gi"


def test_equality_ignores_ref():
    data = {"name": "n1", "capacity": {"memory": "1Gi"}, "labels": {"pool": "big"}}
    assert (
        len(
            {
                parse_node_profile(data, VERSION, make_ref(1)),
                parse_node_profile(data, VERSION, make_ref(2)),
            }
        )
        == 1
    )


@pytest.mark.parametrize(
    ("capacity", "path", "message"),
    [
        ({"memory": "0"}, "memory", "must be greater than zero"),
        ({"memory": "-1"}, "memory", "must not be negative, not '-1'"),
        ({"memory": "1Gi", "cpu": -0.5}, "cpu", "must not be negative, not -0.5"),
        ({"memory": "10E"}, "memory", "must be less than 8Ei, not '10E'"),
        ({"memory": "1mK"}, "memory", "is not a valid quantity: unable to parse quantity's suffix"),
    ],
)
def test_rejects_invalid_capacity(capacity, path, message):
    with pytest.raises(ProfileError) as raised:
        make_profile(capacity)
    assert raised.value.path == ("capacity", path)
    assert raised.value.message == message
