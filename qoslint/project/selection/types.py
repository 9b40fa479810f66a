"""What a command selects, as plain data. `project.selection.selector` applies the selection."""

from __future__ import annotations

from collections.abc import Hashable
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple, TypeAlias

from qoslint.core.fields import get_field
from qoslint.renderers.parsing import get_resource_id
from qoslint.renderers.summary import ANY, ANY_LINK
from qoslint.source.document import AnyDocument, Document, InvalidDocument, Route, SkippedDocument

TargetName: TypeAlias = tuple[str, Route]
"""The name and route of a target, which are its identity across revisions."""

CHART_NAMESPACES = frozenset({"default"})


class Footprint(NamedTuple):
    """The clusters and namespaces in which objects act. Both sets may contain `ANY`."""

    clusters: frozenset[str]
    namespaces: frozenset[str]
    is_cluster_wide: bool
    """Whether the objects also act on the other namespaces of the clusters."""
    is_independent_chart: bool = False
    """Whether the objects in `default` are hidden from other standalone charts."""
    provides: frozenset[int] = frozenset()
    reads: frozenset[int] = frozenset()
    """With `provides`, the links to other objects in the namespaces; see `TargetSummary`."""
    operator_keywords: frozenset[str] = frozenset()
    """The texts by which operator models find the objects, if only that makes them cluster-wide."""

    def shares_namespace(self, other: Footprint) -> bool:
        """Return whether both footprints may have an object in the same namespace."""
        own, others = self.namespaces, other.namespaces
        if self.is_independent_chart and other.is_independent_chart:
            own, others = own - CHART_NAMESPACES, others - CHART_NAMESPACES
            if not own or not others:
                return False
        return may_overlap(own, others)

    def depends_on(self, other: Footprint) -> bool:
        """Return whether results here can depend on the objects of `other`, in one cluster."""
        if other.is_cluster_wide:
            return True
        has_link = ANY_LINK in other.provides or ANY_LINK in self.reads
        return (has_link or not self.reads.isdisjoint(other.provides)) and self.shares_namespace(
            other
        )

    def affects(self, other: Footprint) -> bool:
        """Return whether a change with this footprint can alter the results in `other`."""
        is_same_cluster = ANY in self.clusters or not self.clusters.isdisjoint(other.clusters)
        return is_same_cluster and other.depends_on(self)


def may_overlap(names: frozenset[str], others: frozenset[str]) -> bool:
    """Return whether two sets of names, which may contain `ANY`, can share a name."""
    return ANY in names or ANY in others or not names.isdisjoint(others)


@dataclass(frozen=True)
class Change:
    """What differs between two revisions; see `project.selection.change_scope`."""

    targets: frozenset[TargetName]
    """The targets that were added, removed or changed."""
    unedited: frozenset[TargetName]
    """The changed charts in which only a file other than templates and values differs."""
    files: frozenset[str]
    """As `targets`, for the files that no target reads."""
    documents: frozenset[Hashable]
    """The objects of `targets` that differ, or whose source does; see `identify_document`."""
    footprints: frozenset[Footprint]
    """The footprints of the changed objects, or their whole clusters if a rule reads that much."""
    own_footprints: frozenset[Footprint]
    """The footprints of the changed objects, whatever the rules read."""
    edited_files: frozenset[str]
    """`files`, and the inputs of `targets` that differ."""

    def has_source_of(self, document: AnyDocument) -> bool:
        """Return whether a document, or its source text, changed."""
        rendered = document.source.rendered
        if rendered is None:
            return document.source.path in self.files
        if (rendered.target, get_route(document)) not in self.targets:
            return False
        # A failure, or a document without a text, stands for the whole target.
        if isinstance(document, InvalidDocument) or not document.source.text:
            return True
        return identify_document(document) in self.documents

    def may_affect_clusters(self, names: frozenset[str]) -> bool:
        """Return whether the change can alter any result in these clusters."""
        return may_overlap(self._clusters, names)

    @cached_property
    def _clusters(self) -> frozenset[str]:
        return frozenset[str]().union(*(item.clusters for item in self.footprints))

    def affects(self, footprint: Footprint) -> bool:
        """Return whether the change can alter the results within a footprint."""
        return any(changed.affects(footprint) for changed in self.footprints)


@dataclass(frozen=True)
class Selection:
    """What to report. The paths, cluster and change narrow each other; see `selector`."""

    paths: tuple[str, ...] = (".",)
    """Files and directories, relative to the root."""
    cluster: str = ""
    """The name of a cluster or variant; "" for all."""
    change: Change | None = None
    reach: frozenset[Footprint] = frozenset()
    """The footprints of the changed context under the paths, which extend the selection."""
    former_targets: frozenset[TargetName] = frozenset()
    """The changed targets that the paths selected at the base. Their failures stay selected."""


def identify_deployment(document: Document) -> Hashable:
    """Return what an object keeps across revisions, as long as it is deployed in the same way."""
    name, route = name_target(document)
    return name, route.ends, get_resource_id(document.data)[1:]


def is_suspended(deployer: Document) -> bool:
    """Return whether Flux applies nothing for a Kustomization or a HelmRelease."""
    return get_field(deployer.data, "spec", "suspend") is True


def identify_document(document: Document | SkippedDocument) -> Hashable:
    """Return a value that is equal at two revisions if a target renders the same object."""
    source = document.source
    return source.rendered and source.rendered.target, source.route, document.text


def name_target(document: AnyDocument) -> TargetName:
    """Return the target that renders a document, or fails to. Its name is "" for a plain file."""
    rendered = document.source.rendered
    return rendered.target if rendered else "", get_route(document)


def get_route(document: AnyDocument) -> Route:
    """Return the route of a document, or of the target that failed to render it."""
    if isinstance(document, InvalidDocument) and document.route:
        return document.route
    return document.source.route
