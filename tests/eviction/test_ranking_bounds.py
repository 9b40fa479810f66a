"""Rank bounds and their witnesses, checked against brute force."""

from __future__ import annotations

import random
from itertools import pairwise, permutations, product

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from qoslint.eviction.bounds import (
    RankBoundKind,
    UsageRule,
    build_key_curves,
    count_max_preceding,
    take_cheapest,
)
from qoslint.eviction.ranking import build_ranking
from qoslint.eviction.usage import (
    UNLIMITED,
    DefaultUsage,
    EvictionCandidate,
    PressureRange,
    UsageRange,
    UsageScenario,
    build_peak_scenario,
    compute_pressure_range,
)
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.eviction.ranking import get_rank_key_function, rank_for_eviction
from qoslint.k8s.kubelet.thresholds import Signal
from tests.eviction.builders import CRITICAL, make_candidate

BYTES = [Signal.MEMORY, Signal.ALLOCATABLE_MEMORY, Signal.NODEFS]
SIGNALS = [*BYTES, Signal.IMAGEFS_INODES, Signal.PID]
BOUND_SELECTORS = {
    RankBoundKind.EARLIEST: (False, 0),
    RankBoundKind.LATEST: (False, 1),
    RankBoundKind.VICTIM_EARLIEST: (True, 0),
    RankBoundKind.VICTIM_LATEST: (True, 1),
}
"""(among victims only, end of a tie) for each bound."""
REQUESTS = ["0", "1", "2", "3", "4"]
WIDTHS = {1: 6, 2: 6, 3: 4, 4: 2, 5: 2}
"""Range widths by pod count, small enough for exhaustive enumeration."""
FRACTIONS = [*REQUESTS, "500m", "1500m", "2001m", "2999m"]


@st.composite
def nodes(draw, requests, maximum=5):
    """Draw pods, and the capacity, threshold and daemon usage of a possibly too small node."""
    count = draw(st.integers(1, maximum))
    pods = draw(st.lists(candidates(requests, WIDTHS[count]), min_size=count, max_size=count))
    capacity = draw(st.integers(0, 16))
    threshold = draw(st.integers(0, 8))
    daemons = draw(st.integers(0, 3))
    return tuple(pods), capacity, threshold, UsageRange(daemons, daemons + draw(st.integers(0, 2)))


@st.composite
def candidates(draw, requests, maximum=3):
    lo = draw(st.integers(0, 3))
    usage = UsageRange(lo, lo + draw(st.integers(0, maximum)))
    priority = draw(st.sampled_from([0, 0, 0, 1, -1, CRITICAL]))
    return EvictionCandidate(
        usage, parse_quantity(draw(st.sampled_from(requests))), priority, priority == CRITICAL
    )


def enumerate_usages(pods):
    return product(*(range(pod.usage.lo, pod.usage.hi + 1) for pod in pods))


def rank_at(pods, usages, signal):
    return rank_for_eviction(
        [pod.with_usage(usage) for pod, usage in zip(pods, usages, strict=True)], signal
    )


def get_positions(groups, pods, victims):
    """Return each pod's first and last position over all ways to break ties."""
    result, before = {}, 0
    for group in groups:
        members = [index for index in group if not (victims and pods[index].critical)]
        for index in members:
            result[index] = before + 1, before + len(members)
        before += len(members)
    return result


def tabulate_positions(pods, signal):
    """Yield the total and the positions, among all pods and among victims, for every usage."""
    for usages in enumerate_usages(pods):
        groups = rank_at(pods, usages, signal)
        yield sum(usages), [get_positions(groups, pods, victims) for victims in (False, True)]


def find_extremes(rows, sums):
    """Return each pod's extreme positions over the rows whose total is in `sums`."""
    result = {}
    for total, both in rows:
        if sums is not None and total not in sums:
            continue
        for victims, entry in enumerate(both):
            for index, (first, last) in entry.items():
                earliest, latest = result.get((index, victims), (first, last))
                result[index, victims] = min(earliest, first), max(latest, last)
    return result


