"""QOS410: a PodDisruptionBudget does not prevent node-pressure eviction."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.availability import find_blocking_budgets
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.core.results.findings import Problem
from qoslint.core.text import format_count, join_truncated


def check_context(cluster: EvaluatedCluster) -> Iterator[Problem]:
    """Report each budget that allows no disruptions and selects evictable pods."""
    for budget in find_blocking_budgets(cluster):
        evictable = [workload for workload in budget.selected if workload.evictable]
        if evictable:
            workload_names = join_truncated(workload.label for workload in evictable)
            name = cluster.cluster.qualified_name(budget.object)
            yield Problem(
                budget.object.field_ref(("spec", budget.field)),
                f"{budget.object.kind} {name} ({budget.field} {budget.value} of "
                f"{format_count(budget.replicas, 'pod')}) does not protect {workload_names} from "
                "node-pressure eviction.",
                object_label=f"{budget.object.kind} {name}",
            )
