"""QOS307: a critical pod is protected from eviction but not from the OOM killer."""

from __future__ import annotations

from collections.abc import Iterator
from operator import attrgetter

from qoslint.k8s.api.pod import SYSTEM_CRITICAL_PRIORITY
from qoslint.plugin import (
    MEMORY,
    OBJECT,
    ContainerView,
    FieldPart,
    PodView,
    Problem,
    QOSClass,
    RuleOptions,
)

_SCORE_WITHOUT_REQUEST = 999
"""The oom_score_adj of a Burstable container without a memory request, on any node."""


def check_pod(pod: PodView, options: RuleOptions) -> Iterator[Problem]:
    """Report a Burstable pod of critical priority. QOS103 covers BestEffort pods."""
    if (pod.priority or 0) < SYSTEM_CRITICAL_PRIORITY or pod.is_node_critical:
        return
    if pod.qos is QOSClass.BURSTABLE and (worst := _find_highest_score(pod, options["score"])):
        container, score, node = worst
        yield Problem(
            container.ref("resources", part=FieldPart.KEY),
            f"{OBJECT} is protected from eviction but not from the OOM killer: container "
            f"{container.name!r} has oom_score_adj {score} on {node}.",
        )


def _find_highest_score(pod: PodView, min_score: int) -> tuple[ContainerView, int, str] | None:
    """Return the highest oom_score_adj with its container and node, if it reaches `min_score`."""
    if pod.kubelets:
        worst = max(pod.oom_scores, key=attrgetter("score"), default=None)
        if worst is None or worst.score < min_score:
            return None
        return worst.container, worst.score, f"node {worst.node}"
    # Without a node, the score is known only for a container that requests no memory.
    has_pod_level = pod.effective.pod.resources is not None
    if min_score > _SCORE_WITHOUT_REQUEST or pod.is_windows or has_pod_level:
        return None
    for container in pod.containers:
        if not (container.is_init or container.is_sidecar or container.request(MEMORY).nanos):
            return container, _SCORE_WITHOUT_REQUEST, "any node"
    return None
