"""The loads on the ResourceQuotas of a cluster.

No key of a quota counts two kinds of object, so a quota is one budget for each kind that it limits:

    requests.memory, pods           the pods
    requests.storage                the volume claims
    services, services.nodeports    the Services
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache, cached_property, partial
from operator import attrgetter
from typing import TYPE_CHECKING

from qoslint.analysis.budgets.loads import Budget, Demand, Load, Omission, PodShare
from qoslint.analysis.budgets.pods import (
    PodUsers,
    build_pod_shares,
    count_pod_demand,
    is_counted,
    is_counted_job,
)
from qoslint.analysis.budgets.reach import QuotaReach, has_known_namespace, is_in_namespace_of
from qoslint.analysis.budgets.recorded import RecordedUsers, add_recorded_objects, add_recorded_pods
from qoslint.analysis.smallest_pods import shrink_cluster
from qoslint.cluster.admission.cluster_evaluation import (
    EvaluatedCluster,
    EvaluatedNamespace,
    include_context,
)
from qoslint.cluster.admission.definitions import filter_uniquely_defined
from qoslint.cluster.admission.effective_pod import EffectivePod, EvaluatedWorkload
from qoslint.cluster.admission.pod_counts import count_cluster_pods
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.manifests.records import RecordedWorkload
from qoslint.core.grouping import group_by
from qoslint.k8s.admission.object_counts import POD_KIND, GroupKind, find_counted_kind
from qoslint.k8s.admission.resource_quotas import (
    ResourceQuota,
    compute_quota_usage,
    quota_matches_pod,
)
from qoslint.k8s.admission.volume_claims import CLAIM_KIND
from qoslint.k8s.api.pod import ResourceList
from qoslint.k8s.api.qos import QOSClass, compute_pod_qos

if TYPE_CHECKING:
    from qoslint.analysis.budgets.claims import NamespaceClaims
    from qoslint.analysis.budgets.objects import WrittenObjects

_MAX_POSSIBLE_QUOTAS = 16
"""A collection of examples can have hundreds of quotas for one namespace."""


@dataclass(frozen=True, eq=False)
class QuotaLoad(Load):
    """The keys of a ResourceQuota that count one kind of object, and the demand on them."""

    object: KubeObject
    kind: GroupKind
    count_total: Callable[[], Demand | None] = lambda: None
    """The demand with what a snapshot records, if it has records for these keys."""
    has_records: bool = False
    """Whether `demand` is that total."""

    @cached_property
    def total(self) -> QuotaLoad | None:
        """The load of that demand."""
        demand = self.count_total()
        return None if demand is None else replace(self, demand=demand, has_records=True)

    @property
    def sources(self) -> tuple[KubeObject, ...]:
        """The quota."""
        return (self.object,)


def index_quotas(evaluated: EvaluatedCluster) -> dict[str, dict[KubeObject, ResourceQuota]]:
    """Return the quotas of each namespace that has any."""
    scopes = dict.fromkeys(evaluated.cluster.iter_certain_scopes())
    # In a change, a quota that applied at the base revision still applies to its pods.
    for evaluation, workloads in evaluated.evaluations:
        scopes[workloads[0].namespace, evaluation.effective.namespace_scope] = None
    quotas: dict[str, dict[KubeObject, ResourceQuota]] = {}
    for namespace, scope in scopes:
        if scope.quotas:
            by_object = quotas.setdefault(namespace, {})
            by_object.update(zip(scope.quotas, scope.scope.quotas, strict=True))
    return quotas


def iter_checked_loads(evaluated: EvaluatedCluster) -> Iterator[QuotaLoad]:
    """Yield the loads on each quota that is checked, or may count something that is."""
    used = {item.namespace for item in evaluated.workloads}
    checked = set(evaluated.cluster.objects)
    for namespace, quotas in index_quotas(evaluated).items():
        kinds = (find_counted_kind(key) for quota in quotas.values() for key in quota.hard)
        if not checked.isdisjoint(quotas) or not set(kinds) <= {POD_KIND, None}:
            used.add(namespace)
    return iter_quota_loads(evaluated, used)


def iter_quota_loads(evaluated: EvaluatedCluster, names: Iterable[str]) -> Iterator[QuotaLoad]:
    """Yield the loads on the quotas of some namespaces. The context counts toward them too."""
    quotas = index_quotas(evaluated)
    namespaces = frozenset(names).intersection(quotas)
    if not namespaces:
        return
    users = _ClusterUsers(include_context(evaluated, namespaces))
    for name in sorted(namespaces):
        counter = _NamespaceCounter(name, users)
        for obj, quota in quotas[name].items():
            label = f"ResourceQuota {evaluated.cluster.qualified_name(obj)}"
            for kind, keys in group_by(quota.hard, find_counted_kind).items():
                if kind is not None:
                    limits = ResourceList((key, quota.hard[key]) for key in keys)
                    demand = counter.count(obj, quota, kind, frozenset(keys))
                    count_total = partial(counter.count_total, obj, quota, kind, demand)
                    yield QuotaLoad(Budget(label, limits), demand, obj, kind, count_total)


class _ClusterUsers:
    """The workloads and objects of a cluster, by namespace. Each workload has its smallest pod."""

    def __init__(self, evaluated: EvaluatedCluster) -> None:
        self.evaluated = shrink_cluster(evaluated)
        self.shrunk = set(self.evaluated.workloads).difference(evaluated.workloads)
        self.workloads = group_by(self.evaluated.workloads, attrgetter("namespace"))
        self.group_objects = cache(self._group_objects)

    @cached_property
    def shares(self) -> Mapping[EvaluatedWorkload, PodShare]:
        return build_pod_shares(self.evaluated, compute_quota_usage)

    @cached_property
    def classes(self) -> Mapping[EvaluatedWorkload, QOSClass]:
        """The class of each admitted pod, without what an operator may add to it."""
        return {item: pod.qos for item, pod in self.evaluated.index_evaluations().items()}

    @cached_property
    def records(self) -> Mapping[str, Sequence[RecordedWorkload]]:
        records = self.evaluated.cluster.snapshot.records
        return group_by(records.workloads if records else (), attrgetter("key.namespace"))

    def _group_objects(self, kind: GroupKind) -> Mapping[str, Sequence[KubeObject]]:
        cluster = self.evaluated.cluster
        return group_by(cluster.list_present(kind), cluster.resolve_namespace)


class _NamespaceCounter:
    """The demands in one namespace. The quotas that count the same users share one demand."""

    def __init__(self, name: str, users: _ClusterUsers) -> None:
        self._name, self._users, self._cluster = name, users, users.evaluated.cluster
        self._workloads = users.workloads.get(name, [])
        self._demands: dict[Hashable, Demand] = {}
        self._totals: dict[Demand, Demand] = {}
        self._get_objects = cache(self._index_objects)

    def count(
        self, obj: KubeObject, quota: ResourceQuota, kind: GroupKind, keys: frozenset[str]
    ) -> Demand:
        scopes = frozenset(quota.iter_requirements())
        count: Callable[[], Demand]
        if kind == POD_KIND:
            terms: Hashable = keys, self._pods.identify_users(obj)
            count = partial(self._count_pods, obj, quota, keys)
        elif kind == CLAIM_KIND:
            terms = self._claims.identify_demand(obj, quota)
            count = partial(self._claims.count, obj, quota)
        elif scopes:  # `generic.MatchesNoScopeFunc`
            return Demand()
        else:
            terms = self._get_objects(kind).reach.identify_users(obj)
            count = partial(self._get_objects(kind).count, obj)
        identity = kind, scopes, terms
        if identity not in self._demands:
            self._demands[identity] = count()
        return self._demands[identity]

    def count_total(
        self, obj: KubeObject, quota: ResourceQuota, kind: GroupKind, demand: Demand
    ) -> Demand | None:
        records = self._cluster.snapshot.records
        if records is None or not has_known_namespace(obj, self._cluster):
            return None
        if kind == POD_KIND:
            if not records.has_pods_of(self._name):
                return None
            if demand not in self._totals:
                self._totals[demand] = self._add_recorded_pods(obj, quota, demand)
            return self._totals[demand]
        recorded = records.used.get((self._name, obj.name), ResourceList())
        used = ResourceList(item for item in recorded.items() if find_counted_kind(item[0]) == kind)
        if not used:
            return None
        base = self._base_demands.get((obj.name, kind), demand)
        return add_recorded_objects(demand, base, used, records)

    def _add_recorded_pods(self, obj: KubeObject, quota: ResourceQuota, demand: Demand) -> Demand:
        features = self._cluster.features

        def measure(record: RecordedWorkload) -> ResourceList | None:
            if quota_matches_pod(quota, record.pod, compute_pod_qos(record.pod, features)):
                return compute_quota_usage(record.pod, features)
            return None

        def is_free(item: EvaluatedWorkload) -> bool:
            return _find_share(obj, quota, self._users, item) is None

        records = self._users.records.get(self._name, ())
        users = RecordedUsers(records, self._workloads, measure, is_free)
        return add_recorded_pods(demand, users, self._cluster)

    @cached_property
    def _base_demands(self) -> Mapping[tuple[str, GroupKind], Demand]:
        base = self._users.evaluated.base
        loads = iter_quota_loads(base, [self._name]) if base else ()
        return {(load.object.name, load.kind): load.demand for load in loads}

    def _count_pods(self, obj: KubeObject, quota: ResourceQuota, keys: Collection[str]) -> Demand:
        find_share = partial(_find_share, obj, quota, self._users)
        users = PodUsers(self._pods.list_users(obj), find_share, self._users.shrunk)
        return count_pod_demand(users, keys, self._users.evaluated)

    @cached_property
    def _pods(self) -> QuotaReach[EvaluatedWorkload]:
        return QuotaReach(self._workloads, attrgetter("workload.object"), self._cluster)

    @cached_property
    def _claims(self) -> NamespaceClaims:
        from qoslint.analysis.budgets.claims import NamespaceClaims

        claims = self._users.group_objects(CLAIM_KIND).get(self._name, ())
        return NamespaceClaims(claims, self._workloads, self._cluster)

    def _index_objects(self, kind: GroupKind) -> WrittenObjects:
        from qoslint.analysis.budgets.objects import WrittenObjects

        objects = self._users.group_objects(kind).get(self._name, ())
        return WrittenObjects(objects, self._workloads, self._cluster)


def _find_share(
    obj: KubeObject, quota: ResourceQuota, users: _ClusterUsers, evaluated: EvaluatedWorkload
) -> PodShare | Omission | None:
    """Return the share of a workload in a quota; see `PodUsers.find_share`."""
    effective, share = evaluated.effective, users.shares.get(evaluated)
    qos = users.classes.get(evaluated, evaluated.qos)
    if effective and qos and not quota_matches_pod(quota, effective.pod, qos):
        return None
    if not is_in_namespace_of(obj, evaluated.workload.object, users.evaluated.cluster):
        return Omission.POSSIBLE
    return share or (Omission.REJECTED if evaluated.admitted is False else Omission.UNKNOWN)


def iter_possible_loads(evaluated: EvaluatedCluster) -> Iterator[QuotaLoad]:
    """Yield the load that the replicas would put on each quota that only may apply to them."""
    namespaces = {i.namespace for i in evaluated.workloads if _list_possible(i, evaluated)}
    if not namespaces:
        return
    users = _ClusterUsers(include_context(evaluated, frozenset(namespaces)))
    loads: dict[tuple[str, KubeObject], tuple[ResourceQuota, list[PodShare]]] = {}
    for item in filter_uniquely_defined(filter(is_counted, users.evaluated.workloads)):
        for obj in _list_possible(item, evaluated):
            scope = evaluated.cluster.get_object_scope(item.workload.object, obj)
            quota = dict(zip(scope.quotas, scope.scope.quotas, strict=True)).get(obj)
            if quota and isinstance(share := _find_share(obj, quota, users, item), PodShare):
                loads.setdefault((item.namespace, obj), (quota, []))[1].append(share)
    for (_, obj), (quota, shares) in loads.items():
        budget = Budget(f"ResourceQuota {obj.namespace}/{obj.name}", quota.hard)
        yield QuotaLoad(budget, Demand(shares), obj, POD_KIND)


def _list_possible(item: EvaluatedWorkload, evaluated: EvaluatedCluster) -> list[KubeObject]:
    cluster = evaluated.cluster
    possible = cluster.find_reach(item.workload.object).possible
    quotas = [obj for obj in possible if obj.kind == "ResourceQuota" and obj.namespace]
    if cluster.variant == "":  # The quota of a variant already counts these workloads.
        quotas = [obj for obj in quotas if cluster.contains(obj.route)]
    return quotas[:_MAX_POSSIBLE_QUOTAS]


def count_running_pods(namespace: EvaluatedNamespace) -> Iterator[tuple[EffectivePod, int]]:
    """Yield the pod of each workload and Job that a quota would count, with its minimum number."""
    cluster = namespace.cluster
    running = (item for item in namespace.workloads if is_counted(item) or is_counted_job(item))
    placed = (
        item for item in running if has_known_namespace(item.workload.object, cluster.cluster)
    )
    for evaluated in filter_uniquely_defined(placed):
        effective = evaluated.effective
        if effective is not None and effective.admitted is not False:
            yield effective, count_cluster_pods(evaluated, cluster.kubelets).minimum
