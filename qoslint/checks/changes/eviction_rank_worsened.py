"""QOS002: a change moves a workload earlier in the eviction order."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.admission.vertical_scaling import (
    describe_needed_minimum,
    list_exposing_requests,
)
from qoslint.core.findings import OBJECT, FieldRef, Problem
from qoslint.diff.messages import EXPOSURE_CLAUSES, describe_change_causes
from qoslint.diff.records import CauseKind, ExposureChange, WorkloadChange
from qoslint.k8s.api.pod import MEMORY


def check_change(change: WorkloadChange) -> Iterator[Problem]:
    """Report a pod that can newly exceed its memory request, or else one whose priority falls."""
    if change.after is None or change.after.evictable is None:
        return
    if change.exposure is ExposureChange.EXPOSED:
        yield _describe_exposure(change)
        return
    priority = change.find_difference("priority")
    if priority is None:
        return
    before, after = priority.before, priority.after
    if isinstance(before, int) and isinstance(after, int) and after < before:
        yield Problem(
            _locate_edit(change, "priorityClassName"),
            f"The priority of {OBJECT} falls from {before} to {after}, so it can be evicted "
            f"earlier: {describe_change_causes(change)}.",
            help=f"Use a PriorityClass with a value of at least {before}.",
        )


def _describe_exposure(change: WorkloadChange) -> Problem:
    claim = f"{OBJECT} {EXPOSURE_CLAUSES[ExposureChange.EXPOSED]}"
    ref = _locate_edit(change, MEMORY)
    for scaled in list_exposing_requests(change.subject.scaled):
        if scaled.old_limit.nanos:
            return Problem(
                ref if MEMORY in ref.path else scaled.ref,
                f"{claim}: its autoscaler may request only {scaled.request} of the limit "
                f"{scaled.old_limit}.",
                help=f"Set {describe_needed_minimum(scaled)}.",
            )
    cause = describe_change_causes(change) if change.causes else "its autoscaler changed"
    return Problem(ref, f"{claim}: {cause}.")


def _locate_edit(change: WorkloadChange, key: str) -> FieldRef:
    """Return the template's first edited field named `key`, or else its first edit of any kind."""
    for cause in change.causes:
        for edit in cause.edits:
            if cause.kind is CauseKind.TEMPLATE and edit.head_ref and key in edit.head_ref.path:
                return edit.head_ref
    return change.primary_ref
