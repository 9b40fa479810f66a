"""QOS151: injected containers or policies make a Guaranteed pod Burstable."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.qos_class import InjectedDemotion, find_injected_demotions
from qoslint.plugin import OBJECT, Problem, WorkloadView, join_with_and

_EQUAL_AMOUNTS = "Set equal requests and limits, well above the measured peak,"


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    """Report each injector that demotes the pod. QOS153 covers pods with size annotations."""
    demotions = find_injected_demotions(workload.evaluated)
    if any(demotion.active.size_annotations for demotion in demotions):
        return
    for injection in dict.fromkeys(demotion.active for demotion in demotions):
        injector_demotions = [demotion for demotion in demotions if demotion.active is injection]
        verb = "injects" if injection.injector else "leaves"
        yield Problem(
            workload.evaluated.trigger_ref(injection.trigger),
            f"{OBJECT} is Burstable, not Guaranteed: {injection.name} {verb} "
            f"{join_with_and(_describe_containers(injector_demotions))}.",
            help=_suggest_fix(injector_demotions),
        )


def _describe_containers(demotions: list[InjectedDemotion]) -> Iterator[str]:
    """Describe the containers, grouping those with the same obstacles."""
    names_by_obstacles: dict[str, list[str]] = {}
    for demotion in demotions:
        names = names_by_obstacles.setdefault(demotion.description, [])
        names.append(repr(demotion.container.name))
    for obstacles, names in names_by_obstacles.items():
        noun = "container" if len(names) == 1 else "containers"
        yield f"{noun} {join_with_and(names)} with {obstacles}"


def _suggest_fix(demotions: list[InjectedDemotion]) -> str:
    if demotions[0].active.injector is None:
        return "Exclude the workload from the policy. If it only sets defaults, declare requests."
    keys = dict.fromkeys(key for demotion in demotions for key in demotion.annotations)
    if not keys:
        return f"{_EQUAL_AMOUNTS} in the injector's configuration."
    return f"{_EQUAL_AMOUNTS} with these annotations: {', '.join(keys)}."
