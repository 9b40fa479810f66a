"""The YAML for a user to add where qoslint cannot make an edit itself."""

from __future__ import annotations

import copy
import posixpath
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import NamedTuple

from qoslint.core.fields import as_mapping, get_field
from qoslint.core.findings import Location
from qoslint.core.schema import Json
from qoslint.core.span import FieldPath, format_field_path, get_at_path
from qoslint.fixing.resizing.bounds import ProjectSizes
from qoslint.fixing.resizing.planning import Proposal, ResizePlanner
from qoslint.fixing.resizing.selectors import Selector, find_selector
from qoslint.fixing.resizing.verification import NO_EFFECT
from qoslint.render.kustomize.kustomization import merge_additions, strip_affixes
from qoslint.render.parsing import ResourceId, get_resource_id
from qoslint.render.records import ChartSpec, Overlay
from qoslint.render.target import RenderTarget
from qoslint.source.document import Document, LocationQuery
from qoslint.source.edit.changes import UnsafeEditError
from qoslint.source.edit.fields import SourceFiles
from qoslint.source.edit.splices import format_block, format_flow
from qoslint.source.locations import locate_queries
from qoslint.source.paths import join_path
from qoslint.source.remote import is_mounted
from qoslint.source.worktree import KUSTOMIZATION_FILE_NAMES
from qoslint.targets.field_sources import get_document_target
from qoslint.targets.patches import format_pointer
from qoslint.usage.guards import is_generated


class Snippet(NamedTuple):
    """Lines of YAML, and a phrase that says where they go."""

    place: str
    lines: tuple[str, ...]


def build_snippets(
    proposals: Sequence[Proposal], planner: ResizePlanner, files: SourceFiles
) -> dict[Proposal, Snippet]:
    """Return a snippet for each proposal that lacks a place. Those of one container share one."""
    groups: dict[object, list[Proposal]] = {}
    for proposal in planner.unplaced:
        key = proposal.measured.evaluated, proposal.measured.container
        groups.setdefault(key, []).append(proposal)
    # A snippet replaces the whole block, and must not undo the container's other edits.
    for proposal in proposals:
        group = groups.get((proposal.measured.evaluated, proposal.measured.container))
        if group and proposal not in planner.skipped and planner.is_safe_as_snippet(proposal):
            group.append(proposal)
    locations = locate_queries(
        query for group in groups.values() for item in group for query in item.list_amounts()
    )
    patched = _list_patched_documents(locations, planner.bounds.sizes)
    snippets = {}
    for group in groups.values():
        texts = {}
        for proposal in group:
            for query, amount in proposal.list_amounts().items():
                texts[query] = proposal.measured.resource.format_amount(amount)
                if planner.skipped.get(proposal) == NO_EFFECT:  # That value was already tried.
                    locations[query] = replace(locations[query], values_key=())
        with suppress(UnsafeEditError):  # A name with control characters cannot be printed.
            snippet = _build_snippet(texts, locations, files, planner.bounds.sizes, patched)
            snippets.update(dict.fromkeys(group, snippet))
    return snippets


def _list_patched_documents(
    queries: Iterable[LocationQuery], project: ProjectSizes
) -> list[Document]:
    """Return the objects that the snippets may patch: the workloads, or their HelmReleases."""
    patched = []
    for document in dict.fromkeys(query.document for query in queries):
        target = get_document_target(document)
        if target and target.deployer == "HelmRelease" and target.declared_by:
            patched.append(project.documents.get(target.declared_by))
        else:
            patched.append(document)
    return [document for document in patched if isinstance(document, Document)]


def _describe_file(file: str, files: SourceFiles) -> str:
    """Name the place to edit for a file, which a tool may overwrite."""
    if is_generated(files.read_text(file)):
        return f"the input of the tool that generates {file}"
    return file


def _find_kustomization_file(directory: str, files: SourceFiles) -> str:
    paths = [join_path(directory, name) for name in KUSTOMIZATION_FILE_NAMES]
    return next(filter(files.read_text, paths), paths[0])


def _describe_flux_place(
    built: Document, target: RenderTarget, files: SourceFiles, project: ProjectSizes
) -> str:
    """Name the place for a patch of a Flux Kustomization's output.

    `flux bootstrap` generates the Kustomization and the controllers in one directory, and keeps the
    user's patches in the kustomization file beside them.
    """
    declaration, rendered = target.declared_at.file, built.source.rendered
    if is_generated(files.read_text(declaration)) and rendered and rendered.origins:
        directory = posixpath.dirname(declaration)
        file = _find_kustomization_file(directory, files)
        is_beside = posixpath.dirname(rendered.origins[built.number]) == directory
        if is_beside and _is_own_file(file, target, files, project):
            return file
    return f"`spec` of {target.name} in {_describe_file(declaration, files)}"


