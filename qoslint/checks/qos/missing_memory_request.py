"""QOS111: a container of a Burstable pod requests no memory."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.qos_class import find_significant_zeros
from qoslint.cluster.admission.wording import capitalize_first
from qoslint.plugin import MEMORY, OBJECT, PodView, Problem, QOSClass, Severity

_LIKE_BEST_EFFORT = "so it is evicted like a BestEffort pod"


def check_pod(pod: PodView) -> Iterator[Problem]:
    """Warn about the main container, and note other ones. QOS106 covers zeros that matter."""
    if pod.qos is not QOSClass.BURSTABLE or pod.is_critical:
        return
    evaluation, pod_level = pod.evaluation, pod.effective.pod.resources
    if pod_level and MEMORY in pod_level.requests and not evaluation.requests_no_memory:
        return
    unsized = pod.list_unsized_containers()
    if not (unsized or evaluation.requests_no_memory) or find_significant_zeros(evaluation)[0]:
        return
    field = ("resources", "requests", MEMORY)
    is_main_unsized = bool(unsized) and unsized[0].path == pod.main_container.path
    if evaluation.requests_no_memory and evaluation.uses_pod_level_resources:
        yield Problem(
            pod.ref(*field),
            f"{OBJECT} has pod-level resources without a memory request, {_LIKE_BEST_EFFORT}.",
            severity=None if is_main_unsized else Severity.NOTE,
            help="Add a memory request to the pod-level resources.",
        )
        return
    first, *others = unsized or [pod.main_container]
    if evaluation.requests_no_memory:
        score = "" if pod.is_windows else " and has oom_score_adj 999"
        message = f"{OBJECT} requests CPU but no memory, {_LIKE_BEST_EFFORT}{score}."
    elif is_main_unsized:
        score = "" if pod.is_windows else " (oom_score_adj 999)"
        message = f"{OBJECT} has no memory request for its main {first.label}{score}."
    elif evaluation.is_demoted_by_init:
        return  # QOS102 asks for the same requests.
    else:
        message = f"{capitalize_first(first.label)} of {OBJECT} has no memory request."
    yield Problem(
        first.ref(*field),
        message,
        related=tuple(item.report_unsized(*field) for item in others),
        severity=None if is_main_unsized else Severity.NOTE,
    )
