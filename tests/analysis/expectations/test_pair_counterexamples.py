"""Two-pod counterexamples, checked against brute force."""

from __future__ import annotations

from itertools import product

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from qoslint.analysis.expectations.counterexamples import (
    explain_pair_order,
    find_pair_usages,
    is_tie,
)
from qoslint.analysis.expectations.protected import can_exceed_request, find_excess_usages
from qoslint.eviction.usage import (
    EvictionCandidate,
    PressureRange,
    UsageRange,
    compute_pressure_range,
)
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.eviction.ranking import rank_for_eviction, select_victims
from qoslint.k8s.kubelet.thresholds import Signal

pytestmark = pytest.mark.slow

SIGNALS = [Signal.MEMORY, Signal.NODEFS, Signal.NODEFS_INODES, Signal.PID]
CRITICAL = 2_000_000_000


@st.composite
def candidates(draw):
    lo = draw(st.integers(0, 3))
    usage = UsageRange(lo, lo + draw(st.integers(0, 6)))
    priority = draw(st.sampled_from([0, 0, 0, 1, -1, CRITICAL]))
    request = parse_quantity(draw(st.sampled_from(["0", "1", "2", "5", "500m", "1500m"])))
    return EvictionCandidate(usage, request, priority, priority == CRITICAL)


@st.composite
def pressure_ranges(draw):
    daemons = draw(st.integers(0, 3))
    of_daemons = UsageRange(daemons, daemons + draw(st.integers(0, 9)))
    return compute_pressure_range(draw(st.integers(0, 16)), draw(st.integers(0, 6)), of_daemons)


def find_first_victims(first, second, usages, signal):
    groups = rank_for_eviction([first.with_usage(usages[0]), second.with_usage(usages[1])], signal)
    return select_victims(
        groups, [index for index, candidate in enumerate((first, second)) if candidate.critical]
    )


def enumerate_outcomes(
    first: EvictionCandidate,
    second: EvictionCandidate,
    signal: Signal,
    pressure_range: PressureRange,
):
    for usage, other in product(*(range(p.usage.lo, p.usage.hi + 1) for p in (first, second))):
        if any(pressure_range.contains(usage + other + rest) for rest in range(20)):
            yield 0 in find_first_victims(first, second, (usage, other), signal)


@settings(max_examples=1000, deadline=None)
@given(candidates(), candidates(), st.sampled_from(SIGNALS), pressure_ranges())
def test_counterexample_is_found_iff_one_exists(first, second, signal, pressure_range):
    usages = find_pair_usages(first, second, signal, pressure_range)
    assert (usages is not None) == any(enumerate_outcomes(first, second, signal, pressure_range))


@settings(max_examples=1000, deadline=None)
@given(candidates(), candidates(), st.sampled_from(SIGNALS), pressure_ranges())
def test_counterexample_is_feasible_and_ranks_as_claimed(first, second, signal, pressure_range):
    if usages := find_pair_usages(first, second, signal, pressure_range):
        assert first.usage.lo <= usages.first <= first.usage.hi
        assert second.usage.lo <= usages.second <= second.usage.hi
        assert usages.others >= 0
        assert pressure_range.contains(usages.first + usages.second + usages.others)
        evicted = find_first_victims(first, second, (usages.first, usages.second), signal)
        assert evicted == ((0, 1) if is_tie(first, second, usages, signal) else (0,))
        assert explain_pair_order(first, second, usages, signal)


@settings(max_examples=1000, deadline=None)
@given(candidates(), candidates(), pressure_ranges(), st.integers(0, 8))
def test_pod_above_request_precedes_pod_within_request(
    exceeding, other, pressure_range, other_usage
):
    usages = find_excess_usages(exceeding, other_usage, pressure_range)
    feasible = any(
        exceeding.with_usage(usage).usage * 10**9 > exceeding.request.nanos
        and any(pressure_range.contains(usage + other_usage + rest) for rest in range(20))
        for usage in range(exceeding.usage.lo, exceeding.usage.hi + 1)
    )
    assert (usages is not None) == feasible
    if usages:
        assert can_exceed_request(exceeding)
        assert pressure_range.contains(usages.first + other_usage + usages.others)
        at_request = other.request.nanos // 10**9
        order = rank_for_eviction(
            [exceeding.with_usage(usages.first), other.with_usage(at_request)], Signal.MEMORY
        )
        assert order[0] == (0,)
