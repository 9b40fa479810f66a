"""The expectation that a pod is never evicted for memory.

**Proof.** If pods stay within their requests and daemons within their reservation, at least the
hard eviction reserve is available, so no threshold up to that amount is met. Whenever one is met,
some pod therefore exceeds its request. If no critical pod can, an evictable one does, and it ranks
before all pods within their requests (`pkg/kubelet/eviction/helpers.go rankMemoryPressure`). The
same applies to the minimum reclaim as long as it fits in the remaining memory. So a pod that cannot
exceed its request is never the victim.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from typing import NamedTuple

from qoslint.analysis.eviction.population import (
    NodePod,
    Population,
    PopulationKind,
    get_allocatable,
    get_request_vector,
)
from qoslint.analysis.eviction.usage import EvictionCandidate, PressureRange
from qoslint.analysis.expectations.context import (
    NO_NODES_REASON,
    NodePressure,
    build_placement_context,
    evaluate_expectations,
    explain_never_evicted,
)
from qoslint.analysis.expectations.counterexamples import (
    PairUsages,
    complete_pair_usages,
    format_signal_usage,
    get_usage_at_request,
    round_up_to_mib,
)
from qoslint.analysis.expectations.evaluation import (
    ExpectationOutcome,
    ExpectationResult,
    Satisfied,
    Undetermined,
    Violated,
)
from qoslint.core.findings import OBJECT
from qoslint.core.text import join_truncated
from qoslint.k8s.api.pod import MEMORY, is_critical_pod
from qoslint.k8s.api.quantity import ZERO, QuantityFormat, new_quantity
from qoslint.k8s.eviction.ranking import NANOS_PER_UNIT
from qoslint.k8s.kubelet.thresholds import MEMORY_SIGNALS, Signal, get_threshold_quantity
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster
from qoslint.model.admission.effective_pod import explain_unknown_rank
from qoslint.model.clusters.expectations import ExpectProtected
from qoslint.model.nodes.kubelet import Kubelet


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


def describe_excessive_reclaim(kubelet: Kubelet) -> str:
    """Describe a threshold that can evict although all usage is requested or reserved.

    Return "" if there is none.
    """
    for budget in _iter_memory_budgets(kubelet):
        if budget.reclaim_target > budget.remaining:
            return (
                f"On node {kubelet.node.name}, the kubelet evicts until "
                f"{_format_nanos(budget.reclaim_target)} of {budget.signal} are left, its minimum "
                "reclaim included, and pods within their requests and daemons within their "
                f"reservation leave {_format_nanos(budget.remaining)}: {OBJECT} may be evicted "
                "although it stays within its request."
            )
    return ""


def describe_memory_headroom(population: Population, kubelet: Kubelet) -> str:
    """Describe the memory that remains when all pods stay within their requests."""
    budget = next(entry for entry in _iter_memory_budgets(kubelet) if entry.signal is Signal.MEMORY)
    pods, requests = (
        budget.pods,
        f"at most {_format_nanos(budget.pods)} together, which is allocatable",
    )
    if population.kind is PopulationKind.ALL:
        index = [*get_allocatable(kubelet)].index(MEMORY)
        total = sum(get_request_vector(entry, kubelet)[index] for entry in population.members)
        if total <= budget.pods:
            pods, requests = total, f"{_format_nanos(total)} together"
    return (
        f"If all pods stay within their requests ({requests}) and daemons use no more than "
        f"{_format_nanos(budget.daemons)}, at least "
        f"{_format_nanos(budget.capacity - pods - budget.daemons)} of "
        f"{_format_nanos(budget.capacity)} is left, and the kubelet evicts nobody while "
        f"{_format_nanos(budget.reclaim_target)} is."
    )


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
    context = build_placement_context(cluster)

    @cache
    def list_bursting_critical(index: int) -> tuple[tuple[NodePod, EvictionCandidate], ...]:
        """Return the critical pods on a profile that can exceed their requests."""
        node_pressure = context.pressure_on(index, _SIGNAL)
        critical = (
            (member, node_pressure.to_candidate(member.evaluation.effective.pod))
            for member in context.pods_on(index).values()
            if is_critical_pod(member.evaluation.effective.pod)
        )
        return tuple(entry for entry in critical if can_exceed_request(entry[1]))

    @cache
    def list_unknown() -> list[str]:
        return [
            f"{entry.label}: {explain_unknown_rank(entry)}"
            for entry in cluster.workloads
            if entry.admitted is not False and id(entry) not in context.known
        ]

    def find_violation(member: NodePod, index: int) -> str:
        node_pressure = context.pressure_on(index, _SIGNAL)
        subject = node_pressure.to_candidate(member.evaluation.effective.pod)
        known = context.population_on(index).known
        if can_exceed_request(subject) and (reason := _describe_own_excess(subject, node_pressure)):
            return reason
        for other, candidate in list_bursting_critical(index):
            if context.can_share(index, member, other) and (
                reason := _describe_critical_excess(subject, other, candidate, node_pressure, known)
            ):
                return reason
        return describe_excessive_reclaim(node_pressure.kubelet)

    def evaluate(member: NodePod, _: ExpectProtected) -> ExpectationOutcome:
        if critical := explain_never_evicted(member):
            return Satisfied(critical)
        if not cluster.kubelets:
            return Undetermined(NO_NODES_REASON)
        proven_nodes: list[int] = []
        for index in range(len(cluster.kubelets)):
            evicts = context.pressure_on(index, _SIGNAL).pressure.thresholds
            if evicts and id(member.evaluated) in context.pods_on(index):
                if reason := find_violation(member, index):
                    return Violated(reason)
                proven_nodes.append(index)
        if not proven_nodes:
            return Satisfied("no node that takes it has a threshold for memory")
        if others := list_unknown():
            return Undetermined(
                f"what others are is not known ({join_truncated(others, len(others))})"
            )
        return Satisfied(" ".join(describe_proof(member, proven_nodes)))

    def describe_proof(member: NodePod, proven_nodes: list[int]) -> Iterator[str]:
        first, *others = proven_nodes
        kubelet = cluster.kubelets[first]
        request = (
            context.pressure_on(first, _SIGNAL)
            .to_candidate(member.evaluation.effective.pod)
            .request
        )
        yield (
            f"on {kubelet.node.name} it cannot use more than the {request.canonical()} that it "
            "requests."
        )
        if any(
            is_critical_pod(entry.evaluation.effective.pod)
            for entry in context.pods_on(first).values()
        ):
            yield "Nor can any critical pod there, which the kubelet never evicts."
        yield describe_memory_headroom(context.population_on(first), kubelet)
        yield (
            "So while daemons keep to that, some other pod is above its request whenever the "
            "kubelet evicts, and goes before it"
        )
        if others:
            names = [cluster.kubelets[index].node.name for index in others]
            yield f"(and so on {join_truncated(names, len(names))})"

    yield from evaluate_expectations(cluster, context, ExpectProtected, evaluate)


def can_exceed_request(candidate: EvictionCandidate) -> bool:
    """Return whether the pod can use more than the request that the kubelet compares."""
    return candidate.usage.hi * NANOS_PER_UNIT > candidate.request.nanos


def _describe_own_excess(subject: EvictionCandidate, node_pressure: NodePressure) -> str:
    """Describe how the pod can exceed its request, or return "" if that is infeasible."""
    usages = find_excess_usages(subject, 0, node_pressure.pressure.pressure_range)
    if usages is None:
        return ""
    return (
        f"On node {node_pressure.kubelet.node.name}, {OBJECT} may use "
        f"{_format_memory(usages.first)}, more than the {subject.request.canonical()} that it "
        f"requests{_describe_other_pods(usages)}: it then goes before every pod that stays within "
        "its request."
    )


def _describe_critical_excess(
    subject: EvictionCandidate,
    other: NodePod,
    exceeding: EvictionCandidate,
    node_pressure: NodePressure,
    known_to_share: bool,
) -> str:
    """Describe how a critical pod can get `subject` evicted, or return "" if infeasible."""
    requested = get_usage_at_request(subject, _SIGNAL)
    usages = find_excess_usages(exceeding, requested, node_pressure.pressure.pressure_range)
    if usages is None:
        return ""
    caveat = "" if known_to_share else "if the scheduler puts both on one such node, "
    return (
        f"On node {node_pressure.kubelet.node.name}, {caveat}{other.evaluated.label} is never "
        f"evicted and may use {_format_memory(usages.first)}, more than the "
        f"{exceeding.request.canonical()} that it requests{_describe_other_pods(usages)}: "
        f"{OBJECT} at {_format_memory(requested)} may be evicted for that, although it stays "
        "within its request."
    )


def _describe_other_pods(usages: PairUsages) -> str:
    if not usages.others:
        return ""
    return (
        f", while all other pods that share it use {_format_memory(usages.others)}, the least "
        "with which a threshold is met"
    )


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
