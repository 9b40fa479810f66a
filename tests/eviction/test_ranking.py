"""Scenario rankings, bystander victims and usage ranges."""

from __future__ import annotations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from qoslint.eviction.ranking import analyze_bystanders, build_ranking, find_deciding_key
from qoslint.eviction.usage import (
    UNLIMITED,
    CandidateSet,
    DefaultUsage,
    UsageCaps,
    UsageRange,
    UsageScenario,
    build_candidate,
    build_leak_scenario,
    build_peak_scenario,
    build_requests_scenario,
    compute_pressure_range,
    compute_usage_range,
)
from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.workloads import decode_pod_spec
from qoslint.k8s.eviction.ranking import exceeds_request, rank_for_eviction
from qoslint.k8s.kubelet.thresholds import FilesystemLayout, Signal
from tests.builders import build_container, build_containers, build_memory_container, build_pod_spec
from tests.eviction.builders import CRITICAL, make_candidate

MI = 2**20
GI = 2**30


def make_candidate_set(pods, signal=Signal.MEMORY):
    """Build a candidate set without measurements."""
    baseline = build_requests_scenario(pods, signal).resolve_usages(pods)
    minimum, maximum = zip(*(entry.usage for entry in pods), strict=True)
    return CandidateSet(tuple(pods), tuple(baseline), minimum, maximum, frozenset())


def make_fixed_candidate(mebibytes, request="0", priority=0):
    return make_candidate(mebibytes * MI, mebibytes * MI, request, priority)


