"""Context from outside the project, such as the LimitRanges that a platform team keeps.

A fetched repository, or a path outside the root, is discovered like a project of its own, so its
charts and kustomizations are rendered. The documents are then added to the project, under paths
that start with `git://` or `../`.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from typing import TypeVar

from qoslint.cluster.inventory import build_inclusion_filter
from qoslint.cluster.manifests.kinds import CONTEXT_KINDS
from qoslint.cluster.manifests.objects import iter_objects
from qoslint.cluster.membership.router import ClusterRouter
from qoslint.cluster.spec import list_mutator_kinds
from qoslint.config.loader import Config
from qoslint.core.errors import UsageError
from qoslint.core.results.gaps import Gap, GapCause
from qoslint.core.span import FileLine
from qoslint.core.text import join_truncated
from qoslint.discovery.plan.scanner import Scanner
from qoslint.discovery.result import Discovery
from qoslint.project.fetching import Fetcher
from qoslint.remote.context import ExternalContext, RemoteContext
from qoslint.renderers.options import RenderOptions
from qoslint.renderers.parsing import KindFilter
from qoslint.rendering.shared_renders import SharedRenders
from qoslint.source.document import Document, DocumentKey, InvalidDocument, RenderInfo
from qoslint.source.files.paths import PathSet, is_under_any
from qoslint.source.files.remote import RemoteSource
from qoslint.source.files.worktree import WorkTree
from qoslint.source.locations import FileSourceMap

_Item = TypeVar("_Item", bound=Document | InvalidDocument)


@dataclass
class ExternalDocuments:
    """The documents of all external context, and what is unavailable."""

    documents: dict[DocumentKey, Document] = field(default_factory=dict)
    releases: list[Document] = field(default_factory=list)
    missing_sources: dict[RemoteSource, FileLine] = field(default_factory=dict)
    gaps: list[Gap] = field(default_factory=list)

    def add_to(self, discovery: Discovery) -> Discovery:
        """Return the project's discovery with these documents, sources and gaps."""
        missing = {**self.missing_sources, **discovery.plan.missing_sources}
        return discovery.add_notices(self.gaps)._replace(
            plan=replace(discovery.plan, missing_sources=missing),
            documents=(*discovery.documents, *self.documents.values()),
            releases=(*discovery.releases, *self.releases),
        )


def read_external_context(
    entries: Iterable[ExternalContext],
    kind_filter: KindFilter,
    options: RenderOptions,
    shared: SharedRenders,
) -> ExternalDocuments:
    """Read and render the entries. An unavailable entry is a gap."""
    # Neither the project's paths nor --allow-exec apply to external context.
    options = RenderOptions(
        renderer=options.renderer,
        helm_version=options.helm_version,
        kubernetes=options.kubernetes,
        work_tree=options.work_tree,
        cache=options.cache,
        fetch=options.fetch,
        mounts=options.mounts,
    )
    result = ExternalDocuments()
    for context in entries:
        if problem := _read_entry(context, kind_filter, options, shared, result):
            predicate, remedy = problem
            message = f"LimitRanges, quotas or classes may be missing: {context.name} {predicate}."
            result.gaps.append(
                Gap(GapCause.MISSING_CONTEXT, context.name, message=message, remedy=remedy)
            )
    return result


def _read_entry(
    context: ExternalContext,
    kind_filter: KindFilter,
    options: RenderOptions,
    shared: SharedRenders,
    result: ExternalDocuments,
) -> tuple[str, str] | None:
    """Add the documents of one entry to `result`. Return the entry's problem and its remedy."""
    if not isinstance(context, RemoteContext):
        tree = WorkTree(context.root)
    elif mount := options.mounts.open(context.source.id):
        tree = mount
    else:
        result.missing_sources[context.source] = context.reference
        failure = options.mounts.errors.get(context.source.id)
        if failure:
            return f"cannot be fetched: {failure.message}", "Run `qoslint fetch` to try again."
        return "is not fetched", "Pass --fetch."
    try:
        scanner = Scanner(tree, [context.path or "."], kind_filter, options, shared)
    except UsageError:
        return "does not exist", "Correct its path."
    found = scanner.discover()

    result.releases += _rename_documents(found.releases, context)
    for document in _rename_documents(found.documents, context):
        # Two entries can overlap.
        result.documents.setdefault((document.source.id, document.number), document)
    for source in found.plan.missing_sources:
        result.missing_sources.setdefault(source, context.reference)
    if broken := sorted({item.source.path for item in found.invalid}):
        return f"is incomplete: cannot read {join_truncated(broken)}", "Run `qoslint check` there."
    return None if found.documents else ("has no manifests", "Correct its path.")


