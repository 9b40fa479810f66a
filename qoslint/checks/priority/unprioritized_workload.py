"""QOS304: an important workload has no more than the default priority."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import RuleOptions
from qoslint.core.findings import OBJECT, FieldPart, Problem
from qoslint.k8s.api.pod import is_critical_pod
from qoslint.model.admission.effective_pod import EvaluatedWorkload
from qoslint.model.clusters.cluster import get_default_priority
from qoslint.model.clusters.expectations import ExpectPriority


def check_workload(evaluated: EvaluatedWorkload, options: RuleOptions) -> Iterator[Problem]:
    """Report selected pods at or below the default priority that have no priority expectation."""
    effective, workload = evaluated.effective, evaluated.workload
    if effective is None or effective.admitted is False or is_critical_pod(effective.pod):
        return
    obj = workload.object
    identity = evaluated.namespace, obj.kind, obj.name, workload.pod_labels
    if not any(selector.selects(*identity) for selector in options["pods"]):
        return
    priority, default = effective.pod.priority, get_default_priority(effective.namespace_scope)
    if priority is None or priority > default:
        return
    if any(
        isinstance(expectation.condition, ExpectPriority) for expectation in evaluated.expectations
    ):
        return
    name = effective.authored.priority_class_name
    class_clause = f"names PriorityClass {name}" if name else "names no PriorityClass"
    comparison = "that of" if priority == default else "less than"
    yield Problem(
        workload.field_ref(("priorityClassName",), FieldPart.KEY),
        f"{OBJECT} {class_clause} and has priority {priority}, {comparison} any pod that names "
        "none: it preempts none of them when it finds no room, any pod of a higher class "
        "preempts it, and among pods that exceed their memory requests it is evicted with the "
        "crowd.",
    )
