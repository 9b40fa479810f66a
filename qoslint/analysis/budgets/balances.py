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
from typing import NamedTuple, TypeAlias

from qoslint.analysis.budgets.claims import ClaimOmission, name_claim_omission
from qoslint.analysis.budgets.loads import Demand, Need, Omission, Origin, Share
from qoslint.analysis.budgets.pods import name_workload
from qoslint.analysis.budgets.quotas import QuotaLoad, index_quotas, iter_quota_loads
from qoslint.analysis.budgets.reach import QuotaReach
from qoslint.analysis.budgets.recorded import merge_users
from qoslint.analysis.budgets.room import (
    Activity,
    Balance,
    BlockedActivity,
    BudgetId,
    KeyBalance,
    iter_blocked_activities,
)
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster, include_context
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import Basis, FieldRef
from qoslint.core.results.gaps import GapCause
from qoslint.core.span import FieldPath
from qoslint.discovery.targets import TargetStatus
from qoslint.k8s.admission.object_counts import POD_KIND, GroupKind, find_counted_kind
from qoslint.k8s.admission.resource_quotas import RESOURCE_QUOTA_KIND
from qoslint.k8s.admission.volume_claims import CLAIM_KIND
from qoslint.k8s.api.pod import ResourceList

_MAX_LIMIT = 10**100
"""A higher limit refuses nothing, and its figures can have more digits than a quantity may."""
_NO_DEMAND = Demand()
_Demands: TypeAlias = tuple[tuple[GroupKind, Demand], ...]


class Neighbors(NamedTuple):
    """What a quota's namespace has, besides the shares that are counted."""

    has_workloads: bool
    """Whether the quota reaches any workload. If not, its users may be in another repository."""
    possible: frozenset[str]
    """The workloads to which the quota only may apply."""
    unrendered: frozenset[str]
    """The targets that did not render, and may have users."""


@dataclass(frozen=True, eq=False)
class QuotaUse:
    """What some quotas count. Quotas with the same users share one instance."""

    demands: Mapping[GroupKind, Demand]
    neighbors: Neighbors
    totals: Mapping[GroupKind | None, Demand]
    """The demands with what a snapshot records, for the kinds that it has records of."""

    def find_total(self, key: str) -> Demand | None:
        """Return the demand with the records, if there are any for a key."""
        kind = find_counted_kind(key)
        total = self.totals.get(kind)
        if total is None or kind == POD_KIND:
            return total
        # The recorded quota may not have had this key.
        return total if any(i.origin is Origin.SNAPSHOT for i in total.list_users(key)) else None

    def list_all_users(self, keys: Sequence[str]) -> list[Share]:
        """Like `list_users` for keys of one kind, but with the records."""
        total = self.totals.get(find_counted_kind(keys[0])) if keys else None
        if total is None:
            return self.list_users(keys)
        users = [share for share in total.shares if any(key in share.usage for key in keys)]
        return merge_users(self.list_users(keys), users)

    def get_demand(self, kind: GroupKind | None) -> Demand:
        """Return the demand of one kind of object, which is empty if no key counts that kind."""
        return self.demands.get(kind, _NO_DEMAND) if kind else _NO_DEMAND

    def find_need(self, key: str) -> Need | None:
        """Return the total for a key, or None if a total of 0 would wrongly read as free room."""
        kind = find_counted_kind(key)
        demand = self.get_demand(kind)
        need = demand.get_need(key)
        return need if need.minimum or kind in self._complete_kinds else None

    def list_users(self, keys: Iterable[str]) -> list[Share]:
        """Return the shares that state a usage of any of the keys."""
        users = (self.get_demand(find_counted_kind(key)).list_users(key) for key in keys)
        return list(dict.fromkeys(chain.from_iterable(users)))

    @cached_property
    def _complete_kinds(self) -> set[GroupKind]:
        """The kinds of which nothing is left out that could use a further key."""
        if self.neighbors.possible or self.neighbors.unrendered:
            return set()
        kinds = set()
        for kind, demand in self.demands.items():
            # Further nodes only multiply what a DaemonSet's counted pod uses.
            is_whole = all(item.omission is Omission.NODES for item in demand.uncertainties)
            if is_whole and (demand.shares or self.neighbors.has_workloads):
                kinds.add(kind)
        return kinds

    @cached_property
    def jobs(self) -> list[Share]:
        """The pods that finish, and the hooks."""
        pods = self.get_demand(POD_KIND)
        return list(dict.fromkeys((*pods.finishing, *pods.recurring)))

    @cached_property
    def active_names(self) -> set[str]:
        """The names of what is counted, and of the Jobs, CronJobs and hooks that run beside it."""
        names = set()
        for demand in self.demands.values():
            names |= {share.name for share in (*demand.shares, *demand.jobs, *demand.recurring)}
        return names

    @cached_property
    def objects(self) -> set[KubeObject]:
        """The workloads, claims and other objects that are counted."""
        return {share.object for demand in self.demands.values() for share in demand.shares}

    @cached_property
    def omissions(self) -> dict[str, list[str]]:
        """The names of the workloads, objects and sources for each `Omission`."""
        names: dict[str, set[str]] = defaultdict(set)
        for kind, demand in self.demands.items():
            for item in demand.uncertainties:
                why = name_claim_omission(item) if kind == CLAIM_KIND else item.omission
                names[why].add(item.name)
        names[Omission.POSSIBLE] |= self.neighbors.possible
        names[Omission.UNRENDERED] |= self.neighbors.unrendered
        return {why: sorted(names[why]) for why in (*Omission, *ClaimOmission) if names[why]}


