"""An index of the repository's objects by file and kind."""

from __future__ import annotations

import bisect
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cache, cached_property
from itertools import chain, groupby
from operator import attrgetter
from posixpath import dirname
from typing import Any, TypeAlias

from qoslint.cluster.manifests.kinds import KindRegistry, WorkloadKind
from qoslint.cluster.manifests.objects import KubeObject, TargetKey, iter_objects
from qoslint.cluster.manifests.workloads import KUSTOMIZED, PATCHED, Workload, extract_workloads
from qoslint.cluster.scopes import is_namespaced, is_scope_object
from qoslint.core.fields import as_str, get_str
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import SourceTextLookup
from qoslint.discovery.inference.variants import ENVIRONMENT_WORD
from qoslint.discovery.layout import RepositoryLayout
from qoslint.discovery.patches import PatchedObject
from qoslint.discovery.result import Discovery
from qoslint.discovery.targets import Plan, TargetStatus
from qoslint.renderers.kustomize.references import walk_includes
from qoslint.source.document import (
    Document,
    DocumentKey,
    Route,
    Source,
    is_declared_under,
    parse_valid_documents,
)
from qoslint.source.files.paths import PathSet
from qoslint.source.files.remote import is_mounted
from qoslint.source.files.worktree import STDIN
from qoslint.source.syntax.text_fields import find_field_values, find_kinds

_DOCUMENT_START = re.compile(r"^---", re.MULTILINE)
_IMPORT = re.compile(r"^[^#\n]*(?:helmCharts|://|github\.com|git@)", re.MULTILINE)


class ValueInterner:
    """A table that assigns the same id to equal JSON values.

    Lists and mappings shared through YAML aliases are visited once. They are cached by `id()`, so
    they must outlive the interner.
    """

    def __init__(self) -> None:
        """Create an empty table."""
        self._ids: dict[object, int] = {}
        self._ids_by_address: dict[int, int] = {}

    def intern(self, value: object) -> int:
        """Return the id of `value`."""
        if not isinstance(value, dict | list):
            # True equals 1 in Python, but not in Kubernetes.
            return self._intern_key((type(value), value))
        value_id = self._ids_by_address.get(id(value))
        if value_id is None:
            value_id = self._ids_by_address[id(value)] = self._intern_key(self._build_key(value))
        return value_id

    def _build_key(self, value: dict[str, object] | list[object]) -> object:
        if isinstance(value, dict):
            return frozenset((key, self.intern(item)) for key, item in value.items())
        return tuple(self.intern(item) for item in value)

    def _intern_key(self, key: object) -> int:
        return self._ids.setdefault(key, len(self._ids))


InventoryKey: TypeAlias = tuple[str, str, str, str]
"""The identity in a cluster: group, kind, namespace (empty if cluster-scoped) and name."""


@dataclass(frozen=True, slots=True, eq=False)
class InventoryItem:
    """An object with its pod templates."""

    object: KubeObject
    workloads: tuple[Workload, ...]
    interner: ValueInterner
    kind: WorkloadKind | None = None
    """The entry in the table of kinds, if any."""
    renamed: bool = False
    """Whether a kustomization changes the object's name."""

    @property
    def route(self) -> Route:
        """The route by which the object reaches a cluster."""
        return self.object.document.source.route

    @property
    def sort_key(self) -> tuple[str, int]:
        """The file and document number."""
        return self.object.file, self.object.document.number

    @property
    def is_relevant(self) -> bool:
        """Whether the object needs to be assigned to a cluster."""
        return (
            bool(self.workloads)
            or self.is_supporting
            or (self.kind is not None and self.kind.is_relevant)
        )

    @property
    def is_supporting(self) -> bool:
        """Whether it affects other objects' pods, like a Namespace, LimitRange or VPA."""
        has_targets = self.kind is not None and bool(self.kind.targets)
        return has_targets or self.is_namespace or is_scope_object(self.object)

    @property
    def is_namespace(self) -> bool:
        """Whether it is a Namespace."""
        return self.object.kind == "Namespace" and self.object.group == ""

    def key(self, default_namespace: str) -> InventoryKey | None:
        """Return the object's identity, or None if its name is generated or changed later."""
        obj = self.object
        if self.renamed or not as_str(obj.metadata.get("name")):
            return None
        namespace = (obj.namespace or default_namespace) if is_namespaced(obj.kind) else ""
        return obj.group, obj.kind, namespace, obj.name

    def content_id(self) -> int:
        """Return a number shared by the inventory's objects with equal content."""
        return self.interner.intern(self.object.data)