def get_feasible_totals(capacity, threshold, daemons):
    """Return the pod totals that fit and meet the threshold for some daemon usage."""
    return {
        pods
        for pods in range(capacity + 1)
        for used in range(daemons.lo, daemons.hi + 1)
        if pods + used <= capacity and capacity - pods - used < threshold
    }


def rank_node(node, signal):
    """Return the ranking of a node, and the pod totals that put it under pressure."""
    pods, *rest = node
    result = build_ranking(pods, signal, compute_pressure_range(*rest), build_peak_scenario())
    return result, get_feasible_totals(*rest)


def assert_bounds_match(result, sums):
    pods = result.candidates
    rows = list(tabulate_positions(pods, result.signal))
    unconstrained, possible = find_extremes(rows, None), find_extremes(rows, sums)
    for row in result.rows:
        bounds = {
            False: (row.earliest, row.latest),
            True: (row.victim_earliest, row.victim_latest),
        }
        for victims, pair in bounds.items():
            if victims and pods[row.pod].critical:
                assert pair == (None, None)
                continue
            assert tuple(entry.value for entry in pair) == unconstrained[row.pod, victims]
            feasible = possible.get((row.pod, victims), (None, None))
            assert tuple(entry.feasible for entry in pair) == feasible


def assert_witnesses_are_minimal(result, sums):
    pods, signal = result.candidates, result.signal
    rows = list(tabulate_positions(pods, signal))
    for witness in (witness for row in result.rows for witness in row.witnesses):
        usages = witness.to_scenario(pods, signal).resolve_usages(pods)
        for pod, usage in zip(pods, usages, strict=True):
            assert pod.usage.lo <= usage <= pod.usage.hi
        groups = rank_at(pods, usages, signal)
        victims, side = BOUND_SELECTORS[witness.bound]
        assert get_positions(groups, pods, victims)[witness.pod][side] == witness.rank
        assert not witness.feasible or sum(usages) in sums
        assert sum(usages) == min(
            total
            for total, both in rows
            if both[victims][witness.pod][side] == witness.rank
            and (not witness.feasible or total in sums)
        )


def assert_bounds_have_witnesses(result):
    for row in result.rows:
        ranks = (row.earliest, row.latest, row.victim_earliest, row.victim_latest)
        expected = {
            (row.pod, bound, value, feasible)
            for bound, result in zip(RankBoundKind, ranks, strict=True)
            if result is not None
            for value, feasible in [(result.value, False), (result.feasible, True)]
            if value is not None and (feasible or result.value != result.feasible)
        }
        assert {entry[:4] for entry in row.witnesses} == expected


def draw_candidate(rng):
    priority, request = rng.choice([0, 0, 0, 1, -1, CRITICAL]), rng.choice(FRACTIONS)
    if rng.random() < 0.1:
        return make_candidate(0, 0, request, priority)._replace(has_stats=False)
    lo = rng.randint(0, 3)
    return make_candidate(lo, lo + rng.randint(0, 3), request, priority)


def draw_pressure_range(rng, pods):
    """Draw a range around the pods' possible totals. It may be empty, or open at either end."""
    totals = range(sum(pod.usage.lo for pod in pods) - 1, sum(pod.usage.hi for pod in pods) + 2)
    minimum = rng.choice(totals)
    maximum = minimum + rng.randint(-1, 3)
    return PressureRange(
        None if rng.random() < 0.2 else minimum, None if rng.random() < 0.2 else maximum
    )


@pytest.mark.parametrize("signal", [Signal.MEMORY, Signal.NODEFS_INODES, Signal.PID])
def test_bounds_and_witnesses_of_fixed_nodes_match_brute_force(signal):
    """The nodes are the same in every run. The slow tests below search for others."""
    rng = random.Random(1)
    for _ in range(200):
        pods = tuple(draw_candidate(rng) for _ in range(rng.randint(2, 4)))
        pressure_range = draw_pressure_range(rng, pods)
        result = build_ranking(pods, signal, pressure_range, build_peak_scenario())
        sums = set(filter(pressure_range.contains, map(sum, enumerate_usages(pods))))
        assert_bounds_match(result, sums)
        assert_bounds_have_witnesses(result)
        assert_witnesses_are_minimal(result, sums)