def _rename_documents(
    documents: Iterable[Document], context: ExternalContext
) -> Iterator[Document]:
    for document in documents:
        source = document.source
        # The kustomization that builds the path may be in a parent directory.
        is_inside = is_under_any([context.path], source.path)
        path = context.name_file(source.path) if is_inside else context.name
        if not is_under_any([context.name], path):
            continue  # The context encloses the project, and this file is the project's own.
        source_id, rendered = context.name_file(source.id), None
        if source.rendered:
            source_map = FileSourceMap({source_id: path})
            rendered = RenderInfo(path, source_map, namespace=source.rendered.namespace)
        yield replace(document, source=source._replace(id=source_id, path=path, rendered=rendered))


def replace_with_trusted_context(
    discovery: Discovery,
    own_tree: WorkTree,
    config: Config,
    kind_filter: KindFilter,
    shared: SharedRenders,
) -> Discovery:
    """Take the `context` files that GitOps does not deploy from the revision of --config-from."""
    origin = config.file.origin if config.file else None
    if origin is None or origin == config.root:
        return discovery
    # A path that Git lacks was generated for this run.
    paths = [path for path in config.local_context if os.path.lexists(origin / path)]
    if not paths:
        return discovery
    tree = WorkTree(origin)

    fetcher = Fetcher(tree, (), config.as_base().rendering, "missing", shared.waiting)
    any_context = PathSet.from_paths(paths)
    options = config.rendering._replace(mounts=fetcher.mounts, wanted=any_context, listed_bases=())
    # A kustomization anywhere in the project may include the context.
    directory = options.project_directory if config.is_release else config.directory
    project = [directory] if directory and os.path.lexists(origin / directory) else []
    while True:
        scanner = Scanner(tree, [*paths, *project], kind_filter, options, shared)
        builds = [
            part.key for part in scanner.discover().plan.skipped if part.is_built_from(any_context)
        ]
        if not fetcher.fetch_missing(scanner.load(builds)):
            break
    trusted = scanner.describe()
    fetcher.finish(trusted)
    scopes = [
        (PathSet.from_paths(spec.paths), PathSet.from_paths(spec.context))
        for spec in config.clusters
        if spec.declared
    ]

    def is_context(item: Document | InvalidDocument) -> bool:
        file = item.source.path
        return (
            any_context.contains(file)
            and not discovery.plan.graph.find_clusters(item.source.route)
            and all(context.contains(file) for own, context in scopes if own.contains(file))
        )

    # Only an edit of the context itself makes the gate check the change's own version too.
    files = filter(any_context.contains, {*trusted.files, *discovery.files})
    if any(tree.identify(file) != own_tree.identify(file) for file in files):
        outdated = set(_iter_included(discovery, config, any_context, kind_filter))
        kept = [item for item in discovery.documents if item not in outdated]
        restored = map(_detach_document, _iter_included(trusted, config, any_context, kind_filter))
        discovery = discovery._replace(documents=(*kept, *restored))

    def replace_context(own: Iterable[_Item], base: Iterable[_Item]) -> tuple[_Item, ...]:
        kept = [item for item in own if not is_context(item)]
        return (*kept, *filter(is_context, base))

    return discovery._replace(
        documents=replace_context(discovery.documents, trusted.documents),
        releases=replace_context(discovery.releases, trusted.releases),
        invalid=replace_context(discovery.invalid, trusted.invalid),
    )


def _iter_included(
    discovery: Discovery, config: Config, context: PathSet, kind_filter: KindFilter
) -> Iterator[Document]:
    """Yield the context objects that are built from the paths, but not for a checked cluster."""
    router = ClusterRouter(config.clusters, discovery.plan.graph, discovery.plan.detected_variants)
    is_included = build_inclusion_filter(context.paths, discovery.plan)
    kinds = CONTEXT_KINDS | list_mutator_kinds(config.clusters)
    for document in discovery.documents:
        route = document.source.route
        if router.list_specs(route) and not router.is_standalone(route):
            continue
        # A workload comes from the change, or a renamed one would count twice.
        objects = filter(is_included, iter_objects(document))
        if any(obj.kind in kinds or kind_filter.is_operator_config(obj.data) for obj in objects):
            yield document


def _detach_document(document: Document) -> Document:
    """Give a rendered document an id that the same build at another revision does not have."""
    source = document.source
    assert source.rendered is not None
    source_id = f"{source.id}, trusted"
    rendered = source.rendered._replace(source_map=FileSourceMap({source_id: source.path}))
    return replace(document, source=source._replace(id=source_id, rendered=rendered))
