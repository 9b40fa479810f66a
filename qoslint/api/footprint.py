"""Footprints: the clusters and namespaces in which an object or target has an effect."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property

from qoslint.config.loader import Config
from qoslint.model.clusters.assignment import ClusterRouter
from qoslint.model.clusters.spec import (
    EXPECTATION_KEYWORD,
    PRIORITY_KEYWORD,
    build_kind_filter,
    list_mutator_kinds,
)
from qoslint.render.discovery.result import Discovery, TargetStatus
from qoslint.render.parsing import get_kind
from qoslint.render.summary import ANY, TargetSummary, summarize_document
from qoslint.source.document import Document, Route, SkippedDocument
from qoslint.source.paths import PathSet

_BATCH_KINDS = ("Job", "CronJob")


@dataclass(frozen=True, slots=True)
class Footprint:
    """Where something is. Both sets may contain `ANY`."""

    clusters: frozenset[str]
    namespaces: frozenset[str]
    is_cluster_wide: bool
    """Whether it also concerns the other namespaces of those clusters."""

    def shares_namespace(self, other: Footprint) -> bool:
        """Return whether both may have an object in the same namespace."""
        if ANY in self.namespaces or ANY in other.namespaces:
            return True
        return not self.namespaces.isdisjoint(other.namespaces)

    def affects(self, other: Footprint) -> bool:
        """Return whether a change with this footprint can alter the results in `other`."""
        is_same_cluster = ANY in self.clusters or not self.clusters.isdisjoint(other.clusters)
        return is_same_cluster and (self.is_cluster_wide or self.shares_namespace(other))


def collect_context_paths(config: Config) -> PathSet:
    """Return the paths that --context or any cluster names, whose objects may apply anywhere."""
    paths = list(config.context_paths)
    for cluster in config.clusters:
        paths += cluster.context
    return PathSet.from_paths(paths)


class FootprintReader:
    """The footprints of the documents and targets of one revision."""

    def __init__(self, discovery: Discovery, router: ClusterRouter, config: Config) -> None:
        """Collect what acts on a whole cluster under this configuration."""
        self.graph, self.router = discovery.graph, router
        self._discovery, self._config = discovery, config
        self._keywords = build_kind_filter(config.plugins.kinds, config.clusters).keywords
        self._operator_keywords = config.plugins.kinds.lookup_keywords
        self._wide_kinds = {"PriorityClass", "RuntimeClass", *list_mutator_kinds(config.clusters)}
        self._default_namespaces = {spec.namespace for spec in config.clusters}

    def read_document(self, document: Document | SkippedDocument) -> Footprint:
        """Return the footprint of a document."""
        source = document.source
        namespace = source.rendered.namespace if source.rendered else None
        return self._build(summarize_document(document, self._keywords), source.route, namespace)

    def read_target(self, target: TargetStatus, summary: TargetSummary) -> Footprint:
        """Return the footprint of a skipped target."""
        namespace = target.definition.namespace if target.definition else None
        return self._build(summary, target.route, namespace)

    def relates_pods(self, summary: TargetSummary) -> bool:
        """Return whether a target may make `has_related_pods` true."""
        if EXPECTATION_KEYWORD in summary.keywords:
            return True
        return PRIORITY_KEYWORD in summary.keywords and summary.has_any_kind(_BATCH_KINDS)

    @cached_property
    def has_related_pods(self) -> bool:
        """Whether a rule compares pods of different namespaces.

        They share nodes, appear in each other's expectations, or can be preempted by a Job. In a
        complete cluster, any target that fails makes a missing class uncertain.
        """
        config = self._config
        if config.usage or config.snapshots:
            return True
        if any(spec.nodes or spec.expectations or spec.complete for spec in config.clusters):
            return True
        return any(
            self.relates_pods(summarize_document(item, self._keywords))
            for item in self._discovery.documents
            if get_kind(item.data).endswith(("Job", "List")) or EXPECTATION_KEYWORD in item.text
        )

    def _build(self, summary: TargetSummary, route: Route, namespace: str | None) -> Footprint:
        is_wide = summary.has_any_kind(self._wide_kinds) or bool(
            summary.keywords & self._operator_keywords
        )
        namespaces = summary.namespaces
        if "" in namespaces:  # Some objects state none.
            defaults = {namespace} if namespace else self._default_namespaces
            namespaces = (namespaces - {""}) | defaults
            # Without a namespace, these may apply in any.
            is_wide |= not namespace and summary.has_any_kind(("LimitRange", "ResourceQuota"))
        return Footprint(self.router.find_names(route), namespaces, is_wide)
