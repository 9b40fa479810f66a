"""QOS201: a request is above its limit as written."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.rejections import report_rejection
from qoslint.core.findings import Problem, RelatedField
from qoslint.model.admission.effective_pod import EvaluatedWorkload
from qoslint.model.admission.rejections import RejectionReason


def check_workload(evaluated: EvaluatedWorkload) -> Iterator[Problem]:
    """Report each request that exceeds its explicit limit."""
    for rejection in evaluated.rejections:
        if rejection.reason is RejectionReason.REQUEST_ABOVE_LIMIT:
            *block, _, resource = rejection.path
            limit = evaluated.workload.data_ref((*block, "limits", resource))
            problem = report_rejection(evaluated, rejection)
            yield problem._replace(related=(RelatedField(limit, "limit set here"),))
