"""Matching of measurements to workloads."""

import pytest

from qoslint.cluster.nodes.profile import parse_node_profile
from qoslint.core.measurements import MeasuredRange, UsageResource
from qoslint.core.results.findings import FieldRef, ObjectId
from qoslint.k8s.api.features import KubernetesVersion
from qoslint.usage.measurements import find_usage_above_capacity, match_measurements

REF = FieldRef(ObjectId("u", 0, ()), (0,))
ONE, TWO = "shop/api-5f7d8c9b4-x2k4z", "shop/api-5f7d8c9b4-bbbbb"


def get_memory_range(matched, owner):
    measured = matched.pods[owner, UsageResource.MEMORY]
    return measured.lo, measured.hi


def test_replicas_merge_into_one_range(make_owner, make_measurement):
    api = make_owner("Deployment api")
    matched = match_measurements(
        [make_measurement(ONE, 10, 20), make_measurement(TWO, 5, 15, line=7)], [api]
    )
    assert get_memory_range(matched, api) == (5, 20)
    assert matched.pods[api, UsageResource.MEMORY].ref == REF
    assert matched.notices == ()


def test_pod_usage_is_sum_of_containers(make_owner, make_measurement):
    api = make_owner("Deployment api", ["main", "proxy"])
    matched = match_measurements(
        [make_measurement(ONE, 10, 20, "main"), make_measurement(ONE, 1, 2, "proxy")], [api]
    )
    assert get_memory_range(matched, api) == (11, 22)
    assert matched.containers[api, "main", UsageResource.MEMORY] == MeasuredRange(10, 20, REF, 20)


def test_unmeasured_container_leaves_maximum_unknown(make_owner, make_measurement):
    api = make_owner("Deployment api", ["main", "proxy"])
    assert get_memory_range(
        match_measurements([make_measurement(ONE, 10, 20, "main")], [api]), api
    ) == (10, None)


def test_unknown_containers_leave_maximum_unknown(make_owner, make_measurement):
    api = make_owner("Deployment api", [])
    assert get_memory_range(
        match_measurements([make_measurement(ONE, 10, 20, "main")], [api]), api
    ) == (10, None)


def test_pod_measurement_overrides_container_measurements(make_owner, make_measurement):
    api = make_owner("Deployment api")
    matched = match_measurements(
        [make_measurement(ONE, 10, 20, "main"), make_measurement(ONE, 12, 18)], [api]
    )
    assert get_memory_range(matched, api) == (12, 18)


def test_pod_and_container_measurements_merge_across_replicas(make_owner, make_measurement):
    api = make_owner("Deployment api")
    matched = match_measurements(
        [make_measurement(ONE, 10, 20, "main"), make_measurement(TWO, 12, 30)], [api]
    )
    assert get_memory_range(matched, api) == (10, 30)


def test_completed_init_containers_are_ignored(make_owner, make_measurement):
    job = make_owner("Job sum", completed=["setup"])
    usages = [make_measurement("shop/sum-bbbbb", 9, 9, name) for name in ("main", "setup")]
    assert get_memory_range(match_measurements(usages, [job]), job) == (9, 9)


def test_sandbox_counts_toward_pod_usage(make_owner, make_measurement):
    api = make_owner("Deployment api")
    usages = [make_measurement(ONE, 9, 9, name) for name in ("main", "POD")]
    matched = match_measurements(usages, [api])
    assert get_memory_range(matched, api) == (18, 18)
    assert matched.notices == ()


def test_measurement_can_name_workload(make_owner, make_measurement):
    api, other = make_owner("Deployment api"), make_owner("StatefulSet api")
    matched = match_measurements([make_measurement("Deployment shop/api", 1, None)], [api, other])
    assert get_memory_range(matched, api) == (1, None)
    assert len(matched.pods) == 1


def test_ambiguous_pod_reports_both_workloads(make_owner, make_measurement):
    workloads = [make_owner("DaemonSet log"), make_owner("Job log")]
    matched = match_measurements(
        [make_measurement("shop/log-x2k4z"), make_measurement("shop/log-x2k4z")], workloads
    )
    assert matched.pods == {}
    assert [notice.message for notice in matched.notices] == [
        "Ignored the usage of Pod shop/log-x2k4z: it matches DaemonSet shop/log and Job "
        "shop/log. List it by workload kind and name in a usage file."
    ]


