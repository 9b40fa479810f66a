"""Eviction order of a node's pods: ranks, rank bounds and bystander victims.

Manifests give only a range of usage, so a ranking has two parts: each pod's position in one
scenario, and the earliest and latest rank that any usage can give it (see `bounds.py`).

    pod      request   limit   priority   position at its limit   possible ranks
    logs     none      none    0          1                       1
    cache    1Gi       2Gi     1000       2                       2..3
    api      1Gi       1Gi     0          3                       2..3

`logs` always exceeds its request. `cache` precedes `api` only while it exceeds its own.

`analyze_bystanders` answers another question: who is evicted first if one pod alone grows, while
the others stay at their requests? If `cache` grows, that is `logs`, which is over its request. If
system daemons grow, `api` follows although it is within its request: it is a bystander.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from enum import StrEnum
from itertools import groupby, islice, pairwise
from operator import attrgetter
from typing import NamedTuple

from qoslint.eviction.bounds import (
    CurveSet,
    KeyCurve,
    RankBoundKind,
    Witness,
    build_curve_set,
    build_earliest_rule,
    build_key_curves,
    build_latest_rule,
    count_max_preceding,
    is_feasible,
    mirror_range,
)
from qoslint.eviction.groups import EvictionGroup, classify_candidate
from qoslint.eviction.order import iter_ranks
from qoslint.eviction.usage import (
    UNLIMITED,
    CandidateSet,
    EvictionCandidate,
    PressureRange,
    UsageScenario,
)
from qoslint.k8s.api.quantity import NANOS_PER_UNIT
from qoslint.k8s.eviction.ranking import exceeds_request, get_rank_key_function
from qoslint.k8s.kubelet.thresholds import Signal

_ALL_BOUNDS = RankBoundKind.EARLIEST, RankBoundKind.LATEST
_VICTIM_BOUNDS = RankBoundKind.VICTIM_EARLIEST, RankBoundKind.VICTIM_LATEST


class GrowthImpact(NamedTuple):
    """The evictions that one pod can cause when it alone grows."""

    prefix_length: int
    """The number of leading pods that may be evicted first, possibly including this one."""
    victim_count: int
    """The same count excluding this pod."""
    position: int
    """The 0-based position in the order; past the end for a critical pod."""


class BystanderAnalysis(NamedTuple):
    """Possible victims when one pod or the daemons grow.

    A bystander is a victim that is within its request.
    """

    order: tuple[int, ...]
    """Evictable pods in eviction order at baseline usage, as when only daemons grow."""
    above_request_count: int
    """The number of leading pods of `order` that exceed their requests, or are not running."""
    impacts: tuple[GrowthImpact, ...]
    ranks: tuple[int, ...]
    """The 1-based rank of each pod in `order`; tied pods share the lowest one."""
    always_above: tuple[int, ...]
    """Pods that exceed their requests whenever they run."""
    measured_above: tuple[int, ...]
    """Other pods that exceed their requests even at their measured minimum."""

    def iter_victims(self, pod: int) -> Iterator[int]:
        """Yield the pods that may be evicted before `pod` as it grows, in eviction order."""
        before = islice(self.order, self.impacts[pod].prefix_length)
        return (index for index in before if index != pod)

    def count_victims(self, pod: int) -> int:
        """Return the number of possible victims of `pod`."""
        return self.impacts[pod].victim_count

    def iter_bystanders(self, pod: int) -> Iterator[int]:
        """Yield the victims of `pod` that are within their requests, in eviction order."""
        before = islice(self.order, self.above_request_count, self.impacts[pod].prefix_length)
        return (index for index in before if index != pod)

    def count_bystanders(self, pod: int) -> int:
        """Return the number of bystanders of `pod`."""
        impact = self.impacts[pod]
        count = impact.prefix_length - self.above_request_count
        if self.above_request_count <= impact.position < impact.prefix_length:
            count -= 1  # The pod is not its own bystander.
        return max(0, count)


def analyze_bystanders(
    candidate_set: CandidateSet, signal: Signal, pressure_range: PressureRange
) -> BystanderAnalysis:
    """Find the pods that may be evicted when each pod alone grows to its limit.

    A growing pod only moves forward in the order, so its victims are the pods before or tied with
    it when the threshold is first met. For a critical pod that is every evictable pod. Takes O(n
    log n) for all pods.
    """
    candidates, baseline = candidate_set.candidates, candidate_set.baseline
    order = _BaselineOrder(candidate_set, signal)
    growth = _compute_growth_to_threshold(sum(baseline), pressure_range)

    def is_above_request(index: int, usage: int) -> bool:
        return exceeds_request(signal, usage, candidates[index].request.nanos)

    always_above, measured_above = [], []
    for index, candidate in enumerate(candidates):
        if is_above_request(index, candidate_set.min_usages[index]):
            always_above.append(index)
        elif index in candidate_set.measured and is_above_request(index, candidate.usage.lo):
            measured_above.append(index)
    leading_count = sum(
        not candidates[index].has_stats or is_above_request(index, baseline[index])
        for index in order.pods
    )
    return BystanderAnalysis(
        order=order.pods,
        above_request_count=leading_count,
        impacts=tuple(order.compute_impact(index, growth) for index in range(len(candidates))),
        ranks=order.list_ranks(),
        always_above=tuple(always_above),
        measured_above=tuple(measured_above),
    )


def _compute_growth_to_threshold(total: int, pressure_range: PressureRange) -> int | None:
    """Return how much `total` must grow to meet a threshold; None if that does not fit the node."""
    minimum, maximum = pressure_range
    growth = 0 if minimum is None else max(0, minimum - total)
    return None if maximum is not None and total + growth > maximum else growth


class _BaselineOrder:
    """The evictable pods in eviction order at their baseline usage."""

    def __init__(self, candidate_set: CandidateSet, signal: Signal) -> None:
        self._candidate_set = candidate_set
        self._get_key = get_rank_key_function(signal)
        keys = {}
        for index, candidate in enumerate(candidate_set.candidates):
            if not candidate.critical:
                usage = candidate_set.baseline[index] if candidate.has_stats else None
                keys[index] = self._get_key(usage, candidate.request.nanos, candidate.priority)
        self.pods = tuple(sorted(keys, key=keys.__getitem__))
        self._keys = [keys[index] for index in self.pods]
        self._positions = {index: position for position, index in enumerate(self.pods)}

    def list_ranks(self) -> tuple[int, ...]:
        """Return the 1-based rank of each of `pods`. Tied pods share the lowest one."""
        return tuple(bisect_left(self._keys, key) + 1 for key in self._keys)

    def compute_impact(self, index: int, growth: int | None) -> GrowthImpact:
        """Find the pods that precede pod `index` once it has grown by `growth`."""
        candidate = self._candidate_set.candidates[index]
        position = self._positions.get(index, len(self.pods))
        usage = None if growth is None else self._candidate_set.baseline[index] + growth
        if usage is None or usage > self._candidate_set.max_usages[index]:
            return GrowthImpact(0, 0, position)
        if candidate.critical:
            prefix_length = len(self.pods)
        else:
            key = self._get_key(usage, candidate.request.nanos, candidate.priority)
            prefix_length = bisect_right(self._keys, key)
        victim_count = prefix_length - 1 if position < prefix_length else prefix_length
        return GrowthImpact(prefix_length, victim_count, position)


class DecidingKey(StrEnum):
    """The first key in which two pods differ; the kubelet compares them in this order."""

    NO_STATS = "noStats"
    ABOVE_REQUEST = "aboveRequest"
    PRIORITY = "priority"
    OVERAGE = "overage"


class RankBound(NamedTuple):
    """The earliest or latest rank of a pod; rank 1 is evicted first.

    `value` is exact over the usage ranges of all pods. `feasible` also requires the total to be
    within the node's pressure range, and is None if it cannot be.
    """

    value: int
    feasible: int | None

    @property
    def is_attainable(self) -> bool:
        """Whether `value` can occur on the node."""
        return self.value == self.feasible


class RankingRow(NamedTuple):
    """One pod in a ranking."""

    pod: int
    """Index into the candidates."""
    position: int
    """The 1-based rank in the scenario; tied pods share the lowest one."""
    tie: bool
    fills_node: bool
    """Whether only the size of the node bounds its usage. Such pods tie within a priority."""
    usage: int
    exceeds_request: bool
    overage_nanos: int
    """Usage minus request, in billionths."""
    earliest: RankBound
    latest: RankBound
    victim_earliest: RankBound | None
    """The bound among evictable pods; None for a critical pod."""
    victim_latest: RankBound | None

    witnesses: tuple[Witness, ...]
    """One per bound, plus one for each feasible bound that differs."""
    decided_by: DecidingKey | None = None
    """The key that separates the pod from the next rank; None in the last rank."""


@dataclass(frozen=True, slots=True)
class Ranking:
    """The pods of a node, ranked for a signal in a scenario."""

    signal: Signal
    candidates: tuple[EvictionCandidate, ...]
    rows: tuple[RankingRow, ...]

    def get_group(self, row: RankingRow) -> EvictionGroup:
        """Return the group of a pod at its usage in the scenario."""
        return classify_candidate(self.candidates[row.pod], self.signal, row.usage)


class _RankExtent(NamedTuple):
    earliest: RankBound
    latest: RankBound


class _RankExtents(NamedTuple):
    """The earliest and latest ranks of some pods among each other."""

    pods: CurveSet
    by_pod: dict[int, _RankExtent]


def build_ranking(
    candidates: tuple[EvictionCandidate, ...],
    signal: Signal,
    pressure_range: PressureRange,
    scenario: UsageScenario,
    filling: Collection[int] = (),
) -> Ranking:
    """Rank the pods in `scenario`, and compute bounds that are independent of it.

    For `filling`, see `order.iter_ranks`.
    """
    curves = build_key_curves(candidates, signal)
    among_all = _compute_extents(curves, range(len(candidates)), pressure_range)
    evictable = [index for index, candidate in enumerate(candidates) if not candidate.critical]
    among_victims = among_all
    if len(evictable) < len(candidates):
        among_victims = _compute_extents(curves, evictable, pressure_range)

    usages = scenario.resolve_usages(candidates)
    rows: list[RankingRow] = []
    for position, tied in iter_ranks(candidates, signal, usages, filling):
        for index in tied:
            request_nanos = candidates[index].request.nanos
            usage = candidates[index].with_usage(usages[index]).usage
            extent, victim_extent = among_all.by_pod[index], among_victims.by_pod.get(index)
            witnesses = [*_build_witnesses(among_all, index, _ALL_BOUNDS, pressure_range)]
            if victim_extent:
                witnesses += _build_witnesses(among_victims, index, _VICTIM_BOUNDS, pressure_range)
            row = RankingRow(
                pod=index,
                position=position,
                tie=len(tied) > 1,
                fills_node=index in filling,
                usage=usages[index],
                exceeds_request=exceeds_request(signal, usage, request_nanos),
                overage_nanos=usages[index] * NANOS_PER_UNIT - request_nanos,
                earliest=extent.earliest,
                latest=extent.latest,
                victim_earliest=victim_extent.earliest if victim_extent else None,
                victim_latest=victim_extent.latest if victim_extent else None,
                witnesses=tuple(witnesses),
            )
            rows.append(row)
    decided = tuple(_add_deciding_keys(rows, candidates))
    return Ranking(signal, candidates, decided)


def find_deciding_key(
    candidates: Sequence[EvictionCandidate], row: RankingRow, other: RankingRow
) -> DecidingKey | None:
    """Return the first key in which two pods differ, or None if they tie.

    `pkg/kubelet/eviction/helpers.go` exceedMemoryRequests or exceedDiskRequests, priority, and
    memory, disk or process; PID ranking omits the first.
    """
    if row.position == other.position:
        return None
    if candidates[row.pod].has_stats is not candidates[other.pod].has_stats:
        return DecidingKey.NO_STATS
    if row.exceeds_request is not other.exceeds_request:
        return DecidingKey.ABOVE_REQUEST
    if candidates[row.pod].priority != candidates[other.pod].priority:
        return DecidingKey.PRIORITY
    return DecidingKey.OVERAGE


def _add_deciding_keys(
    rows: Sequence[RankingRow], candidates: Sequence[EvictionCandidate]
) -> Iterator[RankingRow]:
    """Yield the rows with `decided_by` set by comparison with the first pod of the next rank."""
    ranks = [list(tied) for _, tied in groupby(rows, key=attrgetter("position"))]
    for tied, following in pairwise([*ranks, []]):
        for row in tied:
            key = find_deciding_key(candidates, row, following[0]) if following else None
            yield row._replace(decided_by=key)


def _compute_extents(
    curves: Sequence[KeyCurve], counted: Sequence[int], pressure_range: PressureRange
) -> _RankExtents:
    """Bound the ranks among the `counted` pods; the others only add to the total usage."""
    keys_at_max = {index: curves[index].key_at(curves[index].hi) for index in counted}
    keys_at_min = {index: curves[index].key_at(curves[index].lo) for index in counted}
    all_at_max, all_at_min = sorted(keys_at_max.values()), sorted(keys_at_min.values())

    feasible_earliest: dict[int, int] = {}
    feasible_latest: dict[int, int] = {}
    if is_feasible(curves, pressure_range):
        for index, count in count_max_preceding(curves, counted, pressure_range).items():
            feasible_latest[index] = count + 1
        # The pods that precede one in the mirrored order follow it in the real order.
        mirrored = [curve.mirror() for curve in curves]
        following = count_max_preceding(mirrored, counted, mirror_range(pressure_range))
        for index, count in following.items():
            feasible_earliest[index] = len(counted) - count

    by_pod = {}
    for index in counted:
        # A pod is earliest at its maximum while all others are at their minimum, and vice versa.
        earliest = bisect_left(all_at_min, keys_at_max[index]) + 1
        latest = bisect_right(all_at_max, keys_at_min[index])
        by_pod[index] = _RankExtent(
            RankBound(earliest, feasible_earliest.get(index)),
            RankBound(latest, feasible_latest.get(index)),
        )
    return _RankExtents(build_curve_set(curves, counted), by_pod)


def _build_witnesses(
    extents: _RankExtents,
    index: int,
    kinds: tuple[RankBoundKind, RankBoundKind],
    pressure_range: PressureRange,
) -> Iterator[Witness]:
    """Yield usages that give a pod its earliest and latest rank, labeled with `kinds`."""
    extent, (earliest_kind, latest_kind) = extents.by_pod[index], kinds
    for kind, bound, build_rule in (
        (earliest_kind, extent.earliest, build_earliest_rule),
        (latest_kind, extent.latest, build_latest_rule),
    ):
        if not bound.is_attainable:
            rule = build_rule(extents.pods, index, bound.value, UNLIMITED)
            yield Witness(index, kind, bound.value, feasible=False, rule=rule)
        if bound.feasible is not None:
            rule = build_rule(extents.pods, index, bound.feasible, pressure_range)
            yield Witness(index, kind, bound.feasible, feasible=True, rule=rule)
