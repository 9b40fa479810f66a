"""Search for usages at which one pod, p, is evicted before another, q.

**Two pods.** The more a pod uses, the earlier it ranks, so p can precede q only if p at its maximum
does not rank after q at its minimum. Within a node's pressure range the smallest such usages
decide: q at its minimum and p just high enough. Other pods do not affect this order; they only
supply the usage needed to meet the threshold.

**A whole node.** The kubelet evicts pod by pod until no threshold is met
(`pkg/kubelet/eviction/eviction_manager.go synchronize`). So p is evicted iff a threshold is still
met after all earlier pods are gone. The more p uses, the fewer pods precede it and the more the
later ones can use, so trying p's largest feasible usage is exhaustive. Smaller, rounder usages are
tried first for readability.

For example, let eviction start at 4Gi of pod usage, and let p be 1Mi over its request of 1Gi:

    q, request 2Gi                   2Gi       at its request, so it ranks after p
    r, request 1Gi                   1Gi       likewise; with p and q, this meets the threshold
    s, no request, lower priority    1 byte    always precedes p, so it gets as little as possible

Evicting s frees too little, so p is evicted next, before q.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import product
from typing import NamedTuple

from qoslint.analysis.expectations.context import NodePressure
from qoslint.cluster.admission.wording import format_exact_bytes
from qoslint.core.text import format_count, join_with_and
from qoslint.eviction.bounds import build_key_curves
from qoslint.eviction.population import NodePod, Population
from qoslint.eviction.usage import (
    EvictionCandidate,
    PressureRange,
    compute_range_with_daemons,
    get_usages_at_requests,
)
from qoslint.k8s.api.quantity import NANOS_PER_UNIT
from qoslint.k8s.eviction.ranking import RankKey, exceeds_request, get_rank_key_function
from qoslint.k8s.kubelet.thresholds import Signal, StarvedResource, signal_to_resource

_MIB = 2**20
_SIGNAL = Signal.MEMORY
"""The only signal for which a whole node is solved."""


class PairUsages(NamedTuple):
    """Usages of two pods at which the first can be evicted before the second."""

    first: int
    second: int
    others: int
    """The total usage of all other pods on the node."""


def can_precede(first: EvictionCandidate, second: EvictionCandidate, signal: Signal) -> bool:
    """Return whether `first` can be evicted before `second`, ignoring node capacity."""
    if first.critical:
        return False
    if second.critical:
        return True
    earliest = compute_eviction_key(first, first.usage.hi, signal)
    latest = compute_eviction_key(second, second.usage.lo, signal)
    return earliest <= latest


def compute_eviction_key(candidate: EvictionCandidate, usage: int, signal: Signal) -> RankKey:
    """Return the candidate's sort key for `signal` at `usage`."""
    return get_rank_key_function(signal)(usage, candidate.request.nanos, candidate.priority)


def find_pair_usages(
    first: EvictionCandidate,
    second: EvictionCandidate,
    signal: Signal,
    pressure_range: PressureRange,
) -> PairUsages | None:
    """Return feasible usages at which `first` precedes or ties with `second`, or None.

    Round numbers at which `second` is within its request are preferred.
    """
    if not can_precede(first, second, signal):
        return None
    for first_usage, second_usage in _iter_trial_pairs(first, second, signal, pressure_range):
        usages = complete_pair_usages(first_usage, second_usage, pressure_range)
        first_key = compute_eviction_key(first, first_usage, signal)
        second_key = compute_eviction_key(second, second_usage, signal)
        if usages and (second.critical or first_key < second_key):
            return usages
    # No round numbers work, or the pods can only tie.
    return _find_smallest_pair(first, second, signal, pressure_range)


def _iter_trial_pairs(
    first: EvictionCandidate,
    second: EvictionCandidate,
    signal: Signal,
    pressure_range: PressureRange,
) -> Iterator[tuple[int, int]]:
    yield from product(_iter_high_usages(first, signal), _iter_low_usages(second, signal))
    if pressure_range.maximum is not None:
        for second_usage in _iter_low_usages(second, signal):
            remaining = pressure_range.maximum - second_usage
            if first.usage.lo <= remaining <= first.usage.hi:
                yield remaining, second_usage


