"""Smallest rank improvements, checked against brute force."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from qoslint.analysis.eviction.ranking import build_ranking
from qoslint.analysis.eviction.usage import (
    UNLIMITED,
    EvictionCandidate,
    UsageRange,
    build_peak_scenario,
)
from qoslint.analysis.eviction.workload_rank import (
    find_priority_improvements,
    find_request_improvements,
)
from qoslint.k8s.api.quantity import new_quantity, parse_quantity
from qoslint.k8s.eviction.ranking import rank_for_eviction
from qoslint.k8s.kubelet.thresholds import Signal

pytestmark = pytest.mark.slow

BYTES = [Signal.MEMORY, Signal.NODEFS]
SIGNALS = [*BYTES, Signal.NODEFS_INODES, Signal.PID]
MAX_REQUEST = 14
"""Bytes; above every generated request and usage."""
HIGHEST = 1_000_000_000


@st.composite
def pods(draw):
    def pod():
        usage = draw(st.integers(0, 6))
        request = draw(st.sampled_from(["0", "1", "2", "3", "4", "500m", "2999m"]))
        priority = draw(st.sampled_from([0, 0, 0, 1, -1, 3, HIGHEST, 2 * HIGHEST]))
        return EvictionCandidate(
            UsageRange(usage, usage), parse_quantity(request), priority, priority > HIGHEST
        )

    candidates = [pod() for _ in range(draw(st.integers(1, 5)))]
    indexes = draw(st.sets(st.integers(0, len(candidates) - 1), min_size=1, max_size=2))
    of_template = candidates[min(indexes)]
    for index in indexes:
        candidates[index] = of_template._replace(usage=candidates[index].usage)
    return tuple(candidates), indexes


def find_position(candidates, indexes, signal):
    """Return the rank of the first pod in `indexes`, and whether it ties with another pod."""
    groups = rank_for_eviction(
        [candidate.with_usage(candidate.usage.lo) for candidate in candidates], signal
    )
    before = 0
    for group in groups:
        if indexes & {*group}:
            return before + 1, not {*group} <= indexes
        before += len(group)
    raise AssertionError(indexes)


def try_values(candidates, indexes, signal, values, change):
    """Yield (value, position, tie) for each value that gives a later rank."""
    current, _ = find_position(candidates, indexes, signal)
    for value in values:
        changed = [change(e, value) if i in indexes else e for i, e in enumerate(candidates)]
        position, tie = find_position(changed, indexes, signal)
        if position > current:
            yield value, position, tie


def pick_extremes(improvements):
    improvements = list(improvements)
    if not improvements:
        return None
    latest = max(position for _, position, _ in improvements)
    return improvements[0], next(
        improvement for improvement in improvements if improvement[1] == latest
    )


@given(pods(), st.sampled_from(SIGNALS), st.none() | st.integers(0, MAX_REQUEST))
def test_suggested_request_is_minimal(node, signal, maximum):
    candidates, indexes = node
    result = build_ranking(candidates, signal, UNLIMITED, build_peak_scenario())
    if signal not in BYTES:
        assert find_request_improvements(result, indexes, maximum) is None
        return
    current = max(candidates[index].request.nanos for index in indexes) // 10**9
    improvements = try_values(
        candidates,
        indexes,
        signal,
        range(current + 1, MAX_REQUEST if maximum is None else maximum + 1),
        lambda candidate, value: candidate._replace(
            request=new_quantity(value, candidate.request.format)
        ),
    )
    assert find_request_improvements(result, indexes, maximum) == pick_extremes(improvements)


@given(pods(), st.sampled_from(SIGNALS))
def test_suggested_priority_is_minimal(node, signal):
    candidates, indexes = node
    result = build_ranking(candidates, signal, UNLIMITED, build_peak_scenario())
    current = max(candidates[index].priority for index in indexes)
    values = [candidate for candidate in (*range(-2, 6), HIGHEST) if candidate > current]
    improvements = try_values(
        candidates,
        indexes,
        signal,
        values,
        lambda candidate, value: candidate._replace(priority=value),
    )
    assert find_priority_improvements(result, indexes) == pick_extremes(improvements)
