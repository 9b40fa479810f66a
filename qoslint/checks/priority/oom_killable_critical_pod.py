"""QOS307: a critical pod is protected from eviction but not from the OOM killer."""

from __future__ import annotations

from collections.abc import Iterator
from operator import attrgetter

from qoslint.k8s.api.pod import SYSTEM_CRITICAL_PRIORITY
from qoslint.plugin import MEMORY, OBJECT, PodView, Problem, QOSClass, RuleOptions

_SCORE_WITHOUT_REQUEST = 999
"""The oom_score_adj of a Burstable container without a memory request, on any node."""


def check_pod(pod: PodView, options: RuleOptions) -> Iterator[Problem]:
    """Report a Burstable pod of critical priority. QOS103 covers BestEffort pods."""
    if (pod.priority or 0) < SYSTEM_CRITICAL_PRIORITY or pod.is_node_critical:
        return
    if pod.qos is QOSClass.BURSTABLE and (worst := _describe_highest_score(pod, options["score"])):
        yield Problem(
            pod.ref("priorityClassName"),
            f"{OBJECT} is protected from eviction but not from the OOM killer: {worst}.",
        )


def _describe_highest_score(pod: PodView, min_score: int) -> str:
    """Describe the highest oom_score_adj; empty if unknown or below `min_score`."""
    if pod.kubelets:
        worst = max(pod.oom_scores, key=attrgetter("score"), default=None)
        if worst is None or worst.score < min_score:
            return ""
        name = worst.container.name
        return f"container {name!r} has oom_score_adj {worst.score} on node {worst.node}"
    # Without a node, the score is known only for a container that requests no memory.
    has_pod_level = pod.effective.pod.resources is not None
    if min_score > _SCORE_WITHOUT_REQUEST or pod.is_windows or has_pod_level:
        return ""
    for container in pod.containers:
        if not (container.is_init or container.is_sidecar or container.request(MEMORY).nanos):
            name = container.name
            return f"container {name!r} has oom_score_adj {_SCORE_WITHOUT_REQUEST} on any node"
    return ""