def build_inclusion_filter(paths: Iterable[str], plan: Plan) -> Callable[[KubeObject], bool]:
    """Return a test for the objects that a target outside `paths` builds from them.

    Such an object is written under the paths, or in a file that a kustomization there includes.
    """
    entries = PathSet.from_paths(paths)
    included = set(walk_includes(entries.paths, plan.layout.kustomizations))

    def is_included(obj: KubeObject) -> bool:
        if entries.contains(obj.file):
            return False
        target = plan.definitions.get((obj.target.name, obj.route))
        if target and entries.contains(target.directory):
            return True  # Even a template or a remote file, whose path is not under the entry.
        is_from_base = obj.origin_file in included and obj.is_under(entries)
        return is_from_base or entries.contains(obj.origin_file)

    return is_included


def list_importers(
    paths: PathSet, layout: RepositoryLayout, read_text: SourceTextLookup
) -> list[str]:
    """Return the kustomizations under `paths`, and their bases, that name a chart or a URL."""
    directories = filter(paths.contains, layout.kustomizations)
    included = set(walk_includes(directories, layout.kustomizations))
    files = (file for file in layout.kustomization_files if dirname(file) in included)
    return [file for file in files if _IMPORT.search(read_text(file) or "")]


def build_import_filter(
    paths: Iterable[str], plan: Plan, read_text: SourceTextLookup
) -> Callable[[KubeObject], bool]:
    """Return a test for the objects that a file under `paths` may bring in from another source.

    That file has a GitOps object, or is a kustomization with a chart or a remote base.
    """
    entries = PathSet.from_paths(paths)
    importers = PathSet.from_paths(list_importers(entries, plan.layout, read_text))

    def is_imported(obj: KubeObject) -> bool:
        if is_declared_under(obj.document.source, entries):
            return True
        is_external = is_mounted(obj.origin_file) or "templates/" in obj.origin_file
        return is_external and obj.is_under(importers)

    return is_imported


