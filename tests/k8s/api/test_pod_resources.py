"""Total pod requests and limits for scheduling and eviction."""

from __future__ import annotations

from operator import attrgetter

import pytest

from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.pod import Container, ContainerType, Pod, ResourceList, Resources
from qoslint.k8s.api.pod_resources import (
    aggregate_container_requests,
    compute_eviction_requests,
    find_peak_containers,
    pod_limits,
    pod_requests,
)
from qoslint.k8s.api.quantity import parse_quantity


def make_memory_list(text):
    return ResourceList({} if text is None else {"memory": parse_quantity(text)})


def parse_memory_requests(containers, inits, overhead, pod_level):
    """Build a pod; in `inits`, `4` is a regular init container and `S4` a sidecar."""
    return Pod(
        tuple(
            Container("c", resources=Resources(make_memory_list(amount)))
            for amount in containers.split()
        ),
        tuple(make_init_container(amount) for amount in inits.split()),
        overhead=make_memory_list(overhead) if overhead else None,
        resources=Resources(make_memory_list(pod_level)) if pod_level else None,
    )


def make_init_container(text):
    type = ContainerType.SIDECAR if text.startswith("S") else ContainerType.INIT
    return Container("i", type, Resources(make_memory_list(text.lstrip("S"))))


@pytest.mark.parametrize(
    ("containers", "inits", "overhead", "pod_level", "scheduler", "since_34", "until_33"),
    [
        ("2 3", "", None, None, 5, 5, 5),
        ("2", "4", None, None, 4, 4, 4),
        ("2", "S1 4", None, None, 5, 5, 4),
        ("2", "4 S1", None, None, 4, 4, 4),
        ("2", "S1 S2 1", None, None, 5, 5, 2),
        ("2", "", "1", None, 3, 3, 3),
        ("0", "", "1", None, 1, 0, 0),
        ("2", "", "1", "6", 7, 7, 3),
    ],
)
def test_requests_count_sidecars_overhead_and_the_pod_level_block_by_version(
    containers, inits, overhead, pod_level, scheduler, since_34, until_33
):
    pod = parse_memory_requests(containers, inits, overhead, pod_level)
    assert pod_requests(pod, resolve_features("1.36"))["memory"].value() == scheduler
    assert compute_eviction_requests(pod, resolve_features("1.34"))["memory"].value() == since_34
    assert compute_eviction_requests(pod, resolve_features("1.33"))["memory"].value() == until_33


def test_pod_level_block_without_memory_zeroes_eviction_request():
    block = Resources(ResourceList({"cpu": parse_quantity("1")}))
    pod = Pod((Container("c", resources=Resources(make_memory_list("1Gi"))),), resources=block)
    assert str(pod_requests(pod, resolve_features("1.36"))["memory"]) == "1Gi"
    assert str(compute_eviction_requests(pod, resolve_features("1.36"))["memory"]) == "0"
    assert str(compute_eviction_requests(pod, resolve_features("1.33"))["memory"]) == "1Gi"


def test_pod_level_block_is_ignored_if_its_gate_is_disabled():
    # `PodRequests` and `GetResourceRequestQuantity`, with SkipPodLevelResources.
    pod = parse_memory_requests("2", "", None, "6")
    features = resolve_features("1.36", {"PodLevelResources": False})
    assert pod_requests(pod, features)["memory"].value() == 2
    assert compute_eviction_requests(pod, features)["memory"].value() == 2


def test_unsupported_pod_level_resource_is_ignored():
    # `PodRequests` checks `IsSupportedPodLevelResource`.
    block = Resources(ResourceList({"ephemeral-storage": parse_quantity("1Gi")}))
    assert not pod_requests(Pod((Container("c"),), resources=block), resolve_features("1.36"))


def test_missing_limit_gets_no_overhead():
    limited = Container("a", resources=Resources(limits=ResourceList({"cpu": parse_quantity("1")})))
    overhead = ResourceList({"cpu": parse_quantity("100m"), "memory": parse_quantity("1Gi")})
    limits = pod_limits(Pod((limited, Container("b")), overhead=overhead), resolve_features("1.36"))
    assert {name: str(quantity) for name, quantity in limits.items()} == {"cpu": "1100m"}


def test_a_pod_without_requests_still_reserves_its_overhead():
    pod = Pod((Container("c"),), overhead=make_memory_list("1Gi"))
    assert str(pod_requests(pod, resolve_features("1.36"))["memory"]) == "1Gi"


@pytest.mark.parametrize(
    ("containers", "inits", "running"),
    [
        ("2 3", "", "2 3"),
        ("2", "4", "4"),
        ("2", "2", "2"),
        ("2", "1 4", "4"),
        ("2", "S1 4 S1", "4 1"),
        ("2", "S1 1 S2", "2 1 2"),
        ("", "S3 S1", "3 1"),
    ],
)
def test_peak_containers_sum_to_aggregate_request(containers, inits, running):
    pod = parse_memory_requests(containers, inits, None, None)
    peak_containers = find_peak_containers(pod, "memory", attrgetter("requests"))
    assert [item.resources.requests["memory"].value() for item in peak_containers] == [
        int(amount) for amount in running.split()
    ]
    total = sum(item.resources.requests["memory"].value() for item in peak_containers)
    assert aggregate_container_requests(pod)["memory"].value() == total
