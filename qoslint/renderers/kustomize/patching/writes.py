"""The fields that a patch sets, replaces or removes.

A path names a list item by its `name`, or else by its index:

    spec  template  spec  containers  [app]  resources  limits  memory
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from functools import cached_property
from typing import TypeAlias

from qoslint.core.fields import get_field, get_str
from qoslint.core.run_cache import cache_for_run
from qoslint.core.span import FieldPath, walk_fields
from qoslint.core.text import truncate
from qoslint.renderers.parsing import has_setting, is_setting_path
from qoslint.renderers.records import PatchSetting
from qoslint.source.embedded import Fragment, StringReader

NamedPath: TypeAlias = tuple[str, ...]

INLINE_PATCH = "patch"
_MAX_LENGTH = 80
_RESOURCE_KEYS = frozenset({"resources", "requests", "limits"})


class Effect(Enum):
    """What happens to the fields under a path that the new value lacks."""

    KEEP = auto()
    REPLACE = auto()
    REPLACE_IF_CUSTOM = auto()
    """For a list: Kustomize knows no merge keys for a custom resource."""
    REMOVE = auto()
    """They are gone, and the patch says so."""


@dataclass(frozen=True)
class Write:
    """A value that a patch puts at a path, and the `field` of the patch that does so."""

    path: NamedPath
    value: object
    effect: Effect
    field: FieldPath

    @cached_property
    def settings(self) -> Sequence[tuple[NamedPath, object]]:
        """The settings in the value. All copies of a patch share its writes, and so this search."""
        return tuple(iter_settings(self.value, self.path))

    @cached_property
    def inline_patches(self) -> Sequence[tuple[NamedPath, str]]:
        """The path and text of each inline patch in the value, as a HelmRelease can have."""
        found = []
        for field, text in walk_fields(self.value):
            if field[-1] == INLINE_PATCH and isinstance(text, str):
                steps = (step if isinstance(step, str) else f"[{step}]" for step in field)
                found.append(((*self.path, *steps), text))
        return found

    @property
    def has_setting(self) -> bool:
        """Whether it sets or removes a setting."""
        if self.effect is Effect.REMOVE and not _RESOURCE_KEYS.isdisjoint(self.path[-1:]):
            return self.value != {}  # Merging `resources: {}` changes nothing.
        return is_setting_path(self.path) or bool(self.settings)


def iter_children(value: object) -> Iterator[tuple[str, str | int, object]]:
    """Yield the step of a `NamedPath`, the key or index, and the value of each child."""
    if isinstance(value, dict):
        yield from ((key, key, item) for key, item in value.items())
    elif isinstance(value, list):
        for index, item in enumerate(value):
            yield f"[{get_str(item, 'name') or index}]", index, item


def get_named_field(value: object, path: NamedPath) -> object:
    """Return the value at a path, or None."""
    for step in path:
        value = next((item for name, _, item in iter_children(value) if name == step), None)
    return value


def translate_path(value: object, path: NamedPath) -> FieldPath:
    """Return the keys and indexes of a field that exists."""
    steps = []
    for step in path:
        key, value = next((key, item) for name, key, item in iter_children(value) if name == step)
        steps.append(key)
    return tuple(steps)


def iter_settings(value: object, path: NamedPath = ()) -> Iterator[tuple[NamedPath, object]]:
    """Yield the path and value of each CPU or memory amount and `priorityClassName`."""
    if is_setting_path(path) and isinstance(value, str | int | float) and value != "":
        yield path, value
    for step, _, item in iter_children(value):
        yield from iter_settings(item, (*path, step))


def build_root_write(value: object) -> Write:
    """Return the write that merges a whole object."""
    return Write((), value, Effect.KEEP, ())


def iter_all_settings(write: Write, strings: StringReader) -> Iterator[tuple[NamedPath, object]]:
    """Yield the settings of a write, and those of the inline patches in its value.

    The path of such a setting continues with `patch`, and then with its path in the patched object.
    """
    yield from write.settings
    for path, text in write.inline_patches:
        for inner, setting in iter_settings_in_text(text, strings):
            yield (*path, *inner), setting


def iter_settings_in_text(text: str, strings: StringReader) -> Iterator[tuple[NamedPath, str]]:
    """Yield the settings that the text of a patch or of Helm values writes."""
    for _, document in strings.read(text) if has_setting(text) else ():
        yield from _list_fragment_settings(document)


@cache_for_run(maxsize=10_000)
def _list_fragment_settings(document: Fragment) -> Sequence[tuple[NamedPath, str]]:
    settings = []
    for write in iter_writes(document.data):
        # The other writes of a strategic merge patch repeat parts of the first.
        if isinstance(document.data, list) or not write.path:
            settings += [(path, str(value)) for path, value in write.settings]
    return settings


def build_setting(path: NamedPath, value: object) -> PatchSetting:
    """Return the record of a setting, without the path to its pod or container."""
    field = path[-1:] if path[-1] == "priorityClassName" else path[-2:]
    room = _MAX_LENGTH - len(".".join(field)) - 1
    return PatchSetting(field, truncate(str(value), room))


def iter_writes(patch: object, built: object = None) -> Iterator[Write]:
    """Yield the writes of one document of a patch. `built` names the indexes of a JSON patch."""
    if isinstance(patch, list):
        for index, operation in enumerate(patch):
            yield from _iter_operation_writes(operation, (index,), built)
    else:
        yield build_root_write(patch)
        yield from _iter_merge_writes(patch, (), ())


def _iter_operation_writes(operation: object, field: FieldPath, built: object) -> Iterator[Write]:
    """See RFC 6902: `add` inserts into a list, but replaces the value of a key."""
    name, value = get_str(operation, "op"), get_field(operation, "value")
    pointer = get_str(operation, "from" if name == "move" else "path")
    path = _parse_pointer(pointer, built)
    if name in ("remove", "move"):
        yield Write(path, None, Effect.REMOVE, field)
    elif name == "add" and path and path[-1].startswith("["):
        yield Write((*path[:-1], f"[{get_str(value, 'name')}]"), value, Effect.KEEP, field)
    elif name in ("add", "replace"):
        yield Write(path, value, Effect.REPLACE, (*field, "path"))
        for write in _iter_merge_writes(value, path, field):
            if write.effect is Effect.REMOVE:
                yield write


def _parse_pointer(pointer: str, built: object) -> NamedPath:
    path: NamedPath = ()
    for token in pointer.split("/")[1:]:
        step = token.replace("~1", "/").replace("~0", "~")
        if token.isdecimal() or token == "-":
            names = {str(key): name for name, key, _ in iter_children(built)}
            step = names.get(token, f"[{token}]")
        path, built = (*path, step), get_named_field(built, (step,))
    return path


def _iter_merge_writes(value: object, path: NamedPath, field: FieldPath) -> Iterator[Write]:
    """Yield what a strategic merge patch does besides merging (kyaml/yaml/merge2)."""
    directive = get_str(value, "$patch")
    names_resources = not _RESOURCE_KEYS.isdisjoint(path[-1:])
    is_emptied = names_resources and (value == {} or directive == "replace")
    if value is None or directive == "delete" or is_emptied:
        yield Write(path, None if directive == "delete" else value, Effect.REMOVE, field)
        return
    if directive == "replace":
        yield Write(path, value, Effect.REPLACE, field)
    elif isinstance(value, list):
        effect = Effect.REPLACE if {"$patch": "replace"} in value else Effect.REPLACE_IF_CUSTOM
        yield Write(path, value, effect, field)
    for step, key, item in iter_children(value):
        yield from _iter_merge_writes(item, (*path, step), (*field, key))


def is_custom_resource(data: object) -> bool:
    """Return whether an object's API group is not one of Kubernetes."""
    group = get_str(data, "apiVersion").rpartition("/")[0]
    return "." in group and not group.endswith(".k8s.io")
