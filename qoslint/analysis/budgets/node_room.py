"""What the nodes of a cluster have no room for, and the least that must be assumed to show it.

Take two nodes of a preset whose allocatable memory is between 3.7Gi and 4Gi:

    5 x 2Gi    Basis.PROOF      10Gi is more than 8Gi
    4 x 2Gi    Basis.MACHINE    8Gi is more than 7.4Gi, but the largest machines hold it
    3 x 2Gi    Basis.RECORDS    6Gi fits, but not beside another 2Gi that a snapshot records
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from operator import attrgetter
from typing import NamedTuple

from qoslint.analysis.budgets.node_shares import count_node_total
from qoslint.analysis.budgets.nodes import (
    BlockedPods,
    ClusterLoads,
    NodeLoad,
    build_cluster_loads,
    compute_node_loads,
)
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.core.results.findings import Basis
from qoslint.core.run_cache import cache_for_run


class Excess(NamedTuple):
    """Some nodes that do not hold their replicas."""

    basis: Basis
    load: NodeLoad


class Blockage(NamedTuple):
    """A workload whose further pods have no room on some nodes."""

    basis: Basis
    load: NodeLoad
    blocked: BlockedPods


@dataclass(frozen=True, eq=False)
class NodeRoom:
    """The loads on the nodes of one cluster, for each basis up to some last one."""

    by_basis: Mapping[Basis, ClusterLoads]
    """A basis that would give the same loads as the one before it is left out."""

    def get_loads(self, basis: Basis) -> ClusterLoads:
        """Return the loads for a basis, or for the last one."""
        return self.by_basis[max(known for known in self.by_basis if known <= basis)]

    @property
    def last(self) -> ClusterLoads:
        """The loads for the last basis."""
        return self.by_basis[max(self.by_basis)]

    @cached_property
    def excesses(self) -> Sequence[Excess]:
        """The exceeded loads, without those that overlap one that rests on less."""
        found: list[Excess] = []
        for basis, loads in self.by_basis.items():
            full = frozenset[str]().union(*(item.load.profiles for item in found))
            for profiles, load in loads.excesses.items():
                # A pool that can grow is normally almost full.
                may_grow = basis is Basis.RECORDS and not load.has_maximum
                if full.isdisjoint(profiles) and not may_grow:
                    found.append(Excess(basis, load))
        return found

    @cached_property
    def stalled_updates(self) -> Sequence[Blockage]:
        """Each workload that cannot be updated."""
        return list(self._iter_blockages(attrgetter("stalled_updates")))

    @cached_property
    def capped_autoscalers(self) -> Sequence[Blockage]:
        """Each workload that cannot reach its maximum."""
        return list(self._iter_blockages(attrgetter("capped_autoscalers")))

    def _iter_blockages(
        self, search: Callable[[ClusterLoads], Sequence[tuple[NodeLoad, BlockedPods]]]
    ) -> Iterator[Blockage]:
        known: set[Hashable] = set()
        full: set[str] = set()
        for basis, loads in self.by_basis.items():
            for load, blocked in search(loads):
                if blocked.share.identity not in known and full.isdisjoint(load.profiles):
                    known.add(blocked.share.identity)
                    yield Blockage(basis, load, blocked)
            full.update(*loads.excesses)


@cache_for_run(maxsize=16)
def compute_node_room(whole: EvaluatedCluster, last: Basis) -> NodeRoom:
    """Return the loads on a cluster's nodes for each basis up to `last`."""
    if last is Basis.PROOF:
        return NodeRoom({last: compute_node_loads(whole)})
    room = compute_node_room(whole, Basis(last - 1))
    if last is Basis.MACHINE:
        loads = _assume_smallest_machines(room.last)
    else:
        loads = _add_records(room.last, whole)
    return room if loads is None else NodeRoom({**room.by_basis, last: loads})


def _add_records(loads: ClusterLoads, whole: EvaluatedCluster) -> ClusterLoads | None:
    total = count_node_total(whole) if loads.loads else None
    return None if total is None else build_cluster_loads(loads.pools, total, loads.loads)


def _assume_smallest_machines(loads: ClusterLoads) -> ClusterLoads | None:
    if not any(pool.has_range for pool in loads.pools.values()):
        return None
    pools = {name: pool._replace(is_largest=False) for name, pool in loads.pools.items()}
    return build_cluster_loads(pools, loads.demand)
