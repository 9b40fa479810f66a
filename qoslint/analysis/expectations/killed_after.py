"""The expectation that the OOM killer selects a pod only after certain others.

The kernel adds a process's memory usage and its oom_score_adj in thousandths of total memory
(`mm/oom_kill.c oom_badness`). Manifests determine only the latter, so it alone is compared.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from typing import NamedTuple

from qoslint.analysis.eviction.population import NodePod
from qoslint.analysis.expectations.context import (
    NO_MATCH,
    NO_NODES,
    build_placement_context,
    evaluate_expectations,
)
from qoslint.analysis.expectations.evaluation import (
    ExpectationOutcome,
    ExpectationResult,
    Satisfied,
    Undetermined,
    Violated,
)
from qoslint.core.findings import OBJECT
from qoslint.core.text import format_count, join_truncated
from qoslint.k8s.api.pod import ContainerType
from qoslint.k8s.kubelet.oom import get_container_oom_score_adjust
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster
from qoslint.model.clusters.expectations import ExpectKilledAfter
from qoslint.model.nodes.kubelet import Kubelet


class ScoredContainer(NamedTuple):
    """A container and its oom_score_adj."""

    score: int
    container: str


class ScoreRange(NamedTuple):
    """The lowest and highest scoring of a pod's regular containers and sidecars."""

    lowest: ScoredContainer
    highest: ScoredContainer


class OOMRival(NamedTuple):
    """A pod that is expected to be killed first."""

    scores: ScoreRange
    member: NodePod


class ScoreComparison(NamedTuple):
    """The scores of a pod and a rival on a node that can run both."""

    node: str
    scores: ScoreRange
    rival: OOMRival

    @property
    def is_violation(self) -> bool:
        """Whether one of the pod's containers scores higher than all of the rival's."""
        return self.scores.highest.score > self.rival.scores.highest.score


def evaluate_killed_after(cluster: EvaluatedCluster) -> Iterator[ExpectationResult]:
    """Evaluate the cluster's OOM kill order expectations, in workload order."""
    context = build_placement_context(cluster)

    @cache
    def list_rivals(condition: ExpectKilledAfter, index: int, memory: int) -> list[OOMRival]:
        """Return the rivals on a profile, lowest score first."""
        schedulable, matches = context.pods_on(index), []
        for member in context.select(condition.pods).members:
            scores = _compute_score_range(member, cluster.kubelets[index], memory)
            if scores and member.evaluated in schedulable:
                matches.append(OOMRival(scores, member))
        return sorted(matches, key=lambda rival: rival.scores)

    def iter_comparisons(
        member: NodePod, condition: ExpectKilledAfter, index: int
    ) -> Iterator[ScoreComparison]:
        """Yield the rivals on a profile that are not certain to be killed first."""
        kubelet = cluster.kubelets[index]
        # Check both ends of an approximate profile's memory range.
        for memory in dict.fromkeys((kubelet.node.memory_bytes, kubelet.node.max_memory_bytes)):
            pod_scores = _compute_score_range(member, kubelet, memory)
            if pod_scores is None:
                return
            for rival in list_rivals(condition, index, memory):
                if rival.scores.lowest.score > pod_scores.highest.score:
                    break
                if rival.member is not member and context.can_share(index, member, rival.member):
                    yield ScoreComparison(kubelet.node.name, pod_scores, rival)

    def evaluate(member: NodePod, condition: ExpectKilledAfter) -> ExpectationOutcome:
        others, unknown = context.select(condition.pods)
        if not others and not unknown:
            return NO_MATCH
        if not cluster.kubelets:
            return NO_NODES
        undecided = None
        pod, names = member.evaluation.effective.pod, []
        for index, kubelet in enumerate(cluster.kubelets):
            if member.evaluated not in context.pods_on(index) or not kubelet.has_cgroups(pod):
                continue
            names.append(kubelet.node.name)
            for comparison in iter_comparisons(member, condition, index):
                if comparison.is_violation:
                    return Violated(_describe_violation(comparison))
                undecided = undecided or comparison
        if undecided:
            return Undetermined(_describe_overlap(undecided))
        if unknown:
            return Undetermined(f"some selected pods are unknown ({join_truncated(unknown)})")
        return Satisfied(_describe_proof(len(others), names))

    yield from evaluate_expectations(cluster, context, ExpectKilledAfter, evaluate)


def _compute_score_range(member: NodePod, kubelet: Kubelet, memory: int) -> ScoreRange | None:
    """Return the scores on a node with `memory` bytes, or None if there are none."""
    evaluation = member.evaluation
    pod = evaluation.effective.pod
    if not kubelet.has_cgroups(pod):
        return None
    scored = [
        ScoredContainer(
            get_container_oom_score_adjust(
                pod, container, evaluation.qos, memory, kubelet.features
            ),
            container.name,
        )
        for _, container in pod.containers_with_paths()
        if container.type is not ContainerType.INIT
    ]
    return ScoreRange(min(scored), max(scored)) if scored else None


def _describe_violation(comparison: ScoreComparison) -> str:
    highest, (scores, member) = comparison.scores.highest, comparison.rival
    other = member.evaluated.label
    return (
        f"{OBJECT} can be OOM-killed before {other} on node {comparison.node}: oom_score_adj "
        f"{highest.score} ({highest.container!r}) is above {scores.highest.score} "
        f"({scores.highest.container!r})."
    )


def _describe_overlap(comparison: ScoreComparison) -> str:
    highest, (scores, member) = comparison.scores.highest, comparison.rival
    other = member.evaluated.label
    rival_scores = f"{scores.lowest.score} ({scores.lowest.container!r})"
    if scores.highest.score > scores.lowest.score:
        rival_scores += f" to {scores.highest.score} ({scores.highest.container!r})"
    return (
        f"the order depends on usage, with oom_score_adj {highest.score} ({highest.container!r}) "
        f"against {rival_scores} for {other} on node {comparison.node}"
    )


def _describe_proof(others: int, nodes: list[str]) -> str:
    if not nodes:
        return "it cannot run on any Linux node"
    return (
        f"it has a lower oom_score_adj than {format_count(others, 'workload')} on "
        f"{join_truncated(nodes)}"
    )
