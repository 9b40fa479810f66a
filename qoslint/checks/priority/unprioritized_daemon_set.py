"""QOS305: a system DaemonSet has no more than the default priority."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import RuleOptions
from qoslint.core.findings import OBJECT, FieldPart, Problem
from qoslint.model.admission.effective_pod import EvaluatedWorkload
from qoslint.model.clusters.cluster import get_default_priority
from qoslint.model.manifests.selectors import matches_any_wildcard


def check_workload(evaluated: EvaluatedWorkload, options: RuleOptions) -> Iterator[Problem]:
    """Report a DaemonSet in `namespaces` with the default priority or less."""
    effective = evaluated.effective
    if effective is None or evaluated.workload.object.kind != "DaemonSet":
        return
    if not matches_any_wildcard(evaluated.namespace, options["namespaces"]):
        return
    priority, default = effective.pod.priority, get_default_priority(effective.namespace_scope)
    if effective.admitted is False or priority is None or priority > default:
        return
    name = effective.authored.priority_class_name
    class_clause = f"with PriorityClass {name}" if name else "without a PriorityClass"
    comparison = "that of" if priority == default else "less than"
    yield Problem(
        evaluated.workload.field_ref(("priorityClassName",), FieldPart.KEY),
        f"{OBJECT} {class_clause} has priority {priority}, {comparison} any pod that names no "
        "class. Where a node is full, its pod cannot make room and cannot go elsewhere: it stays "
        "Pending.",
    )
