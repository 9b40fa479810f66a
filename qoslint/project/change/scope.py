"""The part of a project that a change can affect, for `--since` and `--staged`.

Targets are compared by the hash of their inputs, not by a list of edited files. That also finds a
release whose values come from an edited ConfigMap, and a directory that a glob now matches. The
objects that differ then give the footprint: a new LimitRange selects its namespace, and a new
PriorityClass its cluster.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Mapping
from dataclasses import replace
from itertools import chain
from typing import TypeVar

from qoslint.config.loader import Config
from qoslint.core.progress import stage
from qoslint.diff.references import find_provided_data
from qoslint.discovery.plan import Plan
from qoslint.engine.kinds import Extent
from qoslint.gitops.flux.references import iter_data_references
from qoslint.project.footprint import Footprint, collect_context_paths
from qoslint.project.loader import RevisionLoader
from qoslint.project.selection import Change, Selector
from qoslint.render.parsing import UnreadReason
from qoslint.render.summary import ANY
from qoslint.source.document import Document, Route, SkippedDocument
from qoslint.source.encoding import read_text
from qoslint.source.stream import CRD_KIND

_Value = TypeVar("_Value")


def narrow_to_change(before: RevisionLoader, after: RevisionLoader) -> None:
    """Select, at both revisions, only what the change can affect, unless that may be anything.

    Context that changes under the paths also selects the objects that it affects elsewhere.
    """
    request = after.request
    is_narrowed = (
        not request.needs.unchanged
        and request.find_extent() is not Extent.PROJECT
        and has_same_settings(before.request.config, request.config)
    )
    if not is_narrowed and request.has_all_paths:
        return
    change = _find_change(before, after)
    reach = frozenset(() if request.has_all_paths else _find_reach(before, after, change))
    former = frozenset() if request.has_all_paths else change.targets & _select_targets(before)
    for revision in (before, after):
        selection = replace(
            revision.request.selection,
            change=change if is_narrowed else None,
            reach=reach,
            former_targets=former,
        )
        revision.request = replace(revision.request, selection=selection)


def has_same_settings(base: Config, head: Config) -> bool:
    """Return whether two configurations give the same results for the same objects."""

    def describe(config: Config) -> object:
        clusters = [spec._replace(snapshot_objects=()) for spec in config.clusters]
        snapshots = {name: item.document.text for name, item in config.snapshots.items()}
        return config.file and config.file.data, clusters, config.rules, snapshots

    return describe(base) == describe(head)


def _build_selector(revision: RevisionLoader) -> Selector:
    return Selector(revision.request, revision.discovery)


def _select_targets(revision: RevisionLoader) -> set[tuple[str, Route]]:
    targets = filter(_build_selector(revision).has_target, revision.discovery.plan.targets)
    return {(target.name, target.route) for target in targets}


@stage("finding the change")
def _find_change(before: RevisionLoader, after: RevisionLoader) -> Change:
    """Return what differs between two revisions. This loads the changed targets in both."""
    targets = _load_changed_targets(before, after)
    targets |= _find_blockers(after.discovery.plan, targets)
    files = frozenset(_iter_differences(_index_files(before), _index_files(after)))
    change = Change(targets, files)

    objects = (
        _index_objects(revision, _iter_changed(revision, change)) for revision in (before, after)
    )
    footprints = set(_iter_differences(*objects))
    extent = max(_build_selector(revision).reader.extent for revision in (before, after))
    if extent >= Extent.CLUSTER:
        footprints = {_widen_to_clusters(footprints, targets, after)}
    return replace(change, footprints=frozenset(footprints))


def _find_reach(
    before: RevisionLoader, after: RevisionLoader, change: Change
) -> Iterator[Footprint]:
    """Yield the footprints of the context objects that differ under the selected paths."""
    indexes = []
    for revision in (before, after):
        selector = _build_selector(revision)
        read_by_flux = {
            name
            for item in revision.discovery.documents
            for name in iter_data_references(item.data)
        }
        context, data = [], []
        for document in filter(selector.has_document, _iter_changed(revision, change)):
            if not isinstance(document, Document):
                continue
            if find_provided_data(document.data) in read_by_flux:
                data.append(document)
            elif selector.reader.is_context(document):
                context.append(document)
        index = _index_objects(revision, context)
        for key, footprint in _index_objects(revision, data).items():
            index[key] = replace(footprint, is_cluster_wide=True)  # A release can be anywhere.
        indexes.append(index)
    return _iter_differences(*indexes)


def _load_changed_targets(
    before: RevisionLoader, after: RevisionLoader
) -> frozenset[tuple[str, Route]]:
    """Load the targets that differ at both revisions, and return their names and routes."""
    while True:  # A chart that fails is tried with other values, as another target.
        targets = frozenset(_iter_differences(_index_targets(before), _index_targets(after)))
        has_loaded_before = _load_targets(before, targets)
        has_loaded_after = _load_targets(after, targets)
        if not has_loaded_before and not has_loaded_after:
            return targets


def _find_blockers(plan: Plan, changed: frozenset[tuple[str, Route]]) -> set[tuple[str, Route]]:
    """Return the failed targets that keep changed ones from being checked."""
    files = {item.blocked_by for item in plan.unrendered if (item.name, item.route) in changed}
    return {(item.name, item.route) for item in plan.unrendered if item.files[0] in files}


def _widen_to_clusters(
    footprints: Iterable[Footprint], targets: Iterable[tuple[str, Route]], head: RevisionLoader
) -> Footprint:
    """Return a footprint that covers all namespaces of the clusters that a change touches."""
    router = _build_selector(head).router
    names: set[str] = set()
    for footprint in footprints:
        names |= footprint.clusters
    # Even a target without objects counts, because it may have failed.
    for _, route in targets:
        names |= router.find_names(route)
    return Footprint(frozenset(names), frozenset(), is_cluster_wide=True)


def _load_targets(revision: RevisionLoader, changed: frozenset[tuple[str, Route]]) -> bool:
    """Load the changed targets, and those that relate pods. Return whether there were any."""
    request, needed = revision.request, []
    reads_clusters = request.reads(Extent.CLUSTER, ())
    for target, summary in revision.discovery.plan.skipped:
        # Only its output can tell whether a rule reads the whole cluster because of this target.
        may_widen = not reads_clusters and request.reads(Extent.CLUSTER, [summary])
        if may_widen or (target.name, target.route) in changed:
            needed.append(target)
    if needed:
        revision.load_targets(needed)
    return bool(needed)


def _iter_differences(
    before: Mapping[Hashable, _Value], after: Mapping[Hashable, _Value]
) -> Iterator[_Value]:
    """Yield the values whose key is in only one of the mappings."""
    yield from (before[key] for key in before.keys() - after.keys())
    yield from (after[key] for key in after.keys() - before.keys())


def _index_targets(revision: RevisionLoader) -> dict[Hashable, tuple[str, Route]]:
    selector = _build_selector(revision)
    index: dict[Hashable, tuple[str, Route]] = {}
    for target in revision.discovery.plan.targets:
        settings = None
        if definition := target.definition:
            settings = definition.namespace, definition.server_side_apply, definition.caveat
        # Without output, only the inputs show an edit.
        texts = tuple(
            read_text(revision.tree, file)
            for file in target.inputs
            if target.reason and not target.is_remote
        )
        key = target.name, _locate(target.route, selector), target.content, settings, texts
        index[key] = target.name, target.route
    return index


def _index_files(revision: RevisionLoader) -> dict[Hashable, str]:
    """Index the plain files by content and role. An edit of another file can change the role."""
    discovery, selector = revision.discovery, _build_selector(revision)
    index: dict[Hashable, str] = {}
    for documents in (discovery.documents, discovery.invalid, discovery.unparsed):
        for source in (item.source for item in documents if item.source.rendered is None):
            index[_locate(source.route, selector), source.text] = source.path
    unread = {
        **discovery.not_understood,
        UnreadReason.VALUES: discovery.skipped.get(UnreadReason.VALUES, ()),
        UnreadReason.CONFIG: discovery.skipped.get(UnreadReason.CONFIG, ()),
        UnreadReason.UNSUPPORTED: discovery.tool_files,
    }
    for reason, files in unread.items():
        for file in files:
            index[reason, file, read_text(revision.tree, file)] = file
    return index


def _iter_changed(revision: RevisionLoader, change: Change) -> Iterator[Document | SkippedDocument]:
    """Yield the objects of the changed targets and files."""
    documents: Iterator[Document | SkippedDocument] = chain(
        revision.discovery.documents, revision.discovery.unparsed
    )
    return filter(change.has_source_of, documents)


def _index_objects(
    revision: RevisionLoader, documents: Iterable[Document | SkippedDocument]
) -> dict[Hashable, Footprint]:
    """Index the footprints of objects by their content."""
    discovery, selector = revision.discovery, _build_selector(revision)
    context = collect_context_paths(revision.request.config)
    index: dict[Hashable, Footprint] = {}
    for document in documents:
        source = document.source
        footprint = selector.reader.read_document(document)
        if isinstance(document, SkippedDocument) and document.kind == CRD_KIND:
            footprint = replace(footprint, is_cluster_wide=True)  # Charts test for it.
        is_shared = selector.router.is_standalone(source.route) or discovery.plan.graph.environments
        if is_shared or context.contains(source.path):
            footprint = replace(footprint, clusters=frozenset([ANY]))
        target = source.rendered.target if source.rendered else ""
        index[target, _locate(source.route, selector), footprint, document.text] = footprint
    return index


def _locate(route: Route, selector: Selector) -> Hashable:
    """Return all that decides where the objects of a route apply."""
    return route, selector.router.find_names(route), selector.reader.graph.is_ignored(route)