@dataclass(frozen=True, eq=False)
class QuotaBalance(Balance):
    """A quota in one cluster."""

    object: KubeObject
    hard: ResourceList
    loads: Sequence[QuotaLoad]
    use: QuotaUse

    @property
    def label(self) -> str:
        """The display name, such as `ResourceQuota shop/budget`."""
        return f"ResourceQuota {self.cluster.qualified_name(self.object)}"

    @property
    def identity(self) -> BudgetId:
        """Its name, and the chart, overlay or directory that defines it."""
        return BudgetId(self.label, self.object.target)

    @property
    def ref(self) -> FieldRef:
        """The field that a report points at."""
        return self.object.field_ref(("metadata", "name"))

    def find_load(self, kind: GroupKind | None) -> QuotaLoad | None:
        """Return the load of one kind of object, if a key counts that kind."""
        return next((load for load in self.loads if load.kind == kind), None)

    def get_demand(self, key: str) -> Demand:
        """Return the demand of the kind of object that a key counts."""
        return self.use.get_demand(find_counted_kind(key))

    def list_keys(self, kind: GroupKind) -> list[str]:
        """Return the keys that count one kind of object."""
        return [key for key in self.hard if find_counted_kind(key) == kind]

    @cached_property
    def keys(self) -> Mapping[str, KeyBalance]:
        """The limit and the need of each key."""
        balances = {}
        for key in self.hard:
            balances[key] = KeyBalance(key, self.hard[key], self.use.find_need(key))
            if total := self.use.find_total(key):
                balances[key] = balances[key].with_total(self.get_demand(key), total)
        return balances

    @property
    def omissions(self) -> Mapping[str, list[str]]:
        """The names of the workloads, objects and sources for each `Omission`."""
        records = self.cluster.snapshot.records
        lacks_pods = self.find_load(POD_KIND) and POD_KIND not in self.use.totals
        if records and records.namespaces and lacks_pods:
            return {**self.use.omissions, Omission.UNRECORDED: list(records.namespaces)}
        return self.use.omissions

    def has_tried(self, activity: BlockedActivity) -> bool:
        """Return whether its workload exists. Nothing is tried where the replicas do not fit."""
        full = {find_counted_kind(key) for key, item in self.keys.items() if item.is_exceeded}
        is_present = activity.share.name in self.use.active_names
        return is_present and find_counted_kind(activity.key) not in full

    @cached_property
    def blocked(self) -> Sequence[BlockedActivity]:
        """The rollouts, Jobs, CronJobs and hooks for which QOS803 finds no room."""
        blocked = [item for load in self.loads for item in iter_blocked_activities(load)]
        known = {(item.activity, item.share.name) for item in blocked}
        for total in (load.total for load in self.loads if load.total and not load.shortfalls):
            for item in iter_blocked_activities(total):
                if (item.activity, item.share.name) not in known:
                    blocked.append(item._replace(basis=Basis.RECORDS))
        return blocked

    @cached_property
    def blocked_jobs(self) -> Mapping[Share, str]:
        """For each of `QuotaUse.jobs` that has no room, a key that lacks it."""
        runs = (item for item in self.blocked if item.activity is Activity.RUN)
        # The share of a Job with several definitions can be a lower bound, and so another record.
        keys = {(item.share.object, item.share.name): item.key for item in runs}
        if not keys:
            return {}
        found = {share: keys.get((share.object, share.name)) for share in self.use.jobs}
        return {share: key for share, key in found.items() if key}

    @property
    def is_idle(self) -> bool:
        """Whether nothing uses it, as in an environment that merely inherits a shared quota."""
        return self.cluster.variant is not None and not (self.known_keys or self.use.omissions)


