"""QOS153: injector size annotations are not enough to keep a pod Guaranteed."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.qos_class import InjectedDemotion, find_injected_demotions
from qoslint.core.findings import OBJECT, Problem
from qoslint.core.text import join_with_and
from qoslint.model.admission.effective_pod import EvaluatedWorkload
from qoslint.model.admission.wording import (
    describe_obstacles,
    format_resource_name,
)
from qoslint.model.injection.webhooks import AppliedInjector, InjectionTrigger


def check_workload(evaluated: EvaluatedWorkload) -> Iterator[Problem]:
    """Report each injected container that demotes the pod despite size annotations."""
    demotions = find_injected_demotions(evaluated)
    if not any(demotion.active.size_annotations for demotion in demotions):
        return
    for demotion in demotions:
        injector = demotion.active.name
        yield Problem(
            evaluated.trigger_ref(_find_annotation(evaluated, demotion.active)),
            f"{OBJECT} is Burstable despite its annotations: {injector} injects container "
            f"{demotion.container.name!r} with {describe_obstacles(demotion.obstacles)}.",
            help=_suggest_fix(demotion),
        )


def _find_annotation(evaluated: EvaluatedWorkload, injection: AppliedInjector) -> InjectionTrigger:
    """Return the pod's first size annotation, or else the field that enables injection."""
    pod_keys = (
        key for key in evaluated.workload.pod_annotations if key in injection.size_annotations
    )
    key = next(pod_keys, None)
    return injection.trigger if key is None else InjectionTrigger(("annotations", key))


def _suggest_fix(demotion: InjectedDemotion) -> str:
    missing = [key for key in demotion.annotations if key not in demotion.active.size_annotations]
    unset = join_with_and(map(format_resource_name, demotion.unset)) if demotion.unset else ""
    if unset:
        return f"Set {unset} in the injector's configuration; no annotation controls it."
    if missing:
        return f"Add the missing annotations: {', '.join(missing)}."
    return "Set the request and limit annotations to equal values."