def _find_smallest_pair(
    first: EvictionCandidate,
    second: EvictionCandidate,
    signal: Signal,
    pressure_range: PressureRange,
) -> PairUsages | None:
    first_curve, second_curve = build_key_curves((first, second), signal)
    rise = first_curve.cost_to_reach(second_curve.key_at(second_curve.lo))
    if rise is None:
        return None
    return complete_pair_usages(first_curve.lo + rise, second_curve.lo, pressure_range)


def complete_pair_usages(
    first_usage: int, second_usage: int, pressure_range: PressureRange
) -> PairUsages | None:
    """Add the usage that other pods need to meet the threshold; None if infeasible."""
    others = max(0, (pressure_range.minimum or 0) - first_usage - second_usage)
    usages = PairUsages(first_usage, second_usage, others)
    return usages if pressure_range.contains(sum(usages)) else None


def _iter_high_usages(candidate: EvictionCandidate, signal: Signal) -> Iterator[int]:
    """Yield the maximum, just above the request, the request and the minimum."""
    (lo, hi), requested = candidate.usage, get_usage_at_request(candidate, signal)
    yield hi
    if signal_to_resource(signal) in (StarvedResource.MEMORY, StarvedResource.EPHEMERAL_STORAGE):
        above = round_up_to_mib(requested + 1)
        if lo <= above <= hi:
            yield above
    yield requested
    yield lo


