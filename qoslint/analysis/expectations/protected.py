"""The expectation that a pod is never evicted for memory.

**Proof.** If pods stay within their requests and daemons within their reservation, at least the
hard eviction reserve is available, so no threshold up to that amount is met. Whenever one is met,
some pod therefore exceeds its request. If no critical pod can, an evictable one does, and it ranks
before all pods within their requests (`pkg/kubelet/eviction/helpers.go rankMemoryPressure`). The
same applies to the minimum reclaim as long as it fits in the remaining memory. So a pod that cannot
exceed its request is never the victim.

Each premise that fails gives one kind of finding. The first needs no node, and holds without a
threshold too, because the kernel then kills the pod. The second is only a note, because it is not
the fault of the workload or its node:

    the pod has request 1Gi and limit 2Gi                    it can exceed its own request
    a critical pod has no limit                              it grows, and this pod pays
    a soft threshold of 1Gi, but a reserve of 100Mi          pods are evicted within their requests
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from typing import NamedTuple

from qoslint.analysis.equal_amounts import describe_equal_amounts
from qoslint.analysis.expectations.context import (
    NodePressure,
    PlacementContext,
    evaluate_expectations,
)
from qoslint.analysis.expectations.counterexamples import (
    PairUsages,
    complete_pair_usages,
    format_signal_usage,
    get_usage_at_request,
    round_up_to_mib,
)
from qoslint.analysis.expectations.evaluation import (
    Caveat,
    ExpectationOutcome,
    ExpectationResult,
    Undetermined,
    Violated,
    find_exposed_request,
    map_exposed_requests,
)
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import explain_unknown_rank
from qoslint.cluster.admission.vertical_scaling import (
    describe_needed_minimum,
    list_exposing_requests,
)
from qoslint.cluster.admission.wording import describe_container
from qoslint.cluster.expectations import ExpectProtected
from qoslint.cluster.nodes.kubelet import Kubelet
from qoslint.core.results.findings import OBJECT, RelatedField
from qoslint.core.text import join_truncated, join_with_and
from qoslint.eviction.exposure import MemoryBounds, list_exposing_bounds
from qoslint.eviction.groups import EvictionGroup, compute_eviction_group
from qoslint.eviction.population import NodePod, get_allocatable
from qoslint.eviction.usage import EvictionCandidate, PressureRange, compute_max_memory
from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import MEMORY, is_critical_pod
from qoslint.k8s.api.quantity import NANOS_PER_UNIT, ZERO, QuantityFormat, new_quantity
from qoslint.k8s.eviction.ranking import get_signal_request
from qoslint.k8s.kubelet.thresholds import MEMORY_SIGNALS, Signal, get_threshold_quantity


class _MemoryBudget(NamedTuple):
    """The division of the memory that a threshold watches, in billionths of a byte."""

    signal: Signal
    capacity: int
    pods: int
    """Allocatable memory: the maximum usage of pods within their requests."""
    daemons: int
    """The maximum usage of daemons within their reservation."""
    reclaim_target: int
    """The threshold plus its minimum reclaim."""

    @property
    def remaining(self) -> int:
        """The memory available when pods and daemons use their full shares."""
        return self.capacity - self.pods - self.daemons


def find_excessive_reclaim(kubelet: Kubelet) -> Violated | None:
    """Return a violation if a threshold can evict although all usage is requested or reserved."""
    for budget in _iter_memory_budgets(kubelet):
        if budget.reclaim_target > budget.remaining:
            return Violated(
                f"{OBJECT} can be evicted within its request: node {kubelet.node.name} evicts "
                f"until {budget.signal} is {_format_nanos(budget.reclaim_target)}, but requests "
                f"and reservations leave {_format_nanos(budget.remaining)}.",
                "Lower the node's soft memory threshold or evictionMinimumReclaim.",
            )
    return None


def _iter_memory_budgets(kubelet: Kubelet) -> Iterator[_MemoryBudget]:
    resources, daemons = kubelet.resources, _get_daemon_reservation(kubelet)
    for threshold in resources.thresholds or ():
        capacity = resources.capacities.get(threshold.signal)
        if threshold.signal not in MEMORY_SIGNALS or capacity is None:
            continue
        reclaim_target = threshold.resolve(capacity).nanos
        if threshold.min_reclaim is not None:
            reclaim_target += get_threshold_quantity(threshold.min_reclaim, capacity).nanos
        yield _MemoryBudget(
            threshold.signal,
            capacity * NANOS_PER_UNIT,
            get_allocatable(kubelet).get(MEMORY, ZERO).nanos,
            0 if threshold.signal is Signal.ALLOCATABLE_MEMORY else daemons,
            reclaim_target,
        )


def _get_daemon_reservation(kubelet: Kubelet) -> int:
    breakdown = kubelet.resources.allocatable
    if breakdown is None:
        return 0
    parts = (breakdown.kube_reserved, breakdown.system_reserved)
    reserved = sum(part.get(MEMORY, ZERO).nanos for part in parts)
    declared = kubelet.node.daemons.get(MEMORY)
    return reserved if declared is None else min(reserved, declared.nanos)


def _format_nanos(nanos: int) -> str:
    return str(new_quantity(max(0, nanos) // NANOS_PER_UNIT, QuantityFormat.BINARY_SI))


_SIGNAL = Signal.MEMORY


def evaluate_protected(cluster: EvaluatedCluster) -> Iterator[ExpectationResult]:
    """Evaluate the cluster's eviction protection expectations, in workload order."""
    context = PlacementContext(cluster)

    @cache
    def list_bursting_critical(index: int) -> tuple[tuple[NodePod, EvictionCandidate], ...]:
        """Return the critical pods on a profile that can exceed their requests."""
        node_pressure = context.pressure_on(index, _SIGNAL)
        critical = (
            (member, node_pressure.to_candidate(member.worst_case_pod))
            for member in context.pods_on(index).values()
            if is_critical_pod(member.evaluation.effective.pod)
        )
        return tuple(entry for entry in critical if can_exceed_request(entry[1]))

    @cache
    def list_unknown() -> list[str]:
        return [
            f"{entry.label}: {explain_unknown_rank(entry)}"
            for entry in cluster.workloads
            if entry.admitted is not False and entry not in context.known
        ]

    def find_caveat(member: NodePod, index: int) -> Caveat | None:
        node_pressure = context.pressure_on(index, _SIGNAL)
        subject = node_pressure.to_candidate(member.worst_case_pod)
        known = context.population_on(index).known
        for other, candidate in list_bursting_critical(index):
            if context.can_share(index, member, other) and (
                reason := _describe_critical_excess(subject, other, candidate, node_pressure, known)
            ):
                return reason
        return None

    def evaluate(member: NodePod, _: ExpectProtected) -> ExpectationOutcome:
        if is_critical_pod(member.evaluation.effective.pod):  # It is never evicted.
            return None
        hosts = {
            index: kubelet
            for index, kubelet in enumerate(cluster.kubelets)
            if member.evaluated in context.pods_on(index)
        }
        # The version of a kubelet decides whether it counts the requests of sidecars.
        versions = [kubelet.features for kubelet in hosts.values()]
        for features in versions or [member.evaluation.features]:
            if violation := _find_own_excess(member, features):
                return violation
        is_evictable, caveat = False, None
        for index, kubelet in hosts.items():
            if context.pressure_on(index, _SIGNAL).pressure.thresholds:
                if violation := find_excessive_reclaim(kubelet):
                    return violation
                is_evictable = True
                caveat = caveat or find_caveat(member, index)
        if caveat:
            return caveat
        if is_evictable and (others := list_unknown()):
            return Undetermined(f"some other pods are unknown ({join_truncated(others)})")
        return None

    yield from evaluate_expectations(context, ExpectProtected, evaluate)


