"""How much of each ResourceQuota is needed, and what that minimum leaves out.

The needs are those for which QOS803 blocks a change. They have no Jobs, since finished pods are
free. This module adds what only the views ask for: the users that a quota may have besides.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache, cached_property
from itertools import chain
from operator import attrgetter

from qoslint.analysis.budgets.loads import Demand, Need, Omission
from qoslint.analysis.budgets.pods import name_workload
from qoslint.analysis.budgets.quotas import index_quotas, iter_quota_loads
from qoslint.analysis.budgets.reach import QuotaReach
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster, include_context
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.core.grouping import group_by
from qoslint.core.results.gaps import GapCause
from qoslint.discovery.targets import TargetStatus
from qoslint.k8s.admission.object_counts import POD_KIND, GroupKind, find_counted_kind
from qoslint.k8s.admission.volume_claims import CLAIM_KIND
from qoslint.k8s.api.pod import ResourceList

_MAX_LIMIT = 10**100
"""A higher limit refuses nothing, and its figures can have more digits than a quantity may."""


@dataclass(frozen=True, eq=False)
class QuotaUse:
    """What some quotas count. Quotas with the same users share one instance."""

    demands: Mapping[GroupKind, Demand]
    possible: frozenset[str]
    """The workloads to which the quotas only may apply."""
    unrendered: frozenset[str]
    """The targets that did not render, and may have users."""

    def get_demand(self, kind: GroupKind | None) -> Demand:
        """Return the demand of one kind of object, which is empty if no key counts that kind."""
        return self.demands.get(kind, Demand()) if kind else Demand()

    @cached_property
    def objects(self) -> set[KubeObject]:
        """The workloads, claims and other objects that are counted."""
        return {share.object for demand in self.demands.values() for share in demand.shares}

    @cached_property
    def omissions(self) -> dict[str, list[str]]:
        """The names of the workloads, objects and sources for each `Omission`."""
        names: dict[str, set[str]] = defaultdict(set)
        for item in chain.from_iterable(demand.uncertainties for demand in self.demands.values()):
            names[item.omission].add(item.name)
        names[Omission.POSSIBLE] |= self.possible
        names[Omission.UNRENDERED] |= self.unrendered
        return {why: sorted(names[why]) for why in Omission if names[why]}


@dataclass(frozen=True, eq=False)
class QuotaBalance:
    """A quota in one cluster."""

    cluster: Cluster
    object: KubeObject
    hard: ResourceList
    use: QuotaUse

    @property
    def label(self) -> str:
        """The display name, such as `ResourceQuota shop/budget`."""
        return f"ResourceQuota {self.cluster.qualified_name(self.object)}"

    def get_needs_by_user(self, key: str) -> Mapping[str, Need]:
        """Return the need of each workload or object for a key."""
        return self.use.get_demand(find_counted_kind(key)).get_needs_by_user(key)

    @cached_property
    def needs(self) -> Mapping[str, Need]:
        """The total for each key whose usage is known."""
        needs = {}
        for key in self.hard:
            demand = self.use.get_demand(find_counted_kind(key))
            # Otherwise, 0 would read as free room.
            if demand.get_need(key).minimum or (demand.shares and not self.use.omissions):
                needs[key] = demand.get_need(key)
        return needs

    @property
    def is_idle(self) -> bool:
        """Whether nothing uses it, as in an environment that merely inherits a shared quota."""
        return self.cluster.variant is not None and not (self.needs or self.use.omissions)


def iter_balances(
    evaluated: EvaluatedCluster, names: Iterable[str], clusters: Sequence[EvaluatedCluster] = ()
) -> Iterator[QuotaBalance]:
    """Yield the quotas of some namespaces. The pods of the other `clusters` may use them too."""
    cluster, quotas = evaluated.cluster, index_quotas(evaluated)
    namespaces = frozenset(names).intersection(quotas)
    if not namespaces:
        return
    loads = group_by(iter_quota_loads(evaluated, namespaces), attrgetter("object"))
    possible = _PossibleUsers(include_context(evaluated, namespaces), clusters)
    broken = cluster.inventory.targets_with_invalid_documents
    failed = [i for i in cluster.inventory.targets if i.reason or (i.name, i.route) in broken]

    @cache
    def get_use(
        demands: tuple[tuple[GroupKind, Demand], ...], users: frozenset[str], lost: frozenset[str]
    ) -> QuotaUse:
        return QuotaUse(dict(demands), users, lost)

    for namespace in sorted(namespaces):
        for obj, quota in quotas[namespace].items():
            demands = {load.kind: load.demand for load in loads.get(obj, ())}
            counts_workloads = POD_KIND in demands or CLAIM_KIND in demands
            users = possible.name_users(obj, namespace) if counts_workloads else frozenset()
            lost = frozenset(i.name for i in failed if _may_lack_users(i, obj, cluster))
            hard = ResourceList(item for item in quota.hard.items() if item[1].nanos < _MAX_LIMIT)
            yield QuotaBalance(cluster, obj, hard, get_use(tuple(demands.items()), users, lost))


def _may_lack_users(target: TargetStatus, quota: KubeObject, cluster: Cluster) -> bool:
    """Return whether a target that did not render may have objects in a quota's namespace."""
    if target.reason is GapCause.OTHER_REVISION or not cluster.contains(target.route):
        return False
    if target.namespace:
        return target.namespace == cluster.resolve_namespace(quota)
    if target.declared_by is not None:  # A deployer without a namespace can write to any.
        return not target.is_skipped
    is_scripted = cluster.variant is not None
    return target.name == quota.target.name or (is_scripted and quota.has_stated_namespace)


