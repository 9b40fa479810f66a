"""QOS203: a container violates the bounds of a LimitRange."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.findings import Problem, RelatedField
from qoslint.model.admission.effective_pod import EvaluatedWorkload
from qoslint.model.admission.rejections import RejectionReason
from qoslint.model.admission.wording import format_container_clause


def check_workload(evaluated: EvaluatedWorkload) -> Iterator[Problem]:
    """Report each container-level LimitRanger rejection."""
    for rejection in evaluated.rejections:
        if rejection.reason is RejectionReason.LIMIT_RANGE:
            limit_range = rejection.cause_name
            owner = format_container_clause(evaluated.workload, rejection.path)
            yield Problem(
                evaluated.workload.object.field_ref(rejection.path),
                f"{limit_range} refuses {evaluated.pods_phrase}{owner}: {rejection.message}.",
                related=(RelatedField(rejection.cause, limit_range),) if rejection.cause else (),
            )