def can_exceed_request(candidate: EvictionCandidate) -> bool:
    """Return whether the pod can use more than the request that the kubelet compares."""
    return candidate.usage.hi * NANOS_PER_UNIT > candidate.request.nanos


def _find_own_excess(member: NodePod, features: Features) -> Violated | None:
    """Describe how the pod can exceed its request, or return None if it cannot."""
    pod = member.worst_case_pod
    if compute_eviction_group(pod, features) is not EvictionGroup.EXPOSED:
        return None
    evaluated, exposed = member.evaluated, map_exposed_requests(member.evaluated)
    limit, request = compute_max_memory(pod, features), get_signal_request(pod, _SIGNAL, features)
    if list_exposing_requests(evaluated.scaled):
        usage = (
            "has no memory limit, and" if limit is None else f"can use {_format_memory(limit)}, but"
        )
        reason = f"it {usage} its autoscaler may request only {request.canonical()}"
    elif exposed:
        reason = _describe_bounds(next(iter(exposed.values())))
    else:
        reason = f"the kubelet counts a request of only {request.canonical()}"
    others = [
        RelatedField(evaluated.quantity_ref(path), _describe_bounds(bounds), needs_same_fix=True)
        for path, bounds in exposed.items()
    ]
    return Violated(
        f"{OBJECT} is not protected from eviction: {reason}.",
        _describe_protection(member, features),
        find_exposed_request(evaluated),
        tuple(others[1:]),
    )


