"""QOS111: a Burstable pod requests no memory, so any usage exceeds its request."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.qos_class import find_significant_zeros
from qoslint.plugin import MEMORY, OBJECT, PodView, Problem


def check_pod(pod: PodView) -> Iterator[Problem]:
    """Report an evictable pod without a memory request. QOS106 covers explicit zeros."""
    if not pod.evaluation.requests_no_memory or find_significant_zeros(pod.evaluation)[0]:
        return
    consequence = "so it is evicted like a BestEffort pod"
    if pod.sum_container_requests(MEMORY).sign > 0:
        # The containers do request memory, but the pod-level resources override them.
        yield Problem(
            pod.ref("resources", "requests", MEMORY),
            f"{OBJECT} has pod-level resources without a memory request, {consequence}.",
        )
    else:
        score = "" if pod.is_windows else " and has oom_score_adj 999"
        yield Problem(
            pod.main_container.ref("resources", "requests", MEMORY),
            f"{OBJECT} requests CPU but no memory, {consequence}{score}.",
        )
