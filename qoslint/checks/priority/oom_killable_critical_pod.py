"""QOS307: a critical pod is protected from eviction but not from the OOM killer."""

from __future__ import annotations

from collections.abc import Iterator
from operator import attrgetter

from qoslint.analysis.declared_objects import RuleOptions
from qoslint.core.findings import HERE, OBJECT, FieldRef, Problem
from qoslint.k8s.api.pod import (
    MEMORY,
    SYSTEM_CRITICAL_PRIORITY,
    Pod,
    is_node_critical_pod,
)
from qoslint.k8s.api.qos import QOSClass
from qoslint.k8s.api.quantity import ZERO
from qoslint.model.admission.pod_evaluation import PodEvaluation

_SCORE_WITHOUT_REQUEST = 999
"""The oom_score_adj of a Burstable container without a memory request, on any node."""


def check_pod(evaluation: PodEvaluation, options: RuleOptions) -> Iterator[Problem]:
    """Report a Burstable pod of critical priority. QOS103 covers BestEffort pods."""
    pod = evaluation.effective.pod
    if (pod.priority or 0) < SYSTEM_CRITICAL_PRIORITY or is_node_critical_pod(pod):
        return
    if evaluation.qos is QOSClass.BURSTABLE and (
        worst := _describe_highest_score(evaluation, options["score"])
    ):
        yield Problem(
            FieldRef(HERE, ("priorityClassName",)),
            f"{OBJECT} is protected from eviction but not from the OOM killer: {worst}.",
        )


def _describe_highest_score(evaluation: PodEvaluation, min_score: int) -> str:
    """Describe the highest oom_score_adj; empty if it is unknown or below `min_score`."""
    worst = max(evaluation.iter_running_scores(), key=attrgetter("score"), default=None)
    if worst is not None:
        node = worst.kubelet.node.name
        clause = (
            f"container {worst.container.name!r} has oom_score_adj {worst.score} on node {node}"
        )
        return clause if worst.score >= min_score else ""
    if evaluation.kubelets or min_score > _SCORE_WITHOUT_REQUEST:
        return ""
    name = _find_container_without_request(evaluation.effective.pod)
    return (
        f"container {name!r} has oom_score_adj {_SCORE_WITHOUT_REQUEST} on any node" if name else ""
    )


def _find_container_without_request(pod: Pod) -> str | None:
    """Name a container with no memory request; None on Windows or with pod-level resources."""
    if pod.os == "windows" or pod.resources is not None:
        return None
    for container in pod.containers:
        if container.resources.requests.get(MEMORY, ZERO).nanos == 0:
            return container.name
    return None
