"""Exact earliest and latest eviction ranks of a pod, and witnesses that attain them.

**Problem.** Each pod uses an integer amount within its range, and the total lies within the node's
pressure range. The latest rank of pod p is one more than the maximum number of pods that rank
before p or tie with it.

**Monotonic keys.** The more a pod uses, the earlier it ranks. Without a pressure range, the extreme
case is therefore p at its minimum and all others at their maximum.

**With a pressure range.**

1. Put p at its minimum: shifting usage from p to others keeps the total and moves no pod after p.
Only if all others at their maximum fall short must p use the remainder.
2. The cost of pod q is how far it must rise above its minimum to rank at or before p. All costs
share one budget, the maximum total less the sum of the minimums, so taking the cheapest first is
optimal.
3. The minimum total never reduces the count: raising other pods moves none of them after p.

**Earliest rank.** Negating every usage, request and priority reverses the order, so the earliest
rank follows from the latest rank in this mirrored problem.

**Sweep.** Costs depend only on p's key, and only fall in key order. The cost of q is constant while
q just has to exceed its request, falls linearly where priority and first key equal p's, and is zero
afterward. Two Fenwick trees store the constant and falling costs; bisection takes the cheapest in
O(log^2 n) per pod. With fractional requests the trees are accurate to within one unit; if that is
ambiguous, the costs are sorted for that pod alone.

**Witnesses.** Storing all usages for every pod's witness would be quadratic, so a witness is a
four-field `UsageRule` that is expanded on demand in O(n log n).
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterator, Sequence
from enum import StrEnum
from itertools import islice
from typing import NamedTuple, TypeAlias

from qoslint.eviction.usage import (
    DefaultUsage,
    EvictionCandidate,
    PressureRange,
    UsageScenario,
    build_scenario,
)
from qoslint.k8s.api.quantity import NANOS_PER_UNIT
from qoslint.k8s.eviction.ranking import RankKey
from qoslint.k8s.kubelet.thresholds import Signal, StarvedResource, signal_to_resource

PrefixPredicate: TypeAlias = Callable[[int, int, int], bool]
"""A test of a prefix, given its length, its sum and an upper bound of its values."""


class FenwickTree:
    """An initially empty multiset over known numbers, with O(log n) prefix sums."""

    __slots__ = ("_counts", "_positions", "_sorted", "_sums", "_top", "_values")

    def __init__(self, numbers: Sequence[int]) -> None:
        """Reserve one slot for each number, including duplicates."""
        order = sorted(range(len(numbers)), key=numbers.__getitem__)
        self._values = numbers
        self._sorted = [numbers[index] for index in order]
        self._positions = [0] * len(numbers)
        for position, index in enumerate(order, 1):
            self._positions[index] = position
        self._counts = [0] * (len(numbers) + 1)
        self._sums = [0] * (len(numbers) + 1)
        self._top = 1 << len(numbers).bit_length()

    def add(self, index: int) -> None:
        """Insert `numbers[index]`, which must be absent."""
        self._update(index, 1)

    def remove(self, index: int) -> None:
        """Remove `numbers[index]`, which must be present."""
        self._update(index, -1)

    def sum_below(self, bound: int) -> tuple[int, int]:
        """Return the count and sum of the numbers below `bound`."""
        counts, sums = self._counts, self._sums
        position = bisect_left(self._sorted, bound)
        count = total = 0
        while position:
            count += counts[position]
            total += sums[position]
            position &= position - 1
        return count, total

    def sum_smallest(self, fits: PrefixPredicate) -> tuple[int, int]:
        """Return the count and sum of the longest ascending prefix that satisfies `fits`.

        `fits` must be monotonic: once false, it is false for every longer prefix.
        """
        counts, sums = self._counts, self._sums
        position = count = total = 0
        step = self._top
        while step:
            end = position + step
            if end < len(counts):
                next_count, next_total = count + counts[end], total + sums[end]
                if fits(next_count, next_total, self._sorted[end - 1]):
                    position, count, total = end, next_count, next_total
            step >>= 1
        return count, total

    def _update(self, index: int, sign: int) -> None:
        counts, sums, delta = self._counts, self._sums, sign * self._values[index]
        position = self._positions[index]
        while position < len(counts):
            counts[position] += sign
            sums[position] += delta
            position += position & -position


_AHEAD, _BEHIND = range(2)
_OUT_OF_RANGE = 2**64
"""More than any usage, and than the difference between any two priorities."""
# Sweep events, in the order in which they are handled at equal keys.
_START_FALLING, _STOP_FALLING, _QUERY = range(3)


class KeyCurve(NamedTuple):
    """A pod's eviction sort key as a function of usage: a line with one jump."""

    lo: int
    hi: int
    priority: int
    zero: int
    """The usage in billionths at which the third key is zero."""
    jump: int
    """The smallest usage at which the first key puts the pod ahead."""

    def key_at(self, usage: int) -> RankKey:
        """Return the sort key at `usage`; smaller keys are evicted first."""
        first = _AHEAD if usage >= self.jump else _BEHIND
        return first, self.priority, self.zero - usage * NANOS_PER_UNIT

    def cost_to_reach(self, key: RankKey) -> int | None:
        """Return the usage above `lo` needed to rank at or before `key`; None if impossible."""
        first, priority, third = key
        if first == _AHEAD and self.priority > priority:
            return None
        needed = self.jump
        if self.priority == priority:
            level = -((third - self.zero) // NANOS_PER_UNIT)
            needed = max(needed, level) if first == _AHEAD else min(needed, level)
        elif first == _BEHIND and self.priority < priority:
            needed = self.lo
        needed = max(needed, self.lo)
        return needed - self.lo if needed <= self.hi else None

    def mirror(self) -> KeyCurve:
        """Return the curve over negated usage, which sorts in reverse order."""
        return KeyCurve(-self.hi, -self.lo, -self.priority, -self.zero, 1 - self.jump)


def build_key_curves(candidates: Sequence[EvictionCandidate], signal: Signal) -> list[KeyCurve]:
    """Build curves that order the candidates as the kubelet does for `signal`."""
    return [_build_key_curve(candidate, signal_to_resource(signal)) for candidate in candidates]


def _build_key_curve(candidate: EvictionCandidate, resource: StarvedResource) -> KeyCurve:
    (lo, hi), request, priority = candidate.usage, candidate.request, candidate.priority
    if not candidate.has_stats:
        # Such a pod precedes all running pods; under PID pressure, only those of its priority.
        if resource is StarvedResource.PIDS:
            return KeyCurve(0, 0, priority, -_OUT_OF_RANGE * NANOS_PER_UNIT, 0)
        return KeyCurve(0, 0, priority - _OUT_OF_RANGE, 0, 0)
    match resource:
        case StarvedResource.PIDS:
            return KeyCurve(lo, hi, priority, 0, 0)
        case StarvedResource.INODES:
            return KeyCurve(lo, hi, priority, request.nanos, 1)
        case _:
            return KeyCurve(lo, hi, priority, request.nanos, request.nanos // NANOS_PER_UNIT + 1)


def mirror_range(pressure_range: PressureRange) -> PressureRange:
    """Return the pressure range for negated usages."""
    minimum, maximum = pressure_range
    return PressureRange(
        None if maximum is None else -maximum, None if minimum is None else -minimum
    )


def is_feasible(curves: Sequence[KeyCurve], pressure_range: PressureRange) -> bool:
    """Return whether the pods can reach a total within the pressure range."""
    minimum, maximum = pressure_range
    return (
        (maximum is None or sum(curve.lo for curve in curves) <= maximum)
        and (minimum is None or sum(curve.hi for curve in curves) >= minimum)
        and (minimum is None or maximum is None or minimum <= maximum)
    )


def _compute_min_feasible_usage(curve: KeyCurve, total_hi: int, minimum: int) -> int:
    """Return the smallest usage of a pod with which the total can reach `minimum`.

    `total_hi` is the sum of the maximum usages of all pods.
    """
    return max(curve.lo, minimum - (total_hi - curve.hi))


def take_cheapest(
    curves: Sequence[KeyCurve], counted: Sequence[int], key: RankKey, budget: int | None
) -> Iterator[tuple[int, int]]:
    """Yield (cost, index) of pods that can reach `key`, cheapest first, within `budget`."""
    costs = ((curves[index].cost_to_reach(key), index) for index in counted)
    for cost, index in sorted((cost, index) for cost, index in costs if cost is not None):
        if budget is not None:
            budget -= cost
            if budget < 0:
                return
        yield cost, index


def count_max_preceding(
    curves: Sequence[KeyCurve], counted: Sequence[int], pressure_range: PressureRange
) -> dict[int, int]:
    """Map each counted pod to the maximum number of counted pods before or tied with it.

    All curves contribute to the total. The pressure range must be feasible.
    """
    result: dict[int, int] = {}
    queries: list[int] = []
    keys_at_max = sorted(curves[index].key_at(curves[index].hi) for index in counted)
    total_hi = sum(curve.hi for curve in curves)
    budget = None
    if pressure_range.maximum is not None:
        budget = pressure_range.maximum - sum(curve.lo for curve in curves)
    for index in counted:
        curve = curves[index]
        usage = (
            curve.lo
            if pressure_range.minimum is None
            else _compute_min_feasible_usage(curve, total_hi, pressure_range.minimum)
        )
        if usage > curve.lo or budget is None:
            result[index] = bisect_right(keys_at_max, curve.key_at(usage)) - 1
        else:
            queries.append(index)
    if queries and budget is not None:
        result |= _sweep_costs(curves, counted, queries, budget)
    return result


def _sweep_costs(
    curves: Sequence[KeyCurve], counted: Sequence[int], queries: Sequence[int], budget: int
) -> Iterator[tuple[int, int]]:
    """Yield (index, count) for queried pods at their minimum while others share `budget`."""
    constant = FenwickTree([max(0, curve.jump - curve.lo) * NANOS_PER_UNIT for curve in curves])
    # Subtracting a third key from these offsets gives the cost of reaching it.
    falling = FenwickTree([curve.zero - curve.lo * NANOS_PER_UNIT for curve in curves])
    integral = not any(curves[index].zero % NANOS_PER_UNIT for index in counted)
    events = [event for index in counted for event in _iter_cost_events(curves[index], index)]
    events += [(curves[index].key_at(curves[index].lo), _QUERY, index) for index in queries]
    free = 0
    for key, event, index in sorted(events):
        curve, ahead = curves[index], key[0] == _AHEAD
        if event == _START_FALLING:
            if not ahead and curve.hi >= curve.jump:
                constant.remove(index)
            falling.add(index)
        elif event == _STOP_FALLING:
            falling.remove(index)
            if ahead:
                constant.add(index)
            else:
                free += 1
        else:
            count = _count_affordable(constant, falling, key[2], budget * NANOS_PER_UNIT)
            if not integral and count != _count_affordable(
                constant, falling, key[2] - NANOS_PER_UNIT, budget * NANOS_PER_UNIT
            ):
                count = sum(1 for _ in take_cheapest(curves, counted, key, budget)) - free
            yield index, free + count - 1


def _iter_cost_events(curve: KeyCurve, index: int) -> Iterator[tuple[RankKey, int, int]]:
    """Yield the keys at which the pod's cost starts or stops falling."""
    lo, hi, priority, zero, jump = curve
    if hi >= jump:
        yield (_AHEAD, priority, zero - hi * NANOS_PER_UNIT), _START_FALLING, index
        yield (_AHEAD, priority, zero - max(lo, jump) * NANOS_PER_UNIT), _STOP_FALLING, index
    if lo < jump:
        yield (_BEHIND, priority, zero - min(hi, jump - 1) * NANOS_PER_UNIT), _START_FALLING, index
        yield (_BEHIND, priority, zero - lo * NANOS_PER_UNIT), _STOP_FALLING, index


def _count_affordable(constant: FenwickTree, falling: FenwickTree, level: int, budget: int) -> int:
    """Count the cheapest costs of both trees that fit `budget`, with third key `level`."""

    def fits(_: int, spent: int, cost: int) -> bool:
        count, total = falling.sum_below(cost + level)
        return spent + total - count * level <= budget

    taken, spent = constant.sum_smallest(fits)
    more, _ = falling.sum_smallest(lambda count, total, _: spent + total - count * level <= budget)
    return taken + more


class RankBoundKind(StrEnum):
    """The kind of a rank bound. Victim bounds exclude critical pods."""

    EARLIEST = "earliest"
    LATEST = "latest"
    VICTIM_EARLIEST = "victimEarliest"
    VICTIM_LATEST = "victimLatest"

    @property
    def among_victims(self) -> bool:
        """Whether critical pods are excluded."""
        return self in (RankBoundKind.VICTIM_EARLIEST, RankBoundKind.VICTIM_LATEST)


class UsageRule(NamedTuple):
    """A compact description of every pod's usage, in bytes, inodes or processes."""

    usage: int
    """The usage of the witnessed pod."""
    default: DefaultUsage
    """The initial usage of all other pods."""
    moved: int
    """The number of counted pods that move, cheapest first, until they tie with or pass the pod."""
    total: int | None
    """The total that the other pods then rise or fall to; None if unconstrained."""


class Witness(NamedTuple):
    """Usages that give a pod a rank, with ties broken toward the bound."""

    pod: int
    """Index into the candidates."""
    bound: RankBoundKind
    rank: int
    feasible: bool
    """Whether the usages and the daemons fit the node and meet the threshold."""
    rule: UsageRule

    def to_scenario(self, candidates: Sequence[EvictionCandidate], signal: Signal) -> UsageScenario:
        """Expand the rule into the scenario with the smallest total that attains the rank.

        Equal costs move in index order; pods with the most headroom then fill the total.
        """
        used = _expand_witness(self, candidates, build_key_curves(candidates, signal))
        return build_scenario(self.bound, candidates, used)


class CurveSet(NamedTuple):
    """Key curves with precomputed values that their witnesses share."""

    curves: Sequence[KeyCurve]
    lo: int
    """The sum of the minimum usages."""
    hi: int
    counted: Sequence[int]
    keys_at_min: Sequence[tuple[RankKey, int]]
    """Sorted (key, index) pairs of the counted pods at their minimum usage."""


def build_curve_set(curves: Sequence[KeyCurve], counted: Sequence[int]) -> CurveSet:
    """Build a curve set in which only the `counted` indexes occupy ranks."""
    return CurveSet(
        curves,
        sum(curve.lo for curve in curves),
        sum(curve.hi for curve in curves),
        counted,
        sorted((curves[index].key_at(curves[index].lo), index) for index in counted),
    )


def build_latest_rule(
    curve_set: CurveSet, index: int, rank: int, pressure_range: PressureRange
) -> UsageRule:
    """Build the rule that gives pod `index` its latest rank, `rank`."""
    curve, minimum = curve_set.curves[index], pressure_range.minimum
    usage = (
        curve.lo if minimum is None else _compute_min_feasible_usage(curve, curve_set.hi, minimum)
    )
    if usage > curve.lo:
        return UsageRule(usage, DefaultUsage.MAX, 0, None)
    enough = minimum is None or minimum <= curve_set.lo
    return UsageRule(usage, DefaultUsage.MIN, rank - 1, None if enough else minimum)


def build_earliest_rule(
    curve_set: CurveSet, index: int, rank: int, pressure_range: PressureRange
) -> UsageRule:
    """Build the rule that gives pod `index` its earliest rank, `rank`."""
    curve = curve_set.curves[index]
    maximum = curve.hi
    if pressure_range.maximum is not None:
        maximum = min(maximum, pressure_range.maximum - (curve_set.lo - curve.lo))
    missing = 0 if pressure_range.minimum is None else pressure_range.minimum - curve_set.lo
    if missing > maximum - curve.lo:
        return UsageRule(
            maximum, DefaultUsage.MAX, len(curve_set.counted) - rank, pressure_range.minimum
        )
    # Rise just enough to pass the same pods as at maximum usage.
    position = bisect_left(curve_set.keys_at_min, (curve.key_at(maximum),))
    following = islice(curve_set.keys_at_min, position, position + 2)
    rise = next((curve.cost_to_reach(key) for key, other in following if other != index), 0)
    return UsageRule(curve.lo + max(rise or 0, missing), DefaultUsage.MIN, 0, None)


def _expand_witness(
    witness: Witness, candidates: Sequence[EvictionCandidate], curves: Sequence[KeyCurve]
) -> list[int]:
    """Return every pod's usage, treating a fall as a rise of the mirrored curve."""
    rule, index = witness.rule, witness.pod
    sign = 1 if rule.default is DefaultUsage.MIN else -1
    oriented = curves if rule.default is DefaultUsage.MIN else [curve.mirror() for curve in curves]
    used = [curve.lo for curve in oriented]
    used[index] = sign * rule.usage
    others = [other for other in range(len(oriented)) if other != index]
    victims = witness.bound.among_victims
    counted = [other for other in others if not (victims and candidates[other].critical)]
    cheapest = take_cheapest(oriented, counted, oriented[index].key_at(used[index]), None)
    for cost, other in islice(cheapest, rule.moved):
        used[other] += cost
    missing = 0 if rule.total is None else sign * rule.total - sum(used)
    headrooms = sorted(
        ((oriented[other].hi - used[other], other) for other in others), reverse=True
    )
    for headroom, other in headrooms:
        if missing <= 0:
            break
        used[other] += min(headroom, missing)
        missing -= headroom
    return [sign * usage for usage in used]
