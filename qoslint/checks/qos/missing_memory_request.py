"""QOS111: a Burstable pod requests no memory, so any usage exceeds its request."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.qos_class import find_significant_zeros
from qoslint.core.findings import HERE, OBJECT, FieldRef, Problem
from qoslint.core.span import FieldPath
from qoslint.k8s.api.pod import MEMORY
from qoslint.k8s.api.pod_resources import aggregate_container_requests
from qoslint.model.admission.pod_evaluation import PodEvaluation


def check_pod(evaluation: PodEvaluation) -> Iterator[Problem]:
    """Report an evictable pod without a memory request. QOS106 covers explicit zeros."""
    if evaluation.requests_no_memory and not find_significant_zeros(evaluation)[0]:
        yield Problem(
            FieldRef(HERE, _get_request_path(evaluation)),
            f"{OBJECT} {_describe_missing_request(evaluation)}, so it is evicted like a "
            f"BestEffort pod{_describe_oom_score(evaluation)}.",
        )


def _is_request_hidden(evaluation: PodEvaluation) -> bool:
    """Return whether containers request memory, which pod-level resources then override."""
    requests = aggregate_container_requests(evaluation.effective.pod)
    return MEMORY in requests and requests[MEMORY].nanos > 0


def _get_request_path(evaluation: PodEvaluation) -> FieldPath:
    if _is_request_hidden(evaluation):
        return ("resources", "requests", MEMORY)
    first = evaluation.effective.primary_outcome.to_effective_path(("containers", 0))
    return (*first, "resources", "requests", MEMORY)


def _describe_missing_request(evaluation: PodEvaluation) -> str:
    if _is_request_hidden(evaluation):
        return "has pod-level resources without a memory request"
    return "requests CPU but no memory"


def _describe_oom_score(evaluation: PodEvaluation) -> str:
    if _is_request_hidden(evaluation) or evaluation.effective.pod.os == "windows":
        return ""
    return " and has oom_score_adj 999"
