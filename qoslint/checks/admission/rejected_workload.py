"""QOS213: the API server rejects a workload or its pods."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.findings import OBJECT, Problem, RelatedField
from qoslint.k8s.api.admission_outcome import AdmissionStage
from qoslint.model.admission.effective_pod import EvaluatedWorkload
from qoslint.model.admission.rejections import RejectionReason, drop_defaulted_request_rejections


def check_workload(evaluated: EvaluatedWorkload) -> Iterator[Problem]:
    """Report each rejection that no more specific rule covers."""
    for rejection in drop_defaulted_request_rejections(evaluated.rejections, evaluated.workload):
        if rejection.reason is RejectionReason.OTHER:
            subject = OBJECT if evaluated.effective is None else evaluated.pods_phrase
            yield Problem(
                evaluated.workload.object.field_ref(rejection.path),
                f"{_describe_rejecter(rejection.stage)} refuses {subject}: "
                f"{rejection.message.rstrip('.')}.",
                related=(RelatedField(rejection.cause, rejection.cause_name),)
                if rejection.cause
                else (),
            )


def _describe_rejecter(stage: AdmissionStage) -> str:
    if stage in (AdmissionStage.DECODE, AdmissionStage.VALIDATION):
        return "The API server"
    return f"Admission ({stage})"