def _build_snippet(
    texts: Mapping[LocationQuery, str],
    locations: Mapping[LocationQuery, Location],
    files: SourceFiles,
    project: ProjectSizes,
    patched: Sequence[Document],
) -> Snippet:
    first = next(iter(texts))
    block_query, location = first._replace(path=first.path[:-2]), locations[first]
    # The whole block, because a chart may drop its defaults once any amount is set.
    block: Json = copy.deepcopy(as_mapping(get_at_path(first.data, block_query.path)))
    for query, text in texts.items():
        section, resource = map(str, query.path[-2:])
        block[section] = {**as_mapping(block.get(section)), resource: text}

    if target := get_document_target(first.document):
        if isinstance(target.spec, Overlay):
            return _build_overlay_patch(block_query, block, target, files, project, patched)
        if all(locations[query].values_key for query in texts):
            values: dict[FieldPath, Json] = {
                locations[query].values_key: text for query, text in texts.items()
            }
            if location.values_key[-2:] == first.path[-2:]:
                values = {location.values_key[:-2]: block}
            return _build_values_snippet(values, location.file, target, files, project, patched)
        if target.deployer == "HelmRelease":
            identity = get_resource_id(first.data)
            selector = {"kind": identity.kind, "name": identity.name}
            others = _iter_same_kind(first, {target.id}, project)
            if any(other.name == identity.name for other in others):
                selector["namespace"] = identity.namespace or "default"
            patch = _format_patch(block_query, block, selector)
            lines = ("postRenderers:", "  - kustomize:", *(f"      {line}" for line in patch))
            declaration = _describe_file(target.declared_at.file, files)
            return Snippet(f"`spec` of {target.name} in {declaration}", lines)

    place = f"{location.file}:{location.span.start.line}"
    if location.remote_file:
        place = f"a copy of {location.remote_file}, because its chart has no such value"
    elif is_generated(files.read_text(location.file)):
        place = f"the input of the tool that generates {location.file}"
    elif target and project.is_shared(location.file, target):
        place = f"a copy of {place} for this environment alone"
    return Snippet(place, tuple(format_block({str(block_query.path[-1]): block}, 0, 2)))


def _build_values_snippet(
    values: Mapping[FieldPath, Json],
    source: str,
    target: RenderTarget,
    files: SourceFiles,
    project: ProjectSizes,
    patched: Sequence[Document],
) -> Snippet:
    """Choose a place that only this release reads. `source` is the file with the current value."""
    layers = target.spec.layers if isinstance(target.spec, ChartSpec) else ()
    is_values_file = any(layer.is_file and layer.file == source for layer in layers)
    if is_values_file and _is_own_file(source, target, files, project):
        return Snippet(source, tuple(_format_values(values)))
    file = target.declared_at.file
    release = project.documents.get(target.declared_by) if target.declared_by else None
    (key, value), *others = values.items()
    # A patch sets one key, and cannot reach an item of a list in the chart's defaults.
    is_patchable = not others and all(isinstance(step, str) for step in key)
    if target.deployer == "HelmRelease" and isinstance(release, Document) and is_patchable:
        overlay = get_document_target(release)
        if overlay and isinstance(overlay.spec, Overlay) and project.is_shared(file, overlay):
            query = LocationQuery(release, ("spec", "values", *key))
            return _build_overlay_patch(query, value, overlay, files, project, patched)
    file = _describe_file(file, files)
    place = f"the Helm values of {target.name} alone, which {file} declares"
    if target.deployer == "ApplicationSet":
        owner = f"ApplicationSet {target.deployer_name} in {file}"
        place = f"the Helm values that {owner} gives to {target.name} alone"
    return Snippet(place, tuple(_format_values(values)))


