"""Values and bounds of oom_score_adj by QoS class and version."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.pod import Container, ContainerType, Pod, ResourceList, Resources
from qoslint.k8s.api.qos import QOSClass
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.kubelet.oom import OOMTask, get_container_oom_score_adjust, oom_badness

GIB = 2**30


def make_container(memory=None, type=ContainerType.CONTAINER):
    requests = {} if memory is None else {"memory": parse_quantity(memory)}
    return Container("c", type, Resources(ResourceList(requests)))


def compute_score(pod, container, qos=QOSClass.BURSTABLE, capacity=8 * GIB, version="1.36"):
    return get_container_oom_score_adjust(pod, container, qos, capacity, resolve_features(version))


def score_request(memory, capacity=8 * GIB):
    app = make_container(memory)
    return compute_score(Pod((app,)), app, capacity=capacity)


@pytest.mark.parametrize(
    ("memory", "expected"),
    [
        (None, 999),
        ("8589934", 999),
        ("100Mi", 988),
        ("128Mi", 985),
        ("256Mi", 969),
        ("512Mi", 938),
        ("1Gi", 875),
        ("4Gi", 500),
        ("8589934591", 3),
        ("16Gi", 3),
    ],
)
def test_a_burstable_score_falls_with_the_request_and_stays_in_3_to_999(memory, expected):
    assert score_request(memory) == expected


@pytest.mark.parametrize(
    ("memory", "expected"), [("64Mi", 996), ("256Mi", 984), ("1Gi", 934), ("2Gi", 868), ("1G", 939)]
)
def test_the_capacity_is_the_measured_memory_and_not_the_advertised_size(memory, expected):
    assert score_request(memory, capacity=16266280960) == expected


@given(st.integers(0, 2**70), st.integers(1, 2**50))
def test_a_burstable_score_is_between_3_and_999_or_overflowed(memory, capacity):
    score = score_request(str(memory), capacity)
    assert score >= 3
    if memory < 2**63 // 1000:
        assert score <= 999


def test_guaranteed_and_best_effort_scores_ignore_requests_and_capacity():
    app = make_container("4Gi")
    pod = Pod((app,))
    assert compute_score(pod, app, QOSClass.GUARANTEED) == -997
    assert compute_score(pod, app, QOSClass.BEST_EFFORT) == 1000


def test_node_critical_best_effort_gets_lowest_score():
    pod = Pod((make_container(),), priority_class_name="system-node-critical", priority=2000001000)
    assert compute_score(pod, make_container(), QOSClass.BEST_EFFORT) == -997


def test_system_cluster_critical_and_static_pods_are_scored_as_any_other():
    cluster = Pod(
        (make_container(),), priority_class_name="system-cluster-critical", priority=2 * 10**9
    )
    static = Pod((make_container(),), static=True)
    assert {
        compute_score(pod, make_container(), QOSClass.BEST_EFFORT) for pod in (cluster, static)
    } == {1000}


@pytest.mark.parametrize("field", ["static", "mirror"])
def test_a_static_or_mirror_pod_of_the_node_critical_class_needs_no_priority(field):
    pod = Pod((make_container(),), priority_class_name="system-node-critical", **{field: True})
    assert compute_score(pod, make_container(), QOSClass.BEST_EFFORT) == -997


@pytest.mark.parametrize(
    ("sidecar", "regular", "expected"),
    [("64Mi", "512Mi", 938), ("1Gi", "512Mi", 875), ("64Mi", None, 993)],
)
def test_sidecar_score_is_capped_by_smallest_container_request(sidecar, regular, expected):
    proxy = make_container(sidecar, ContainerType.SIDECAR)
    assert (
        compute_score(Pod((make_container(regular),), init_containers=(proxy,)), proxy) == expected
    )


def test_until_1_31_a_sidecar_is_scored_by_its_own_request():
    proxy = make_container("64Mi", ContainerType.SIDECAR)
    pod = Pod((make_container("512Mi"),), init_containers=(proxy,))
    assert [compute_score(pod, proxy, version=v) for v in ("1.31", "1.32")] == [993, 938]


def test_unassigned_pod_level_memory_is_divided_evenly():
    containers = [make_container("200Mi"), make_container("100Mi"), make_container()]
    block = Resources(ResourceList({"memory": parse_quantity("900Mi")}))
    pod = Pod(tuple(containers), resources=block)
    assert [compute_score(pod, container) for container in containers] == [952, 964, 976]


def test_until_1_33_a_pod_level_block_changes_no_score():
    block = Resources(ResourceList({"memory": parse_quantity("1Gi")}))
    pod = Pod((make_container(), make_container()), resources=block)
    assert [compute_score(pod, make_container(), version=v) for v in ("1.33", "1.34")] == [999, 938]


@pytest.mark.parametrize("task", [OOMTask(-1000, GIB), OOMTask(1000, 0)])
def test_exempt_process_and_process_without_memory_are_never_killed(task):
    # `mm/oom_kill.c oom_badness` skips OOM_SCORE_ADJ_MIN, and a task without an address space.
    assert oom_badness(task, 8 * GIB) is None
