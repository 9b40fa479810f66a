"""Detection of the objects whose requests or limits a Kustomize patch changes.

This works without a build, to show which files do not have their final resources.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from functools import lru_cache
from itertools import islice
from typing import NamedTuple, TypeAlias

from qoslint.core.fields import as_list, as_mapping, get_field, get_str
from qoslint.renderers.kustomize.kustomization import PATCH_FIELDS
from qoslint.renderers.kustomize.references import (
    Kustomizations,
    iter_components,
    iter_included_files,
)
from qoslint.source.document import Document, Source, parse_documents
from qoslint.source.files.paths import join_path

_RESOURCES = re.compile(r"\bresources\b")
_LITERAL = re.compile(r"[\w.-]*+")
_MAX_NAME_LENGTH = 253
_MAX_TARGETS = 100_000


class PatchedObject(NamedTuple):
    """An object in a file. An empty kind or name matches any."""

    file: str
    kind: str
    name: str


_KindAndName: TypeAlias = tuple[str, str]
"""An empty kind or name matches any."""

_TargetsByDirectory: TypeAlias = Mapping[str, frozenset[_KindAndName]]


def find_patched_objects(
    kustomizations: Kustomizations, read: Callable[[str], str | None]
) -> frozenset[PatchedObject]:
    """Return the objects targeted by a patch that mentions `resources`.

    `read` returns the text of a file, or None for an unreadable file.
    """
    by_directory = {
        directory: frozenset(_iter_patch_targets(directory, content, read))
        for directory, content in kustomizations.items()
    }
    return frozenset(islice(_iter_patched_objects(kustomizations, by_directory), _MAX_TARGETS))


def _iter_patched_objects(
    kustomizations: Kustomizations, by_directory: _TargetsByDirectory
) -> Iterator[PatchedObject]:
    for directory in kustomizations:
        targets = by_directory[directory].union(
            *(by_directory[component] for component in iter_components(directory, kustomizations))
        )
        if not targets:
            continue
        for file in iter_included_files(directory, kustomizations):
            for kind, name in targets:
                yield PatchedObject(file, kind, name)


def _iter_patch_targets(
    directory: str, content: Mapping[str, object], read: Callable[[str], str | None]
) -> Iterator[_KindAndName]:
    for key in PATCH_FIELDS:
        for item in as_list(content.get(key)):
            target, text = _read_patch(directory, item, read)
            if text is None or not _RESOURCES.search(text):
                continue
            if target:
                yield _as_literal(target.get("kind")), _as_literal(target.get("name"))
            else:
                yield from _parse_patch_targets(text)


def _read_patch(
    directory: str, item: object, read: Callable[[str], str | None]
) -> tuple[Mapping[str, object], str | None]:
    """Return a patch's `target`, which may be empty, and its text."""
    if isinstance(item, str):
        return {}, item if "\n" in item else read(join_path(directory, item))
    target = as_mapping(get_field(item, "target"))
    if path := get_str(item, "path"):
        return target, read(join_path(directory, path))
    return target, get_str(item, "patch")


@lru_cache(maxsize=1024)  # Many kustomizations can name one patch.
def _parse_patch_targets(text: str) -> frozenset[_KindAndName]:
    targets = set()
    for document in parse_documents(Source("patch", "patch", text)):
        data = document.data if isinstance(document, Document) else None
        metadata = get_field(data, "metadata")
        if isinstance(metadata, dict):
            targets.add((_as_literal(get_field(data, "kind")), _as_literal(metadata.get("name"))))
    return frozenset(targets)


def _as_literal(value: object) -> str:
    """Return a literal kind or name, or "" if the selector is a regular expression."""
    if not isinstance(value, str) or len(value) > _MAX_NAME_LENGTH:
        return ""
    return value if _LITERAL.fullmatch(value) else ""
