"""The eviction rank section of the `qoslint explain` result."""

from typing import Annotated, TypedDict

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.nodes.kubelet import Kubelet
from qoslint.eviction.node_ranking import RankingQuery, format_pod_name
from qoslint.eviction.population import build_population
from qoslint.eviction.ranking import DecidingKey, RankingRow, find_deciding_key
from qoslint.eviction.simulation import build_running_pod
from qoslint.eviction.workload_rank import WorkloadRank, explain_absence, rank_workload
from qoslint.k8s.eviction.messages import format_eviction_message
from qoslint.k8s.eviction.pod_stats import PodStats
from qoslint.k8s.eviction.ranking import usage_to_quantity
from qoslint.k8s.eviction.simulation import sample_pod_stats
from qoslint.k8s.kubelet.thresholds import StarvedResource, signal_to_resource
from qoslint.reports.common.documents import Choices
from qoslint.reports.rank.document import (
    MAX_LISTED_PODS,
    PodListJson,
    PopulationJson,
    RankingRowJson,
    SignalPressureJson,
    name_orderer,
    serialize_population,
    serialize_pressure_range,
    serialize_row,
    serialize_thresholds,
)

AVAILABLE_PLACEHOLDER = "<less than that>"
"""Replaces the available amount, which is only known to be below the threshold."""


class NeighborJson(TypedDict):
    """An adjacent pod, and the sort key that separates it from the workload."""

    decidedBy: Annotated[str, Choices(*DecidingKey)] | None
    """The first sort key that differs between the two pods. None in the kernel's order."""
    row: RankingRowJson


class SignalRankJson(SignalPressureJson):
    """The rank of a workload's first replica for one eviction signal."""

    count: int
    """Number of pods on the node."""
    row: RankingRowJson
    """The replica that is evicted first."""
    replicaPositions: list[int]
    """The positions of its other pods on the node."""
    previous: NeighborJson | None
    """The closest pod of another workload that is evicted earlier, if any."""
    next: NeighborJson | None
    """The closest pod of another workload that is evicted later, if any."""
    tiesWith: PodListJson
    """Pods of other workloads with the same rank. At most 20 are named."""
    message: str | None
    """Predicted eviction message; None if unknown or if the pod is never evicted."""


class WorkloadRankJson(TypedDict):
    """A workload's ranks on a node, the selected signal first."""

    node: str
    """The name of the node profile."""
    scenario: str
    absenceReason: str | None
    """Reason why no pod runs on the node, or None."""
    population: PopulationJson
    signals: list[SignalRankJson]
    """The selected signal, then the others with a threshold; empty if no pod runs on the node."""


def serialize_workload_rank(
    evaluated: EvaluatedWorkload, cluster: EvaluatedCluster, kubelet: Kubelet, query: RankingQuery
) -> WorkloadRankJson:
    """Serialize a workload's ranks on a node; raise UsageError if leaking pods are absent."""
    return {
        "node": kubelet.node.name,
        "scenario": query.scenario,
        "absenceReason": explain_absence(evaluated, cluster, kubelet),
        "population": serialize_population(build_population(cluster, kubelet, (evaluated,))),
        "signals": [
            _serialize_signal(workload_rank)
            for workload_rank in rank_workload(evaluated, cluster, kubelet, query)
        ],
    }


def _serialize_signal(workload_rank: WorkloadRank) -> SignalRankJson:
    node_ranking = workload_rank.node_ranking
    total = sum(row.usage for row in node_ranking.ranking.rows)
    return {
        "signal": str(node_ranking.ranking.signal),
        "thresholds": serialize_thresholds(node_ranking),
        "orderedBy": name_orderer(node_ranking),
        "total": usage_to_quantity(node_ranking.ranking.signal, total).canonical(),
        "feasible": node_ranking.pressure.pressure_range.contains(total),
        "limits": serialize_pressure_range(node_ranking.pressure, node_ranking.ranking.signal),
        "count": len(node_ranking.ranking.rows),
        "measured": len(node_ranking.measured),
        "row": serialize_row(workload_rank.first, node_ranking),
        "replicaPositions": [row.position for row in workload_rank.rows[1:]],
        "previous": _serialize_neighbor(workload_rank.preceding, workload_rank),
        "next": _serialize_neighbor(workload_rank.following, workload_rank),
        "tiesWith": {
            "count": len(workload_rank.ties),
            "pods": [node_ranking.names[row.pod] for row in workload_rank.ties[:MAX_LISTED_PODS]],
        },
        "message": _predict_eviction_message(workload_rank),
    }


def _serialize_neighbor(row: RankingRow | None, workload_rank: WorkloadRank) -> NeighborJson | None:
    if row is None:
        return None
    node_ranking, decided_by = workload_rank.node_ranking, None
    if node_ranking.kernel_ranks is None:
        decided_by = find_deciding_key(node_ranking.ranking.candidates, workload_rank.first, row)
    return {"decidedBy": decided_by, "row": serialize_row(row, node_ranking)}


def _predict_eviction_message(workload_rank: WorkloadRank) -> str | None:
    """Return the status message that evicting the first replica would produce.

    None if it is never evicted, or for local storage, where it depends on the paths written.
    """
    node_ranking, row = workload_rank.node_ranking, workload_rank.first
    kubelet, member = node_ranking.kubelet, node_ranking.population.members[row.pod]
    thresholds, capacity = node_ranking.pressure.thresholds, node_ranking.pressure.capacity
    resource = signal_to_resource(node_ranking.ranking.signal)
    if node_ranking.ranking.candidates[row.pod].critical or not thresholds or not capacity:
        return None
    if resource is StarvedResource.EPHEMERAL_STORAGE:
        return None

    pod = member.evaluation.effective.pod
    stats: PodStats | None = PodStats()
    if resource is StarvedResource.MEMORY:
        if not kubelet.has_cgroups(pod):
            return None
        running = build_running_pod(member, kubelet, workload_rank.measured, row.usage, None)
        stats = sample_pod_stats(running, 0)
    threshold = max(thresholds, key=lambda threshold: threshold.is_hard)
    amounts = threshold.resolve(capacity), AVAILABLE_PLACEHOLDER
    name = format_pod_name(member.evaluated)
    return format_eviction_message(resource, name, pod, stats, amounts, kubelet.features)