@pytest.mark.parametrize(("priority", "order"), [(0, "ABDC"), (1_000_000, "BADC")])
def test_pod_at_request_precedes_pod_below_request(priority, order):
    pods = (
        make_fixed_candidate(300, priority=priority),
        make_fixed_candidate(900, "512Mi", 1000),
        make_fixed_candidate(400, "512Mi"),
        make_fixed_candidate(1024, "1Gi"),
    )
    rows = build_ranking(pods, Signal.MEMORY, UNLIMITED, build_peak_scenario()).rows
    assert "".join("ABCD"[row.pod] for row in rows) == order
    assert [row.position for row in rows] == [1, 2, 3, 4]
    assert [row.overage_nanos // 10**9 // MI for row in rows[2:]] == [0, -112]
    assert [row.exceeds_request for row in rows] == [True, True, False, False]


def test_tied_pods_share_position():
    pods = (
        make_fixed_candidate(5),
        make_fixed_candidate(7),
        make_fixed_candidate(7),
        make_fixed_candidate(1),
    )
    rows = build_ranking(pods, Signal.MEMORY, UNLIMITED, build_peak_scenario()).rows
    assert [(row.position, row.tie) for row in rows] == [
        (1, True),
        (1, True),
        (3, False),
        (4, False),
    ]


def test_no_key_decides_between_tied_pods():
    pods = (make_fixed_candidate(7), make_fixed_candidate(7))
    rows = build_ranking(pods, Signal.MEMORY, UNLIMITED, build_peak_scenario()).rows
    assert find_deciding_key(pods, *rows) is None


def test_scenarios_store_only_overrides():
    pods = (make_candidate(1, 100), make_candidate(1, 100, "50"), make_candidate(1, 30, "50"))
    assert build_requests_scenario(pods, Signal.MEMORY) == UsageScenario(
        "requests", DefaultUsage.MIN, {1: 50, 2: 30}
    )
    assert build_leak_scenario("leak:web", 0, make_candidate_set(pods)) == UsageScenario(
        "leak:web", DefaultUsage.MAX, {1: 50}
    )
    assert build_requests_scenario(pods, Signal.PID) == UsageScenario(
        "requests", DefaultUsage.MIN, {}
    )


def test_best_effort_pod_is_victim_of_pod_within_request():
    pods = (make_candidate(1, 900, "400"), make_candidate(1, 10), make_candidate(1, 500, "500"))
    result = analyze_bystanders(
        make_candidate_set(pods), Signal.MEMORY, compute_pressure_range(1100, 100, UsageRange(0, 0))
    )
    # Without growth 901 is used, and the threshold is met by 1001.
    assert [tuple(result.iter_victims(index)) for index in range(3)] == [(), (), ()]
    result = analyze_bystanders(
        make_candidate_set(pods), Signal.MEMORY, compute_pressure_range(1000, 100, UsageRange(0, 0))
    )
    assert [tuple(result.iter_victims(index)) for index in range(3)] == [(1, 2), (), (1, 0)]


def test_growing_critical_pod_can_evict_all_others():
    pods = (
        make_candidate(1, 1000, priority=CRITICAL),
        make_candidate(1, 10),
        make_candidate(1, 10, "10"),
    )
    result = analyze_bystanders(
        make_candidate_set(pods), Signal.MEMORY, compute_pressure_range(100, 10, UsageRange(0, 0))
    )
    assert tuple(result.iter_victims(0)) == (1, 2)


def test_baseline_order_starts_with_pods_without_stats_and_omits_critical_pods():
    # `helpers.go exceedMemoryRequests` ranks a pod without stats first, whatever its priority.
    pods = (
        make_candidate(1, 10),
        make_candidate(0, 0, "10", 1000)._replace(has_stats=False),
        make_candidate(1, 10, priority=CRITICAL),
    )
    assert analyze_bystanders(make_candidate_set(pods), Signal.MEMORY, UNLIMITED).order == (1, 0)


def test_growing_pod_is_not_its_own_bystander():
    # The threshold is met while both pods use their requests, so either may be evicted.
    pods = (make_candidate(1, 20, "10"), make_candidate(1, 10, "10"))
    node = compute_pressure_range(25, 10, UsageRange(0, 0))
    result = analyze_bystanders(make_candidate_set(pods), Signal.MEMORY, node)
    assert tuple(result.iter_bystanders(0)) == (1,)


@st.composite
def small_candidates(draw):
    lo = draw(st.integers(1, 3))
    priority = draw(st.sampled_from([0, 0, 1, CRITICAL]))
    return make_candidate(lo, lo + draw(st.integers(0, 5)), str(draw(st.integers(0, 4))), priority)


@pytest.mark.parametrize("signal", [Signal.MEMORY, Signal.NODEFS_INODES, Signal.PID])
@given(st.lists(small_candidates(), min_size=1, max_size=4), st.integers(0, 20), st.integers(0, 8))
@settings(max_examples=300, deadline=None)
@pytest.mark.slow
def test_victims_and_bystanders_match_brute_force(signal, pods, capacity, threshold):
    node = compute_pressure_range(capacity, threshold, UsageRange(0, 0))
    result = analyze_bystanders(make_candidate_set(pods, signal), signal, node)
    base = build_requests_scenario(pods, signal).resolve_usages(pods)
    for index, pod in enumerate(pods):
        seen = set()
        for usage in range(base[index], pod.usage.hi + 1):
            usages = [*base[:index], usage, *base[index + 1 :]]
            if not capacity - threshold < sum(usages) <= capacity:
                continue
            groups = rank_for_eviction(
                [entry.with_usage(use) for entry, use in zip(pods, usages, strict=True)], signal
            )
            for group in groups:
                seen.update(group)
                if index in group and not pod.critical:
                    break
        expected = {entry for entry in seen if entry != index and not pods[entry].critical}
        assert set(result.iter_victims(index)) == expected
        assert result.count_victims(index) == len(expected)
        within = {
            entry for entry in expected if not is_above_request(pods[entry], base[entry], signal)
        }
        assert set(result.iter_bystanders(index)) == within
        assert result.count_bystanders(index) == len(within)
    order = [
        entry
        for group in rank_for_eviction(
            [e.with_usage(u) for e, u in zip(pods, base, strict=True)], signal
        )
        for entry in group
        if not pods[entry].critical
    ]
    assert [is_above_request(pods[entry], base[entry], signal) for entry in order] == [
        position < result.above_request_count for position in range(len(order))
    ]


def is_above_request(pod, usage, signal):
    return exceeds_request(signal, usage, pod.request.nanos)


def decode_pod(*blocks, **fields):
    return decode_pod_spec(build_pod_spec(*build_containers(*blocks), **fields))


def make_limits(**quantities):
    return {"limits": {key.replace("_", "-"): q for key, q in quantities.items()}}


def get_usage_range(pod, signal, version="1.36", **caps):
    return compute_usage_range(pod, signal, UsageCaps(10 * GI, **caps), resolve_features(version))


SIDECAR = build_memory_container("s", limit="1Gi", restartPolicy="Always")
INIT = build_memory_container("once", limit="8Gi")


@pytest.mark.parametrize(
    ("pod", "maximum"),
    [
        (decode_pod(make_limits(memory="1Gi"), make_limits(memory="2Gi")), 3 * GI),
        (decode_pod(make_limits(memory="1Gi"), initContainers=[SIDECAR, INIT]), 2 * GI),
        (decode_pod(make_limits(memory="1Gi"), {}), 10 * GI),
        (decode_pod(make_limits(memory="64Gi")), 10 * GI),
        (decode_pod(make_limits(memory="1Gi"), {}, resources=make_limits(memory="2Gi")), 2 * GI),
        (decode_pod(make_limits(memory="1Gi"), overhead={"memory": "1Gi"}), 2 * GI),
    ],
)
def test_memory_is_capped_by_running_container_limits(pod, maximum):
    assert get_usage_range(pod, Signal.MEMORY) == UsageRange(1, maximum)


def test_local_storage_is_capped_by_limits_unless_critical():
    pod = decode_pod(make_limits(ephemeral_storage="1Gi"), {})
    assert get_usage_range(pod, Signal.NODEFS) == UsageRange(0, GI)
    assert get_usage_range(pod._replace(priority=CRITICAL), Signal.NODEFS) == UsageRange(0, 10 * GI)
    assert get_usage_range(pod, Signal.NODEFS, local_storage_isolation=False) == UsageRange(
        0, 10 * GI
    )
    assert get_usage_range(pod, Signal.NODEFS_INODES) == UsageRange(0, 10 * GI)
    assert get_usage_range(pod, Signal.IMAGEFS, filesystems=FilesystemLayout.SPLIT) == UsageRange(
        0, 0
    )


def test_processes_are_capped_by_pod_pids_limit():
    assert get_usage_range(decode_pod({}), Signal.PID, pod_pids_limit=100) == UsageRange(1, 100)
    assert get_usage_range(decode_pod({}), Signal.PID, pod_pids_limit=-1) == UsageRange(1, 10 * GI)


def test_guaranteed_pod_with_sidecar_can_exceed_request_until_1_33():
    guaranteed = {entry: {"cpu": "1", "memory": "1Gi"} for entry in ("requests", "limits")}
    sidecar = build_container("s", **guaranteed, restartPolicy="Always")
    pod = decode_pod(guaranteed, initContainers=[sidecar])
    for version, request in (("1.33", "1Gi"), ("1.34", "2Gi")):
        kubelet = resolve_features(version)
        usage = compute_usage_range(pod, Signal.MEMORY, UsageCaps(10 * GI), kubelet)
        result = build_candidate(pod, usage, Signal.MEMORY, kubelet)
        assert (result.usage.hi, str(result.request)) == (2 * GI, request)