class Inventory:
    """The relevant objects of a repository, sorted by file for fast lookup by path."""

    items: tuple[InventoryItem, ...]
    non_workloads: tuple[KubeObject, ...]
    """All objects without a pod template, including supporting objects."""
    by_kind: Mapping[tuple[str, str], tuple[KubeObject, ...]]
    """All parsed objects, and `Discovery.releases`, by API group and kind."""

    def __init__(
        self, discovery: Discovery, kinds: KindRegistry, read_text: SourceTextLookup
    ) -> None:
        """Index the discovered objects in file and document order."""
        ordered = sorted(discovery.documents, key=_document_sort_key)
        self.kinds = kinds
        self._read_text = read_text
        self._list_unbuilt_names = cache(self._search_unbuilt_names)
        self.is_as_written = cache(self._is_as_written)
        self.get_inclusion_filter = cache(lambda path: build_inclusion_filter([path], self._plan))
        self.list_included = cache(self._list_included)
        self.list_imported = cache(self._list_imported)
        self.find_failed_build = cache(self._find_failed_build)
        self._interner = interner = ValueInterner()
        self._plan = plan = discovery.plan
        all_items = []
        for source, documents in groupby(ordered, attrgetter("source")):
            for obj in _iter_marked_objects(source, documents, plan):
                workloads = tuple(_add_kustomize_tags(extract_workloads(obj, kinds), plan.layout))
                kind = kinds.find(obj.group, obj.kind)
                is_renamed = not obj.is_rendered and obj.file in plan.layout.references.renamed
                all_items.append(InventoryItem(obj, workloads, interner, kind, renamed=is_renamed))
        self._all_items = all_items
        self.items = tuple(item for item in all_items if item.is_relevant)
        self.non_workloads = tuple(item.object for item in all_items if not item.workloads)
        objects = chain((item.object for item in all_items), *map(iter_objects, discovery.releases))
        by_kind = group_by(objects, lambda obj: (obj.group, obj.kind))
        self.by_kind = {key: tuple(group) for key, group in by_kind.items()}
        self.kindless = tuple(item for item in ordered if not get_str(item.data, "kind"))
        """The documents that are not objects, such as Talos patches."""
        self.layout = plan.layout
        self.skipped_routes = {
            part.route
            for part in plan.skipped
            if part.target is None and part.summary.has_any_kind(kinds.names)
        }
        """The routes of the plain files that may have relevant objects, but are not loaded."""
        self.graph = plan.graph
        self.targets = plan.targets
        self.failed_routes = plan.failed_routes
        self.detected_variants = plan.detected_variants
        self.targets_with_invalid_documents = {
            (item.source.rendered.target, item.source.route)
            for item in discovery.invalid
            if item.source.rendered
        }
        self.invalid_files = {i.source.path for i in discovery.invalid if not i.source.rendered}
        self._files = [item.object.file for item in self.items]

    @cached_property
    def by_name(self) -> Mapping[str, list[KubeObject]]:
        """All parsed objects by name."""
        return group_by(chain(*self.by_kind.values()), lambda obj: obj.name)

    @cached_property
    def by_target(self) -> Mapping[tuple[TargetKey, Route], list[KubeObject]]:
        """All parsed objects by their target and its route."""
        return group_by(chain(*self.by_kind.values()), lambda obj: (obj.target, obj.route))

    @cached_property
    def by_deployer(self) -> Mapping[DocumentKey, list[KubeObject]]:
        """The rendered objects by the document that declares their target."""
        objects: dict[DocumentKey, list[KubeObject]] = {}
        for obj in chain(*self.by_kind.values()):
            if (rendered := obj.document.source.rendered) and rendered.declared_by:
                objects.setdefault(rendered.declared_by, []).append(obj)
        return objects

    def find_unbuilt_definers(self, kind: str, name: str) -> list[TargetStatus]:
        """Return the targets that did not render, and whose input files define this object."""
        return [target for target, names in self._list_unbuilt_names(kind) if name in names]

    def list_unbuilt_with_kind(self, kind: str) -> list[TargetStatus]:
        """Return the targets that did not render, and whose input files have a kind."""
        return [target for target, _ in self._list_unbuilt_names(kind)]

    def _search_unbuilt_names(self, kind: str) -> list[tuple[TargetStatus, frozenset[str]]]:
        """Search the text of the inputs, because a chart's template does not parse."""
        found = []
        rendered = {(key.name, route) for key, route in self.by_target}
        for target in self.targets:
            if not target.reason or (target.name, target.route) in rendered:
                continue  # The output of a partial render shows which objects it has.
            for text in filter(None, map(self._read_text, target.inputs)):
                for document in _DOCUMENT_START.split(text):
                    if f"kind: {kind}" in document:
                        found.append((target, find_field_values(document, "name")))
        return found

    def iter_opaque_config_maps(self) -> Iterator[KubeObject]:
        """Yield the ConfigMaps that no operator model reads, except examples."""
        for obj in self.by_kind.get(("", "ConfigMap"), ()):
            is_modeled = any(keyword in obj.name for keyword in self.kinds.lookup_keywords)
            if not (is_modeled or obj.is_example):
                yield obj

    def build_item(self, obj: KubeObject) -> InventoryItem:
        """Return an item for an object from outside the repository, without indexing it."""
        workloads = tuple(extract_workloads(obj, self.kinds))
        return InventoryItem(obj, workloads, self._interner, self.kinds.find(obj.group, obj.kind))

    def iter_under(self, paths: Iterable[str]) -> Iterator[InventoryItem]:
        """Yield each item under `paths` once, in order. "." matches every file."""
        next_index = 0
        for start, end in sorted(self._find_range(path) for path in paths):
            yield from self.items[max(start, next_index) : end]
            next_index = max(next_index, end)

    def _list_included(self, path: str) -> list[InventoryItem]:
        """Return the objects that targets outside `path` build from what is under it."""
        is_included = self.get_inclusion_filter(path)
        return [item for item in self._all_items if is_included(item.object)]

    def _list_imported(self, path: str) -> list[InventoryItem]:
        """Return what the files under `path` may bring in, apart from the included objects."""
        is_imported = build_import_filter([path], self._plan, self._read_text)
        included = set(self.list_included(path))
        others = (item for item in self._all_items if item not in included)
        return [item for item in others if is_imported(item.object)]

    def _find_failed_build(
        self, path: str, kinds: frozenset[str]
    ) -> tuple[str, TargetStatus] | None:
        """Return a file of context with one of the kinds, if only a failed target includes it.

        That target is outside `path`, and is returned too.
        """
        entry = PathSet.from_paths([path])
        own = (item for item in self._all_items if entry.contains(item.object.file))
        items = chain(own, self.list_included(path))
        built: set[str] = set()
        for source in (item.object.document.source for item in items):
            built.update(source.rendered.inputs if source.rendered else [source.path])
        included = set(walk_includes(entry.paths, self.layout.kustomizations))
        for target in self._plan.unrendered:
            if entry.contains(target.route.file) or not entry.contains_any(target.inputs):
                continue
            for file in sorted(set(target.inputs) - built - self.layout.references.patches):
                is_context = file in included or entry.contains(file)
                if is_context and kinds.intersection(find_kinds(self._read_text(file) or "")):
                    return file, target
        return None

    def _is_as_written(self, obj: KubeObject) -> bool:
        """Return whether a build leaves an object as it is in its file, apart from the metadata."""
        documents = parse_valid_documents(obj.origin_file, self._read_text(obj.origin_file) or "")
        return any(
            written.namespace in (None, obj.namespace)
            and {**written.data, "metadata": obj.metadata} == obj.data
            for written in chain.from_iterable(map(iter_objects, documents))
        )

    def find_build(self, obj: KubeObject) -> str:
        """Return the directory that is rendered to an object, or else the object's file."""
        target = self._plan.definitions.get((obj.target.name, obj.route))
        return target.directory if target and target.directory else obj.file

    def _find_range(self, path: str) -> tuple[int, int]:
        if path in (".", ""):
            return 0, len(self.items)
        # Try the path as a file first. A directory's files are contiguous, and "0" follows "/".
        start, end = bisect.bisect_left(self._files, path), bisect.bisect_right(self._files, path)
        if start == end:
            start = bisect.bisect_left(self._files, f"{path}/")
            end = bisect.bisect_left(self._files, f"{path}0")
        return start, end


