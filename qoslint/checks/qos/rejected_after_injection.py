"""QOS154: injection makes the API server reject a pod."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.rejections import describe_rejecter, locate_rejection_cause
from qoslint.core.findings import Problem
from qoslint.core.text import join_with_and
from qoslint.model.admission.effective_pod import EvaluatedWorkload
from qoslint.model.admission.rejections import RejectionReason


def check_workload(evaluated: EvaluatedWorkload) -> Iterator[Problem]:
    """Report each rejection that would not occur without injection."""
    for rejection in evaluated.rejections:
        if rejection.reason is RejectionReason.INJECTED and evaluated.effective:
            injections = evaluated.effective.injection.applied
            names = join_with_and(injection.injector.name for injection in injections)
            container = rejection.injected_container
            injected = f" of container {container!r}" if container else ""
            yield Problem(
                evaluated.trigger_ref(injections[0].trigger),
                f"{describe_rejecter(rejection)} rejects {evaluated.pods_phrase} after "
                f"injection{injected} by {names}: {rejection.message.rstrip('.')}.",
                related=locate_rejection_cause(rejection),
            )
