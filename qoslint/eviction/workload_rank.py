"""The eviction rank of one workload, before and after an edit."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.pod_names import build_pod_owner
from qoslint.cluster.nodes.kubelet import Kubelet
from qoslint.core.errors import UsageError
from qoslint.eviction.node_ranking import NodeRanking, RankingQuery, rank_node
from qoslint.eviction.population import build_population
from qoslint.eviction.ranking import RankingRow
from qoslint.k8s.kubelet.thresholds import Signal
from qoslint.usage.measurements import ClusterMeasurements


class WorkloadRank(NamedTuple):
    """The pods of a workload in a ranking."""

    node_ranking: NodeRanking
    measured: ClusterMeasurements
    rows: tuple[RankingRow, ...]
    """The workload's replicas in eviction order."""

    @property
    def first(self) -> RankingRow:
        """The replica that is evicted first."""
        return self.rows[0]

    @property
    def preceding(self) -> RankingRow | None:
        """The nearest pod of another workload ranked before `first`."""
        before = [row for row in self._iter_other_rows() if row.position < self.first.position]
        return before[-1] if before else None

    @property
    def following(self) -> RankingRow | None:
        """The nearest pod of another workload ranked after `first`."""
        return next(
            (row for row in self._iter_other_rows() if row.position > self.first.position), None
        )

    @property
    def ties(self) -> tuple[RankingRow, ...]:
        """The pods of other workloads that tie with `first`."""
        return tuple(row for row in self._iter_other_rows() if row.position == self.first.position)

    def _iter_other_rows(self) -> Iterator[RankingRow]:
        indexes = {row.pod for row in self.rows}
        return (row for row in self.node_ranking.ranking.rows if row.pod not in indexes)


def explain_absence(
    evaluated: EvaluatedWorkload, cluster: EvaluatedCluster, kubelet: Kubelet
) -> str | None:
    """Return why the workload has no pod on the node, or None if it has one."""
    excluded = build_population(cluster, kubelet, (evaluated,)).excluded
    return next(
        (exclusion.reason for exclusion in excluded if exclusion.evaluated is evaluated), None
    )


def rank_workload(
    evaluated: EvaluatedWorkload, cluster: EvaluatedCluster, kubelet: Kubelet, query: RankingQuery
) -> Iterator[WorkloadRank]:
    """Yield the workload's rank for the queried signal, then for others with a threshold.

    Raises:
        UsageError: The leaking pods are not on the node.
    """
    evicting = {entry.signal for entry in kubelet.resources.thresholds or ()}
    evicting.discard(Signal.ALLOCATABLE_MEMORY)
    others = [entry for entry in Signal if entry in evicting and entry is not query.signal]
    for signal in (query.signal, *others):
        node_ranking = rank_node(
            cluster, kubelet, query._replace(signal=signal, named=(evaluated,))
        )
        if node_ranking is None:
            raise UsageError(
                f"the pods of {query.leaking[0].label} do not run on node {kubelet.node.name}"
            )
        members = node_ranking.population.members
        rows = tuple(
            row for row in node_ranking.ranking.rows if members[row.pod].evaluated is evaluated
        )
        if rows:
            measured = query.get_measurements(cluster)
            yield WorkloadRank(node_ranking, measured, rows)


def retarget_query(
    evaluated: EvaluatedWorkload,
    after: EvaluatedWorkload,
    cluster: EvaluatedCluster,
    query: RankingQuery,
) -> RankingQuery:
    """Return a query in which `after` has the measurements and the leak of `evaluated`."""
    name, old, new = cluster.cluster.name, build_pod_owner(evaluated), build_pod_owner(after)
    measured = query.get_measurements(cluster)
    return query._replace(
        leaking=tuple(after if entry is evaluated else entry for entry in query.leaking),
        measured={**query.measured, name: measured.replace_owner(old, new)},
    )
