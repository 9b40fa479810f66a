"""QOS801: a pod fits on no declared node."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.scheduling import NodeShortage, UnschedulableWorkload, find_unschedulable
from qoslint.core.findings import OBJECT, Problem
from qoslint.core.text import format_count
from qoslint.k8s.api.pod import MEMORY
from qoslint.k8s.kubelet.allocatable import PODS
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster, include_context
from qoslint.model.admission.wording import format_resource_name

_MAX_SHOWN = 4


def check_cluster(cluster: EvaluatedCluster) -> Iterator[Problem]:
    """Report each unschedulable workload at its largest request of the scarce resource."""
    if not cluster.kubelets:
        return

    checked = frozenset(cluster.workloads)
    for unschedulable in find_unschedulable(include_context(cluster)):
        evaluated = unschedulable.member.evaluated
        if evaluated not in checked:
            continue
        yield Problem(
            evaluated.quantity_ref(unschedulable.path),
            _build_message(unschedulable),
            object_label=evaluated.label,
        )


def _build_message(unschedulable: UnschedulableWorkload) -> str:
    first, *rest = unschedulable.shortages
    clauses = [
        _describe_allocatable(first),
        *(_describe_next_shortage(shortage, first) for shortage in rest),
        *(f"node {name} is excluded because {reason}" for name, reason in unschedulable.excluded),
    ]
    hidden = len(clauses) - _MAX_SHOWN
    shown = (
        [*clauses[:_MAX_SHOWN], f"and {format_count(hidden, 'more profile')}"]
        if hidden > 0
        else clauses
    )
    return f"{OBJECT} {_describe_request(first)} and fits on no node: {'; '.join(shown)}."


def _describe_request(shortage: NodeShortage) -> str:
    resource = shortage.excess.resource
    if resource == PODS:
        return "needs 1 pod slot"
    return f"requests {shortage.request_text} of {format_resource_name(resource)}"


def _describe_next_shortage(shortage: NodeShortage, first: NodeShortage) -> str:
    """Describe another profile's shortage, naming the resource only if it differs."""
    if shortage.excess.resource == first.excess.resource:
        return _describe_allocatable(shortage)
    return f"it {_describe_request(shortage)}, and {_describe_allocatable(shortage)}"


def _describe_allocatable(shortage: NodeShortage) -> str:
    kubelet, excess = shortage.kubelet, shortage.excess
    qualifier = "at most " if kubelet.node.approximate and excess.resource == MEMORY else ""
    clause = f"node {kubelet.node.name} has {qualifier}{excess.allocatable_text} allocatable"
    if not shortage.daemon_count:
        return clause
    daemon_sets = format_count(shortage.daemon_count, "DaemonSet")
    return f"{clause}, minus {shortage.daemon_requests_text} for {daemon_sets}"
