"""QOS410: a PodDisruptionBudget does not prevent node-pressure eviction."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.availability import find_blocking_budgets
from qoslint.core.findings import Problem
from qoslint.core.text import format_count, join_truncated
from qoslint.k8s.api.pod import is_critical_pod
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster
from qoslint.model.admission.effective_pod import EvaluatedWorkload


def check_cluster(cluster: EvaluatedCluster) -> Iterator[Problem]:
    """Report each budget that allows no disruptions and selects evictable pods."""
    for budget in find_blocking_budgets(cluster):
        evictable = [workload for workload in budget.selected if _is_evictable(workload)]
        if evictable:
            workload_names = join_truncated(
                (workload.label for workload in evictable), len(evictable)
            )
            name = cluster.cluster.qualified_name(budget.object)
            yield Problem(
                budget.object.field_ref(("spec", budget.field)),
                f"{budget.object.kind} {name} demands {budget.field} {budget.value} of "
                f"{format_count(budget.replicas, 'pod')} and so allows no disruption of "
                f"{workload_names}. It holds for drains and autoscalers: when a node runs low on "
                "memory or disk, the kubelet evicts pods without asking it.",
                object_label=f"{budget.object.kind} {name}",
            )


def _is_evictable(evaluated: EvaluatedWorkload) -> bool:
    effective = evaluated.effective
    return (
        effective is not None
        and effective.admitted is not False
        and not is_critical_pod(effective.pod)
    )