class _PossibleUsers:
    """The workloads of any cluster to which a quota of one cluster may apply."""

    def __init__(self, own: EvaluatedCluster, clusters: Sequence[EvaluatedCluster]) -> None:
        self._cluster = own.cluster
        self._own = group_by(own.workloads, attrgetter("namespace"))
        self._neighbors = {
            item.cluster: group_by(item.workloads, attrgetter("namespace")) for item in clusters
        }
        self._get_reach = cache(self._index_reach)
        self._get_possible = cache(self._index_possible)
        self._known: dict[Hashable, tuple[set[str], frozenset[str]]] = {}

    def name_users(self, quota: KubeObject, namespace: str) -> frozenset[str]:
        """Name those workloads, except the ones that the quota certainly reaches."""
        reach = self._get_reach(namespace)
        identity = namespace, reach.identify_users(quota)
        if identity not in self._known:
            known = set(map(name_workload, reach.list_users(quota)))
            self._known[identity] = known, frozenset(self._iter_unlimited(namespace, known))
        known, unlimited = self._known[identity]
        return unlimited | (self._get_possible(namespace).get(quota, set()) - known)

    def _index_reach(self, namespace: str) -> QuotaReach[EvaluatedWorkload]:
        workloads = self._own.get(namespace, ())
        return QuotaReach(workloads, attrgetter("workload.object"), self._cluster)

    def _index_possible(self, namespace: str) -> Mapping[KubeObject, set[str]]:
        names = defaultdict(set)
        for cluster, by_namespace in self._neighbors.items():
            for item in by_namespace.get(namespace, ()):
                for obj in cluster.find_reach(item.workload.object).possible:
                    names[obj].add(name_workload(item))
        return names

    def _iter_unlimited(self, namespace: str, known: set[str]) -> Iterator[str]:
        """Name the workloads without a quota in each environment that may be the quota's own.

        Environments are guessed from paths. Two without a common workload may really be one.
        """
        for cluster, by_namespace in self._neighbors.items():
            objects = {name_workload(i): i.workload.object for i in by_namespace.get(namespace, ())}
            if None not in (cluster.variant, self._cluster.variant) and known.isdisjoint(objects):
                for name, obj in objects.items():
                    if obj.has_stated_namespace and not cluster.get_object_scope(obj).quotas:
                        yield name
