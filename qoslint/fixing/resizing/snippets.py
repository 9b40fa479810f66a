"""The YAML for a user to add where qoslint cannot make an edit itself."""

from __future__ import annotations

import posixpath
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import NamedTuple

from qoslint.core.fields import as_mapping, get_field
from qoslint.core.results.findings import Location
from qoslint.core.span import FieldPath, format_field_path, get_at_path
from qoslint.core.text import join_truncated, join_with_and
from qoslint.fixing.project_sizes import ProjectSizes
from qoslint.fixing.resizing.patches import draft_patch, format_patch, nest_values
from qoslint.fixing.resizing.planning import (
    Proposal,
    ResizePlanner,
    find_expression,
    iter_block_amounts,
)
from qoslint.fixing.resizing.selectors import NewPatch, SelectorTrial, build_outer_overlay
from qoslint.fixing.resizing.verification import NO_EFFECT
from qoslint.gitops.objects import DEPLOYING_KINDS
from qoslint.renderers.kustomize.kustomization import (
    choose_kustomization_file,
)
from qoslint.renderers.parsing import get_resource_id
from qoslint.renderers.records import ChartSpec, Overlay
from qoslint.renderers.target import RenderTarget
from qoslint.rendering.field_sources import get_document_target
from qoslint.source.document import Document, LocationQuery
from qoslint.source.edit.changes import UnsafeEditError
from qoslint.source.edit.fields import SourceFiles
from qoslint.source.edit.splices import format_block, format_flow
from qoslint.source.files.paths import is_under_templates
from qoslint.source.files.remote import is_mounted
from qoslint.source.locations import locate_queries
from qoslint.usage.guards import is_generated


class Snippet(NamedTuple):
    """Lines of YAML, and a phrase that says where they go."""

    place: str
    lines: tuple[str, ...]
    instructions: str = ""
    """For a shared GitOps object, which gets no lines, sentences that say how to patch it."""


class _PatchList(NamedTuple):
    """The items of one list of `patches`, and the proposals that they carry out."""

    host: RenderTarget
    proposals: list[Proposal]
    lines: list[str]


def build_snippets(
    proposals: Sequence[Proposal], planner: ResizePlanner, files: SourceFiles
) -> dict[Proposal, Snippet]:
    """Return a snippet for each proposal that lacks a place. Several proposals can share one."""
    groups: dict[object, list[Proposal]] = {}
    for proposal in planner.unplaced:
        key = proposal.measured.evaluated, proposal.measured.container
        groups.setdefault(key, []).append(proposal)
    applied = (item for item in proposals if item not in planner.skipped)
    written = {query for item in applied for query in item.list_amounts()}
    queries = [query for item in planner.unplaced for query in item.list_amounts()]
    neighbors = [
        item for query in queries for item in _iter_neighbors(query) if item not in written
    ]
    locations = locate_queries([*queries, *neighbors])
    drafts = []
    for group in groups.values():
        texts = {}
        for proposal in group:
            for query, amount in proposal.list_amounts().items():
                texts[query] = proposal.measured.resource.format_amount(amount)
                if planner.skipped.get(proposal) == NO_EFFECT:  # That value was already tried.
                    locations[query] = replace(locations[query], values_key=())
        cluster = group[0].measured.evaluated.cluster
        with suppress(UnsafeEditError):  # A name with control characters cannot be printed.
            draft = _draft_snippet(texts, cluster, locations, files, planner.bounds.sizes)
            drafts.append((group, draft))
    return _finish_drafts(drafts, planner.bounds.sizes)


def _finish_drafts(
    drafts: Sequence[tuple[list[Proposal], Snippet | NewPatch]], project: ProjectSizes
) -> dict[Proposal, Snippet]:
    """Join the patches for one place in one list, because a second list would replace the first."""
    trial = SelectorTrial(draft for _, draft in drafts if isinstance(draft, NewPatch))
    snippets: dict[Proposal, Snippet] = {}
    lists: dict[tuple[str, str], _PatchList] = {}
    for group, draft in drafts:
        with suppress(UnsafeEditError):
            if isinstance(draft, Snippet):
                snippets.update(dict.fromkeys(group, draft))
            elif selector := trial.find_selector(draft):
                lines = format_patch(draft.document, draft.values, selector)
                target = format_flow(selector.to_fields())
                is_shared = trial.may_reach_sibling(draft, selector)
                place = draft.private_place if is_shared else draft.place
                key = group[0].measured.evaluated.cluster, place
                patches = lists.setdefault(key, _PatchList(draft.host, [], []))
                patches.proposals.extend(group)
                patches.lines.extend((f"- target: {target}", "  patch: |-", *_indent(lines, 4)))
            else:
                snippets.update(dict.fromkeys(group, _describe_patch(draft)))
    for (_, place), patches in lists.items():
        snippet = Snippet(place, _format_patch_list(patches, project))
        snippets.update(dict.fromkeys(patches.proposals, snippet))
    return snippets


