"""QOS101: a pod does not have its expected QoS class."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.expectations.evaluation import (
    describe_origin,
    get_expectation_ref,
    point_at_setting,
)
from qoslint.analysis.expectations.qos_and_priority import find_qos_mismatch
from qoslint.cluster.expectations import ExpectQos
from qoslint.core.errors import find_closest_match
from qoslint.core.results.findings import BuiltinProblem
from qoslint.plugin import OBJECT, FieldRef, Problem, QOSClass, Severity, WorkloadView

_CLASSES = {qos.lower(): qos for qos in QOSClass}
_MAX_VALUE_LENGTH = 40
_GUARANTEED_HELP = (
    "Give each listed container CPU and memory limits, and raise its requests to them. Set a "
    "missing limit well above the measured peak. Or update the expectation."
)


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    """Report each QoS class expectation that is invalid, violated or cannot be verified."""
    for item in workload.evaluated.expectations:
        if not isinstance(item.condition, ExpectQos):
            continue
        value, ref = item.condition.name, get_expectation_ref(workload.evaluated, item)
        if value not in _CLASSES.values():
            yield _report_invalid_class(ref, value)
            continue
        mismatch = find_qos_mismatch(workload.evaluated, QOSClass(value))
        if mismatch is None:
            continue
        if mismatch.proven:
            message = f"{OBJECT} should be {value}, but {mismatch.reason}."
        else:
            message = f"Cannot verify that {OBJECT} is {value}: {mismatch.reason}."
        message += describe_origin(item)
        severity = None if mismatch.proven else Severity.NOTE
        advice = _GUARANTEED_HELP if mismatch.proven and value == QOSClass.GUARANTEED else ""
        problem = BuiltinProblem(
            ref, message, mismatch.related, severity, help=advice, is_fixed_in_block=True
        )
        yield point_at_setting(problem, workload.evaluated, item, mismatch.path)


def _report_invalid_class(ref: FieldRef, value: str) -> Problem:
    shown = value if len(value) <= _MAX_VALUE_LENGTH else f"{value[:_MAX_VALUE_LENGTH]}..."
    advice = "Use Guaranteed, Burstable or BestEffort."
    if suggestion := find_closest_match(value.lower(), _CLASSES):
        advice = f"Did you mean {_CLASSES[suggestion]}?"
    message = f"qoslint.dev/expect-qos of {OBJECT} is {shown!r}, which is not a QoS class."
    return Problem(ref, message, help=advice)
