"""The file of each object, for a build that needs no origin annotations.

With those annotations, Kustomize rewrites every object after every patch, which can be most of
its time. They are not needed if nothing can rename an object, and only one file declares each name.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import TypeAlias

from qoslint.core.fields import as_list, as_mapping, get_field, get_str, iter_mappings
from qoslint.renderers.kustomize.documents import scan_built_id
from qoslint.renderers.kustomize.inputs import BuildInputs
from qoslint.renderers.kustomize.kustomization import GENERATED_KINDS, PATCH_FIELDS, InputRole
from qoslint.renderers.kustomize.origins import SourceObject, match_origins
from qoslint.renderers.kustomize.patching.markers import Patch
from qoslint.renderers.parsing import ResourceId
from qoslint.renderers.records import DocumentOrigin, Overlay
from qoslint.source.files.worktree import KUSTOMIZATION_FILE_NAMES

_Name: TypeAlias = tuple[str, str, str]
"""A group, a kind and a name."""

_NAME_PRESERVING_FIELDS = frozenset(
    {
        *("apiVersion", "kind", "metadata", "resources", "bases", "components", "sortOptions"),
        *("namespace", "commonLabels", "commonAnnotations", "images", "replicas", "labels"),
        *("generatorOptions", *GENERATED_KINDS, *PATCH_FIELDS),
    }
)
_NAME_PRESERVING_POINTER = re.compile(
    r"/(?!metadata\b|kind\b|apiVersion\b).+|/metadata/(?:labels|annotations|namespace)\b.*"
)
_NAME_HASH = re.compile(r"-[2456789bcdfghkmt]{10}\Z")


def index_declared_objects(
    overlay: Overlay,
    inputs: BuildInputs,
    patches: Iterable[Patch],
    read_objects: Callable[[str], Sequence[SourceObject]],
) -> Mapping[_Name, str] | None:
    """Return the file that declares each name, or None if the build needs origin annotations."""
    contents = [overlay.additions, *(as_mapping(i.data) for i in inputs.kustomizations.values())]
    if not (all(map(_preserves_names, contents)) and all(map(_is_name_preserving, patches))):
        return None
    files: dict[_Name, str] = {}
    for identity, file in _iter_declarations(inputs, read_objects):
        if files.setdefault(_get_name(identity), file) != file:
            return None
    return files


def match_declared_objects(
    texts: Iterable[str],
    index: Mapping[_Name, str],
    read_objects: Callable[[str], Sequence[SourceObject]],
) -> tuple[DocumentOrigin, ...] | None:
    """Return the origin of each built document, or None if the index lacks one of them."""
    built = [scan_built_id(text) for text in texts]
    files = [index.get(_get_name(identity), "") for identity in built]
    if "" in files:
        return None
    manifests = {file for file in files if posixpath.basename(file) not in KUSTOMIZATION_FILE_NAMES}
    return match_origins(files, built, {file: read_objects(file) for file in manifests})


def _get_name(identity: ResourceId) -> _Name:
    """Leave out what changes all the same: a generator's hash, and the name of a Namespace."""
    group, kind, _, name = identity
    if kind in GENERATED_KINDS.values():
        name = _NAME_HASH.sub("", name)
    return group, kind, "" if kind == "Namespace" else name


def _iter_declarations(
    inputs: BuildInputs, read_objects: Callable[[str], Sequence[SourceObject]]
) -> Iterator[tuple[ResourceId, str]]:
    for file, role in inputs.files.items():
        if role is InputRole.BASE:
            yield from ((item.identity, file) for item in read_objects(file))
    for document in inputs.kustomizations.values():
        for key, kind in GENERATED_KINDS.items():
            for entry in iter_mappings(get_field(document.data, key)):
                if entry.get("behavior") not in ("merge", "replace"):
                    yield ResourceId("", kind, "", get_str(entry, "name")), document.source.path


def _preserves_names(content: Mapping[str, object]) -> bool:
    if not _NAME_PRESERVING_FIELDS.issuperset(key for key, value in content.items() if value):
        return False
    entries = (*as_list(content.get("patches")), *as_list(content.get("labels")))
    return not any(get_field(item, "options") or get_field(item, "fields") for item in entries)


def _is_name_preserving(patch: Patch) -> bool:
    """Without `options`, Kustomize keeps the kind and name under a strategic merge patch."""
    for operation in as_list(patch.data):
        for key in ("path", "from") if get_str(operation, "op") == "move" else ("path",):
            if not _NAME_PRESERVING_POINTER.fullmatch(get_str(operation, key)):
                return False
    return patch.document is not None