def test_name_without_namespace_must_be_unique(make_owner, make_measurement):
    a, b = make_owner("DaemonSet a/log"), make_owner("DaemonSet b/log")
    assert get_memory_range(match_measurements([make_measurement("log-x2k4z", 3, 4)], [a]), a) == (
        3,
        4,
    )
    (notice,) = match_measurements([make_measurement("log-x2k4z")], [a, b]).notices
    assert "it matches DaemonSet a/log and DaemonSet b/log." in notice.message


def collect_messages(usages, workloads):
    return [notice.message for notice in match_measurements(usages, workloads).notices]


def test_unmatched_pod_suggests_closest_name(make_owner, make_measurement):
    assert collect_messages(
        [make_measurement("shop/apii-5f7d8c9b4-x2k4z")], [make_owner("Deployment api")]
    ) == [
        "Ignored the usage of Pod shop/apii-5f7d8c9b4-x2k4z: no matching workload. Did you mean "
        "'api'?"
    ]


def test_unmatched_pod_suggests_other_namespace(make_owner, make_measurement):
    assert collect_messages(
        [make_measurement("test/log-x2k4z")], [make_owner("DaemonSet shop/log")]
    ) == [
        "Ignored the usage of Pod test/log-x2k4z: no matching workload. The name matches "
        "DaemonSet shop/log."
    ]


def test_unmatched_pods_are_grouped_by_namespace(make_owner, make_measurement):
    usages = [make_measurement(f"kube-system/coredns-{n}") for n in range(40)]
    usages += [make_measurement("zzz")]
    assert collect_messages(usages, [make_owner("Deployment api")]) == [
        "Ignored the usage of pod coredns-0 and 39 more in namespace kube-system: no matching "
        "workload.",
        "Ignored the usage of pod zzz: no matching workload.",
    ]


@pytest.mark.parametrize(
    ("label", "hint"),
    [
        ("Deployment shop/apii", "Deployment shop/api"),
        ("StatefulSet shop/api", "Deployment shop/api"),
    ],
)
def test_unknown_workload_suggests_closest_name(make_owner, make_measurement, label, hint):
    assert collect_messages([make_measurement(label)], [make_owner("Deployment api")]) == [
        f"Ignored the usage of {label}: no matching workload. Did you mean {hint!r}?"
    ]


def test_unknown_container_is_reported_once(make_owner, make_measurement):
    usages = [
        make_measurement(ONE, container=name) for name in ("main", "istio-proxy", "istio-proxy")
    ]
    assert collect_messages(
        [*usages, make_measurement(TWO, container="mian")], [make_owner("Deployment api")]
    ) == [
        "Deployment shop/api has no container istio-proxy. Its usage is added to the total of "
        f"Pod {ONE}.",
        "Deployment shop/api has no container mian. Its usage is added to the total of Pod "
        f"{TWO}. Did you mean 'main'?",
    ]


def test_suggestions_are_capped(make_owner, make_measurement):
    workloads = [make_owner(f"Deployment service-{n}") for n in range(2000)]
    usages = [make_measurement(f"shop/servicex{n}-5f7d8c9b4-x2k4z") for n in range(5000)]
    assert 0 < len(collect_messages(usages, workloads)) <= 51


@pytest.mark.parametrize(
    ("measurement", "limits", "narrowed"),
    [
        ((5, 8), (1, 10), (5, 8)),
        ((0, 8), (1, 10), (1, 8)),
        ((5, None), (1, 10), (5, 10)),
        ((20, 30), (1, 10), (10, 10)),
        ((0, 0), (1, 10), (1, 1)),
    ],
)
def test_measured_range_is_clamped(measurement, limits, narrowed):
    assert MeasuredRange(*measurement, REF).clamp(*limits) == narrowed


def test_usage_above_node_capacity_is_reported(make_owner, make_measurement):
    capacity = {"memory": "1Gi", "pid": 100}
    node = parse_node_profile({"name": "n1", "capacity": capacity}, KubernetesVersion(1, 36), REF)
    api = make_owner("Deployment api")
    usages = [
        make_measurement(ONE, 1, 2**30 + 2**20),
        make_measurement(ONE, 100, 100, resource=UsageResource.PROCESSES),
        make_measurement(ONE, 10**9, None, resource=UsageResource.INODES),
    ]
    assert [
        notice.message
        for notice in find_usage_above_capacity(match_measurements(usages, [api]), node)
    ] == [
        "Measured memory usage of Deployment shop/api is 1025Mi, but node n1 has 1Gi. The usage "
        "is capped."
    ]
