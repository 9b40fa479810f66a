"""Pods that are evicted before pods of lower priority.

The kubelet asks whether a pod exceeds its request before it looks at priority. So `api` goes
first here, once it uses more than 1Gi:

    api      priority 1000    request 1Gi, limit 4Gi
    batch    priority 0       request 2Gi, limit 2Gi

For each pod of raised priority, the search tries the pods that cannot exceed their requests,
lowest priority first, until one fits on the same node.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator
from functools import cache
from itertools import islice
from typing import NamedTuple

from qoslint.analysis.expectations.context import NodePressure, PlacementContext
from qoslint.analysis.expectations.counterexamples import PairUsages, find_pair_usages
from qoslint.analysis.expectations.protected import can_exceed_request
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.assembly.cluster import get_default_priority
from qoslint.cluster.expectations import ExpectOutlives, ExpectProtected
from qoslint.eviction.population import NodePod
from qoslint.eviction.usage import EvictionCandidate
from qoslint.k8s.api.pod import MEMORY, is_critical_pod
from qoslint.k8s.api.pod_resources import pod_requests
from qoslint.k8s.api.quantity import ZERO
from qoslint.k8s.kubelet.thresholds import Signal

_MAX_LISTED = 4
_SIGNAL = Signal.MEMORY
_MAX_PODS_TRIED = 32
"""Bounds the search for a lower-priority pod that fits on the same node."""


class PriorityInversion(NamedTuple):
    """A pod that can be evicted before pods of lower priority.

    The kubelet compares whether usage exceeds the request before it compares priority
    (`pkg/kubelet/eviction/helpers.go rankMemoryPressure`).
    """

    higher: NodePod
    candidate: EvictionCandidate
    lower: tuple[NodePod, ...]
    """The first few such pods, lowest priority first."""
    lower_count: int
    """The number of lower-priority pods on the profile that cannot exceed their requests."""
    node: str
    usages: PairUsages
    """Usages at which the pod precedes one of them."""


class _CappedPod(NamedTuple):
    """A pod that cannot use more memory than it requests."""

    priority: int
    member: NodePod
    candidate: EvictionCandidate


def find_priority_inversions(cluster: EvaluatedCluster) -> Iterator[PriorityInversion]:
    """Yield at most one inversion per workload with a priority above the default.

    This needs node profiles. It skips critical pods, pods without a memory request, and pods that
    request their full limits but whose sidecar requests a kubelet before v1.34 ignores.
    """
    eligible_workloads = {
        evaluated
        for evaluated in cluster.workloads
        if cluster.kubelets and _is_inversion_eligible(evaluated)
    }
    if not eligible_workloads:
        return
    context = PlacementContext(cluster)

    @cache
    def capped_on(index: int) -> list[_CappedPod]:
        return _list_capped_pods(context, index)

    for key, member in context.known.items():
        if key not in eligible_workloads:
            continue
        for index in range(len(cluster.kubelets)):
            if key not in context.pods_on(index):
                continue
            if inversion := _find_node_inversion(member, context, index, capped_on(index)):
                yield inversion
                break


def _is_inversion_eligible(evaluated: EvaluatedWorkload) -> bool:
    """Return whether a non-critical pod has raised priority and no eviction expectation."""
    effective = evaluated.effective
    if effective is None or not effective.authored.priority_class_name:
        return False
    pod = effective.pod
    raised = (pod.priority or 0) > get_default_priority(effective.namespace_scope)
    declared = any(
        isinstance(expectation.condition, ExpectOutlives | ExpectProtected)
        for expectation in evaluated.expectations
    )
    return raised and not declared and not is_critical_pod(pod)


def _list_capped_pods(context: PlacementContext, index: int) -> list[_CappedPod]:
    """Return the evictable pods that cannot exceed their requests, sorted by priority."""
    node_pressure = context.pressure_on(index, _SIGNAL)
    if not node_pressure.pressure.thresholds:
        return []
    candidates = (
        (member, node_pressure.to_candidate(member.evaluation.effective.pod))
        for member in context.pods_on(index).values()
    )
    capped = [
        _CappedPod(candidate.priority, member, candidate)
        for member, candidate in candidates
        if not candidate.critical and not can_exceed_request(candidate)
    ]
    return sorted(capped, key=_get_priority)


def _get_priority(capped: _CappedPod) -> int:
    return capped.priority


def _find_node_inversion(
    member: NodePod, context: PlacementContext, index: int, others: list[_CappedPod]
) -> PriorityInversion | None:
    node_pressure = context.pressure_on(index, _SIGNAL)
    candidate = node_pressure.to_candidate(member.evaluation.effective.pod)
    count = bisect_left(others, candidate.priority, key=_get_priority)
    if not count or not _can_burst(member, candidate, node_pressure):
        return None
    for other in islice(others, min(count, _MAX_PODS_TRIED)):
        if context.can_share(index, member, other.member):
            usages = find_pair_usages(
                candidate, other.candidate, _SIGNAL, node_pressure.pressure.pressure_range
            )
            if usages:
                listed = tuple(capped.member for capped in others[: min(count, _MAX_LISTED)])
                return PriorityInversion(
                    member, candidate, listed, count, node_pressure.kubelet.node.name, usages
                )
    return None


def _can_burst(member: NodePod, candidate: EvictionCandidate, node_pressure: NodePressure) -> bool:
    """Return whether the pod has a memory request and can exceed it."""
    requested = pod_requests(member.evaluation.effective.pod, node_pressure.kubelet.features)
    memory_request = requested.get(MEMORY, ZERO)
    return (
        candidate.request.nanos > 0
        and can_exceed_request(candidate)
        and can_exceed_request(candidate._replace(request=memory_request))
    )