class UnreadableQuota(NamedTuple):
    """A quota that has no balance, because it is invalid or has a placeholder."""

    cluster: Cluster
    object: KubeObject
    fields: tuple[FieldPath, ...]
    """The fields that are the reason."""
    has_placeholder: bool

    @property
    def label(self) -> str:
        """The display name, such as `ResourceQuota shop/budget`."""
        return f"ResourceQuota {self.cluster.qualified_name(self.object)}"

    @property
    def ref(self) -> FieldRef:
        """The field that a report points at."""
        return self.object.field_ref(self.fields[0])


def iter_unreadable_quotas(cluster: Cluster) -> Iterator[UnreadableQuota]:
    """Yield the quotas of a cluster that `iter_balances` cannot."""
    for item in cluster.find_invalid_objects():
        if item.object.kind == RESOURCE_QUOTA_KIND:
            fields = tuple(dict.fromkeys(error.path for error in item.errors))
            yield UnreadableQuota(cluster, item.object, fields, item.unresolved)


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
    def get_use(demands: _Demands, neighbors: Neighbors, totals: _Demands) -> QuotaUse:
        return QuotaUse(dict(demands), neighbors, dict(totals))

    for namespace in sorted(namespaces):
        for obj, quota in quotas[namespace].items():
            own_loads = loads.get(obj, [])
            has_workloads, users = possible.find_users(obj, namespace)
            lost = frozenset(i.name for i in failed if _may_lack_users(i, obj, cluster))
            neighbors = Neighbors(has_workloads, users if own_loads else frozenset(), lost)
            demands = tuple((load.kind, load.demand) for load in own_loads)
            totals = tuple((load.kind, load.total.demand) for load in own_loads if load.total)
            use = get_use(demands, neighbors, totals)
            hard = ResourceList(item for item in quota.hard.items() if item[1].nanos < _MAX_LIMIT)
            yield QuotaBalance(cluster, obj, hard, own_loads, use)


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

    def find_users(self, quota: KubeObject, namespace: str) -> tuple[bool, frozenset[str]]:
        """Return whether the quota certainly reaches a workload, and the names of the others."""
        reach = self._get_reach(namespace)
        identity = namespace, reach.identify_users(quota)
        if identity not in self._known:
            known = set(map(name_workload, reach.list_users(quota)))
            self._known[identity] = known, frozenset(self._iter_unlimited(namespace, known))
        known, unlimited = self._known[identity]
        return bool(known), unlimited | (self._get_possible(namespace).get(quota, set()) - known)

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
