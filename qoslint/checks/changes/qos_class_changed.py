"""QOS001: a change gives a workload a different QoS class."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.expectations.qos_and_priority import find_qos_mismatch
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.expectations import ExpectQos
from qoslint.core.results.findings import OBJECT, BuiltinProblem, Problem, Severity
from qoslint.diff.messages import describe_change_causes
from qoslint.diff.records import WorkloadChange, WorkloadChangeType


def check_change(change: WorkloadChange) -> Iterator[Problem]:
    """Report a new QoS class: an error if an expectation is violated, a note if no weaker."""
    difference = change.find_difference("qosClass")
    if difference is None or change.after is None or change.change_type is WorkloadChangeType.MOVED:
        return
    if not isinstance(difference.before, str) or not isinstance(difference.after, str):
        return  # Rejected and unknown pods are reported separately.
    is_violated = _is_expectation_newly_violated(change)
    is_weaker = _get_min_strength(change.after) < _get_min_strength(change.before)
    severity, advice = None, ""
    if is_violated:
        severity = Severity.ERROR
    elif not is_weaker:
        severity, advice = Severity.NOTE, "The new QoS class is no weaker than the old one."
    expectation_clause = ", violating its expected QoS class" if is_violated else ""
    yield BuiltinProblem(
        change.primary_ref,
        f"{OBJECT} changes from {difference.before} to {difference.after}{expectation_clause}. "
        f"This is because {describe_change_causes(change)}.",
        severity=severity,
        help=advice,
        consequence=f"As a result, {OBJECT} changes from {difference.before} to {difference.after}",
    )


def _get_min_strength(evaluated: EvaluatedWorkload | None) -> int:
    classes = evaluated.effective.possible_classes if evaluated and evaluated.effective else ()
    return min((qos.strength for qos in classes), default=0)


def _is_expectation_newly_violated(change: WorkloadChange) -> bool:
    """Return whether both revisions expect the old QoS class, which the pods certainly lose."""
    before, after = change.before, change.after
    if before is None or after is None or before.qos is None:
        return False
    for evaluated in (before, after):
        if all(item.condition != ExpectQos(before.qos) for item in evaluated.expectations):
            return False
    mismatch = find_qos_mismatch(after, before.qos)
    return mismatch is not None and mismatch.proven
