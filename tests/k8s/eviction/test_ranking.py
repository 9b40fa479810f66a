"""Eviction ranking, compared with results recorded from the kubelet."""

from __future__ import annotations

import pytest

from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.eviction.ranking import (
    RankInput,
    build_rank_input,
    exceeds_request,
    group_ties,
    process_rank_key,
    rank_for_eviction,
    select_victims,
    usage_to_quantity,
)
from qoslint.k8s.kubelet.thresholds import INODE_SIGNALS, FilesystemLayout, Signal
from tests.k8s.eviction.builders import (
    decode_stored_pod,
    parse_pod_stats,
)


@pytest.mark.vectors("ranking")
def test_ranking_matches_kubelet(vectors):
    vectors.check(lambda row: evaluate_vector(row, vectors.features))


def evaluate_vector(row, features):
    inputs, out = row["in"], row["out"]
    signal = Signal(inputs["signal"])
    candidates = [
        build_rank_input(
            decode_stored_pod(entry["pod"], features),
            parse_pod_stats(entry.get("stats")),
            signal,
            parse_layout(inputs),
            features,
        )
        for entry in inputs["pods"]
    ]
    groups = rank_for_eviction(candidates, signal)
    critical = {index for index, entry in enumerate(candidates) if entry.critical}
    victims = select_victims(groups, critical)
    # Any order is valid within a tie, so use the recorded one.
    order = [index for group in groups for index in sorted(group, key=out["order"].index)]
    return {
        "order": order,
        "tieGroups": [list(group) for group in groups],
        "evicted": out["evicted"] if out["evicted"] in victims else next(iter(victims), None),
        "details": [serialize_candidate(candidates[index], signal) for index in order],
    }


def serialize_candidate(candidate, signal):
    fixed_requests = {Signal.PID: "", **dict.fromkeys(INODE_SIGNALS, "0")}
    return {
        "statsFound": candidate.usage is not None,
        "usage": str(usage_to_quantity(signal, candidate.usage or 0)),
        "request": fixed_requests.get(signal, str(candidate.request)),
        "exceeds": exceeds_request(signal, candidate.usage, candidate.request.nanos),
    }


def make_candidate(usage, request="0", priority=0):
    return RankInput(usage, parse_quantity(request), priority, critical=priority >= 2 * 10**9)


def test_pod_without_stats_ranks_first_and_critical_pod_is_skipped():
    pods = {
        "A": make_candidate(50),
        "B": make_candidate(90, "100"),
        "C": make_candidate(200, "10", 1000),
        "D": make_candidate(40, "100", -5),
        "E": make_candidate(150, "100"),
        "F": make_candidate(900, priority=2 * 10**9),
        "G": make_candidate(None),
    }
    names, candidates = list(pods), list(pods.values())
    groups = rank_for_eviction(candidates, Signal.MEMORY)
    assert [{names[index] for index in group} for group in groups] == [
        {"G"},
        {"A", "E"},
        {"C"},
        {"F"},
        {"D"},
        {"B"},
    ]
    assert select_victims(groups[3:], critical={5}) == groups[4]
    assert select_victims(groups[1:], critical={5}) == groups[1]
    assert select_victims(groups[3:4], critical={5}) == ()


def test_pod_at_request_ranks_before_pod_below_request():
    pods = [
        make_candidate(300),
        make_candidate(900, "512", 1000),
        make_candidate(400, "512"),
        make_candidate(1024, "1024"),
    ]
    assert rank_for_eviction(pods, Signal.MEMORY) == ((0,), (1,), (3,), (2,))


def test_fractional_byte_request_affects_order():
    pods = [make_candidate(2, "1500m"), make_candidate(1, "500m"), make_candidate(1, "1")]
    assert rank_for_eviction(pods, Signal.MEMORY) == ((0, 1), (2,))


def test_inode_ranking_subtracts_byte_request():
    pods = [make_candidate(1000, "1Gi"), make_candidate(10)]
    assert rank_for_eviction(pods, Signal.NODEFS_INODES) == ((1,), (0,))


def test_smaller_request_ranks_first_at_zero_usage():
    pods = [make_candidate(0, "1Gi"), make_candidate(0)]
    assert rank_for_eviction(pods, Signal.IMAGEFS) == ((1,), (0,))


def test_pid_ranking_puts_priority_before_missing_stats():
    keys = [process_rank_key(*entry) for entry in ((None, 0, 0), (5, 0, 0), (1, 0, -1), (5, 0, 0))]
    assert group_ties(keys) == ((2,), (0,), (1, 3))


def parse_layout(inputs):
    if inputs.get("splitFs"):
        return FilesystemLayout.SPLIT
    return FilesystemLayout.IMAGEFS if inputs.get("imageFs") else FilesystemLayout.NODEFS