def _describe_patch(patch: NewPatch) -> Snippet:
    """Describe a patch for which no selector is known to reach only its object."""
    container = next(iter(patch.values))[:-3]
    place = (
        f"{patch.private_place or patch.place}, as a patch of `{format_field_path(container)}` "
        f"that selects only this {get_resource_id(patch.document.data).kind} "
        "(by a label that no other has, since its name may not be enough)"
    )
    values = {path[len(container) :]: text for path, text in patch.values.items()}
    return Snippet(place, tuple(_format_values(values)))


def _format_patch_list(patches: _PatchList, project: ProjectSizes) -> tuple[str, ...]:
    lines = ("patches:", *_indent(patches.lines, 2))
    if isinstance(patches.host.spec, Overlay):
        return lines
    item = ("- kustomize:", *_indent(lines, 4))
    if _find_post_renderers(patches.host, project):
        return item
    return ("postRenderers:", *_indent(item, 2))


def _indent(lines: Sequence[str], width: int) -> list[str]:
    return [" " * width + line for line in lines]


def _find_post_renderers(target: RenderTarget, project: ProjectSizes) -> LocationQuery | None:
    """Return the last post renderer of a HelmRelease, or else a `postRenderers` without effect."""
    if target.patch_fields:
        return target.patch_fields[-1]
    release = project.documents.get(target.declared_by) if target.declared_by else None
    if not isinstance(release, Document):
        return None
    has_key = "postRenderers" in as_mapping(get_field(release.data, "spec"))
    return LocationQuery(release, ("spec", "postRenderers")) if has_key else None


def _find_release_place(
    target: RenderTarget, files: SourceFiles, project: ProjectSizes
) -> tuple[str, str]:
    """Return the file for a new post renderer, and a phrase that names the place in it.

    An overlay's patch may have the existing post renderers.
    """
    if query := _find_post_renderers(target, project):
        file = locate_queries([query])[query].file
        name = _describe_file(file, files)
        return file, f"`spec.postRenderers` of {target.name} in {name}, at the end of the list"
    file = target.declared_at.file
    return file, f"`spec` of {target.name} in {_describe_file(file, files)}"


def _describe_shared_release(
    patch: NewPatch, file: str, cluster: str, files: SourceFiles, project: ProjectSizes
) -> Snippet | None:
    """Return a snippet without lines if a post renderer in `file` would reach other releases."""
    target = patch.host
    if others := project.name_other_users(file, _find_parent(target, project), cluster):
        reason = f"it would also change {join_truncated(others)}"
    elif file in project.unseen.stage_bases:
        reason = "production may use that file too"
    elif file in project.unseen.shared_files:
        reason = project.unseen.shared_files[file]
    else:
        return None
    instructions = (
        f"Give it a post renderer that sets {_describe_amounts(patch.values)}. "
        f"Do not add that to {file}, because {reason}."
    )
    return Snippet(_describe_private_place(target, files, project), (), instructions)


def _describe_shared_deployer(
    target: RenderTarget, addition: str, cluster: str, files: SourceFiles, project: ProjectSizes
) -> Snippet | None:
    """Return a snippet without lines if other clusters get the GitOps object of a target too.

    `addition` is a phrase for what the object needs in this cluster.
    """
    if target.deployer not in DEPLOYING_KINDS:
        return None
    file = target.declared_at.file
    if others := project.name_other_deployments(target, cluster):
        reason = f"it would also change {join_truncated(others)}"
    elif not (reason := project.unseen.explain_reader(file)):
        return None
    if target.deployer == "ApplicationSet":
        addition = f"{addition}, for {target.name} alone"
    instructions = f"Give it {addition}. Do not add that to {file}, because {reason}."
    return Snippet(_describe_private_place(target, files, project), (), instructions)


def _describe_private_place(target: RenderTarget, files: SourceFiles, project: ProjectSizes) -> str:
    """Name the GitOps object of a target, and where to change it for one cluster alone."""
    parent = _find_parent(target, project)
    is_generated_by_set = target.deployer == "ApplicationSet"
    name = f"ApplicationSet {target.deployer_name}" if is_generated_by_set else target.name
    if parent is not target and isinstance(parent.spec, ChartSpec):
        return f"{name} through a Helm value of {parent.name} that applies only to this cluster"
    overlay = choose_kustomization_file(parent.directory, files.read_text)
    if parent is target or not _is_own_file(overlay, parent, files, project):
        overlay = "an overlay that only this cluster uses"
    return f"{name} in {overlay}"


