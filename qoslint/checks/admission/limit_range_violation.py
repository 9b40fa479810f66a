"""QOS203: a container violates the bounds of a LimitRange."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.rejections import report_rejection
from qoslint.core.findings import Problem
from qoslint.model.admission.effective_pod import EvaluatedWorkload
from qoslint.model.admission.rejections import RejectionReason


def check_workload(evaluated: EvaluatedWorkload) -> Iterator[Problem]:
    """Report each container-level LimitRanger rejection."""
    for rejection in evaluated.rejections:
        if rejection.reason is RejectionReason.LIMIT_RANGE:
            yield report_rejection(evaluated, rejection)
