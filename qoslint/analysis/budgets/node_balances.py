"""How much of each set of node profiles is needed, and what that minimum leaves out.

The needs are those of QOS815. This module adds two answers that are never findings, both for
today's nodes: whether the memory limits can exceed them, and whether one of them can be lost.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import NamedTuple

from qoslint.analysis.budgets.loads import Demand, Omission
from qoslint.analysis.budgets.node_keys import SLOTS, to_node_key
from qoslint.analysis.budgets.node_room import Excess, NodeRoom, compute_node_room
from qoslint.analysis.budgets.nodes import ClusterLoads, NodeLoad, build_node_load
from qoslint.analysis.budgets.recorded import iter_unrendered
from qoslint.analysis.budgets.room import Activity, Balance, BlockedActivity, BudgetId, KeyBalance
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.core.results.findings import Basis
from qoslint.core.text import join_truncated
from qoslint.eviction.usage import compute_max_memory
from qoslint.k8s.api.pod import MEMORY
from qoslint.k8s.api.quantity import NANOS_PER_UNIT
from qoslint.k8s.kubelet.allocatable import PODS


class MemoryLimits(NamedTuple):
    """The memory limits of the pods that need some nodes, in billionths of a byte."""

    total: int
    unlimited_pods: int
    allocatable: int

    @property
    def can_exceed(self) -> bool:
        """Whether the pods may use more than the nodes have together."""
        return bool(self.unlimited_pods) or self.total > self.allocatable


@dataclass(frozen=True, eq=False)
class NodeBalance(Balance):
    """A set of node profiles in one cluster."""

    profiles: frozenset[str]
    room: NodeRoom
    common_omissions: Mapping[str, list[str]]
    """What is not counted on any node of the cluster."""

    @property
    def loads(self) -> ClusterLoads:
        """What Git needs on all nodes of the cluster."""
        return self.room.get_loads(Basis.MACHINE)

    @cached_property
    def load(self) -> NodeLoad:
        """What Git needs on these nodes."""
        return self.loads.find_load(self.profiles)

    @cached_property
    def by_basis(self) -> Mapping[Basis, NodeLoad]:
        """The load on these nodes for each basis of the room."""
        return {key: loads.find_load(self.profiles) for key, loads in self.room.by_basis.items()}

    @property
    def total(self) -> NodeLoad:
        """The load for the last basis."""
        return self.by_basis[max(self.by_basis)]

    @property
    def label(self) -> str:
        """The display name, such as `Node profile general`."""
        noun = "Node profile" if len(self.load.pools) == 1 else "Node profiles"
        return f"{noun} {join_truncated(self.load.pools)}"

    @property
    def identity(self) -> BudgetId:
        """The names of its profiles."""
        return BudgetId(self.load.profiles)

    def assemble_from(self, others: Sequence[NodeBalance]) -> NodeBalance | None:
        """Return the same set at a revision in which no pod uses just these profiles."""
        profiles = self.load.profiles
        parts = [i for i in others if len(i.load.pools) == 1 and i.load.profiles <= profiles]
        if len(parts) < len(profiles):
            return None
        return replace(parts[0], profiles=profiles)

    @cached_property
    def keys(self) -> Mapping[str, KeyBalance]:
        """The allocatable amount and the need of each resource."""
        if not self.has_records:
            return balance_resources(self.load)
        keys = balance_resources(self.total) | balance_resources(self.load)
        return {key: i.with_total(self.load.demand, self.total.demand) for key, i in keys.items()}

    @property
    def has_records(self) -> bool:
        """Whether `total` includes what a snapshot records."""
        return Basis.RECORDS in self.room.by_basis

    @cached_property
    def omissions(self) -> Mapping[str, list[str]]:
        """The names of the workloads and sources for each `Omission`."""
        profiles, elsewhere = self.load.profiles, []
        for share in self.room.last.shares:
            is_split = share.profiles & profiles and not share.profiles <= profiles
            if is_split and share.count and not share.is_daemon:
                elsewhere.append(share.label)
        if not elsewhere:
            return self.common_omissions
        return {**self.common_omissions, Omission.ELSEWHERE: sorted(set(elsewhere))}

    @cached_property
    def blocked(self) -> Sequence[BlockedActivity]:
        """The rollouts for which QOS815 finds no room."""
        activities = []
        for basis, load, (share, _, key) in self.room.stalled_updates:
            if load.profiles == self.profiles:
                shown_key = PODS if key is SLOTS else key
                activities.append(BlockedActivity(Activity.ROLLOUT, share, shown_key, basis))
        return activities

    def has_tried(self, activity: BlockedActivity) -> bool:
        """Return whether its workload still runs here, and no set of nodes blocks its rollout."""
        name = activity.share.name
        is_present = any(share.name == name and share.count for share in self.load.shares)
        is_stalled = any(item.blocked.share.name == name for item in self.room.stalled_updates)
        return is_present and not is_stalled and self.total in self.room.last.fixed_loads

    @property
    def is_idle(self) -> bool:
        """Whether a larger set has all that there is to show, since no replica needs just these."""
        shares = (*self.load.shares, *self.total.shares)
        if self.is_exceeded or any(not share.is_daemon for share in shares):
            return False
        return any(self.profiles < profiles for profiles in self.room.last.loads)

    @cached_property
    def excess(self) -> Excess | None:
        """The first load on these nodes that is exceeded, by its sum or by its slots."""
        return _find_excess(self.by_basis)

    @property
    def is_exceeded(self) -> bool:
        """Whether the pods may not all run."""
        return self.excess is not None

    def get_demand(self, key: str) -> Demand:
        """Return the demand of the pods, which is the same for every key."""
        return self._demand

    @cached_property
    def _demand(self) -> Demand:
        return Demand(self.load.shares, self.loads.demand.uncertainties)

    @cached_property
    def today(self) -> NodeLoad:
        """The load on the nodes that exist. A profile without `count` has its maximum."""
        return _keep_existing_nodes(self.load)

    @cached_property
    def after_node_loss(self) -> NodeLoad:
        """The load on today's nodes, without one of those with the most memory."""
        return _remove_largest_node(self.total)

    @cached_property
    def excess_after_node_loss(self) -> Excess | None:
        """The first load that is exceeded without that node."""
        return _find_excess({key: _remove_largest_node(i) for key, i in self.by_basis.items()})

    @cached_property
    def memory_limits(self) -> MemoryLimits:
        """The memory that the counted pods may use on today's nodes."""
        total = unlimited = 0
        for share in self.today.shares:
            limit = compute_max_memory(share.pod, self.cluster.features)
            if limit is None:
                unlimited += share.count
            else:
                total += share.count * limit * NANOS_PER_UNIT
        return MemoryLimits(total, unlimited, self.today.budget.limits[MEMORY].nanos)