def _build_overlay_patch(
    query: LocationQuery,
    block: Json,
    target: RenderTarget,
    files: SourceFiles,
    project: ProjectSizes,
    patched: Sequence[Document],
) -> Snippet:
    assert isinstance(query.document, Document), "only a valid document has fields"
    assert isinstance(target.spec, Overlay), "only an overlay gets a patch"
    identity = get_resource_id(query.data)
    file = _find_kustomization_file(target.directory, files)
    content = as_mapping(files.get_value(files.find_document(file)))
    kustomization = merge_additions(content, target.spec.additions)
    others = list(_iter_same_kind(query, {target.id}, project))
    selector = find_selector(query.document, patched, kustomization)
    if _is_own_file(file, target, files, project):
        place = file
    elif target.deployer in ("Application", "ApplicationSet"):
        name = strip_affixes(identity.name, kustomization)
        place = _describe_argo_source(query, name, target, files, project)
    elif target.deployer:
        place = _describe_flux_place(query.document, target, files, project)
    else:
        place = f"a new overlay that builds on {target.directory or '.'}"
        # A new overlay sees the prefix and suffix, but that name may be another object's original.
        if selector and selector["name"] != identity.name:
            is_unique = not any(identity.name in other.name for other in others)
            selector = selector | {"name": identity.name} if is_unique else None
    if selector is None:
        place += (
            f", as a patch of `{format_field_path(query.path[:-1])}` that selects only this "
            f"{identity.kind} (by a label that no other has, since its name may not be enough)"
        )
        return Snippet(place, tuple(format_block({str(query.path[-1]): block}, 0, 2)))
    return Snippet(place, _format_patch(query, block, selector))


def _describe_argo_source(
    query: LocationQuery, name: str, target: RenderTarget, files: SourceFiles, project: ProjectSizes
) -> str:
    """Name the `kustomize` field of an Application, or of the template that generates it."""
    file = _describe_file(target.declared_at.file, files)
    root, owner = "spec", f"{target.name} in {file}"
    if target.deployer == "ApplicationSet":
        root = "spec.template.spec"
        owner = f"ApplicationSet {target.deployer_name} in {file}"
        if _may_reach_sibling(query, name, target, project):
            owner = f"a copy of {owner} that takes over only {target.name}"
    declaration = project.documents.get(target.declared_by) if target.declared_by else None
    source = "source"
    if isinstance(declaration, Document) and get_field(
        declaration.data, *root.split("."), "sources"
    ):
        source = f"sources[{max(0, target.source_number - 1)}]"
    return f"`{root}.{source}.kustomize` of {owner}"


def _may_reach_sibling(
    query: LocationQuery, name: str, target: RenderTarget, project: ProjectSizes
) -> bool:
    """Return whether a patch for `name` may select an object in another Application of the set."""
    rendered = query.document.source.rendered
    manifest = rendered.origins[query.document.number] if rendered and rendered.origins else ""
    sibling_ids = set()
    for sibling in project.iter_siblings(target):
        # An unrendered sibling may have any object, and one with the same manifest may rename it.
        if sibling.reason or sibling.definition is None or manifest in sibling.inputs:
            return True
        sibling_ids.add(sibling.definition.id)
    # A sibling may add a prefix or suffix after the patch has selected the object.
    return any(name in other.name for other in _iter_same_kind(query, sibling_ids, project))


def _iter_same_kind(
    query: LocationQuery, target_ids: Container[str], project: ProjectSizes
) -> Iterator[ResourceId]:
    """Yield the other objects of the queried kind in some targets."""
    kind = get_resource_id(query.data).kind
    for document in project.documents.values():
        if isinstance(document, Document) and document is not query.document:
            identity, target = get_resource_id(document.data), get_document_target(document)
            if identity.kind == kind and target and target.id in target_ids:
                yield identity


def _is_own_file(
    file: str, target: RenderTarget, files: SourceFiles, project: ProjectSizes
) -> bool:
    """Return whether the user can edit a file without changing another environment."""
    text = files.read_text(file)
    is_editable = bool(text) and not is_mounted(file) and not is_generated(text)
    return is_editable and not project.is_shared(file, target)


def _format_patch(query: LocationQuery, block: Json, selector: Selector) -> tuple[str, ...]:
    """Format a JSON patch, which unlike a strategic merge patch works for every kind."""
    path, value = query.path, block
    while get_at_path(query.data, path[:-1]) is None:
        path, value = path[:-1], {path[-1]: value}
    return (
        "patches:",
        f"  - target: {format_flow(selector)}",
        "    patch: |-",
        "      - op: add",
        f"        path: {format_pointer(path)}",
        *format_block({"value": value}, 8, 2),
    )


def _format_values(values: Mapping[FieldPath, Json]) -> Iterator[str]:
    """Nest the keys. Those in a list item are shown below a comment that names the item."""
    by_item: dict[FieldPath, Json] = {}
    for key, value in values.items():
        depth = max((n for n, step in enumerate(key, 1) if isinstance(step, int)), default=0)
        mapping = by_item.setdefault(key[:depth], {})
        for step in key[depth:-1]:
            mapping = mapping.setdefault(step, {})
        mapping.update({key[-1]: value} if key[depth:] else as_mapping(value))
    for item, mapping in by_item.items():
        if item:
            yield f"# in {format_field_path(item)}"
        yield from format_block(mapping, 0, 2)
