"""QOS210: container resources conflict with pod-level resources."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import groupby

from qoslint.analysis.rejections import report_rejection
from qoslint.cluster.admission.steps import AdmissionStep
from qoslint.cluster.admission.wording import locate_defaults
from qoslint.k8s.api.admission_outcome import AdmissionStage
from qoslint.plugin import (
    OBJECT,
    FieldPart,
    Problem,
    RejectionReason,
    Severity,
    WorkloadView,
    join_truncated,
    join_with_and,
)


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    """Report pod-level rejections, or LimitRange defaults for resources set at pod level."""
    defaults = list(_iter_container_defaults(workload))
    for rejection in workload.find_rejections(RejectionReason.POD_LEVEL):
        steps = (step for step in defaults if step.path[-1] == rejection.path[-1])
        problem = report_rejection(workload.evaluated, rejection, steps)
        yield replace(problem, severity=rejection.severity or Severity.ERROR)
    if not defaults or workload.pod is None:
        return
    limits = [step for step in defaults if step.path[-2] == "limits"]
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
    return join_with_and(
        f"{limit_range} sets default {_join_settings(group)}"
        for limit_range, group in groupby(steps, key=lambda step: step.actor)
    )


def _join_settings(steps: Iterable[AdmissionStep]) -> str:
    return join_truncated(dict.fromkeys(step.setting for step in steps))
