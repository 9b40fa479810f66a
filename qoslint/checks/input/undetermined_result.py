"""QOS904: part of a pod's admission result cannot be determined."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.findings import OBJECT, Problem, Severity
from qoslint.model.admission.effective_pod import EvaluatedWorkload

_LIMIT_RANGE_ORDER_MESSAGE = (
    f"Admission of {OBJECT} is only partly checked: its conflicting LimitRanges have too many "
    "possible orders."
)
_POD_LEVEL_MESSAGE = (
    f"The default pod-level limit of {OBJECT} on Kubernetes 1.37 is unknown: pod-level requests "
    "exceed the container limits."
)
_MESSAGES = {"LimitRange": _LIMIT_RANGE_ORDER_MESSAGE, "PodLevelResources": _POD_LEVEL_MESSAGE}


def check_workload(evaluated: EvaluatedWorkload) -> Iterator[Problem]:
    """Report each unknown result. QOS211 and QOS301 cover unresolved references."""
    pods = evaluated.workload.unknown_pods
    if pods and pods.invalid_field:
        yield Problem(
            evaluated.workload.data_ref(pods.invalid_field),
            f"Cannot determine the pods of {OBJECT}: {pods.reason}.",
            severity=Severity.WARNING,
        )
    for unknown in evaluated.effective.primary_outcome.unknowns if evaluated.effective else ():
        if unknown.kind in _MESSAGES:
            yield Problem(evaluated.workload.field_ref(unknown.path), _MESSAGES[unknown.kind])
