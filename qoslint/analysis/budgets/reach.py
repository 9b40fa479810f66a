"""Which workloads and objects of a namespace each of its quotas counts.

Usually every quota reaches them all, so one sum serves any number of quotas. That differs only for
a quota that stays within its target, or whose namespace a script chooses.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Sequence
from itertools import chain
from typing import Generic, TypeVar

from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.manifests.objects import KubeObject, TargetKey
from qoslint.cluster.scopes import NamespaceScope
from qoslint.core.grouping import group_by

_User = TypeVar("_User")


class QuotaReach(Generic[_User]):
    """Some users of one namespace, by the quotas that admission applies to them."""

    def __init__(
        self, users: Sequence[_User], get_object: Callable[[_User], KubeObject], cluster: Cluster
    ) -> None:
        """Index the users."""
        self._users, self._cluster = users, cluster
        objects = list(map(get_object, users))
        self._positions = group_by(
            range(len(objects)), lambda position: cluster.get_object_scope(objects[position])
        )
        self._scopes: dict[KubeObject, list[NamespaceScope]] = defaultdict(list)
        for scope in self._positions:
            for quota in scope.quotas:
                self._scopes[quota].append(scope)
        self._bound_targets: set[TargetKey] = set()
        """The targets with a user that counts only toward a quota that comes with it."""
        for obj in objects:
            if not (has_known_namespace(obj, cluster) and cluster.contains(obj.route)):
                self._bound_targets.add(obj.target)

    def list_users(self, quota: KubeObject) -> list[_User]:
        """Return the users that a quota applies to, in their original order."""
        positions = chain.from_iterable(self._positions[i] for i in self._scopes.get(quota, ()))
        return [self._users[position] for position in sorted(positions)]

    def identify_users(self, quota: KubeObject) -> Hashable:
        """Return a value that is equal for two quotas only if both count the same users."""
        is_known = has_known_namespace(quota, self._cluster)
        is_bound = not is_known or quota.target in self._bound_targets
        place = (quota.target, quota.is_rendered and quota.route) if is_bound else None
        return tuple(self._scopes.get(quota, ())), is_known, place


def is_in_namespace_of(quota: KubeObject, obj: KubeObject, cluster: Cluster) -> bool:
    """Return whether an object is certain to be in the namespace of a quota."""
    if quota.is_rendered and (obj.target, obj.route) == (quota.target, quota.route):
        return True  # They are installed together, whatever the namespace is called.
    return has_known_namespace(quota, cluster) and has_known_namespace(obj, cluster)


def has_known_namespace(obj: KubeObject, cluster: Cluster) -> bool:
    """Return whether nothing can apply an object to another namespace than qoslint assumes."""
    is_named = obj.namespace is not None or cluster.is_namespace_known
    return is_named and not cluster.list_alternative_namespaces(obj)
