"""The written objects that a ResourceQuota counts, such as Services and ConfigMaps.

Each name counts once, however many files define it. What controllers create is not counted, such
as the Secret of a Helm release or the ReplicaSets of a Deployment.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import cached_property
from operator import attrgetter

from qoslint.analysis.budgets.loads import (
    Demand,
    ObjectShare,
    Omission,
    Uncertainty,
    Unknown,
    find_lower_bound,
    iter_copy_uncertainties,
)
from qoslint.analysis.budgets.namesakes import find_optional_names, find_repeated_names
from qoslint.analysis.budgets.reach import QuotaReach, is_in_namespace_of
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.assembly.applied import is_applied, is_sample
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.manifests.objects import KubeObject, TargetKey
from qoslint.cluster.manifests.placeholders import find_placeholders
from qoslint.cluster.manifests.workloads import is_hook_object
from qoslint.core.fields import get_field, get_str
from qoslint.core.grouping import group_by
from qoslint.k8s.admission.object_counts import SERVICE_KIND, compute_object_usage


class WrittenObjects:
    """The objects of one kind in one namespace."""

    def __init__(
        self,
        objects: Sequence[KubeObject],
        workloads: Sequence[EvaluatedWorkload],
        cluster: Cluster,
    ) -> None:
        """Index the objects. `workloads` are those of the namespace."""
        self._objects, self._workloads, self._cluster = objects, workloads, cluster
        self.reach = QuotaReach(objects, lambda obj: obj, cluster)

    def count(self, quota: KubeObject) -> Demand:
        """Return the demand on a quota without scopes. A quota with any scope counts no object."""
        cluster, shares, uncertainties = self._cluster, [], set[Uncertainty]()
        reached = (obj for obj in self.reach.list_users(quota) if self._comes_with(obj, quota))
        named = (obj for obj in reached if get_str(obj.metadata, "name"))
        lasting = [obj for obj in named if not is_hook_object(obj)]
        doubtful = self._optional_names | find_repeated_names(lasting)
        for name, definitions in group_by(lasting, attrgetter("name")).items():
            copies = [
                _build_share(obj, cluster)
                for obj in definitions
                if is_applied(obj, cluster.inventory)
                and is_in_namespace_of(quota, obj, cluster)
                and not is_sample(obj)
            ]
            shown = f"{definitions[0].kind} {name}"
            if not copies or name in doubtful:
                uncertainties.add(Uncertainty(name, shown, Omission.OBJECTS, Unknown.SHARE))
                continue
            shares.append(find_lower_bound(copies, copies[0].usage))
            uncertainties.update(iter_copy_uncertainties(copies, copies[0].usage, Omission.OBJECTS))
            if any(map(_has_unknown_usage, definitions)):
                uncertainties.add(Uncertainty(name, shown, Omission.OBJECTS, Unknown.SIZE))
        return Demand(shares, frozenset(uncertainties))

    def _comes_with(self, obj: KubeObject, quota: KubeObject) -> bool:
        return is_with_users(obj, quota, self._workload_targets, self._cluster)

    @cached_property
    def _workload_targets(self) -> set[tuple[TargetKey, str]]:
        return list_targets(self._workloads)

    @cached_property
    def _optional_names(self) -> set[str]:
        return find_optional_names(self._objects, self._workloads)


def _build_share(obj: KubeObject, cluster: Cluster) -> ObjectShare:
    return ObjectShare(
        object=obj,
        identity=obj.name,
        name=f"{obj.kind} {obj.name}",
        label=f"{obj.kind} {cluster.qualified_name(obj)}",
        usage=compute_object_usage((obj.group, obj.kind), obj.data),
        ref=obj.field_ref(("metadata", "name")),
    )


def _has_unknown_usage(obj: KubeObject) -> bool:
    if (obj.group, obj.kind) != SERVICE_KIND:
        return False
    fields = [get_field(obj.data, "spec", key) for key in ("type", "allocateLoadBalancerNodePorts")]
    has_ports = isinstance(get_field(obj.data, "spec", "ports"), list | None)
    return not has_ports or any(find_placeholders(fields))


def list_targets(workloads: Iterable[EvaluatedWorkload]) -> set[tuple[TargetKey, str]]:
    """Return the target and the variant of each workload."""
    return {(item.workload.object.target, item.workload.object.variant) for item in workloads}


def is_with_users(
    obj: KubeObject, quota: KubeObject, targets: set[tuple[TargetKey, str]], cluster: Cluster
) -> bool:
    """Return whether an object is the cluster's own, or comes with the quota or with `targets`."""
    place = obj.target, obj.variant
    return cluster.contains(obj.route) or place in targets or place == (quota.target, quota.variant)
