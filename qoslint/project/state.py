"""Loading of a project: discovery, rendering, cluster assignment and admission.

`load_state` runs these stages in order. The state then applies the selection to the outcome.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import cached_property, partial
from itertools import chain

from qoslint.cluster.admission.assumptions import report_assumptions
from qoslint.cluster.admission.cluster_evaluation import (
    EvaluatedCluster,
    evaluate_cluster,
    restrict_cluster,
)
from qoslint.cluster.admission.summary import compute_coverage
from qoslint.cluster.assembly.cluster import assemble_clusters, report_missing_namespaces
from qoslint.cluster.assembly.inventory import Inventory
from qoslint.cluster.assembly.spec import build_kind_filter
from qoslint.config.loader import Config
from qoslint.core.errors import UsageError, format_suggestion
from qoslint.core.findings import Coverage, Notice, NoticeKind
from qoslint.core.progress import stage
from qoslint.core.text import join_truncated
from qoslint.discovery.result import Discovery
from qoslint.discovery.scanner import discover_documents
from qoslint.project.demand import can_skip_targets, load_needed_targets
from qoslint.project.fetching import Discover, discover_with_sources
from qoslint.project.selection import Selection, Selector, get_route
from qoslint.remote.store import Mounts
from qoslint.render.parsing import UnreadReason
from qoslint.source.document import Document, InvalidDocument
from qoslint.source.encoding import read_text
from qoslint.source.locations import DocumentIndex
from qoslint.source.paths import PathSet, is_under_any
from qoslint.source.worktree import WorkTree
from qoslint.targets.shared_renders import SharedRenders


@dataclass(frozen=True, eq=False, repr=False)
class ProjectState:
    """The discovered documents and evaluated clusters that every command starts from.

    The fields describe all that was loaded. `selected`, `clusters`, `coverage` and `notices`
    describe only the selection.
    """

    selection: Selection
    config: Config
    tree: WorkTree
    mounts: Mounts
    discovery: Discovery
    inventory: Inventory
    all_clusters: tuple[EvaluatedCluster, ...]

    @cached_property
    def selector(self) -> Selector:
        """The test of whether a document, route or cluster is selected."""
        return Selector(self.selection, self.discovery, self.config)

    @cached_property
    def selected(self) -> Discovery:
        """The selected documents, targets and files."""
        return self.selector.restrict_discovery()

    @cached_property
    def broken_context(self) -> tuple[InvalidDocument, ...]:
        """The unselected files and targets that cannot be read, and may affect the selection."""
        return tuple(self.selector.iter_broken_context(self.selected, self.read_text))

    @cached_property
    def clusters(self) -> tuple[EvaluatedCluster, ...]:
        """The selected clusters and variants, each with only its selected objects."""
        clusters = tuple(
            restrict_cluster(item, lambda obj: self.selector.has_document(obj.document))
            for item in self.all_clusters
            if self.selector.has_cluster(item.cluster.name)
        )
        if self.has_all_paths and not self.config.is_release:
            return clusters
        routes = {target.route for target in self.selected.statuses}
        routes.update(map(get_route, self.selected.invalid))
        concerned = tuple(
            item
            for item in clusters
            if item.cluster.objects or any(map(item.cluster.contains, routes))
        )
        return concerned or clusters

    @property
    def has_all_paths(self) -> bool:
        """Whether the selected paths cover the project."""
        return self.selector.paths.contains(self.config.directory or ".")

    @property
    def cluster_names(self) -> frozenset[str]:
        """The names of all clusters and variants."""
        return frozenset(item.cluster.name for item in self.all_clusters)

    @cached_property
    def documents(self) -> DocumentIndex:
        """All documents, including invalid ones, keyed by source id and document index."""
        config, discovery = self.config, self.discovery
        documents: list[Document | InvalidDocument] = [*config.extra_documents]
        if config.file and config.file.document:  # It can have inline node profiles.
            documents.append(config.file.document)
        documents += (*discovery.documents, *discovery.values, *discovery.invalid)
        documents += (target.document for target in discovery.statuses)
        return {(item.source.id, item.number): item for item in documents}

    @cached_property
    def coverage(self) -> Coverage:
        """The coverage of the selection."""
        return compute_coverage(self.selected, self.inventory, self.clusters)

    @cached_property
    def notices(self) -> tuple[Notice, ...]:
        """The assumptions and gaps that concern the selection."""
        clusters = [item.cluster for item in self.clusters]
        cluster_notices = dict.fromkeys(chain(*(cluster.notices for cluster in clusters)))
        return (
            *self.config.notices,
            *_report_unused_configs(self),
            *_report_missing_context(self),
            *self.selected.notices,
            *filter(self.selector.has_cluster_notice, cluster_notices),
            *report_missing_namespaces(clusters),
            *report_assumptions(self.clusters),
        )

    def with_cluster(self, name: str) -> ProjectState:
        """Return the state with another of the loaded clusters selected, or all for ""."""
        if name == self.selection.cluster:
            return self
        return replace(self, selection=replace(self.selection, cluster=name))

    def require_selected_cluster(self) -> None:
        """Raise UsageError if the selection names a cluster that does not exist."""
        router, name = self.selector.router, self.selection.cluster
        known = {*self.cluster_names, *map(router.name_cluster, self.discovery.graph.evidence)}
        if name not in known and not self.selector.has_cluster(""):
            hint = (
                format_suggestion(name, known) or f"; choose from {join_truncated(sorted(known))}"
            )
            raise UsageError(f"unknown cluster {name!r}{hint}")

    def read_text(self, file: str) -> str | None:
        """Return the text of a file, or None if it is unreadable or binary."""
        return read_text(self.tree, file)


@dataclass
class DiscoveredProject:
    """A revision whose targets and clusters are known, although not every target is rendered."""

    config: Config
    tree: WorkTree
    shared_renders: SharedRenders
    mounts: Mounts
    discovery: Discovery

    def build_selector(self) -> Selector:
        """Return a selector of everything that is known now."""
        return Selector(Selection(), self.discovery, self.config)


def load_state(
    selection: Selection,
    config: Config,
    tree: WorkTree | None = None,
    shared_renders: SharedRenders | None = None,
) -> ProjectState:
    """Discover the project, then render and evaluate the selection with its context.

    `tree` defaults to the files on disk plus standard input.
    """
    project = discover_project(selection, config, tree, shared_renders or SharedRenders())
    return evaluate_project(project, selection)


def discover_project(
    selection: Selection,
    config: Config,
    tree: WorkTree | None,
    shared_renders: SharedRenders,
    *,
    is_narrowed_later: bool = False,
) -> DiscoveredProject:
    """Find all targets and their clusters. For a partial selection, most are only summarized."""
    tree = tree or WorkTree(config.root, stdin=config.stdin)
    has_all_paths = config.directory is None or is_under_any(selection.paths, config.directory)
    is_partial = is_narrowed_later or bool(selection.cluster) or not has_all_paths
    is_lazy = is_partial and can_skip_targets(config)
    discover = prepare_discovery(selection, config, tree, shared_renders, is_lazy=is_lazy)
    discovery, mounts = discover_with_sources(
        discover, tree, selection.paths, config.rendering.fetch
    )
    return DiscoveredProject(config, tree, shared_renders, mounts, discovery)


def evaluate_project(
    project: DiscoveredProject, selection: Selection, base: ProjectState | None = None
) -> ProjectState:
    """Render what the selection needs, assign the objects to clusters and admit their pods.

    In a comparison, `base` is the state of the older revision.
    """
    config = project.config
    discovery = load_needed_targets(project.discovery, selection, config)
    discovery = _use_trusted_context(discovery, config, project.shared_renders)

    inventory = Inventory(discovery, config.plugins.kinds)
    base_clusters = [item.cluster for item in base.all_clusters] if base else []
    clusters = assemble_clusters(config.clusters, inventory, config.context_paths, base_clusters)

    with stage("evaluating pods"):
        evaluated = tuple(map(evaluate_cluster, clusters))
    return ProjectState(
        selection, config, project.tree, project.mounts, discovery, inventory, evaluated
    )


def prepare_discovery(
    selection: Selection,
    config: Config,
    tree: WorkTree,
    shared: SharedRenders,
    *,
    is_lazy: bool = False,
) -> Discover:
    """Return a function that renders the project with given remote sources."""
    paths = [*selection.paths, *config.context_paths]
    if config.directory is not None:
        project_paths = (config.directory, *config.rendering.cluster_paths)
        paths += (path for path in project_paths if os.path.lexists(tree.root / path))
    kind_filter = build_kind_filter(config.plugins.kinds, config.clusters)

    def discover(mounts: Mounts) -> Discovery:
        options = config.rendering._replace(mounts=mounts, is_lazy=is_lazy)
        discovery = discover_documents(
            tree, paths, kind_filter, options, shared, frozenset(selection.paths)
        )
        for context in config.remote_context:
            from qoslint.project.remote_context import add_remote_context

            discovery = discovery.amend(
                partial(
                    add_remote_context,
                    context=context,
                    kind_filter=kind_filter,
                    options=options._replace(is_lazy=False),
                )
            )
        return discovery

    return discover


def _use_trusted_context(discovery: Discovery, config: Config, shared: SharedRenders) -> Discovery:
    """Take the `context` files from the revision of --config-from, unless they are deployed."""
    origin = config.file.origin if config.file else None
    if origin is None or origin == config.root:
        return discovery
    # A path that Git lacks was generated for this run.
    paths = [
        path for spec in config.clusters for path in spec.context if os.path.lexists(origin / path)
    ]
    if not paths:
        return discovery
    tree, kind_filter = WorkTree(origin), build_kind_filter(config.plugins.kinds, config.clusters)

    def discover(mounts: Mounts) -> Discovery:
        return discover_documents(
            tree, paths, kind_filter, config.rendering._replace(mounts=mounts), shared
        )

    trusted, _ = discover_with_sources(discover, tree, (), config.as_base().rendering.fetch)
    any_context = PathSet.from_paths(paths)
    scopes = [
        (PathSet.from_paths(spec.paths), PathSet.from_paths(spec.context))
        for spec in config.clusters
        if spec.declared
    ]

    def is_context(item: Document | InvalidDocument) -> bool:
        file = item.source.path
        return (
            any_context.contains(file)
            and not discovery.graph.find_clusters(item.source.route)
            and all(context.contains(file) for own, context in scopes if own.contains(file))
        )

    return discovery._replace(
        documents=(
            *(item for item in discovery.documents if not is_context(item)),
            *filter(is_context, trusted.documents),
        ),
        invalid=(
            *(item for item in discovery.invalid if not is_context(item)),
            *filter(is_context, trusted.invalid),
        ),
    )


def _report_unused_configs(state: ProjectState) -> Iterator[Notice]:
    used = state.config.file.name if state.config.file else None
    for file in state.selected.skipped.get(UnreadReason.CONFIG, ()):
        if file != used:
            remedy = (
                "rename it to .qoslint.yaml" if file.endswith(".yml") else "check its directory"
            )
            yield Notice(f"This configuration file is ignored; to use it, {remedy}.", file)


def _report_missing_context(state: ProjectState) -> Iterator[Notice]:
    """Report the context that was not read, because there is no project or a file is broken."""
    is_export = any(
        item.is_supporting and item.object.is_exported for item in state.inventory.items
    )
    config = state.config
    has_context = (
        config.directory
        or config.context_paths
        or config.remote_context
        or config.snapshots
        or is_export
    )
    if not has_context and not state.has_all_paths:
        yield Notice(
            "Only the given paths were read. Add LimitRanges and PriorityClasses with --context.",
            kind=NoticeKind.ASSUMPTION,
        )
    names = tuple(
        dict.fromkeys(
            item.source.rendered.target if item.source.rendered else item.source.path
            for item in state.broken_context
        )
    )
    if names:
        message = f"Context may be missing, because {join_truncated(names)} cannot be read."
        yield Notice(message, kind=NoticeKind.UNCHECKED, subjects=names)
