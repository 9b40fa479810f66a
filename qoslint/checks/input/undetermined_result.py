"""QOS904: part of a pod's admission result cannot be determined."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.findings import OBJECT, Problem
from qoslint.model.admission.effective_pod import EvaluatedWorkload

_LIMIT_RANGE_ORDER_MESSAGE = (
    f"The LimitRanges of the namespace of {OBJECT} disagree in more ways than are tried; the "
    "results of the other orders are unknown."
)
_POD_LEVEL_MESSAGE = (
    f"The pod-level requests of {OBJECT} exceed the limits of its containers; which pod-level "
    "limit Kubernetes 1.37 then fills in is unknown."
)
_MESSAGES = {"LimitRange": _LIMIT_RANGE_ORDER_MESSAGE, "PodLevelResources": _POD_LEVEL_MESSAGE}


def check_workload(evaluated: EvaluatedWorkload) -> Iterator[Problem]:
    """Report each unknown result. QOS211 and QOS301 cover unresolved references."""
    for unknown in evaluated.effective.primary_outcome.unknowns if evaluated.effective else ():
        if unknown.kind in _MESSAGES:
            yield Problem(evaluated.workload.field_ref(unknown.path), _MESSAGES[unknown.kind])
