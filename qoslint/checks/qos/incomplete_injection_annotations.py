"""QOS153: injector size annotations are not enough to keep a pod Guaranteed."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.qos_class import InjectedDemotion, find_injected_demotions
from qoslint.cluster.mutation.webhooks import InjectionTrigger
from qoslint.plugin import OBJECT, FieldRef, Problem, WorkloadView, join_with_and


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    """Report each injected container that demotes the pod despite size annotations."""
    demotions = find_injected_demotions(workload.evaluated)
    if not any(demotion.active.size_annotations for demotion in demotions):
        return
    for demotion in demotions:
        injector = demotion.active.name
        yield Problem(
            _find_annotation(workload, demotion),
            f"{OBJECT} is Burstable despite its annotations: {injector} injects container "
            f"{demotion.container.name!r} with {demotion.description}.",
            help=_suggest_fix(demotion),
        )


def _find_annotation(workload: WorkloadView, demotion: InjectedDemotion) -> FieldRef:
    """Return the pod's first size annotation, or else the field that enables injection."""
    for key in workload.pod_annotations:
        if key in demotion.active.size_annotations:
            return workload.evaluated.trigger_ref(InjectionTrigger(("annotations", key)))
    return workload.evaluated.trigger_ref(demotion.active.trigger)


def _suggest_fix(demotion: InjectedDemotion) -> str:
    if demotion.unset:
        unset = join_with_and(demotion.unset)
        return f"Set {unset} in the injector's configuration; no annotation controls it."
    missing = [key for key in demotion.annotations if key not in demotion.active.size_annotations]
    if missing:
        return f"Add the missing annotations: {', '.join(missing)}."
    return "Set the request and limit annotations to one value, well above the peak usage."