def _document_sort_key(document: Document) -> tuple[str, str, int]:
    return document.source.path, document.source.id, document.number


def _add_kustomize_tags(
    workloads: Iterable[Workload], layout: RepositoryLayout
) -> Iterator[Workload]:
    for workload in workloads:
        obj = workload.object
        if obj.is_rendered or obj.file not in layout.references.applied:
            yield workload
            continue
        tags = (KUSTOMIZED, PATCHED) if _is_patched(obj, layout) else (KUSTOMIZED,)
        yield replace(workload, tags=(*workload.tags, *tags))


def _is_patched(obj: KubeObject, layout: RepositoryLayout) -> bool:
    return any(
        PatchedObject(obj.file, kind, name) in layout.patched
        for kind in (obj.kind, "")
        for name in (obj.name, "")
    )


def _iter_marked_objects(
    source: Source, documents: Iterable[Document], plan: Plan
) -> Iterator[KubeObject]:
    """Yield the objects of one source, marked with what the plan says about it."""
    graph, rendered = plan.graph, source.rendered
    marks: dict[str, Any] = {}
    if graph.is_example(source.route):
        marks["is_example"] = True
    is_default = rendered and rendered.is_standalone_chart and not rendered.variant
    stages = plan.detected_variants.get(source.path, ())
    if is_default and any(map(ENVIRONMENT_WORD.search, stages)):
        marks["is_production_default"] = True
    if not rendered and source.path != STDIN and graph.is_unreached(source.route):
        marks["is_unused"] = True
    is_leftover = graph.is_unreached(source.route) and not graph.variants.find(source.route)
    for obj in chain.from_iterable(map(iter_objects, documents)):
        if obj.is_exported and graph.find_clusters(source.route):
            yield replace(obj, is_deployed=True, **marks)
        elif is_leftover and rendered and plan.is_deployed_from(rendered.target, obj.origin_file):
            yield replace(obj, is_leftover_copy=True, **marks)
        else:
            yield replace(obj, **marks) if marks else obj
