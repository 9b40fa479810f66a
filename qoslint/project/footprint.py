"""Footprints: the clusters and namespaces in which an object or target has an effect.

Standalone charts are all rendered into `default`, yet nothing that one puts there reaches another.
They do not count as sharing it, so checking one chart of a collection does not render the rest.
Only a rule that reads whole namespaces makes their pods depend on each other.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from functools import cached_property

from qoslint.cluster.assembly.assignment import ClusterRouter
from qoslint.cluster.assembly.spec import build_kind_filter, list_mutator_kinds
from qoslint.cluster.manifests.autoscalers import VPA_KIND
from qoslint.cluster.manifests.kinds import SCOPE_KINDS
from qoslint.cluster.manifests.objects import iter_objects
from qoslint.config.loader import Config
from qoslint.discovery.plan import TargetStatus
from qoslint.discovery.result import Discovery
from qoslint.engine.kinds import Extent
from qoslint.project.request import Request
from qoslint.render.summary import ANY, TargetSummary, summarize_document
from qoslint.render.target import RenderTarget
from qoslint.source.document import Document, RenderInfo, Route, SkippedDocument
from qoslint.source.paths import PathSet

_CHART_NAMESPACES = frozenset({"default"})
_CHART_LOCAL_KINDS = frozenset({"MutatingWebhookConfiguration"})
"""Without a namespace, these never leave a standalone chart; see `assembly.standalone`."""


@dataclass(frozen=True, slots=True)
class Footprint:
    """Where something is. Both sets may contain `ANY`."""

    clusters: frozenset[str]
    namespaces: frozenset[str]
    is_cluster_wide: bool
    """Whether it also concerns the other namespaces of those clusters."""
    is_independent_chart: bool = False
    """Whether its objects in `default` are hidden from other standalone charts."""

    def shares_namespace(self, other: Footprint) -> bool:
        """Return whether both may have an object in the same namespace."""
        own, others = self.namespaces, other.namespaces
        if self.is_independent_chart and other.is_independent_chart:
            own, others = own - _CHART_NAMESPACES, others - _CHART_NAMESPACES
            if not own or not others:
                return False
        return _may_overlap(own, others)

    def affects(self, other: Footprint) -> bool:
        """Return whether a change with this footprint can alter the results in `other`."""
        is_same_cluster = ANY in self.clusters or not self.clusters.isdisjoint(other.clusters)
        return is_same_cluster and (self.is_cluster_wide or self.shares_namespace(other))


def _may_overlap(namespaces: frozenset[str], others: frozenset[str]) -> bool:
    return ANY in namespaces or ANY in others or not namespaces.isdisjoint(others)


def collect_context_paths(config: Config) -> PathSet:
    """Return the paths that --context or any cluster names, whose objects may apply anywhere."""
    paths = list(config.context_paths)
    for cluster in config.clusters:
        paths += cluster.context
    return PathSet.from_paths(paths)


class FootprintReader:
    """The footprints of the documents and targets of one revision."""

    def __init__(self, discovery: Discovery, router: ClusterRouter, request: Request) -> None:
        """Collect what acts on a whole cluster under this configuration."""
        self.graph, self.router = discovery.plan.graph, router
        self._discovery, self._request = discovery, request
        config = request.config
        self._keywords = build_kind_filter(config.plugins.kinds, config.clusters).keywords
        self._operator_keywords = config.plugins.kinds.lookup_keywords
        mutator_kinds = list_mutator_kinds(config.clusters) - {VPA_KIND}
        self._wide_kinds = {"PriorityClass", "RuntimeClass", *mutator_kinds}
        self._default_namespaces = {spec.namespace for spec in config.clusters}
        self._footprints: dict[tuple[str, TargetSummary], Footprint] = {}

    def read_document(self, document: Document | SkippedDocument) -> Footprint:
        """Return the footprint of a document."""
        source = document.source
        summary = summarize_document(document, self._keywords)
        key = source.id, summary
        if key not in self._footprints:
            self._footprints[key] = self._build(summary, source.route, source.rendered)
        return self._footprints[key]

    def has_any_kind(self, document: Document, kinds: Iterable[str]) -> bool:
        """Return whether a document may have an object of one of the kinds."""
        return summarize_document(document, self._keywords).has_any_kind(kinds)

    def is_context(self, document: Document) -> bool:
        """Return whether a document can change the admission of other objects' pods."""
        summary = summarize_document(document, self._keywords)
        is_scope = summary.has_any_kind((*SCOPE_KINDS, "Namespace"))
        return is_scope or self._is_wide(summary, self._wide_kinds)

    def _is_wide(self, summary: TargetSummary, wide_kinds: Iterable[str]) -> bool:
        has_operator_settings = bool(summary.keywords & self._operator_keywords)
        return has_operator_settings or summary.has_any_kind(wide_kinds)

    def has_operator_pods(self, namespaces: frozenset[str]) -> bool:
        """Return whether an operator builds the pods of a loaded object in the namespaces."""
        kinds = self._request.config.plugins.kinds
        modeled = {key for key, kind in kinds.table.items() if kind.roles}
        names = {name for _, name in modeled}
        for document in self._discovery.documents:
            if not self.has_any_kind(document, names):
                continue
            is_modeled = any((obj.group, obj.kind) in modeled for obj in iter_objects(document))
            if is_modeled and _may_overlap(namespaces, self.read_document(document).namespaces):
                return True
        return False

    def read_target(self, target: TargetStatus, summary: TargetSummary) -> Footprint:
        """Return the footprint of a skipped target."""
        return self._build(summary, target.route, target.definition)

    @cached_property
    def extent(self) -> Extent:
        """How much the run reads, given the documents that are loaded."""
        return self._request.find_extent(self._loaded_contents)

    @cached_property
    def _loaded_contents(self) -> set[TargetSummary]:
        return {summarize_document(item, self._keywords) for item in self._discovery.documents}

    @cached_property
    def _are_charts_independent(self) -> bool:
        """Whether no rule adds up the pods that standalone charts create in `default`."""
        request = self._request
        if (
            collect_context_paths(request.config).paths
            or self._default_namespaces != _CHART_NAMESPACES
        ):
            return False
        skipped = (summary for _, summary in self._discovery.plan.skipped)
        return not request.reads(Extent.NAMESPACE, {*skipped, *self._loaded_contents})

    def _is_independent_chart(
        self, summary: TargetSummary, route: Route, target: RenderTarget | RenderInfo | None
    ) -> bool:
        if target is None or not target.is_standalone_chart or summary.has_any_kind(["Namespace"]):
            return False
        return self.router.is_standalone(route) and self._are_charts_independent

    def _build(
        self, summary: TargetSummary, route: Route, target: RenderTarget | RenderInfo | None
    ) -> Footprint:
        namespace = target.namespace if target else None
        namespaces = summary.namespaces
        is_independent = self._is_independent_chart(summary, route, target)
        wide_kinds = self._wide_kinds - _CHART_LOCAL_KINDS if is_independent else self._wide_kinds
        is_wide = self._is_wide(summary, wide_kinds)
        if "" in namespaces:  # Some objects state none.
            defaults = {namespace} if namespace else self._default_namespaces
            namespaces = (namespaces - {""}) | defaults
            # Without a namespace, these may apply in any.
            has_policy = summary.has_any_kind(("LimitRange", "ResourceQuota"))
            is_wide |= has_policy and not namespace and not is_independent
        return Footprint(self.router.find_names(route), namespaces, is_wide, is_independent)
