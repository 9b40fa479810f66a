"""QOS111: a container of a Burstable pod requests no memory."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.qos_class import find_significant_zeros
from qoslint.cluster.admission.wording import capitalize_first
from qoslint.core.results.findings import BuiltinProblem
from qoslint.plugin import (
    MEMORY,
    OBJECT,
    ContainerView,
    PodView,
    Problem,
    QOSClass,
    Severity,
    WorkloadView,
)
from qoslint.plugin.workloads import AdmittedWorkload

_FIELD = ("resources", "requests", MEMORY)
_HEADING = "These containers have no memory request, so no memory is reserved for them."
_POD_HEADING = (
    "These workloads request CPU but no memory, so they are evicted like BestEffort pods."
)
_LIKE_BEST_EFFORT = "so it is evicted like a BestEffort pod"


def check_amounts(workload: AdmittedWorkload) -> Iterator[Problem]:
    """Report the main container, or another container as a note. QOS106 covers explicit zeros."""
    pod = workload.pod
    if QOSClass.BURSTABLE not in workload.possible_classes or pod.is_critical:
        return
    unsized = [item for item in pod.list_unsized_containers() if _is_editable(workload, pod, item)]
    if not _is_request_missing(pod, unsized):
        return
    if pod.qos is None or pod.effective.gaps:
        yield from _report_main_container(pod, unsized)
    elif not find_significant_zeros(pod.evaluation)[0]:
        yield from _report_unsized(pod, unsized)


def _report_main_container(pod: PodView, unsized: list[ContainerView]) -> Iterator[Problem]:
    """Report only the main container, because an unknown sidecar may request memory."""
    if _has_main_container(pod, unsized):
        first, *others = unsized
        yield BuiltinProblem(
            first.ref(*_FIELD),
            f"{OBJECT} has no memory request for its main {first.label}.",
            related=tuple(item.report_unsized(*_FIELD) for item in others),
            heading=_HEADING,
            entry_text=f"{OBJECT}, {first.label}",
            consequence=f"As a result, {first.label} of {OBJECT} has no memory request",
        )


def _has_main_container(pod: PodView, containers: list[ContainerView]) -> bool:
    return any(item.path == pod.main_container.path for item in containers)


def _is_request_missing(pod: PodView, unsized: list[ContainerView]) -> bool:
    pod_level = pod.effective.pod.resources
    if pod_level is None:
        return bool(unsized)
    return not pod.eviction_request(MEMORY).nanos or (
        bool(unsized) and MEMORY not in pod_level.requests
    )


def _is_editable(workload: WorkloadView, pod: PodView, container: ContainerView) -> bool:
    """Return False for an operator's helper container, which rarely has a field for its size."""
    return workload.evaluated.workload.built is None or container.path == pod.main_container.path


def _report_unsized(pod: PodView, unsized: list[ContainerView]) -> Iterator[Problem]:
    evaluation = pod.evaluation
    is_main_unsized = _has_main_container(pod, unsized)
    if evaluation.requests_no_memory and evaluation.uses_pod_level_resources:
        yield Problem(
            pod.ref(*_FIELD),
            f"{OBJECT} has pod-level resources without a memory request, {_LIKE_BEST_EFFORT}.",
            severity=None if is_main_unsized else Severity.NOTE,
            help="Add a memory request to the pod-level resources.",
        )
        return
    first, *others = unsized or [pod.main_container]
    if evaluation.requests_no_memory:
        risk = "" if pod.is_windows else " and is among the first to be OOM-killed"
        message = f"{OBJECT} requests CPU but no memory, {_LIKE_BEST_EFFORT}{risk}."
    elif is_main_unsized:
        risk = "" if pod.is_windows else ", so it is among the first to be OOM-killed"
        message = f"{OBJECT} has no memory request for its main {first.label}{risk}."
    elif evaluation.is_demoted_by_init:
        return  # QOS102 asks for the same requests.
    else:
        message = f"{capitalize_first(first.label)} of {OBJECT} has no memory request."
    yield BuiltinProblem(
        first.ref(*_FIELD),
        message,
        related=tuple(item.report_unsized(*_FIELD) for item in others),
        severity=None if is_main_unsized else Severity.NOTE,
        heading=_POD_HEADING if evaluation.requests_no_memory else _HEADING,
        entry_text=f"{OBJECT}, {first.label}",
        consequence=f"As a result, {first.label} of {OBJECT} has no memory request",
    )
