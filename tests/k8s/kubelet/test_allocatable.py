"""Node allocatable, eviction thresholds and the kubepods cgroup."""

from __future__ import annotations

import pytest

from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.pod import ResourceList
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.kubelet.allocatable import (
    KubeletStartFailure,
    KubeletStartStep,
    NodeCapacity,
    compute_node_resources,
)
from qoslint.k8s.kubelet.config import KubeletConfiguration
from qoslint.k8s.kubelet.thresholds import (
    FilesystemLayout,
    KubeletStartError,
    Signal,
    parse_threshold_config,
)
from tests.k8s.kubelet.vector_adapter import evaluate_kubelet_vector


@pytest.mark.vectors("node")
def test_node_resources_match_kubelet(vectors):
    vectors.check(lambda row: evaluate_kubelet_vector(row, vectors.features))


def make_node(config=None, *, os="linux", filesystems=FilesystemLayout.NODEFS, **capacity):
    defaults = {"cpu": "4", "memory": "16Gi", "ephemeral-storage": "100Gi", "pid": "32768"}
    quantities = {name.replace("_", "-"): text for name, text in (defaults | capacity).items()}
    return compute_node_resources(
        config or KubeletConfiguration(),
        NodeCapacity(
            ResourceList({name: parse_quantity(text) for name, text in quantities.items()})
        ),
        resolve_features("1.36"),
        os,
        filesystems,
    )


def format_quantities(quantities):
    return {name: str(quantity) for name, quantity in quantities.items()}


def test_hugepages_reduce_allocatable_but_not_cgroup_limit():
    config = KubeletConfiguration(
        kube_reserved={"memory": "1Gi"}, system_reserved={"memory": "512Mi"}
    )
    result = make_node(config, **{"hugepages-2Mi": "1Gi"})
    assert str(result.allocatable.allocatable["memory"]) == "13724Mi"
    assert result.kubepods.memory_max == 14848 * 2**20
    assert str(result.allocatable.hugepages) == "1Gi"


def test_exposes_each_reservation():
    config = KubeletConfiguration(
        kube_reserved={"cpu": "100m", "memory": "1Gi"}, system_reserved={"memory": "500Mi"}
    )
    result = make_node(config).allocatable
    assert format_quantities(result.kube_reserved) == {"cpu": "100m", "memory": "1Gi"}
    assert format_quantities(result.system_reserved) == {"memory": "500Mi"}
    assert format_quantities(result.eviction_reserve) == {
        "ephemeral-storage": "10737418400",
        "memory": "100Mi",
    }
    assert format_quantities(result.reservation) == {
        "cpu": "100m",
        "ephemeral-storage": "10737418400",
        "memory": "1624Mi",
    }


def test_unenforced_kubepods_cgroup_gets_full_capacity():
    config = KubeletConfiguration(
        enforce_node_allocatable=("none",), kube_reserved={"memory": "1Gi", "cpu": "1"}
    )
    result = make_node(config)
    assert result.kubepods.memory_max == 16 * 2**30
    assert result.kubepods.cpu_shares == 4096
    assert str(result.allocatable.allocatable["memory"]) == "15260Mi"
    assert Signal.ALLOCATABLE_MEMORY not in {item.signal for item in result.thresholds}


def test_allocatable_percentage_is_relative_to_cgroup_limit():
    config = KubeletConfiguration(
        eviction_hard={"memory.available": "50%"}, kube_reserved={"memory": "4Gi"}
    )
    result = make_node(config)
    resolved = {
        item.signal: item.resolve(result.capacities[item.signal]).value()
        for item in result.thresholds
        if item.signal in (Signal.MEMORY, Signal.ALLOCATABLE_MEMORY)
    }
    assert resolved == {Signal.MEMORY: 8 * 2**30, Signal.ALLOCATABLE_MEMORY: 6 * 2**30}


def test_windows_has_other_defaults_and_no_cgroup_or_reservation_check():
    config = KubeletConfiguration(kube_reserved={"memory": "1Ti"})
    result = make_node(config, os="windows")
    assert result.eviction_hard["memory.available"] == "500Mi"
    assert "nodefs.inodesFree" not in result.eviction_hard
    assert result.kubepods is None
    assert result.allocatable.over_reserved == ("memory",)
    assert result.failures == ()


def test_over_reservation_reports_both_amounts():
    config = KubeletConfiguration(system_reserved={"memory": "100Gi"})
    message = (
        'invalid Node Allocatable configuration. Resource "memory" has a reservation of 102500Mi '
        "but capacity of 16Gi. Expected capacity >= reservation."
    )
    assert make_node(config).failures == (
        KubeletStartFailure(KubeletStartStep.NODE_ALLOCATABLE, (message,)),
    )


def test_containerfs_threshold_follows_writable_layer_filesystem():
    config = KubeletConfiguration(
        eviction_hard={
            "nodefs.available": "10%",
            "imagefs.available": "20%",
            "containerfs.available": "90%",
        }
    )

    def get_percentage(filesystems):
        result = make_node(config, filesystems=filesystems).thresholds
        (matching,) = [item for item in result if item.signal is Signal.CONTAINERFS]
        return round(matching.value.percentage, 3)

    assert [get_percentage(item) for item in FilesystemLayout] == [0.1, 0.2, 0.1]


def test_percentage_avoids_double_rounding():
    midpoint = "100.000003814697265625"
    assert len(parse_threshold_config({"memory.available": f"{midpoint}%"})) == 1
    with pytest.raises(KubeletStartError, match="must be <= 100%"):
        parse_threshold_config({"memory.available": f"{midpoint}{'0' * 30}1%"})


@pytest.mark.parametrize(
    "text", ["1" * 100_000 + "%", "0x" + "f" * 100_000 + "p1%", "1e" + "9" * 5000 + "%"]
)
def test_rejects_huge_percentage_without_hanging(text):
    with pytest.raises(KubeletStartError, match="value out of range"):
        parse_threshold_config({"memory.available": text})