@pytest.mark.parametrize(
    ("rows", "maximum"),
    [
        pytest.param(
            [(2, 2, "2"), (4, 5, "5"), (4, 5, "5"), (1, 4, "3", 1)],
            14,
            id="two pods catch up for less than a third needs to exceed its request",
        ),
        pytest.param(
            [(4, 5, "2001m"), (0, 2, "0"), (0, 1, "500m")],
            5,
            id="a pod is always above its fractional request",
        ),
    ],
)
def test_bounds_on_a_nearly_full_node_match_brute_force(rows, maximum):
    pods = tuple(make_candidate(*row) for row in rows)
    result = build_ranking(pods, Signal.MEMORY, PressureRange(0, maximum), build_peak_scenario())
    assert_bounds_match(result, range(maximum + 1))


@pytest.mark.parametrize("signal", SIGNALS)
@given(node=nodes(REQUESTS))
@settings(max_examples=300, deadline=None)
@pytest.mark.slow
def test_bounds_match_brute_force(signal, node):
    assert_bounds_match(*rank_node(node, signal))


@pytest.mark.parametrize("signal", [Signal.MEMORY, Signal.NODEFS_INODES])
@given(node=nodes(FRACTIONS))
@settings(max_examples=300, deadline=None)
@pytest.mark.slow
def test_bounds_are_exact_with_fractional_requests(signal, node):
    assert_bounds_match(*rank_node(node, signal))


@pytest.mark.parametrize("signal", SIGNALS)
@given(node=nodes(FRACTIONS))
@settings(max_examples=200, deadline=None)
@pytest.mark.slow
def test_witness_attains_rank_with_smallest_total(signal, node):
    assert_witnesses_are_minimal(*rank_node(node, signal))


@pytest.mark.parametrize("signal", SIGNALS)
@given(node=nodes(FRACTIONS))
@settings(max_examples=100, deadline=None)
@pytest.mark.slow
def test_every_bound_has_witness(signal, node):
    result, _ = rank_node(node, signal)
    assert_bounds_have_witnesses(result)


@pytest.mark.parametrize("signal", SIGNALS)
@given(
    pods=st.lists(candidates(FRACTIONS, maximum=9), min_size=15, max_size=25),
    spare=st.integers(0, 60),
    threshold=st.integers(1, 60),
)
@settings(max_examples=40, deadline=None)
@pytest.mark.slow
def test_witnesses_are_valid_for_many_pods(signal, pods, spare, threshold):
    capacity = sum(pod.usage.lo for pod in pods) + spare
    pressure_range = compute_pressure_range(capacity, threshold, UsageRange(0, 0))
    for row in build_ranking(tuple(pods), signal, pressure_range, build_peak_scenario()).rows:
        for witness in row.witnesses:
            usages = witness.to_scenario(pods, signal).resolve_usages(pods)
            for pod, usage in zip(pods, usages, strict=True):
                assert pod.usage.lo <= usage <= pod.usage.hi
            victims, side = BOUND_SELECTORS[witness.bound]
            assert (
                get_positions(rank_at(pods, usages, signal), pods, victims)[row.pod][side]
                == witness.rank
            )
            assert not witness.feasible or pressure_range.contains(sum(usages))


@given(node=nodes(REQUESTS, maximum=4))
@settings(max_examples=200, deadline=None)
@pytest.mark.slow
def test_tie_positions_match_all_permutations(node):
    pods, usages = node[0], [pod.usage.hi for pod in node[0]]
    groups = rank_at(pods, usages, Signal.MEMORY)
    key = get_rank_key_function(Signal.MEMORY)
    keys = [
        key(use, pod.request.nanos, pod.priority) for pod, use in zip(pods, usages, strict=True)
    ]
    orders = [
        order
        for order in permutations(range(len(pods)))
        if all(keys[a] <= keys[b] for a, b in pairwise(order))
    ]
    for index, (first, last) in get_positions(groups, pods, victims=False).items():
        seen = {order.index(index) + 1 for order in orders}
        assert seen == set(range(first, last + 1))


