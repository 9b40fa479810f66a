"""The releases of a Kustomize build that certainly read nothing from the edited files.

Suppose that one kustomization has the HelmReleases web and db, each in a file of its own:

    edited file                             releases that read nothing from it
    web.yaml                                db
    the ConfigMap with the values of db     web
    a patch, or a kustomization             none

Kustomize records the file of each object. That is the source of its fields too, unless a patch
sets them, or the build copies fields from one object to another.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from qoslint.core.fields import Fields, as_mapping, iter_mappings
from qoslint.discovery.targets import TargetStatus
from qoslint.gitops.objects import DATA_KINDS
from qoslint.project.revision_loader import RevisionLoader
from qoslint.renderers.kustomize.inputs import KustomizationLoader, collect_build_inputs
from qoslint.renderers.kustomize.kustomization import (
    GENERATED_KINDS,
    PATCH_FIELDS,
    InputRole,
    iter_path_references,
)
from qoslint.renderers.kustomize.origins import iter_source_objects
from qoslint.renderers.records import ChartSpec, Overlay
from qoslint.renderers.target import RenderTarget
from qoslint.source.document import DocumentKey
from qoslint.source.files.encoding import read_text
from qoslint.source.files.paths import join_path

_COPYING_FIELDS = ("replacements", "vars", "transformers")


class _EditedBuild(NamedTuple):
    """What the edited files can reach in a build."""

    unedited_origins: set[str]
    """The manifests and kustomizations whose objects have nothing from an edited file."""
    has_edited_data: bool
    """Whether an edited file has, or generates, a ConfigMap or a Secret."""


def iter_unedited_releases(
    revision: RevisionLoader, parent: TargetStatus, edited: set[str]
) -> Iterator[TargetStatus]:
    """Yield the releases of a loaded target that read nothing from the edited files."""
    build = _read_build(revision, parent, edited)
    if build is None or parent.definition is None:
        return
    source_id, is_unedited = parent.definition.id, {}
    for document in revision.discovery.documents:
        if document.source.id == source_id and document.source.rendered:
            for number, origin in enumerate(document.source.rendered.origins):
                is_unedited[source_id, number] = origin in build.unedited_origins
            break

    releases = []
    for item in revision.discovery.plan.targets:
        if item.definition and item.declared_by and is_unedited.get(item.declared_by):
            releases.append(item)
    for item in revision.scanner.complete_statuses(releases):
        if item.definition and not _may_read_edit(item.definition, build, is_unedited):
            yield item


def _may_read_edit(
    release: RenderTarget, build: _EditedBuild, is_unedited: Mapping[DocumentKey, bool]
) -> bool:
    """Return whether a release may get its values or its version from an edited object."""
    if not isinstance(release.spec, ChartSpec):
        return True
    # The findings in a remote chart are reported at its version.
    documents = [release.version_field.document] if release.version_field else []
    if build.has_edited_data:
        if release.spec.parameters:  # A `targetPath` does not record its source.
            return True
        documents += release.values_documents
    return not all(is_unedited.get((item.source.id, item.number), True) for item in documents)


def _read_build(
    revision: RevisionLoader, parent: TargetStatus, edited: set[str]
) -> _EditedBuild | None:
    """Return what the edited files can reach, or None if that may be any object."""
    target = parent.definition
    if target is None or not isinstance(target.spec, Overlay) or target.declared_at.file in edited:
        return None
    loader = KustomizationLoader(lambda file: read_text(revision.tree, file))
    inputs = collect_build_inputs(target.directory, loader, target.spec.additions)
    contents = [(key, as_mapping(item.data)) for key, item in inputs.kustomizations.items()]
    contents.append((target.directory, target.spec.additions))
    if any(_copies_fields(content) for _, content in contents):
        return None

    roles, users = _index_references(contents)
    origins = {file for file in roles if InputRole.BASE in roles[file]} - edited
    # If a patch erases an origin, the object is attributed to that patch or to the whole build.
    directories = {key for key, content in contents if not any(map(content.get, PATCH_FIELDS))}
    directories.discard(target.directory)
    has_data = False
    for file in edited.intersection(parent.inputs):
        if roles.get(file) == {InputRole.DATA}:
            directories -= users[file]
            has_data = True
        elif roles.get(file) == {InputRole.BASE} and file not in inputs.plugin_files:
            objects = iter_source_objects(loader.read(file) or "")
            has_data |= any(item.identity.kind in DATA_KINDS for item in objects)
        else:
            return None
    if has_data and target.substitution.variables is not None:
        return None  # The data may be the variables of this build.
    origins.update(inputs.kustomizations[directory].source.path for directory in directories)
    return _EditedBuild(origins, has_data)


def _index_references(
    contents: Sequence[tuple[str, Fields]],
) -> tuple[Mapping[str, set[InputRole]], Mapping[str, set[str]]]:
    """Return all roles of each path in some kustomizations, and the directories that use it."""
    roles, users = defaultdict(set), defaultdict(set)
    for directory, content in contents:
        for reference in iter_path_references(content):
            path = join_path(directory, reference.value)
            roles[path].add(reference.role)
            users[path].add(directory)
    return roles, users


def _copies_fields(kustomization: Fields) -> bool:
    """Return whether an object may get fields from another object, or from a later generator."""
    for key in GENERATED_KINDS:
        if any(item.get("behavior") for item in iter_mappings(kustomization.get(key))):
            return True
    return any(map(kustomization.get, _COPYING_FIELDS))
