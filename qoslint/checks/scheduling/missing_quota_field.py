"""QOS802: a container lacks a request or limit that a ResourceQuota requires."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.findings import Problem, RelatedField
from qoslint.core.span import format_field_path
from qoslint.model.admission.effective_pod import EvaluatedWorkload
from qoslint.model.admission.rejections import RejectionReason
from qoslint.model.admission.wording import format_container_clause


def check_workload(evaluated: EvaluatedWorkload) -> Iterator[Problem]:
    """Report, for each quota, the first container that lacks a required field."""
    for rejection in evaluated.rejections:
        if rejection.reason is RejectionReason.QUOTA_REQUIRED_FIELD:
            quota = rejection.cause_name
            owner = format_container_clause(evaluated.workload, rejection.path)
            yield Problem(
                evaluated.workload.object.field_ref(rejection.path),
                f"{quota} refuses {evaluated.pods_phrase}{owner}: {rejection.message}. Set "
                f"{format_field_path(rejection.path[-3:])} there, or a default for it in a "
                "LimitRange.",
                related=(RelatedField(rejection.cause, quota),) if rejection.cause else (),
            )