def _find_parent(target: RenderTarget, project: ProjectSizes) -> RenderTarget:
    """Return the target that renders the GitOps object of a target, or else that target itself."""
    declaration = project.documents.get(target.declared_by) if target.declared_by else None
    return (declaration and get_document_target(declaration)) or target


def _describe_amounts(values: Mapping[FieldPath, str]) -> str:
    return join_with_and(
        f"{format_field_path(path[-2:])} to {text}" for path, text in values.items()
    )


def _describe_file(file: str, files: SourceFiles) -> str:
    """Name the place to edit for a file, which a tool may overwrite."""
    if is_generated(files.read_text(file)):
        return f"the input of the tool that generates {file}"
    return file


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
        file = choose_kustomization_file(directory, files.read_text)
        is_beside = posixpath.dirname(rendered.origins[built.number]) == directory
        if is_beside and _is_own_file(file, target, files, project):
            return file
    return f"`spec` of {target.name} in {_describe_file(declaration, files)}"


def _draft_snippet(
    texts: Mapping[LocationQuery, str],
    cluster: str,
    locations: Mapping[LocationQuery, Location],
    files: SourceFiles,
    project: ProjectSizes,
) -> Snippet | NewPatch:
    first = next(iter(texts))
    document, location = first.document, locations[first]
    assert isinstance(document, Document), "only a valid document has fields"
    amounts = {query.path: text for query, text in texts.items()}
    if target := get_document_target(document):
        if isinstance(target.spec, Overlay):
            patch = draft_patch(document, amounts, files)
            addition = f"a patch that sets {_describe_amounts(amounts)}"
            return _place_overlay_patch(patch, addition, cluster, files, project)
        if all(locations[query].values_key for query in texts):
            values = {locations[query].values_key: text for query, text in texts.items()}
            values = _list_endangered_defaults(first, locations) | values
            return _draft_values_snippet(values, location.file, target, cluster, files, project)
        if target.deployer == "HelmRelease":
            file, place = _find_release_place(target, files, project)
            patch = NewPatch(document, amounts, target, get_resource_id(first.data).name, place)
            return _describe_shared_release(patch, file, cluster, files, project) or patch

    place = f"{location.file}:{location.span.start.line}"
    if location.remote_file:
        place = f"a copy of {location.remote_file}, because its chart has no such value"
    elif find_expression(location, files):
        place = f"the parameter or variable that {place} uses"
    elif is_generated(files.read_text(location.file)):
        place = f"the input of the tool that generates {location.file}"
    elif location.file in project.unseen.shared_files or (
        target and project.is_shared(location.file, target)
    ):
        if target and isinstance(target.spec, ChartSpec) and is_under_templates(location.file):
            # Helm would render a copy of the template as a second workload, in every release.
            place = (
                f"a new Helm value for this environment alone, and make the container at {place} "
                "use that value if it is set"
            )
        else:
            place = f"a copy of {place} for this environment alone"
    return Snippet(place, tuple(_format_values({path[-3:]: amounts[path] for path in amounts})))


def _iter_neighbors(query: LocationQuery) -> Iterator[LocationQuery]:
    """Yield the amounts in the same `resources` of a chart's output."""
    target = get_document_target(query.document)
    if target and isinstance(target.spec, ChartSpec):
        yield from iter_block_amounts(query)


def _list_endangered_defaults(
    query: LocationQuery, locations: Mapping[LocationQuery, Location]
) -> dict[FieldPath, str]:
    """Return, by key, the container's amounts that no values file in the repository sets.

    A chart may drop such defaults once any amount is set, so a snippet has to repeat them.
    """
    key, defaults = locations[query].values_key, {}
    if key[-2:] != query.path[-2:]:
        return {}
    for neighbor in _iter_neighbors(query):
        location, own_key = locations.get(neighbor), (*key[:-2], *neighbor.path[-2:])
        if location is None:
            continue  # This run writes it.
        is_value = location.exact and location.values_key == own_key
        if not is_value or is_under_templates(location.file):
            defaults[own_key] = str(get_at_path(neighbor.data, neighbor.path))
    return defaults


