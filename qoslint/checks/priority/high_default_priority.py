"""QOS303: the default PriorityClass has the highest priority in the cluster."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.assembly.cluster import list_declared_priority_classes
from qoslint.config.rule_pages import RuleOptions
from qoslint.core.results.findings import Problem
from qoslint.core.text import join_truncated
from qoslint.k8s.api.priority import (
    PREEMPT_LOWER_PRIORITY,
    PRIORITY_CLASS_KIND,
    find_default_priority_classes,
)


def check_context(cluster: EvaluatedCluster, options: RuleOptions) -> Iterator[Problem]:
    """Report a preempting global default that reaches `threshold` and is the highest class."""
    declared = list_declared_priority_classes(cluster.cluster)
    checked = frozenset(cluster.cluster.objects)
    highest = max((definition.record.value for definition in declared), default=0)
    names = sorted({definition.record.name for definition in declared})
    for index in find_default_priority_classes([definition.record for definition in declared]):
        record, obj = declared[index]
        preempts = record.preemption_policy == PREEMPT_LOWER_PRIORITY
        if preempts and record.value >= max(options["threshold"], highest) and obj in checked:
            lower = (name for name in names if name != record.name)
            victims = (
                f"pods of {join_truncated(lower, len(names) - 1)}"
                if len(names) > 1
                else "existing pods with priority 0"
            )
            yield Problem(
                obj.field_ref(("value",)),
                f"Default PriorityClass {record.name} ({record.value}) is the highest: any pod "
                f"without a class can preempt {victims}.",
                object_label=f"{PRIORITY_CLASS_KIND} {record.name}",
            )
