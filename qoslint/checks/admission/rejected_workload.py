"""QOS213: the API server rejects a workload or its pods."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.rejections import report_rejection
from qoslint.core.findings import Problem
from qoslint.model.admission.effective_pod import EvaluatedWorkload
from qoslint.model.admission.rejections import RejectionReason, drop_defaulted_request_rejections


def check_workload(evaluated: EvaluatedWorkload) -> Iterator[Problem]:
    """Report each rejection that no more specific rule covers."""
    for rejection in drop_defaulted_request_rejections(evaluated.rejections, evaluated.workload):
        if rejection.reason is RejectionReason.OTHER:
            yield report_rejection(evaluated, rejection)
