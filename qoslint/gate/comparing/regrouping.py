"""The objects that a change puts into another cluster, without deploying them anywhere new.

The cluster of a route is often a guess from other files, so a change can alter it from afar:

    base   argocd/root-prod.yaml deploys web    in-cluster
    head   adds argocd/root-dev.yaml            web is in prod

The same target still reaches web by the same route, so `prod` stands for `in-cluster`. If a change
deploys web somewhere new, the head has a route or a target that the base lacks.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from functools import cached_property

from qoslint.diff.matching import pair_clusters
from qoslint.project.selection.types import TargetName, name_target
from qoslint.project.state import ProjectState
from qoslint.rendering.field_sources import get_document_target
from qoslint.source.document import AnyDocument, Document, Route


class Regrouping:
    """The routes of two revisions, and their clusters."""

    def __init__(self, base: ProjectState, head: ProjectState) -> None:
        """Store both revisions. Nothing is computed unless the base has a finding."""
        self._base, self._head = base, head

    def find_head_clusters(self, document: AnyDocument | None, cluster: str) -> set[str]:
        """Return the clusters of the head that stand for the `cluster` of a base document."""
        renamed = self._renames.get(cluster, cluster)
        if document is None:
            return {renamed}
        clusters: set[str] = set()
        for item in (document, *self._copies.get((document, cluster), ())):
            clusters |= self._follow_route(item, cluster) or {renamed}
        return clusters

    def is_left_behind(self, document: Document) -> bool:
        """Return whether an object is checked on its own only because the change stops using it.

        Its route ends in no cluster, and starts at a file that started none at the base.
        All its files are unedited, and the configuration does not ask for its target.
        """
        source = document.source
        if source.path in self._base_starts:
            return False
        if not self._head.selector.router.is_standalone(source.route):
            return False
        target = get_document_target(document)
        if target and target.is_configured:
            return False
        files = (source.path, *(source.rendered.inputs if source.rendered else ()))
        return all(self._base.read_text(file) == self._head.read_text(file) for file in files)

    def _follow_route(self, document: AnyDocument, cluster: str) -> frozenset[str]:
        """Return the clusters that replace a guessed one, if the head has the same route."""
        name, base_route = name_target(document)
        head_route = self._head_routes.get((name, base_route.ends))
        if head_route is None or self._is_newly_stated(base_route, head_route):
            return frozenset()
        before = self._base.selector.router.find_names(base_route)
        after = self._head.selector.router.find_names(head_route)
        has_left = cluster in before and cluster not in after
        return after - before if has_left else frozenset()

    def _is_newly_stated(self, base_route: Route, head_route: Route) -> bool:
        """Return whether `paths` may state a new deployment, rather than correct a guess.

        The first `clusters` of a project only correct the guesses, except where they list something
        that GitOps does not deploy.
        """
        if not self._head.selector.router.find_configured(head_route):
            return False
        had_clusters = bool(self._base.selector.router.declared)
        return had_clusters or self._base.discovery.plan.graph.is_unreached(base_route)

    @cached_property
    def _renames(self) -> Mapping[str, str]:
        pairs = pair_clusters(self._base.all_clusters, self._head.all_clusters)
        return {old.cluster.name: new.cluster.name for old, new in pairs if old and new}

    @cached_property
    def _base_starts(self) -> set[str]:
        return {part.route.file for part in self._base.discovery.plan.parts}

    @cached_property
    def _head_routes(self) -> Mapping[TargetName, Route]:
        """The route of each part, by its target and the route as Argo CD and Flux see it."""
        routes = {}
        for part in self._head.discovery.plan.parts:
            name = part.target.name if part.target else ""
            routes[name, part.route.ends] = part.route
        return routes

    @cached_property
    def _copies(self) -> Mapping[tuple[AnyDocument, str], Sequence[AnyDocument]]:
        """The exact copies of an object in a cluster, which have no findings of their own."""
        copies: dict[tuple[AnyDocument, str], list[AnyDocument]] = defaultdict(list)
        for item in self._base.all_clusters:
            for copy, original in item.cluster.originals.items():
                copies[original.document, item.cluster.name].append(copy.document)
        return copies