@pytest.mark.parametrize("signal", list(Signal))
@given(pods=st.lists(candidates(FRACTIONS), min_size=2, max_size=2))
@settings(max_examples=300, deadline=None)
@pytest.mark.slow
def test_key_curves_match_kubelet_order_and_mirror_reverses_it(signal, pods):
    key = get_rank_key_function(signal)
    curves = build_key_curves(pods, signal)
    seen = [
        (
            key(usage, pod.request.nanos, pod.priority),
            curve.key_at(usage),
            curve.mirror().key_at(-usage),
        )
        for pod, curve in zip(pods, curves, strict=True)
        for usage in range(pod.usage.lo, pod.usage.hi + 1)
    ]
    for (kubelet, curve, mirror), (kubelet2, curve2, mirror2) in product(seen, repeat=2):
        assert (kubelet < kubelet2) == (curve < curve2) == (mirror > mirror2)


@pytest.mark.parametrize("signal", SIGNALS)
@given(
    pods=st.lists(candidates(FRACTIONS, maximum=9), min_size=20, max_size=40),
    spare=st.integers(0, 60),
)
@settings(max_examples=100, deadline=None)
@pytest.mark.slow
def test_fenwick_sweep_matches_sorted_costs(signal, pods, spare):
    curves, counted = build_key_curves(pods, signal), range(len(pods))
    pressure_range = PressureRange(None, sum(curve.lo for curve in curves) + spare)
    for index, result in count_max_preceding(curves, counted, pressure_range).items():
        key = curves[index].key_at(curves[index].lo)
        assert result == len(list(take_cheapest(curves, counted, key, spare))) - 1


def test_earliest_witness_is_one_byte_over_request():
    pods = (make_candidate(1, 500), make_candidate(1, 10**6, "1000", priority=-1))
    rows = build_ranking(pods, Signal.MEMORY, UNLIMITED, build_peak_scenario()).rows
    (witness,) = (
        entry
        for row in rows
        for entry in row.witnesses
        if entry.pod == 1 and entry.bound is RankBoundKind.EARLIEST
    )
    assert witness.rule == UsageRule(1001, DefaultUsage.MIN, 0, None)
    assert witness.to_scenario(pods, Signal.MEMORY) == UsageScenario(
        "earliest", DefaultUsage.MIN, {1: 1001}
    )


@pytest.mark.parametrize(
    ("minimum", "rule"),
    [
        # The minimum usages already meet the threshold. One pod rises to tie with the first.
        (2, UsageRule(1, DefaultUsage.MIN, 1, None)),
        # The other pod falls short even at its maximum, so the first uses the remainder.
        (15, UsageRule(5, DefaultUsage.MAX, 0, None)),
    ],
)
def test_latest_witness_has_no_total_if_the_usages_already_meet_the_threshold(minimum, rule):
    pods = (make_candidate(1, 10), make_candidate(1, 10))
    result = build_ranking(pods, Signal.MEMORY, PressureRange(minimum, 20), build_peak_scenario())
    (row,) = (row for row in result.rows if row.pod == 0)
    assert [entry.rule for entry in row.witnesses if entry.bound is RankBoundKind.LATEST] == [rule]


def test_infeasible_bound_comes_with_feasible_bound():
    pods = (
        make_candidate(1, 600, "100"),
        make_candidate(1, 600, "100"),
        make_candidate(1, 100, "100"),
    )
    node = compute_pressure_range(capacity=500, threshold=100, daemons=UsageRange(0, 0))
    row = next(
        row
        for row in build_ranking(pods, Signal.MEMORY, node, build_peak_scenario()).rows
        if row.pod == 2
    )
    assert (row.latest.value, row.latest.feasible, row.latest.is_attainable) == (3, 3, True)
    assert (row.earliest.value, row.earliest.feasible, row.earliest.is_attainable) == (1, 2, False)


def test_unreachable_threshold_has_no_feasible_bound():
    pods = (make_candidate(1, 10), make_candidate(1, 10))
    node = compute_pressure_range(capacity=500, threshold=100, daemons=UsageRange(0, 0))
    result = build_ranking(pods, Signal.MEMORY, node, build_peak_scenario())
    assert {row.earliest.feasible for row in result.rows} == {None}
    assert not any(witness.feasible for row in result.rows for witness in row.witnesses)
