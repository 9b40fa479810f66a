"""QOS207: a pod's total resources violate a LimitRange of type Pod."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from operator import attrgetter

from qoslint.analysis.rejections import report_rejection
from qoslint.cluster.admission.effective_pod import EffectivePod
from qoslint.cluster.admission.wording import describe_container, format_resource_name
from qoslint.k8s.admission.limit_ranges import compute_limit_range_totals
from qoslint.k8s.api.pod import Pod
from qoslint.k8s.api.pod_resources import find_peak_containers
from qoslint.plugin import (
    CPU,
    MEMORY,
    Problem,
    Quantity,
    RejectionReason,
    WorkloadView,
    join_truncated,
)


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    """Report each pod-level LimitRanger rejection, with a breakdown by container."""
    for rejection in workload.find_rejections(RejectionReason.POD_LIMIT_RANGE):
        if rejection.cause is None:
            continue
        resource = str(rejection.cause.path[-1])
        defaults = (step for step in workload.evaluated.steps if step.path[-1] == resource)
        problem = report_rejection(workload.evaluated, rejection, defaults)
        pod = workload.evaluated.effective
        # Under a condition, the totals depend on the order of LimitRanges.
        if pod is not None and not rejection.condition:
            problem = replace(problem, help=_describe_totals(pod, resource))
        yield problem


def _describe_totals(pod: EffectivePod, resource: str) -> str:
    total_requests, total_limits = compute_limit_range_totals(pod.pod, pod.features)
    requests = _describe_total(pod.pod, "requests", resource, total_requests.get(resource))
    limits = _describe_total(pod.pod, "limits", resource, total_limits.get(resource))
    return f"Adjust the pod's {format_resource_name(resource)}: {requests}; {limits}."


def _describe_total(pod: Pod, section: str, resource: str, total: Quantity | None) -> str:
    if total is None:
        return f"{section} are not set"
    pod_level = pod.resources
    if pod_level and resource in (CPU, MEMORY) and resource in getattr(pod_level, section):
        return f"{section} are {total} at pod level"
    get_amounts = attrgetter(section)
    parts = []
    for container in find_peak_containers(pod, resource, get_amounts):
        if (amount := get_amounts(container.resources).get(resource)) is not None:
            parts.append(f"{describe_container(container)} {amount}")
    return f"{section} total {total} ({join_truncated(parts)})"
