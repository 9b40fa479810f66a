"""QOS201: a request is above its limit as written."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.findings import OBJECT, Problem, RelatedField
from qoslint.model.admission.effective_pod import EvaluatedWorkload
from qoslint.model.admission.rejections import RejectionReason
from qoslint.model.admission.wording import format_container_clause


def check_workload(evaluated: EvaluatedWorkload) -> Iterator[Problem]:
    """Report each request that exceeds its explicit limit."""
    for rejection in evaluated.rejections:
        if rejection.reason is RejectionReason.REQUEST_ABOVE_LIMIT:
            *block, _, resource = rejection.path
            limit = evaluated.workload.object.field_ref((*block, "limits", resource))
            owner = format_container_clause(evaluated.workload, rejection.path)
            yield Problem(
                evaluated.workload.object.field_ref(rejection.path),
                f"The API server refuses {OBJECT}{owner}: {rejection.message}.",
                related=(RelatedField(limit, "the limit"),),
            )
