"""QOS154: injection makes the API server reject a pod."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.findings import BuiltinProblem
from qoslint.plugin import (
    Problem,
    RejectionReason,
    RelatedField,
    WorkloadRejection,
    WorkloadView,
    join_with_and,
)


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    """Report each rejection that would not occur without injection."""
    for rejection in workload.find_rejections(RejectionReason.INJECTED):
        yield _build_problem(workload, rejection)


def _build_problem(workload: WorkloadView, rejection: WorkloadRejection) -> Problem:
    evaluated = workload.evaluated
    applied = evaluated.effective.injection.applied if evaluated.effective else ()
    actors = {step.actor for step in evaluated.steps}
    injections = [entry for entry in applied if entry.name in actors] or applied
    first = injections[0]
    trigger = evaluated.trigger_ref(first.trigger)
    if first.injector:
        # An injected container is not in the manifest, so point at the injector's trigger.
        action, ref, related = "injection", trigger, rejection.related
    else:
        action, ref = "mutation", workload.ref(*rejection.path)
        related = (RelatedField(trigger, first.name), *rejection.related)
    if rejection.injected_container:
        action += f" of container {rejection.injected_container!r}"
    names = join_with_and(dict.fromkeys(entry.name for entry in injections))
    return BuiltinProblem(
        ref,
        f"{rejection.rejecter} rejects {workload.pods_phrase} after {action} by {names}: "
        f"{rejection.message.rstrip('.')}.",
        related=related,
        doubts=rejection.doubts,
    )
