"""The LimitRanges, quotas and classes that apply, or may apply, to one workload.

In a cluster, all of those in the workload's namespace apply. In a variant, that is true of the
*shared* ones, while the *local* ones apply only in their target; see `standalone`.
"""

from __future__ import annotations

import posixpath
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from qoslint.cluster.manifests.objects import KubeObject, TargetKey
from qoslint.cluster.membership.members import ClusterMembers
from qoslint.cluster.membership.standalone import lacks_namespace
from qoslint.cluster.scopes import is_namespaced, is_scope_object
from qoslint.core.grouping import group_by
from qoslint.source.files.paths import iter_parents
from qoslint.source.files.worktree import STDIN


@dataclass(frozen=True, slots=True)
class Reach:
    """How the scope of a workload differs from the shared scope of its namespace."""

    added: tuple[KubeObject, ...] = ()
    removed: frozenset[KubeObject] = frozenset()
    possible: tuple[KubeObject, ...] = ()
    """The objects that are not applied, although nothing rules them out."""


class ScopeIndex:
    """The scope objects of a cluster or variant."""

    shared: Mapping[str, Sequence[KubeObject]]
    """By namespace. Cluster-scoped objects have the empty key."""
    local: Mapping[TargetKey, Sequence[KubeObject]]

    def __init__(
        self, members: ClusterMembers, generated: Iterable[KubeObject], default_namespace: str
    ) -> None:
        """Index the members, and the objects that policies have `generated`."""
        self._default_namespace = default_namespace
        self._is_variant = members.variant is not None
        items = (*members.supporting, *members.context)
        objects = [item.object for item in items if is_scope_object(item.object)]
        shared = [obj for obj in (*objects, *generated) if obj not in members.local]
        self.shared = self.group_by_namespace(shared)
        self._shared_by_name = {self._identify(obj): obj for obj in shared}
        self._shared_by_target = group_by(shared, lambda obj: obj.target)
        local = (obj for obj in objects if obj in members.local)
        self.local = group_by(local, lambda obj: obj.target)

        possible = [obj for obj in members.possible if is_scope_object(obj)]
        self._unaddressed = [obj for obj in possible if lacks_namespace(obj)]
        self._possible = self.group_by_namespace(
            obj for obj in possible if not lacks_namespace(obj)
        )
        self._definers: dict[tuple[str, ...], set[TargetKey]] = defaultdict(set)
        """For each workload, the targets with shared objects that define it."""
        if self._shared_by_target:
            for obj in members.neighbors:
                if obj.target in self._shared_by_target:
                    self._definers[self._identify(obj)].add(obj.target)
        self._reaches: dict[object, Reach] = {}

    def group_by_namespace(self, objects: Iterable[KubeObject]) -> dict[str, list[KubeObject]]:
        """Group scope objects by namespace. Cluster-scoped ones have the empty key."""
        return group_by(objects, self._resolve_namespace)

    def find_reach(self, workload: KubeObject) -> Reach:
        """Return the objects that apply to a workload, other than the shared ones."""
        rivals = frozenset(self._definers.get(self._identify(workload), ())) - {workload.target}
        key = workload.target, workload.namespace, rivals
        if key not in self._reaches:
            self._reaches[key] = self._compute_reach(workload, rivals)
        return self._reaches[key]

    def _compute_reach(self, workload: KubeObject, rivals: Iterable[TargetKey]) -> Reach:
        namespaces = ("", self._resolve_namespace(workload))
        local = self._select_local(workload, namespaces)
        overridden = [self._shared_by_name[name] for name in local if name in self._shared_by_name]
        # A target that defines the same workload is an alternative to this one.
        doubtful: list[KubeObject] = []
        for rival in sorted(rivals):
            shared = self._shared_by_target[rival]
            doubtful += (item for item in shared if self._resolve_namespace(item) in namespaces)
        possible = [obj for obj in doubtful if self._identify(obj) not in local]
        for obj in self._iter_possible(workload, namespaces):
            # It would only replace an object that is known to apply.
            name = obj.kind, namespaces[1] if is_namespaced(obj.kind) else "", obj.name
            if name not in local and name not in self._shared_by_name:
                possible.append(obj)
        return Reach(tuple(local.values()), frozenset((*overridden, *doubtful)), tuple(possible))

    def _select_local(
        self, workload: KubeObject, namespaces: Sequence[str]
    ) -> dict[tuple[str, ...], KubeObject]:
        """Return the nearest local definition of each object, unless it has a rival there."""
        selected: dict[tuple[str, ...], KubeObject] = {}
        for objects in self._iter_local_groups(workload):
            definitions = defaultdict(list)
            for obj in objects:
                if self._resolve_namespace(obj) in namespaces:
                    definitions[self._identify(obj)].append(obj)
            for name, (first, *others) in definitions.items():
                if all(other.data == first.data for other in others):
                    selected.setdefault(name, first)
        return selected

    def _iter_local_groups(self, workload: KubeObject) -> Iterator[Iterable[KubeObject]]:
        yield self.local.get(workload.target, ())
        if workload.namespace is not None or not self.local:
            return
        # `kubectl apply --recursive` gives a directory and everything below it one namespace.
        for directory in iter_parents(posixpath.dirname(workload.file) + "/"):
            yield filter(lacks_namespace, self.local.get(TargetKey(directory), ()))
        if workload.file == STDIN:
            yield (obj for obj in self._unaddressed if obj in self.local.get(obj.target, ()))

    def _iter_possible(
        self, workload: KubeObject, namespaces: Sequence[str]
    ) -> Iterator[KubeObject]:
        for namespace in namespaces:
            yield from self._possible.get(namespace, ())
        for obj in self._unaddressed:
            if self._is_variant or self._resolve_namespace(obj) in namespaces:
                yield obj
        if self._is_variant and workload.namespace is None:
            # The target may be applied with `--namespace`, to the one that its other objects name.
            for obj in self._shared_by_target.get(workload.target, ()):
                if self._resolve_namespace(obj) not in namespaces:
                    yield obj

    def _resolve_namespace(self, obj: KubeObject) -> str:
        return (obj.namespace or self._default_namespace) if is_namespaced(obj.kind) else ""

    def _identify(self, obj: KubeObject) -> tuple[str, ...]:
        return obj.kind, self._resolve_namespace(obj), obj.name
