"""QOS003: one edit indirectly changes other workloads."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.diff.impact import CauseImpact, ChangeSet, is_shared_cause
from qoslint.analysis.diff.messages import (
    describe_change_cause,
    describe_changed_workloads,
    describe_field_change,
    format_revision_ref,
)
from qoslint.analysis.diff.records import CauseKind, InputChangeType, NodeChange, WorkloadChange
from qoslint.core.findings import FieldRef, Problem
from qoslint.core.text import format_count, join_truncated, join_with_and
from qoslint.model.admission.wording import capitalize_first

_PER_WORKLOAD_CAUSES = (CauseKind.NAMESPACE, CauseKind.UNKNOWN, CauseKind.INJECTION)
_MEMORY_THRESHOLD_FIELD = "hard threshold memory.available"


def check_changes(changes: ChangeSet) -> Iterator[Problem]:
    """Report each edit to a shared object, template or node profile that affects workloads."""
    for blast in changes.impacts:
        affected = [change for change in blast.changes if change.after is not None]
        if (
            affected
            and is_shared_cause(blast)
            and (blast.cause.kind not in _PER_WORKLOAD_CAUSES or len(affected) > 1)
        ):
            yield _report_cause(blast, affected, changes)
    for node in changes.nodes:
        if node.pods and node.change_type is InputChangeType.CHANGED:
            yield _report_node_change(node, changes)


def _report_cause(
    blast: CauseImpact, affected: list[WorkloadChange], changes: ChangeSet
) -> Problem:
    cause = blast.cause
    ref = next(changes.iter_head_refs(cause.edits), None)
    count = format_count(len(affected), "workload")
    clause = capitalize_first(describe_change_cause(cause, changes.locations, changes.base))
    message = (
        f"{clause}: that changes {count}, "
        f"{describe_changed_workloads(affected)}.{_describe_immutable_fields(blast)}"
    )
    return Problem(
        ref or affected[0].primary_ref,
        message,
        object_label=_get_subject_label(blast, affected, ref),
    )


def _get_subject_label(
    blast: CauseImpact, affected: list[WorkloadChange], ref: FieldRef | None
) -> str:
    """Return the edited object's label if it still exists, else the first workload's."""
    is_object = blast.cause.kind not in (CauseKind.TEMPLATE, CauseKind.CLUSTER, CauseKind.NODE)
    return blast.cause.name if is_object and ref else affected[0].subject.label


def _describe_immutable_fields(blast: CauseImpact) -> str:
    """Describe edits that `ValidatePriorityClassUpdate` rejects; empty if there are none."""
    fields = {edit.field for edit in blast.cause.edits}
    immutable = fields & {"value", "preemptionPolicy"}
    if (
        blast.cause.kind is not CauseKind.PRIORITY_CLASS
        or blast.cause.change_type is not InputChangeType.CHANGED
    ):
        return ""
    if not immutable:
        return ""
    return (
        f" The API server refuses to update {join_with_and(sorted(immutable))} of a "
        "PriorityClass: it must be deleted and made anew, and pods keep the priority that they "
        "were created with."
    )


def _report_node_change(node: NodeChange, changes: ChangeSet) -> Problem:
    first = node.pods[0]
    edits = join_truncated(
        (describe_field_change(change) for change in node.edits), len(node.edits)
    )
    location = format_revision_ref(node.edits[0].ref, changes.locations, changes.base)
    lost_threshold = any(
        change.key.field == _MEMORY_THRESHOLD_FIELD and change.after is None
        for change in node.differences
    )
    effect = (
        " No pod is evicted for memory there any more: the kernel kills instead."
        if lost_threshold
        else ""
    )
    return Problem(
        next(changes.iter_head_refs(node.edits), None) or first.workload.field_ref(),
        f"Node profile {node.name} changed: {edits} ({location}). "
        f"{capitalize_first(format_count(len(node.pods), 'workload'))} may run there.{effect}",
        object_label=f"node profile {node.name}",
    )