def _draft_values_snippet(
    values: Mapping[FieldPath, str],
    source: str,
    target: RenderTarget,
    cluster: str,
    files: SourceFiles,
    project: ProjectSizes,
) -> Snippet | NewPatch:
    """Choose a place that only this release reads. `source` is the file with the current value."""
    layers = target.spec.layers if isinstance(target.spec, ChartSpec) else ()
    if stage := project.unseen.stage_bases.get(source):
        place = f"the Helm values of {target.name}, using a patch in {stage}"
        return Snippet(place, tuple(_format_values(values)))
    is_values_file = any(layer.is_file and layer.file == source for layer in layers)
    if is_values_file and _is_own_file(source, target, files, project):
        return Snippet(source, tuple(_format_values(values)))
    file = target.declared_at.file
    release = project.documents.get(target.declared_by) if target.declared_by else None
    settings = join_with_and(f"{format_field_path(key)} to {text}" for key, text in values.items())
    # A patch cannot reach an item of a list in the chart's defaults.
    is_patchable = all(isinstance(step, str) for key in values for step in key)
    if target.deployer == "HelmRelease" and isinstance(release, Document) and is_patchable:
        overlay = get_document_target(release)
        if overlay and isinstance(overlay.spec, Overlay) and project.is_shared(file, overlay):
            fields = {("spec", "values", *key): text for key, text in values.items()}
            patch = draft_patch(release, fields, files)
            addition = f"a patch of {target.name} that sets the Helm values {settings}"
            return _place_overlay_patch(patch, addition, cluster, files, project)
    addition = f"Helm values that set {settings}"
    if shared := _describe_shared_deployer(target, addition, cluster, files, project):
        return shared
    file = _describe_file(file, files)
    place = f"the Helm values of {target.name} alone, which {file} declares"
    if target.deployer == "ApplicationSet":
        owner = f"ApplicationSet {target.deployer_name} in {file}"
        place = f"the Helm values of {target.name} only, using a generator parameter of {owner}"
    elif not target.deployer and project.has_other_release(target):
        place = f"a values file that only {target.name} uses"
    elif not target.deployer:
        place = f"a values file of {target.directory or '.'} that only this environment uses"
    return Snippet(place, tuple(_format_values(values)))


def _place_overlay_patch(
    patch: NewPatch, addition: str, cluster: str, files: SourceFiles, project: ProjectSizes
) -> Snippet | NewPatch:
    """Move a patch out of a kustomization that is not the user's, or that others share.

    If other clusters share the deployer too, the phrase `addition` is printed in its place.
    """
    file, target = patch.place, patch.host
    if _is_own_file(file, target, files, project):
        return patch
    if shared := _describe_shared_deployer(target, addition, cluster, files, project):
        return shared
    if target.deployer in ("Application", "ApplicationSet"):
        return _move_to_argo_source(patch, files, project)
    if target.deployer:
        return replace(patch, place=_describe_flux_place(patch.document, target, files, project))
    place = f"a new overlay that builds on {target.directory or '.'}"
    built_name = get_resource_id(patch.document.data).name
    return replace(patch, host=build_outer_overlay(target), name=built_name, place=place)


def _move_to_argo_source(patch: NewPatch, files: SourceFiles, project: ProjectSizes) -> NewPatch:
    """Put a patch in the `kustomize` field of an Application, or of the template of its set."""
    target = patch.host
    file = _describe_file(target.declared_at.file, files)
    root = ("spec",) if target.deployer == "Application" else ("spec", "template", "spec")
    declaration = project.documents.get(target.declared_by) if target.declared_by else None
    source = "source"
    if isinstance(declaration, Document) and get_field(declaration.data, *root, "sources"):
        source = f"sources[{target.application.source_index}]"
    field = f"`{format_field_path(root)}.{source}.kustomize`"
    if target.deployer == "Application":
        return replace(patch, place=f"{field} of {target.name} in {file}")

    owner = f"ApplicationSet {target.deployer_name} in {file}"
    in_copy = f"{field} of a copy of {owner} that takes over only {target.name}"
    siblings = []
    for status in project.iter_siblings(target):
        sibling = status.definition
        if sibling and sibling.application.source_number != target.application.source_number:
            continue
        if status.reason or sibling is None or not isinstance(sibling.spec, Overlay):
            return replace(patch, place=in_copy)  # No build can show what the patch does there.
        siblings.append(sibling)
    return replace(
        patch,
        place=f"{field} of {owner}",
        siblings=siblings,
        private_place=in_copy if siblings else "",
    )


def _is_own_file(
    file: str, target: RenderTarget, files: SourceFiles, project: ProjectSizes
) -> bool:
    """Return whether the user can edit a file without changing another environment."""
    text = files.read_text(file)
    is_editable = bool(text) and not is_mounted(file) and not is_generated(text)
    is_shared = project.is_shared(file, target) or project.has_several_clusters(target)
    return is_editable and not is_shared


def _format_values(values: Mapping[FieldPath, str]) -> Iterator[str]:
    """Nest the keys. Those in a list item are shown below a comment that names the item."""
    by_item: dict[FieldPath, dict[FieldPath, str]] = {}
    for key, value in values.items():
        depth = max((n for n, step in enumerate(key[:-1], 1) if isinstance(step, int)), default=0)
        by_item.setdefault(key[:depth], {})[key[depth:]] = value
    for item, own in by_item.items():
        if item:
            yield f"# in {format_field_path(item)}"
        yield from format_block(nest_values(own), 0, 2)