def round_up_to_mib(usage: int) -> int:
    """Round bytes up to a whole number of MiB."""
    return -(-usage // _MIB) * _MIB


def _iter_low_usages(candidate: EvictionCandidate, signal: Signal) -> Iterator[int]:
    yield get_usage_at_request(candidate, signal)
    yield candidate.usage.lo


def get_usage_at_request(candidate: EvictionCandidate, signal: Signal) -> int:
    """Return the request clamped to the usage range; the minimum for PIDs and inodes."""
    (usage,) = get_usages_at_requests((candidate,), signal)
    return usage


def format_signal_usage(usage: int, signal: Signal) -> str:
    """Format a usage as `900Mi`, `900Mi + 1 byte` or `12 processes`."""
    match signal_to_resource(signal):
        case StarvedResource.PIDS:
            return f"{usage} process" if usage == 1 else f"{usage} processes"
        case StarvedResource.INODES:
            return format_count(usage, "inode")
        case _:
            return format_exact_bytes(usage)


def is_tie(
    first: EvictionCandidate, second: EvictionCandidate, usages: PairUsages, signal: Signal
) -> bool:
    """Return whether the kubelet may evict either pod first at `usages`."""
    keys = (
        compute_eviction_key(first, usages.first, signal),
        compute_eviction_key(second, usages.second, signal),
    )
    return not second.critical and keys[0] == keys[1]


def explain_pair_order(
    first: EvictionCandidate, second: EvictionCandidate, usages: PairUsages, signal: Signal
) -> str:
    """Explain why `first` precedes `second`, as a clause about `it` and `the other`."""
    if second.critical:
        return "the other is critical and never evicted"
    ahead = exceeds_request(signal, usages.first, first.request.nanos)
    if ahead and not exceeds_request(signal, usages.second, second.request.nanos):
        return "it exceeds its request and the other does not"
    if first.priority != second.priority:
        return "it has lower priority"
    if is_tie(first, second, usages, signal):
        return "they are tied"
    if signal_to_resource(signal) is StarvedResource.PIDS:
        return "it has more processes"
    return "its usage minus its request is larger"


class OrderQuery(NamedTuple):
    """The candidates of a node, and the indexes of a pod and the rival it should outlive."""

    candidates: Sequence[EvictionCandidate]
    subject: int
    rival: int


class NodeUsages(NamedTuple):
    """Each pod's usage in bytes, and the indexes of the pods evicted before the subject."""

    usages: tuple[int, ...]
    evicted_before: frozenset[int]


def find_node_usages(
    query: OrderQuery, signal: Signal, pressure_range: PressureRange
) -> NodeUsages | None:
    """Return feasible usages at which the subject is evicted before its rival, or None.

    Ties do not count, because the kubelet may break them either way.
    """
    minimum, maximum = pressure_range
    subject = query.candidates[query.subject]
    if minimum is None or maximum is None or minimum > maximum or subject.critical:
        return None
    others_minimum = sum(candidate.usage.lo for candidate in query.candidates) - subject.usage.lo
    cap = min(subject.usage.hi, maximum - others_minimum)
    for trial in _iter_trial_usages(subject, signal, cap):
        attempts = [trial]
        # With the other pods at their requests, little is usually missing. The subject may add it.
        missing = minimum - sum(_cap_ceilings_at_requests(query, signal, trial).values())
        if missing > 0:
            attempts += [round_up_to_mib(trial + missing), trial + missing]
        for usage in attempts:
            if usage <= cap and (
                usages := _solve_node_usages(query, signal, pressure_range, usage)
            ):
                return usages
    return None


def _iter_trial_usages(subject: EvictionCandidate, signal: Signal, cap: int) -> Iterator[int]:
    requested = get_usage_at_request(subject, signal)
    for usage in (round_up_to_mib(requested + 1), requested, cap):
        if subject.usage.lo <= usage <= cap:
            yield usage


def _compute_ceilings(query: OrderQuery, signal: Signal, usage: int) -> dict[int, int]:
    """Map each pod to the highest usage at which it ranks after the subject at `usage`.

    Pods that always precede it are omitted. Critical pods count as ranking after it.
    """
    curves = build_key_curves(query.candidates, signal)
    ceilings: dict[int, int] = {}
    key = curves[query.subject].key_at(usage)
    for index, (candidate, curve) in enumerate(zip(query.candidates, curves, strict=True)):
        rise = None if candidate.critical else curve.cost_to_reach(key)
        if index == query.subject:
            ceilings[index] = usage
        elif rise is None:
            ceilings[index] = candidate.usage.hi
        elif rise > 0:
            ceilings[index] = candidate.usage.lo + rise - 1
    return ceilings


def _cap_ceilings_at_requests(query: OrderQuery, signal: Signal, usage: int) -> dict[int, int]:
    """Like `_compute_ceilings`, but keep the other pods within their requests."""
    usages = _compute_ceilings(query, signal, usage)
    for index, ceiling in usages.items():
        if index != query.subject:
            usages[index] = min(ceiling, get_usage_at_request(query.candidates[index], signal))
    return usages


def _solve_node_usages(
    query: OrderQuery, signal: Signal, pressure_range: PressureRange, usage: int
) -> NodeUsages | None:
    """Fix the subject at `usage` and adjust the other pods as little as necessary."""
    minimum, maximum = pressure_range
    assert minimum is not None
    assert maximum is not None
    ceilings = _compute_ceilings(query, signal, usage)
    if query.rival not in ceilings:
        return None

    # The pods that precede the subject use their minimum, so that evicting them frees little.
    evicted = {}
    for index, candidate in enumerate(query.candidates):
        if index not in ceilings:
            evicted[index] = candidate.usage.lo

    # The remaining pods must still meet the threshold, but not once the subject is gone as well.
    remaining = _cap_ceilings_at_requests(query, signal, usage)
    largest_total = max(minimum, min(maximum - sum(evicted.values()), minimum + usage - 1))
    total = sum(remaining.values())
    target = min(max(total, minimum), largest_total)
    _adjust_usages(remaining, target - total, ceilings, query)

    used = remaining | evicted
    if sum(remaining.values()) < minimum or sum(used.values()) > maximum:
        return None
    return NodeUsages(tuple(used[index] for index in range(len(used))), frozenset(evicted))


def _adjust_usages(
    usages: dict[int, int], change: int, ceilings: Mapping[int, int], query: OrderQuery
) -> None:
    """Add as much of `change` to the pods other than the subject as their ranges allow."""
    # Adjust the rival last: the example is clearest with it at its request.
    others = usages.keys() - {query.subject}
    for index in sorted(others, key=lambda index: (index == query.rival, index)):
        lowest = query.candidates[index].usage.lo
        adjusted = max(lowest, min(ceilings[index], usages[index] + change))
        change -= adjusted - usages[index]
        usages[index] = adjusted


class NodeCounterexample(NamedTuple):
    """Memory usage in bytes of all pods and daemons that violates an expected order."""

    members: Sequence[NodePod]
    query: OrderQuery
    solution: NodeUsages
    daemons: int
    daemons_declared: bool
    """Whether the profile declares the daemons' usage; otherwise it was inferred."""

    @property
    def pair_usages(self) -> PairUsages:
        """The usages of the subject, the rival and all other pods together."""
        used = self.solution.usages
        pair = used[self.query.subject], used[self.query.rival]
        return PairUsages(*pair, sum(used) - sum(pair))


def find_node_counterexample(
    node_pressure: NodePressure, population: Population, member: NodePod, rival: NodePod
) -> NodeCounterexample | None:
    """Return whole-node usages at which `member` is evicted before `rival`, or None.

    This needs the memory signal and a population that is known and fits.
    """
    if node_pressure.signal is not _SIGNAL or not (population.known and population.fits):
        return None
    subject, other = _find_first_replica(population, member), _find_first_replica(population, rival)
    if subject is None or other is None:
        return None
    candidates = [node_pressure.to_candidate(pod.worst_case_pod) for pod in population.members]
    query, declared = OrderQuery(candidates, subject, other), node_pressure.pressure.daemons
    if declared is None:
        daemons, pressure_range = _infer_daemon_usage(node_pressure, query)
    else:
        daemons, pressure_range = declared, node_pressure.pressure.pressure_range
    solution = find_node_usages(query, _SIGNAL, pressure_range)
    if solution is None:
        return None
    return NodeCounterexample(population.members, query, solution, daemons, declared is not None)


def _find_first_replica(population: Population, target: NodePod) -> int | None:
    for index, member in enumerate(population.members):
        if member.evaluated is target.evaluated:
            return index
    return None


def _infer_daemon_usage(
    node_pressure: NodePressure, query: OrderQuery
) -> tuple[int, PressureRange]:
    """Return the daemon usage that meets the threshold with other pods at their requests."""
    without = compute_range_with_daemons(node_pressure.kubelet, node_pressure.pressure, 0)
    baseline = [get_usage_at_request(candidate, _SIGNAL) for candidate in query.candidates]
    subject = query.candidates[query.subject]
    baseline[query.subject] = min(subject.usage.hi, round_up_to_mib(baseline[query.subject] + 1))
    daemons = max(0, (without.minimum or 0) - sum(baseline))
    return daemons, compute_range_with_daemons(
        node_pressure.kubelet, node_pressure.pressure, daemons
    )


def describe_node_counterexample(example: NodeCounterexample) -> Iterator[str]:
    """Yield sentences with the exact usage of other pods and daemons, for reproduction."""
    query, solution = example.query, example.solution
    evicted, at_request, parts = [], [], []
    for index, usage in enumerate(solution.usages):
        if index in (query.subject, query.rival):
            continue
        if index in solution.evicted_before:
            evicted.append(_describe_pod_usage(example, index))
        elif usage * NANOS_PER_UNIT == query.candidates[index].request.nanos:
            at_request.append(example.members[index].evaluated.label)
        else:
            parts.append(_describe_pod_usage(example, index))
    if at_request:
        requests = "their requests" if len(at_request) > 1 else "its request"
        parts.insert(0, f"{join_with_and(at_request)} at {requests}")
    source = "from the profile" if example.daemons_declared else "assumed"
    parts.append(f"daemons at {format_exact_bytes(example.daemons)} ({source})")
    yield f"Other usage in this example: {'; '.join(parts)}."
    if evicted:
        yield f"Evicting {join_with_and(evicted)} first does not free enough."


def _describe_pod_usage(example: NodeCounterexample, index: int) -> str:
    label = example.members[index].evaluated.label
    return f"{label} at {format_exact_bytes(example.solution.usages[index])}"
