"""Whether a change leaves the pods, or their updates, without room on the declared nodes.

A full run only warns about that. With two nodes of 8Gi, and `maxCount: 2`:

    base   api  2 x 2Gi     no shortage is found
    head   api 20 x 2Gi     some pods stay Pending

Nodes that were too small at the base block no change, but the warning is shown if the excess grows.
This only records evidence, and `core.results.verdicts` decides.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import cached_property

from qoslint.analysis.budgets.loads import Demand, Omission, Share
from qoslint.analysis.budgets.node_keys import SLOTS
from qoslint.analysis.budgets.node_problems import suggest_room
from qoslint.analysis.budgets.node_shares import has_several_environments
from qoslint.analysis.budgets.nodes import ClusterLoads, NodeLoad, compute_node_loads
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.core.results.doubts import Doubt, DoubtKind
from qoslint.core.results.findings import FullNodes
from qoslint.core.results.verdicts import Evidence, Fault
from qoslint.core.text import join_truncated
from qoslint.diff.matching import pair_clusters
from qoslint.engine.runner import Violation
from qoslint.gate.comparing.comparison import ComparedRevisions
from qoslint.gate.judging.budget_doubts import BudgetDoubts
from qoslint.k8s.api.pod import ResourceList
from qoslint.k8s.kubelet.allocatable import PODS
from qoslint.project.selection.types import name_target
from qoslint.renderers.parsing import get_resource_id
from qoslint.source.document import Document


class NodeEvidence:
    """The full nodes of the head, compared with those of the base."""

    def __init__(self, compared: ComparedRevisions) -> None:
        """Store the comparison. Nothing is computed yet."""
        self._compared = compared
        self._doubts = BudgetDoubts(compared)

    def complete(self, violation: Violation) -> Violation:
        """Return the violation with its evidence, if the change is why the replicas do not fit."""
        nodes = violation.full_nodes
        if nodes is None or nodes.is_rollout or violation.rule.configured_severity:
            return violation
        before, after = self._pairs[violation.affected.cluster]
        if before is None or not _has_fit(before, after, nodes.profiles):
            return violation
        old, load = compute_node_loads(before), compute_node_loads(after).loads[nodes.profiles]
        proven = load.restrict(self._iter_proven_shares(before, after))
        if not proven.is_exceeded:
            return violation
        blamed = _blame_growth(violation, load, old, after.cluster)
        excuse = self._doubts.find_excuse(proven.shares, lambda i: proven.restrict(i).is_exceeded)
        doubts = tuple(self._iter_node_doubts(proven, after))
        return blamed.with_evidence(excuse or Evidence(Fault.BUDGET, doubts=doubts))

    def is_worse(self, violation: Violation) -> bool:
        """Return whether the nodes newly lack the room, or lack more of it than at the base."""
        assert violation.full_nodes is not None
        before, after = self._pairs[violation.affected.cluster]
        if before is None:
            return True
        nodes, old = violation.full_nodes, compute_node_loads(before)
        if nodes.is_rollout:
            return not _has_blocked_update(old, nodes)
        former = [load for load in old.excesses.values() if load.profiles & nodes.profiles]
        missing = _measure_excess(compute_node_loads(after).loads[nodes.profiles])
        for key, amount in missing.items():
            if all(amount > _measure_excess(load).get(key, 0) for load in former):
                return True
        return False

    def _iter_proven_shares(
        self, before: EvaluatedCluster, after: EvaluatedCluster
    ) -> Iterator[Share]:
        """Yield the shares without what may have been on the nodes already, uncounted."""
        head, base = compute_node_loads(after).demand, compute_node_loads(before).demand
        # What nothing deployed took no room, so deploying it is growth.
        unknown = (item for item in base.uncertainties if item.omission is not Omission.UNDEPLOYED)
        proven = self._doubts.get_proven(head, Demand(base.shares, frozenset(unknown)))
        counted = {share.identity for share in base.shares}
        for share in proven.shares:
            if share.identity in counted or not self._is_regrouped(share.object.document, before):
                yield share

    def _is_regrouped(self, document: Document, before: EvaluatedCluster) -> bool:
        """Return whether an object is deployed as before, but has left another cluster or variant.

        Only a corrected guess or configuration does that, so its pods may have been here already.
        """
        former = self._base_groups.get(_identify_deployment(document), set())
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
        if not load.restrict(certain).is_exceeded:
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
                deployment = _identify_deployment(item.workload.object.document)
                groups[deployment].add(evaluated.cluster.name)
        return groups

    @cached_property
    def _pairs(self) -> Mapping[str, tuple[EvaluatedCluster | None, EvaluatedCluster]]:
        pairs = pair_clusters(self._compared.base.all_clusters, self._compared.head.all_clusters)
        return {after.cluster.name: (before, after) for before, after in pairs if after}


def _identify_deployment(document: Document) -> Hashable:
    name, route = name_target(document)
    return name, route.ends, get_resource_id(document.data)[1:]


def _has_fit(before: EvaluatedCluster, after: EvaluatedCluster, profiles: frozenset[str]) -> bool:
    """Return whether the base has a bound and no excess on the nodes of some profiles."""
    old = compute_node_loads(before)
    former, latter = ({node.name for node in item.cluster.nodes} for item in (before, after))
    known = former & profiles
    if not profiles <= former:
        known |= former - latter  # A new profile may be one of these, renamed.
    has_bound = bool(known) and all(frozenset([name]) in old.loads for name in known)
    return has_bound and all(map(known.isdisjoint, old.excesses))


def _has_blocked_update(loads: ClusterLoads, nodes: FullNodes) -> bool:
    """Where the replicas do not fit, no surge pod does."""
    full = (*loads.excesses, *(load.profiles for load, _ in loads.stalled_updates))
    return not all(map(nodes.profiles.isdisjoint, full))


def _measure_excess(load: NodeLoad) -> dict[str, int]:
    """Return what is missing of each key, and under SLOTS the number of missing slots."""
    missing = {item.key: item.excess for item in load.shortfalls}
    if load.missing_slots:
        missing[SLOTS] = -load.missing_slots.spare
    return missing


def _drop_keys(share: Share, keys: Iterable[str]) -> Share:
    kept = share.usage.keys() - keys
    return replace(share, usage=ResourceList((key, share.usage[key]) for key in kept))


def _blame_growth(
    violation: Violation, load: NodeLoad, old: ClusterLoads, cluster: Cluster
) -> Violation:
    """Put first the workloads that need more of these nodes than at the base, if any do."""
    former = {share.identity: share for share in load.restrict(old.demand.shares).shares}
    grown = []
    for share in load.shares:
        before = former.get(share.identity)
        if not before or any(share.compute_usage(i) > before.compute_usage(i) for i in share.usage):
            grown.append(share)
    if not grown:
        return violation
    # The search for the causing edit tries only the first contributors.
    objects = (obj for i in grown for obj in (i.object, *(scaler.object for scaler in i.scalers)))
    contributors = dict.fromkeys((*(obj.id for obj in objects), *violation.contributors))
    advice = suggest_room(load, grown[0], cluster)
    if (labels := [share.label for share in grown]) != [violation.affected.label]:
        advice = f"The change adds to the need of {join_truncated(labels)}. {advice}"
    return replace(violation, contributors=tuple(contributors), help=advice)
