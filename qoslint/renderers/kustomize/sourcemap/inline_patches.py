"""The part of an inline patch that writes a field, for the post renderers of a release.

The patches are compared with the field's path, without another build. The patch that follows the
path furthest wins, so a missing field is found at the container that a patch adds.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import NamedTuple

from qoslint.core.fields import as_list, get_field, get_str
from qoslint.core.span import FieldPath, get_at_path
from qoslint.renderers.kustomize.sourcemap.locations import get_merge_key, translate_path
from qoslint.renderers.parsing import get_resource_id
from qoslint.source.document import LocationQuery, parse_valid_documents
from qoslint.source.embedded import build_string_path

_LITERAL = re.compile(r"[\w-]+")


class PatchMatch(NamedTuple):
    """A field of a patch, by its path in the kustomization."""

    path: FieldPath
    is_exact: bool
    """Whether it is the built field itself, and not only a parent."""


def find_patch_field(kustomization: object, field: LocationQuery) -> PatchMatch | None:
    """Return where the `patches` of a kustomization set or remove a built field, or None."""
    # A patch ranks by whether it has the field's value, and then by the steps that it matches.
    best, best_rank = None, (False, 1)
    for index, entry in enumerate(as_list(get_field(kustomization, "patches"))):
        text = get_str(entry, "patch")
        for document in parse_valid_documents("patch", text):
            if not _may_select(get_field(entry, "target"), document.data, field.data):
                continue
            for depth, path in _iter_matches(document.data, field):
                value = get_at_path(field.data, field.path)
                rank = value is not None and get_at_path(document.data, path) == value, depth
                if rank >= best_rank:  # A later patch wins.
                    steps = build_string_path(text, document.number, path)
                    best = PatchMatch(("patches", index, "patch", *steps), depth == len(field.path))
                    best_rank = rank
    return best


def _may_select(target: object, patch: object, built: object) -> bool:
    """Rule out another kind or name. A pattern or a label selector may select anything."""
    own, stated = get_resource_id(built), get_resource_id(patch)
    kind, name = stated.kind, stated.name
    if target:
        kind, name = get_str(target, "kind"), get_str(target, "name")
    pairs = (kind, own.kind), (name, own.name)
    return all(wanted == actual or not _LITERAL.fullmatch(wanted) for wanted, actual in pairs)


def _iter_matches(patch: object, field: LocationQuery) -> Iterator[tuple[int, FieldPath]]:
    """Yield how many steps of the field's path a patch has, and where it has them."""
    if not isinstance(patch, list):
        path = translate_path(field.data, field.path, patch)
        yield len(path), path
        return
    for index, operation in enumerate(patch):
        pointer, value = get_str(operation, "path").split("/")[1:], get_field(operation, "value")
        prefix, rest = field.path[: len(pointer)], field.path[len(pointer) :]
        built = get_at_path(field.data, prefix)
        steps = [str(step).replace("~", "~0").replace("/", "~1") for step in prefix]
        if pointer[-1:] == ["-"] and get_merge_key(built) == get_merge_key(value):
            steps[-1:] = ["-"]
        if steps == pointer[: len(steps)]:
            inner = translate_path(built, rest, value)
            key = "path" if value is None else "value"
            yield len(prefix) + len(inner), (index, key, *inner)
