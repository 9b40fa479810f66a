"""QOS307: a critical pod is protected from eviction but not from the OOM killer."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from operator import attrgetter
from typing import TYPE_CHECKING

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EffectivePod, EvaluatedWorkload, Fact
from qoslint.core.run_cache import cache_for_run
from qoslint.engine.subjects import CriticalPod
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

if TYPE_CHECKING:
    from qoslint.analysis.advice.raised_requests import MissingRoom

_SCORE_WITHOUT_REQUEST = 999
"""The oom_score_adj of a Burstable container without a memory request, on any node."""
_UNCHECKED_HELP = (
    "Clusters that were not checked use the same files. Before you raise the pod's requests to "
    "its limits, run `qoslint check -v` without paths or `--cluster` to see whether their nodes "
    "have room."
)


def check_critical_pod(subject: CriticalPod, options: RuleOptions) -> Iterator[Problem]:
    """Report a Burstable pod of critical priority. QOS103 covers BestEffort pods."""
    pod, whole, has_unchecked_nodes = subject
    if worst := _find_highest_score(pod, options["score"]):
        container, score, node = worst
        rooms = _find_missing_room(whole, options["score"]) if whole.kubelets else {}
        advice = _UNCHECKED_HELP if has_unchecked_nodes else ""
        if room := rooms.get(pod.effective):
            advice = _suggest_room(room)
        yield Problem(
            container.ref("resources", part=FieldPart.KEY),
            f"{OBJECT} is protected from eviction but not from the OOM killer: container "
            f"{container.name!r} has oom_score_adj {score} on {node}.",
            help=advice,
        )


@cache_for_run(maxsize=1)
def _find_missing_room(
    whole: EvaluatedCluster, min_score: int
) -> Mapping[EffectivePod, MissingRoom]:
    """Try the advice on every pod of the cluster that gets it, whether that is selected or not."""
    from qoslint.analysis.advice.raised_requests import find_missing_room  # Few runs need it.

    reported: list[EvaluatedWorkload] = []
    for evaluation, workloads in whole.evaluations:
        pod = PodView(evaluation.effective, evaluation.kubelets, None, evaluation)
        is_known = workloads[0].is_known(Fact.CLASS)
        if is_known and _find_highest_score(pod, min_score):
            reported += workloads
    return find_missing_room(whole, reported)


def _suggest_room(room: MissingRoom) -> str:
    if room.is_rollout:
        return (
            "To make the pod Guaranteed, add a node, and then raise its requests to its limits. "
            f"If all pods with this finding requested their limits now, {room.reason}."
        )
    return (
        "The nodes have no room for the requests that would make the pod Guaranteed. If all pods "
        f"with this finding requested their limits, {room.reason}. Add more or larger nodes "
        "first, or accept the risk."
    )


def _find_highest_score(pod: PodView, min_score: int) -> tuple[ContainerView, int, str] | None:
    """Return the highest oom_score_adj with its container and node, if it reaches `min_score`."""
    is_critical = (pod.priority or 0) >= SYSTEM_CRITICAL_PRIORITY
    if not is_critical or pod.is_node_critical or pod.qos is not QOSClass.BURSTABLE:
        return None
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
