"""QOS004: moving a workload to another namespace changes its pods."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.results.findings import OBJECT, Problem, Severity
from qoslint.diff.messages import describe_effect
from qoslint.diff.records import WorkloadChange, WorkloadChangeType


def check_change(change: WorkloadChange) -> Iterator[Problem]:
    """Report a move that changes the pods, as an error if they are now rejected."""
    if change.change_type is not WorkloadChangeType.MOVED or not change.differences:
        return
    assert change.before is not None
    assert change.after is not None
    rejected = change.after.admitted is False and change.before.admitted is not False
    messages = "; ".join(rejection.message for rejection in change.after.rejections)
    if rejected and messages:
        result = f"its pods are rejected: {messages}"
    else:
        result = describe_effect(change, "the workload")
    yield Problem(
        change.after.workload.object.field_ref(("metadata", "namespace")),
        f"{OBJECT} moves from namespace {change.before.namespace} to {change.after.namespace}. "
        f"As a result, {result}.",
        severity=Severity.ERROR if rejected else None,
    )