def _find_excess(by_basis: Mapping[Basis, NodeLoad]) -> Excess | None:
    return next((Excess(key, load) for key, load in by_basis.items() if load.is_exceeded), None)


def _keep_existing_nodes(load: NodeLoad) -> NodeLoad:
    pools = load.pools.values()
    existing = (i if i.node.count is None else i._replace(size=i.node.count) for i in pools)
    return build_node_load(existing, load.shares)


def _remove_largest_node(load: NodeLoad) -> NodeLoad:
    pools = _keep_existing_nodes(load).pools.values()
    existing = (pool for pool in pools if pool.size)
    largest = max(existing, key=lambda pool: pool.get_allocatable(MEMORY) or 0, default=None)
    remaining = (i._replace(size=i.size - 1) if i is largest else i for i in pools)
    return build_node_load(remaining, load.shares)


def balance_resources(load: NodeLoad) -> dict[str, KeyBalance]:
    """Return the allocatable amount and the need of each resource of some nodes."""
    balances = {}
    for key, limit in load.budget.limits.items():
        if not to_node_key(key).kind.is_exclusive:
            balances[key] = KeyBalance(key, limit, load.demand.get_need(key), is_computed=True)
    return balances


def is_part_of_environments(
    evaluated: EvaluatedCluster, others: Iterable[EvaluatedCluster]
) -> bool:
    """Return whether a group has only what each environment counts too, and so looks too empty."""
    has_environment = any(item.cluster.variant and item.kubelets for item in others)
    return has_environment and evaluated.cluster.variant == ""


def list_node_balances(
    evaluated: EvaluatedCluster, last: Basis = Basis.RECORDS
) -> list[NodeBalance]:
    """Return each set of profiles that QOS815 adds up in a cluster, whatever is selected of it."""
    whole = evaluated.whole or evaluated
    room = compute_node_room(whole, last)
    names: dict[str, set[str]] = defaultdict(set)
    for item in room.last.demand.uncertainties:
        names[item.omission].add(item.name)
    names[Omission.UNRENDERED].update(iter_unrendered(whole.cluster))
    if Basis.RECORDS in room.by_basis and (records := whole.cluster.snapshot.records):
        names[Omission.UNRECORDED].update(records.namespaces or ())
    names[Omission.NODES].clear()  # A DaemonSet counts on each node that is counted.
    omissions: dict[str, list[str]] = {why: sorted(names[why]) for why in Omission if names[why]}
    return [NodeBalance(whole.cluster, profiles, room, omissions) for profiles in room.last.loads]
