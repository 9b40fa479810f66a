"""Whole-node counterexamples, checked against brute-force eviction."""

from __future__ import annotations

from itertools import product

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from qoslint.analysis.expectations.counterexamples import OrderQuery, find_node_usages
from qoslint.eviction.usage import EvictionCandidate, UsageRange, compute_pressure_range
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.eviction.ranking import rank_for_eviction, select_victims
from qoslint.k8s.kubelet.thresholds import Signal

pytestmark = pytest.mark.slow

CRITICAL = 2_000_000_000


@st.composite
def candidates(draw):
    lo = draw(st.integers(0, 2))
    usage = UsageRange(lo, lo + draw(st.integers(0, 4)))
    priority = draw(st.sampled_from([0, 0, 0, 1, -1, CRITICAL]))
    request = parse_quantity(draw(st.sampled_from(["0", "1", "2", "4", "1500m"])))
    return EvictionCandidate(usage, request, priority, priority == CRITICAL)


def is_evicted_first(pods, running, minimum):
    """Return whether pod 0 is evicted while pod 1 runs, however ties are broken."""
    if sum(running.values()) < minimum:
        return False
    indexes = list(running)
    groups = rank_for_eviction(
        [pods[index].with_usage(running[index]) for index in indexes], Signal.MEMORY
    )
    critical = [position for position, index in enumerate(indexes) if pods[index].critical]
    evicted = [indexes[position] for position in select_victims(groups, critical)]
    return bool(evicted) and all(
        index == 0
        or (
            index != 1
            and is_evicted_first(pods, {i: u for i, u in running.items() if i != index}, minimum)
        )
        for index in evicted
    )


@settings(max_examples=600, deadline=None)
@given(st.lists(candidates(), min_size=2, max_size=4), st.integers(0, 14), st.integers(0, 6))
def test_usages_are_found_iff_pod_can_be_evicted_before_rival(pods, capacity, threshold):
    pressure_range = compute_pressure_range(capacity, threshold, UsageRange(0, 0))
    solution = find_node_usages(OrderQuery(pods, 0, 1), Signal.MEMORY, pressure_range)
    all_usages = product(*(range(pod.usage.lo, pod.usage.hi + 1) for pod in pods))
    exists = any(
        pressure_range.contains(sum(usages))
        and is_evicted_first(pods, dict(enumerate(usages)), pressure_range.minimum)
        for usages in all_usages
    )
    assert (solution is not None) == exists
    if solution:
        usages = solution.usages
        assert all(e.usage.lo <= use <= e.usage.hi for e, use in zip(pods, usages, strict=True))
        assert pressure_range.contains(sum(usages))
        assert is_evicted_first(pods, dict(enumerate(usages)), pressure_range.minimum)
        assert not {0, 1} & solution.evicted_before
