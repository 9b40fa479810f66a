"""QOS001: a change gives a workload a different QoS class."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.diff.messages import describe_change_causes
from qoslint.analysis.diff.records import WorkloadChange, WorkloadChangeType
from qoslint.core.findings import OBJECT, Problem, Severity
from qoslint.k8s.api.qos import QOSClass

_STRENGTH = {"": 0, QOSClass.BEST_EFFORT: 1, QOSClass.BURSTABLE: 2, QOSClass.GUARANTEED: 3}


def check_change(change: WorkloadChange) -> Iterator[Problem]:
    """Report a QoS class change: an error if it violates an expectation, a note if no weaker."""
    difference = change.find_difference("qosClass")
    if difference is None or change.after is None or change.change_type is WorkloadChangeType.MOVED:
        return
    if not isinstance(difference.before, str) or not isinstance(difference.after, str):
        return  # Rejected and unknown pods are reported separately.
    violated = any(
        expectation.after == "broken"
        and expectation.before == "kept"
        and expectation.description.startswith("is ")
        for expectation in change.expectations
    )
    weaker = _get_min_strength(difference.after) < _get_min_strength(difference.before)
    severity = Severity.ERROR if violated else None if weaker else Severity.NOTE
    expectation_clause = ", although it is expected not to" if violated else ""
    yield Problem(
        change.primary_ref,
        f"{OBJECT} becomes {difference.after} from {difference.before}{expectation_clause}: "
        f"{describe_change_causes(change)}.",
        severity=severity,
    )


def _get_min_strength(classes: str) -> int:
    """Return the strength of the weakest class in a string such as "A or B"."""
    return min(_STRENGTH.get(qos, 0) for qos in classes.split(" or "))
