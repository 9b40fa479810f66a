"""QOS154: injection makes the API server reject a pod."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.findings import Problem, RelatedField
from qoslint.core.text import join_with_and
from qoslint.k8s.api.admission_outcome import AdmissionStage
from qoslint.model.admission.effective_pod import EvaluatedWorkload
from qoslint.model.admission.rejections import RejectionReason, WorkloadRejection


def check_workload(evaluated: EvaluatedWorkload) -> Iterator[Problem]:
    """Report each rejection that would not occur without injection."""
    for rejection in evaluated.rejections:
        if rejection.reason is RejectionReason.INJECTED and evaluated.effective:
            injections = evaluated.effective.injection.applied
            names = join_with_and(injection.injector.name for injection in injections)
            yield Problem(
                evaluated.trigger_ref(injections[0].trigger),
                f"{_describe_rejecter(rejection)} refuses {evaluated.pods_phrase} for what {names} "
                f"{'adds' if len(injections) == 1 else 'add'}{_describe_container(rejection)}: "
                f"{rejection.message.rstrip('.')}.",
                related=(RelatedField(rejection.cause, rejection.cause_name),)
                if rejection.cause
                else (),
            )


def _describe_rejecter(rejection: WorkloadRejection) -> str:
    return (
        "The API server" if rejection.stage is AdmissionStage.VALIDATION else str(rejection.stage)
    )


def _describe_container(rejection: WorkloadRejection) -> str:
    return f", container {rejection.injected_container!r}" if rejection.injected_container else ""
