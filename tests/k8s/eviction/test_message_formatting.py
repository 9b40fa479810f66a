"""Formatting of eviction messages."""

from __future__ import annotations

import pytest

from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.pod import Container, ContainerType, Pod, ResourceList, Resources
from qoslint.k8s.api.quantity import QuantityFormat, new_quantity, parse_quantity
from qoslint.k8s.eviction.messages import format_eviction_message
from qoslint.k8s.eviction.pod_stats import ContainerStats, FsStats, PodStats
from qoslint.k8s.kubelet.thresholds import StarvedResource

MI = 2**20
MET = (parse_quantity("100Mi"), new_quantity(51200 * 1024, QuantityFormat.BINARY_SI))


def make_requests(**texts):
    return Resources(ResourceList({name: parse_quantity(text) for name, text in texts.items()}))


def format_message(resource, pod, stats, version="1.36", met=MET):
    return format_eviction_message(resource, "shop-1", pod, stats, met, resolve_features(version))


def test_lists_containers_above_request_in_stats_order():
    pod = Pod(
        (
            Container("app", resources=make_requests(memory="64Mi")),
            Container("idle", resources=make_requests()),
        ),
        (Container("proxy", ContainerType.SIDECAR, make_requests(memory="10Mi")),),
    )
    measured = [("proxy", 10 * MI), ("unknown", MI), ("app", 65 * MI), ("idle", None)]
    stats = PodStats(containers=tuple(ContainerStats(n, working_set=used) for n, used in measured))
    assert format_message(StarvedResource.MEMORY, pod, stats) == (
        "The node was low on resource: memory. "
        "Threshold quantity: 100Mi, available: 50Mi. "
        "Container app was using 65Mi, request is 64Mi, has larger consumption of memory. "
    )


@pytest.mark.parametrize(
    ("version", "sentence"),
    [
        ("1.33", ""),
        (
            "1.34",
            "Pod shop-1 was using 200Mi, request is 1Gi, has larger consumption of memory. ",
        ),
    ],
)
def test_lists_pod_level_request_even_if_not_exceeded_since_1_34(version, sentence):
    pod = Pod((Container("app"),), resources=make_requests(memory="1Gi"))
    message = format_message(
        StarvedResource.MEMORY, pod, PodStats(working_set=200 * MI), version, met=None
    )
    assert message == f"The node was low on resource: memory. {sentence}"


def test_disk_usage_requires_log_and_rootfs_stats():
    pod = Pod((Container("app"), Container("new")))
    stats = PodStats(
        containers=(
            ContainerStats("app", FsStats(used_bytes=2000), FsStats(used_bytes=24)),
            ContainerStats("new", FsStats(used_bytes=10**9)),
        )
    )
    assert format_message(StarvedResource.EPHEMERAL_STORAGE, pod, stats, met=None) == (
        "The node was low on resource: ephemeral-storage. "
        "Container app was using 2024, request is 0, has larger consumption of ephemeral-storage. "
    )


@pytest.mark.parametrize("resource", [StarvedResource.INODES, StarvedResource.PIDS])
def test_lists_no_containers_for_inodes_and_pids(resource):
    stats = PodStats(
        processes=9,
        containers=(ContainerStats("app", FsStats(5, 5), FsStats(5, 5), working_set=5),),
    )
    message = format_message(resource, Pod((Container("app"),)), stats, met=None)
    assert message == f"The node was low on resource: {resource}. "
