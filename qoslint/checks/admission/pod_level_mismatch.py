"""QOS210: container resources conflict with pod-level resources."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import groupby

from qoslint.analysis.rejections import report_rejection
from qoslint.cluster.admission.steps import AdmissionStep
from qoslint.cluster.admission.wording import locate_defaults
from qoslint.core.results.findings import BuiltinProblem
from qoslint.k8s.api.admission_outcome import AdmissionStage
from qoslint.k8s.api.pod_resources import aggregate_container_limits
from qoslint.k8s.api.quantity import ZERO
from qoslint.plugin import (
    OBJECT,
    FieldPart,
    PodView,
    Problem,
    RejectionReason,
    Severity,
    WorkloadRejection,
    WorkloadView,
    join_truncated,
    join_with_and,
)


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    """Report pod-level rejections, and container values that defeat pod-level resources."""
    defaults = list(_iter_container_defaults(workload))
    if rejections := workload.find_rejections(RejectionReason.POD_LEVEL):
        yield _report_rejections(workload, rejections, defaults)
    if workload.pod is None:
        return
    limits = [step for step in defaults if step.path[-2] == "limits"]
    if not limits and (unusable := join_with_and(list(_iter_unusable_amounts(workload.pod)))):
        yield Problem(
            workload.spec_ref("resources", part=FieldPart.KEY),
            f"Container limits let {OBJECT} use only {unusable}.",
            help=_suggest_fix(workload.pod),
        )
    if not defaults:
        return
    pod_requests = list(_iter_derived_pod_requests(workload))
    consequence = ""
    if pod_requests and not limits:
        consequence = f", so the pod gets {_join_settings(pod_requests)}"
    yield Problem(
        workload.spec_ref("resources", part=FieldPart.KEY),
        f"{OBJECT} has pod-level resources, but {_describe_defaults(limits or defaults)} per "
        f"container{consequence}.",
        related=tuple(locate_defaults(defaults)),
        severity=None if limits else Severity.NOTE,
    )


def _report_rejections(
    workload: WorkloadView, rejections: list[WorkloadRejection], defaults: list[AdmissionStep]
) -> Problem:
    """Report one error, because one misplaced block conflicts with up to four amounts."""
    first, *others = sorted(rejections, key=lambda item: len(item.path))  # The pod's field leads.
    resources = {item.path[-1] for item in rejections}
    steps = [step for step in defaults if step.path[-1] in resources]
    problem = BuiltinProblem.from_problem(report_rejection(workload.evaluated, first, steps))
    return replace(
        problem,
        severity=Severity.ERROR,
        help="" if steps else "Set container requests and limits that fit the pod's.",
        details=tuple(f"It also rejects {item.message.rstrip('.')}" for item in others),
    )


def _has_one_container(pod: PodView) -> bool:
    return sum(not item.is_init for item in pod.containers) == 1


def _suggest_fix(pod: PodView) -> str:
    if _has_one_container(pod):
        return f"Move `resources` into {pod.main_container.label}, in place of its own."
    return "Raise the limits of the containers, or lower the pod-level request."


def _iter_unusable_amounts(pod: PodView) -> Iterator[str]:
    """Describe each pod-level amount that exceeds the total of the containers' own limits."""
    effective, block = pod.effective, pod.effective.authored.resources
    if block is None or effective.pod.resources is None or effective.has_unknown_containers:
        return
    # A limit reserves nothing, so a generous limit around several containers is only a ceiling.
    amounts = block.requests.with_items(block.limits if _has_one_container(pod) else {})
    for resource, total in aggregate_container_limits(effective.pod).items():
        amount = amounts.get(resource, ZERO)
        is_capped = all(item.limits.get(resource, ZERO).nanos for item in pod.containers)
        if is_capped and total.nanos < amount.nanos:
            yield f"{total} of its pod-level {amount} {resource}"


def _iter_derived_pod_requests(workload: WorkloadView) -> Iterator[AdmissionStep]:
    """Yield pod-level requests derived from LimitRange container defaults (since v1.37)."""
    defaulted: set[str | int] = set()
    for step in workload.evaluated.steps:
        if step.stage is AdmissionStage.LIMIT_RANGER and step.path[-2] == "requests":
            defaulted.add(step.path[-1])
        elif step.path[:2] == ("resources", "requests") and step.path[-1] in defaulted:
            yield step


def _iter_container_defaults(workload: WorkloadView) -> Iterator[AdmissionStep]:
    """Yield the LimitRange defaults for resources that are also set at pod level."""
    effective = workload.evaluated.effective
    if effective is None or effective.pod.resources is None or effective.authored.resources is None:
        return
    block = effective.authored.resources
    resource_names = {*block.requests, *block.limits}
    for step in workload.evaluated.steps:
        if step.stage is AdmissionStage.LIMIT_RANGER and step.path[-1] in resource_names:
            yield step


def _describe_defaults(steps: Iterable[AdmissionStep]) -> str:
    clauses = []
    for limit_range, group in groupby(steps, key=lambda step: step.actor):
        clauses.append(f"{limit_range} sets default {_join_settings(group)}")
    return join_with_and(clauses)


def _join_settings(steps: Iterable[AdmissionStep]) -> str:
    return join_truncated(dict.fromkeys(step.setting for step in steps))
