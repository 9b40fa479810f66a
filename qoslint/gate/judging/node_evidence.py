"""What is specific to nodes when a change overfills them: overlapping sets, and their doubts."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache, cached_property

from qoslint.analysis.budgets.growth import keep_base_figures
from qoslint.analysis.budgets.loads import Demand, Load, Omission, Share
from qoslint.analysis.budgets.node_balances import NodeBalance, list_node_balances
from qoslint.analysis.budgets.node_problems import suggest_room
from qoslint.analysis.budgets.node_room import compute_node_room
from qoslint.analysis.budgets.node_shares import NodeShare, has_several_environments
from qoslint.analysis.budgets.nodes import NodeLoad, compute_node_loads
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.core.results.doubts import Doubt, DoubtKind
from qoslint.core.results.findings import Basis
from qoslint.core.results.verdicts import Evidence, Fault
from qoslint.core.text import join_truncated
from qoslint.diff.budget_pairs import Growth, LoadChange, pair_budgets
from qoslint.diff.matching import ClusterPair
from qoslint.engine.runner import Violation
from qoslint.gate.comparing.comparison import ComparedRevisions
from qoslint.k8s.api.pod import ResourceList
from qoslint.k8s.kubelet.allocatable import PODS
from qoslint.project.selection.types import identify_deployment
from qoslint.source.document import Document


class NodeEvidence:
    """The nodes of two revisions."""

    def __init__(self, compared: ComparedRevisions) -> None:
        """Store the comparison. Nothing is computed yet."""
        self._compared = compared
        self._index_pairs = cache(_pair_nodes)

    def iter_changes(self, violation: Violation, clusters: ClusterPair) -> Iterator[LoadChange]:
        """Yield the load on the nodes that a violation reports, if the replicas do not fit."""
        nodes = violation.full_nodes
        if nodes is None or nodes.is_rollout:
            return
        basis, before = violation.basis, clusters.before
        old, new = self._index_pairs(clusters, basis)[nodes.profiles]
        former = _list_former_profiles(clusters, nodes.profiles)
        excesses = compute_node_room(before, basis).last.excesses if before else {}
        overlapping = [load for profiles, load in excesses.items() if profiles & former]
        yield LoadChange(old.total if old else None, new.total, overlapping)

    def find_proven_load(
        self, change: LoadChange, clusters: ClusterPair, hidden: frozenset[Hashable]
    ) -> Load | None:
        """Return the load with the growth that is certain, if the base has a bound and room."""
        before, load = clusters.before, change.after
        assert isinstance(load, NodeLoad)
        former = _list_former_profiles(clusters, load.profiles)
        if not (before and former and change.had_room):
            return None
        if any(frozenset([name]) not in compute_node_loads(before).loads for name in former):
            return None
        return load.with_shares(self._iter_proven_shares(before, clusters.latest, hidden))

    def collect(self, load: Load, clusters: ClusterPair) -> Evidence:
        """Return the doubts about the nodes."""
        assert isinstance(load, NodeLoad)
        return Evidence(Fault.BUDGET, doubts=tuple(self._iter_node_doubts(load, clusters.latest)))

    def _iter_proven_shares(
        self, before: EvaluatedCluster, after: EvaluatedCluster, hidden: frozenset[Hashable]
    ) -> Iterator[Share]:
        """Yield the shares without what may have been on the nodes already, uncounted."""
        head, base = compute_node_loads(after).demand, compute_node_loads(before).demand
        # What nothing deployed took no room, so deploying it is growth.
        unknown = (item for item in base.uncertainties if item.omission is not Omission.UNDEPLOYED)
        proven = keep_base_figures(head, Demand(base.shares, frozenset(unknown)), hidden)
        counted = {share.identity for share in base.shares}
        for share in proven.shares:
            if share.identity in counted or not self._is_regrouped(share.object.document, before):
                yield share

    def _is_regrouped(self, document: Document, before: EvaluatedCluster) -> bool:
        """Return whether an object is deployed as before, but has left another cluster or variant.

        Only a corrected guess or configuration does that, so its pods may have been here already.
        """
        former = self._base_groups.get(identify_deployment(document), set())
        current = self._compared.head.selector.router.find_names(document.source.route)
        return bool(former - current - {before.cluster.name})

    def _iter_node_doubts(self, load: NodeLoad, cluster: EvaluatedCluster) -> Iterator[Doubt]:
        """Yield each reason why the real nodes may hold more than their profiles say."""
        nodes = [pool.node for pool in load.pools.values()]
        if growing := [node.name for node in nodes if not node.max_count]:
            reason = f"no maxCount is stated for {join_truncated(growing)}"
            yield Doubt(DoubtKind.LARGER_NODES, reason, "")
        # Without GitOps, only the namespaces may show that a group has several environments.
        is_mixed = cluster.cluster.variant is not None and has_several_environments(cluster)
        is_top_level = any(node.is_for_any_cluster for node in nodes)
        if is_top_level and (is_mixed or self._has_shared_profiles):
            reason = "several environments use the same node profiles"
            remedy = "list each cluster with its own `nodes` under `clusters`"
            yield Doubt(DoubtKind.LARGER_NODES, reason, remedy)

        assumed = {key for key in load.budget.limits if not load.is_stated(key)}
        confined = [share for share in load.shares if share.assumed_devices]
        certain = (_drop_keys(i, assumed) for i in load.shares if not i.assumed_devices)
        if not load.with_shares(certain).is_exceeded:
            # `pods` is nearly always assumed, but seldom the reason.
            devices = assumed.union(*(share.assumed_devices for share in confined)) - {PODS}
            field = f"the capacity of {join_truncated(sorted(devices))}" if devices else "maxPods"
            reason = f"not every node profile states {field}"
            yield Doubt(DoubtKind.LARGER_NODES, reason, "state what the nodes advertise")

    @cached_property
    def _has_shared_profiles(self) -> bool:
        """Whether the top-level profiles serve several environments."""
        served = 0
        for cluster in (item.cluster for item in self._compared.head.all_clusters):
            # What has no environment is a part of each environment.
            is_own = cluster.is_environment and cluster.variant != ""
            served += is_own and any(node.is_for_any_cluster for node in cluster.nodes)
        return served > 1

    @cached_property
    def _base_groups(self) -> Mapping[Hashable, set[str]]:
        groups = defaultdict(set)
        for evaluated in self._compared.base.all_clusters:
            for item in evaluated.workloads:
                deployment = identify_deployment(item.workload.object.document)
                groups[deployment].add(evaluated.cluster.name)
        return groups


def advise_on_growth(
    violation: Violation, load: Load, growth: Sequence[Growth], cluster: Cluster
) -> Violation:
    """Return the violation with help that starts with the workloads that grew."""
    assert isinstance(load, NodeLoad)
    assert isinstance(growth[0].after, NodeShare)
    advice = suggest_room(load, growth[0].after, cluster)
    if (labels := [item.after.label for item in growth]) != [violation.affected.label]:
        advice = f"The change adds to the need of {join_truncated(labels)}. {advice}"
    return replace(violation, help=advice)


def _pair_nodes(
    clusters: ClusterPair, basis: Basis
) -> Mapping[frozenset[str], tuple[NodeBalance | None, NodeBalance]]:
    pairs = pair_budgets(*(list_node_balances(side, basis) if side else [] for side in clusters))
    return {new.profiles: (old, new) for old, new in pairs if new}


def _list_former_profiles(clusters: ClusterPair, profiles: frozenset[str]) -> set[str]:
    """Return the profiles of the base that some profiles of the head may stand for."""
    former, latter = ({i.name for i in side.cluster.nodes} if side else set() for side in clusters)
    known = former & profiles
    if not profiles <= former:
        known |= former - latter  # A new profile may be one of these, renamed.
    return known


def has_blocked_update(cluster: EvaluatedCluster, profiles: frozenset[str], basis: Basis) -> bool:
    """Return whether an update stalls on some nodes, as it does where the replicas do not fit."""
    loads = compute_node_room(cluster, basis).last
    full = (*loads.excesses, *(load.profiles for load, _ in loads.stalled_updates))
    return not all(map(profiles.isdisjoint, full))


def _drop_keys(share: Share, keys: Iterable[str]) -> Share:
    kept = share.usage.keys() - keys
    return replace(share, usage=ResourceList((key, share.usage[key]) for key in kept))