def _describe_bounds(bounds: MemoryBounds) -> str:
    subject = describe_container(bounds.container) if bounds.container else "the pod"
    if not bounds.limit.nanos:
        return f"{subject} has no memory limit"
    return f"{subject} can use {bounds.limit} but requests {bounds.request}"


def _describe_protection(member: NodePod, features: Features) -> str:
    """Return the sentences that keep an exposed pod within its request."""
    bounds = list_exposing_bounds(member.pod, features)
    sentences = []
    if bounds:
        limits = [(item.container, item.limit) for item in bounds]
        evaluation = member.evaluation
        sentences.append(
            describe_equal_amounts(MEMORY, limits, evaluation.effective, evaluation.kubelets)
        )
    if scaled := list_exposing_requests(member.evaluated.scaled):
        sentences.append(f"Set {join_with_and(map(describe_needed_minimum, scaled))}.")
    # Equal amounts are not enough if the kubelet leaves some of them out of the request.
    return " ".join(sentences) or (
        "Before Kubernetes 1.34, the kubelet counts neither pod-level requests nor those of "
        "sidecars. Upgrade the nodes, or use only regular containers with their own resources."
    )


def _describe_critical_excess(
    subject: EvictionCandidate,
    other: NodePod,
    exceeding: EvictionCandidate,
    node_pressure: NodePressure,
    known_to_share: bool,
) -> Caveat | None:
    """Describe how a critical pod can get `subject` evicted, or return None if infeasible."""
    requested = get_usage_at_request(subject, _SIGNAL)
    usages = find_excess_usages(exceeding, requested, node_pressure.pressure.pressure_range)
    if usages is None:
        return None
    advice = _describe_protection(other, node_pressure.kubelet.features)
    name, request = other.evaluated.label, exceeding.request.canonical()
    limit = compute_max_memory(other.pod, node_pressure.kubelet.features)
    excess = "has no memory limit"
    if limit is not None:
        excess = f"can use {_format_memory(limit)} but requests {request}"
    node = node_pressure.kubelet.node.name
    place = f"node {node}" if known_to_share else f"a node {node} that they share"
    return Caveat(
        f"{OBJECT} could still be evicted from a full node: {name} cannot be evicted, and "
        f"{excess}.",
        f"Change {name}. {advice} For example, {OBJECT} is evicted from {place} if it uses "
        f"{_format_memory(requested)} while {name} uses {_format_memory(usages.first)}"
        f"{_describe_other_pods(usages)}.",
    )


def _describe_other_pods(usages: PairUsages) -> str:
    return f" and other pods use {_format_memory(usages.others)}" if usages.others else ""


def _format_memory(usage: int) -> str:
    return format_signal_usage(usage, _SIGNAL)


def find_excess_usages(
    exceeding: EvictionCandidate, other: int, pressure_range: PressureRange
) -> PairUsages | None:
    """Return feasible usages with one pod above its request and one at `other`, or None."""
    lo, hi = exceeding.usage
    minimum = max(lo, exceeding.request.nanos // NANOS_PER_UNIT + 1)
    for usage in (hi, round_up_to_mib(minimum), minimum):
        if minimum <= usage <= hi:
            usages = complete_pair_usages(usage, other, pressure_range)
            if usages:
                return usages
    return None
