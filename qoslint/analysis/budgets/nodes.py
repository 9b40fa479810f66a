"""The loads on sets of node profiles, and the proofs that their pods cannot all run.

A set counts the pods that can run nowhere else, and a pod of each DaemonSet on each of its nodes.
With three nodes of 4Gi, there are two proofs:

    7 x 2Gi       by the sum     14Gi is more than 12Gi
    4 x 2560Mi    by the slots   10Gi is less, but a node holds only one pod of that size

The memory of a preset is a range. A proof takes its top, and the views take its bottom, where a
shortage depends on the machine. `node_room.py` has the loads for each such basis.

Nothing is packed, so pods that pass both may still not fit. Both follow from
`pkg/scheduler/framework/plugins/noderesources/fit.go fitsRequest` (v1.34). All amounts are in
billionths of their unit.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from fractions import Fraction
from functools import cached_property
from itertools import chain
from operator import attrgetter
from typing import NamedTuple, cast

from qoslint.analysis.budgets.loads import Budget, Demand, Load, Origin, Share
from qoslint.analysis.budgets.node_keys import COMMON_RESOURCES, SLOTS, NodeKey, to_node_key
from qoslint.analysis.budgets.node_shares import (
    ONE,
    NodeShare,
    PlacedShare,
    count_node_demand,
    find_obstacle,
)
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.nodes.kubelet import Kubelet
from qoslint.cluster.nodes.profile import NodeProfile
from qoslint.core.grouping import group_by
from qoslint.core.run_cache import cache_for_run
from qoslint.core.text import join_truncated
from qoslint.eviction.preemption import NEVER, can_preempt
from qoslint.k8s.api.pod import CPU, MEMORY, Pod, ResourceList
from qoslint.k8s.api.quantity import ZERO, QuantityFormat, quantity_from_nanos
from qoslint.k8s.kubelet.allocatable import PODS

_get_standing = attrgetter("pod.priority_class_name", "pod.priority", "pod.preemption_policy")
"""What decides which pods the pod of a share can preempt."""


class Pool(NamedTuple):
    """A number of nodes of one profile."""

    kubelet: Kubelet
    size: int
    is_largest: bool = True
    """Whether the nodes are the largest machines that the profile describes, or the smallest."""

    @property
    def node(self) -> NodeProfile:
        """The profile."""
        return self.kubelet.node

    def get_allocatable(self, key: str) -> int | None:
        """Return what one node has of a key, or None if that is unknown."""
        if to_node_key(key).kind.is_exclusive:
            return ONE.nanos
        amounts = self.kubelet.max_allocatable if self.is_largest else self.kubelet.allocatable
        amount = amounts.get(key, None if key in COMMON_RESOURCES else ZERO)
        if (mixed := self.node.mixed) and key in mixed.largest:
            amount = mixed.largest[key]
        return None if amount is None else amount.nanos

    def sum_allocatable(self, key: str) -> int | None:
        """Return what all the nodes have of a key, or None if that is unknown."""
        amount, mixed = self.get_allocatable(key), self.node.mixed
        if amount is None:
            return None
        if self.is_largest or not (mixed and key in mixed.total):
            return self.size * amount
        # Today's nodes have their total. A node that is added or lost may be a large one.
        return max(mixed.total[key].nanos + (self.size - (self.node.count or 0)) * amount, 0)

    @property
    def has_range(self) -> bool:
        """Whether its machines differ in size."""
        return self.kubelet.memory_margin > 0 or self.node.mixed is not None


class Slots(NamedTuple):
    """How many pods of some kind there are, and how many of them the nodes hold at most."""

    pods: int
    slots: int
    key: NodeKey = SLOTS
    size: int = 0
    """The pods are those that request at least this much of `key`, or else those of `share`."""
    share: PlacedShare | None = None

    @property
    def spare(self) -> int:
        """How many more of them fit. It is negative if they do not all fit."""
        return self.slots - self.pods


class BlockedPods(NamedTuple):
    """A workload whose further pods have no room."""

    share: NodeShare
    spare: int
    """The number of further pods that fit."""
    key: NodeKey
    """The key that allows the fewest."""


@dataclass(frozen=True, eq=False)
class NodeLoad(Load):
    """Some pools, and the pods that need them. A DaemonSet counts once for each of its nodes."""

    pools: Mapping[str, Pool]
    shares: Sequence[PlacedShare]
    _slots: dict[str, Mapping[int, Slots]] = field(default_factory=dict, init=False)

    @cached_property
    def profiles(self) -> frozenset[str]:
        """The names of the profiles."""
        return frozenset(self.pools)

    @property
    def size(self) -> int:
        """The number of nodes."""
        return sum(pool.size for pool in self.pools.values())

    @property
    def has_count(self) -> bool:
        """Whether each profile states how many nodes it has today."""
        return all(pool.node.count is not None for pool in self.pools.values())

    @property
    def has_maximum(self) -> bool:
        """Whether no pool can grow any further."""
        return all(pool.node.has_maximum for pool in self.pools.values())

    @property
    def has_records(self) -> bool:
        """Whether a snapshot sizes some of the pods, so that the sum is no lower bound."""
        return any(share.origin is not Origin.GIT for share in self.shares)

    @cached_property
    def oversized(self) -> frozenset[Share]:
        """The shares that need larger machines than these, as QOS801 reports.

        They count toward the sums, but take no slots: their lack of one would hide any other lack.
        """
        small = {name for name, pool in self.pools.items() if not pool.is_largest}
        return frozenset(share for share in self.shares if share.large_profiles & small)

    @cached_property
    def excess(self) -> Mapping[str, int]:
        """What is missing by either proof. `SLOTS` has the number of pods without a slot."""
        if self.oversized and not any(share.count for share in self._replicas):
            return {}  # QOS801 has said all.
        missing = {item.key: item.excess for item in self.shortfalls}
        if self.missing_slots:
            missing[SLOTS] = -self.missing_slots.spare
        return missing

    def list_scarce_keys(self, share: Share) -> list[str]:
        """Return the keys through which a share is part of the excess."""
        keys = super().list_scarce_keys(share)
        if slots := self.missing_slots:
            keys += (key for key in share.usage if slots.key in (key, SLOTS))
        return keys

    def is_stated(self, key: str) -> bool:
        """Return whether the capacity for a key is certain, and not only a preset's default."""
        is_exact = to_node_key(key).kind.is_exclusive or key in COMMON_RESOURCES
        return is_exact or all(key in pool.node.stated_capacity for pool in self.pools.values())

    def on_machines(self, *, is_largest: bool) -> NodeLoad:
        """Return the same pods on the largest machines of each profile, or on the smallest."""
        pools = [pool._replace(is_largest=is_largest) for pool in self.pools.values()]
        if not any(pool.has_range for pool in pools):
            return self
        return build_node_load(pools, self.shares)

    def with_demand(self, demand: Demand) -> NodeLoad:
        """Return the load of those shares of another demand that need the same pools."""
        return build_node_load(self.pools.values(), cast("Sequence[PlacedShare]", demand.shares))

    @cached_property
    def missing_slots(self) -> Slots | None:
        """The pods that lack the most slots, if any do."""
        by_size = (self._get_slots(key).values() for key in self.budget.limits)
        own = (share for share in self._replicas if share.profiles == self.profiles)
        by_share = (self._count_own_slots(share, share.usage) for share in own)
        tightest = min(chain(*by_size, by_share), key=attrgetter("spare"), default=None)
        return tightest if tightest and tightest.spare < 0 else None

    def count_spare_pods(self, share: NodeShare, keys: Iterable[str]) -> BlockedPods:
        """Return how many further pods of a share fit at most, if they need its usage of `keys`."""
        keys = list(keys)
        bounds = []
        for key in map(to_node_key, keys):
            size = share.compute_usage(key, 1)
            if size and key in self.budget.limits:
                bounds.append(BlockedPods(share, self._room[key] // size, key))
                if slots := self._get_slots(key).get(size):
                    bounds.append(BlockedPods(share, slots.spare, key))
        bounds.append(BlockedPods(share, self._count_own_slots(share, keys).spare, SLOTS))
        return min(bounds, key=attrgetter("spare"))

    def find_stalled_updates(self) -> Iterator[BlockedPods]:
        """Yield the workloads whose surge pods have no room. An autoscaler may change the surge."""
        surging = (i for i in self._defined if i.count and i.surge.pods and not i.scalers)
        for share, load in self._pair_with_staying_pods(surging):
            keys = (key for key in share.usage if to_node_key(key).spans_revisions)
            if (blocked := load.count_spare_pods(share, keys)).spare < share.surge.pods:
                yield blocked

    def find_capped_autoscalers(self) -> Iterator[BlockedPods]:
        """Yield the workloads that cannot reach the maximum of their only autoscaler."""
        scaled = (i for i in self._defined if len(i.scalers) == 1 and i.max_count > i.count)
        for share, load in self._pair_with_staying_pods(scaled):
            blocked = load.count_spare_pods(share, share.usage)
            if share.count + blocked.spare < share.max_count:
                yield blocked

    @cached_property
    def blocked_names(self) -> frozenset[str]:
        """The workloads that cannot reach their maximum, on nodes that cannot grow."""
        found = self.find_capped_autoscalers() if self.has_maximum else ()
        return frozenset(blocked.share.name for blocked in found)

    def _pair_with_staying_pods(
        self, shares: Iterable[NodeShare]
    ) -> Iterator[tuple[NodeShare, NodeLoad]]:
        """Yield each share with the load of the pods that a new pod of it cannot preempt."""
        for peers in group_by(shares, _get_standing).values():
            staying = [item for item in self.shares if not _may_preempt(peers[0].pod, item.pod)]
            load = self if len(staying) == len(self.shares) else self.with_shares(staying)
            yield from ((share, load) for share in peers)

    @cached_property
    def _replicas(self) -> Sequence[PlacedShare]:
        return [share for share in self.shares if not (share.is_daemon or share in self.oversized)]

    @cached_property
    def _defined(self) -> Sequence[NodeShare]:
        """The replicas that have a manifest, which says how they are updated and scaled."""
        return [share for share in self._replicas if isinstance(share, NodeShare)]

    @cached_property
    def _daemon_usage(self) -> Mapping[str, Counter[str]]:
        """What the DaemonSets take of one node, by profile and key."""
        usage = {name: Counter[str]() for name in self.pools}
        for share in self.shares:
            if share.is_daemon:
                too_small = share.large_profiles if share in self.oversized else ()
                for name in (share.profiles & self.profiles).difference(too_small):
                    usage[name].update({key: share.compute_usage(key, 1) for key in share.usage})
        return usage

    def _count_node_slots(self, pool: Pool, key: str, size: int) -> int | None:
        """Return how many pods of a size one node holds beside its DaemonSets, if that is known."""
        allocatable = pool.get_allocatable(key)
        if allocatable is None or not size:
            return None
        return max(allocatable - self._daemon_usage[pool.node.name][key], 0) // size

    def _get_slots(self, key: str) -> Mapping[int, Slots]:
        """Return, for each size of a request, the tightest slots that such a pod needs one of.

        A pod is also one of the pods of at least each smaller size.
        """
        if key in self._slots:
            return self._slots[key]
        counts = Counter[int]()
        for share in cast("Sequence[PlacedShare]", self.demand.list_users(key)):
            size = share.compute_usage(key, 1)
            if size and not (share.is_daemon or share in self.oversized):
                counts[size] += share.count
        by_size: dict[int, Slots] = {}
        pods, tightest = counts.total(), None
        for size in sorted(counts):
            slots = 0
            for pool in self.pools.values():
                slots += pool.size * (self._count_node_slots(pool, key, size) or 0)
            if tightest is None or slots - pods < tightest.spare:
                tightest = Slots(pods, slots, to_node_key(key), size)
            by_size[size] = tightest
            pods -= counts[size]
        self._slots[key] = by_size
        return by_size

    def _count_own_slots(self, share: PlacedShare, keys: Iterable[str]) -> Slots:
        """Count the slots for one workload alone. Each profile may lack another resource first."""
        sizes = {key: share.compute_usage(key, 1) for key in keys}
        slots = 0
        for pool in map(self.pools.__getitem__, share.profiles):
            counts = (self._count_node_slots(pool, key, size) for key, size in sizes.items())
            known = [count for count in counts if count is not None]
            slots += pool.size * min(known, default=share.max_count + share.surge.pods)
        return Slots(share.count, slots, share=share)


def build_node_load(pools: Iterable[Pool], shares: Iterable[PlacedShare]) -> NodeLoad:
    """Return the load of those shares that need some pools."""
    by_name = {pool.node.name: pool for pool in pools}
    names, members = frozenset(by_name), []
    for share in shares:
        if not share.is_daemon:
            if share.profiles <= names:
                members.append(share)
        elif nodes := sum(by_name[name].size for name in share.profiles & names):
            members.append(replace(share, count=nodes, max_count=nodes))
    limits = {}
    for key in {CPU, MEMORY, PODS}.union(*(share.usage for share in members)):
        amounts = [pool.sum_allocatable(key) for pool in by_name.values()]
        if None not in amounts:
            limits[key] = quantity_from_nanos(sum(filter(None, amounts)), QuantityFormat.DECIMAL_SI)
    noun = "node profile" if len(names) == 1 else "node profiles"
    budget = Budget(f"{noun} {join_truncated(by_name)}", ResourceList(limits))
    return NodeLoad(budget, Demand(members), by_name, members)


def _may_preempt(pod: Pod, other: Pod) -> bool:
    """A PriorityClass that is not in Git may be above every other class."""
    if pod.priority is None and pod.preemption_policy != NEVER:
        return other.priority_class_name != pod.priority_class_name
    return can_preempt(pod, other)


def _is_confined(share: PlacedShare, sets: Iterable[frozenset[str]]) -> bool:
    return not share.is_daemon and any(share.profiles <= profiles for profiles in sets)


@dataclass(frozen=True, eq=False)
class ClusterLoads:
    """The loads on the nodes of one cluster."""

    loads: Mapping[frozenset[str], NodeLoad]
    """By their profiles, the smallest sets first. Each profile has a bound."""
    demand: Demand = Demand()  # noqa: RUF009
    """All pods, including those that can use a pool of unknown size."""

    def find_load(self, profiles: frozenset[str]) -> NodeLoad:
        """Return the load on any profiles that have a bound, even if no pod uses just those."""
        if profiles in self.loads:
            return self.loads[profiles]
        parts = (i for names, i in self.loads.items() if len(names) == 1 and names <= profiles)
        return build_node_load(chain(*(part.pools.values() for part in parts)), self.shares)

    @property
    def shares(self) -> Sequence[PlacedShare]:
        """The shares of `demand`."""
        return cast("Sequence[PlacedShare]", self.demand.shares)

    @property
    def pools(self) -> Mapping[str, Pool]:
        """The pools by the name of their profile."""
        return {name: pool for load in self.loads.values() for name, pool in load.pools.items()}

    @cached_property
    def excesses(self) -> Mapping[frozenset[str], NodeLoad]:
        """The exceeded loads. A set is left out if only the pods of an exceeded part exceed it."""
        found: dict[frozenset[str], NodeLoad] = {}
        for profiles, load in self.loads.items():
            if not load.is_exceeded:
                continue
            parts = [part for part in found if part < profiles]
            others = (share for share in load.shares if not _is_confined(share, parts))
            if not parts or load.with_shares(others).is_exceeded:
                found[profiles] = load
        return found

    @cached_property
    def stalled_updates(self) -> Sequence[tuple[NodeLoad, BlockedPods]]:
        """Each workload that cannot be updated, with the smallest set that shows it."""
        found: dict[object, tuple[NodeLoad, BlockedPods]] = {}
        for load in self.fixed_loads:
            for blocked in load.find_stalled_updates():
                found.setdefault(blocked.share.identity, (load, blocked))
        return list(found.values())

    @cached_property
    def capped_autoscalers(self) -> Sequence[tuple[NodeLoad, BlockedPods]]:
        """Each workload that cannot reach its maximum, with the set that allows the fewest pods."""
        found = [(load, i) for load in self.fixed_loads for i in load.find_capped_autoscalers()]
        by_share = group_by(found, lambda pair: pair[1].share.identity)
        return [min(pairs, key=lambda pair: pair[1].spare) for pairs in by_share.values()]

    @cached_property
    def fixed_loads(self) -> Sequence[NodeLoad]:
        """The sets that cannot grow. Where the replicas do not fit, only that matters."""
        full = frozenset[str]().union(*self.excesses)
        loads = self.loads.values()
        return [load for load in loads if load.has_maximum and full.isdisjoint(load.profiles)]


@cache_for_run(maxsize=8)
def compute_node_loads(whole: EvaluatedCluster) -> ClusterLoads:
    """Return the load on each profile with a bound, and on each set of them that pods can use."""
    pools = {i.node.name: Pool(i, i.node.bound) for i in whole.kubelets if i.node.bound}
    if not pools or find_obstacle(whole):
        return ClusterLoads({})
    return build_cluster_loads(pools, count_node_demand(whole))


def build_cluster_loads(
    pools: Mapping[str, Pool], demand: Demand, further_sets: Iterable[frozenset[str]] = ()
) -> ClusterLoads:
    """Return the loads of a demand on the sets of pools that its pods use, and on further ones."""
    shares = cast("Sequence[PlacedShare]", demand.shares)
    daemons = [share for share in shares if share.is_daemon]
    by_set = group_by((i for i in shares if not i.is_daemon), attrgetter("profiles"))
    fixed = {name for name, pool in pools.items() if pool.node.has_maximum}
    stated = {name for name, pool in pools.items() if pool.node.max_count}  # Only these can block.
    sets = {frozenset([name]) for name in pools}.union(further_sets)
    for names in (set(pools), fixed, stated):
        eligible = [profiles for profiles in by_set if profiles <= names]
        sets.update(eligible, _unite_overlapping(eligible))

    positions = {name: position for position, name in enumerate(pools)}
    ordered = (sorted(profiles, key=positions.__getitem__) for profiles in sets)
    loads = {}
    for listed in sorted(ordered, key=lambda names: (len(names), [*map(positions.get, names)])):
        profiles = frozenset(listed)
        members = chain(*(group for own, group in by_set.items() if own <= profiles), daemons)
        loads[profiles] = build_node_load(map(pools.__getitem__, listed), members)
    return ClusterLoads(loads, demand)


def _unite_overlapping(sets: Iterable[frozenset[str]]) -> list[frozenset[str]]:
    """Return the union of each group of sets that overlap, directly or through other sets."""
    unions: list[frozenset[str]] = []
    for profiles in sets:
        united = profiles.union(*(union for union in unions if not union.isdisjoint(profiles)))
        unions = [*(union for union in unions if union.isdisjoint(profiles)), united]
    return unions


def choose_scarcest_key(load: NodeLoad) -> NodeKey:
    """Return the key whose sum is exceeded most. A resource goes before an exclusive key.

    A certain capacity goes before an assumed one, because only the former can block a change.
    """
    scarcest = max(
        load.shortfalls,
        key=lambda item: (
            load.is_stated(item.key),
            not to_node_key(item.key).kind.is_exclusive,
            Fraction(item.needed, item.limit.nanos or 1),
        ),
    )
    return to_node_key(scarcest.key)
