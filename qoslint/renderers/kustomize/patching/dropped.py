"""The settings that a patch removes without saying so.

Kustomize knows no merge keys for a custom resource, so this patch of a Rollout replaces the whole
container, and its limit is lost:

    base    containers: [{name: app, resources: {requests: {memory: 1Gi}, limits: {memory: 2Gi}}}]
    patch   containers: [{name: app, resources: {requests: {memory: 2Gi}}}]

The markers show which patches were applied to an object, and the output shows what is gone. The
text of those patches is read only to find the one that replaced it, and whether that was stated.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from qoslint.core.errors import format_suggestion_sentence
from qoslint.core.fields import as_list, get_field, get_str
from qoslint.core.results.findings import FieldPart
from qoslint.core.span import FieldPath, FileLine
from qoslint.core.text import truncate
from qoslint.renderers.kustomize.patching.markers import Patch
from qoslint.renderers.kustomize.patching.writes import (
    INLINE_PATCH,
    Effect,
    NamedPath,
    Write,
    build_root_write,
    build_setting,
    get_named_field,
    is_custom_resource,
    iter_all_settings,
    iter_writes,
)
from qoslint.renderers.kustomize.sourcemap.leaves import InputDocument, locate_input_field
from qoslint.renderers.parsing import get_resource_id
from qoslint.renderers.records import DroppedSettings, PatchPart, PatchSetting
from qoslint.source.embedded import StringReader, build_string_path

_CONTAINER_LISTS = ("containers", "initContainers")
_MAX_LENGTH = 80


def iter_dropped_settings(
    source: object, built: object, applied: Mapping[int, Patch], strings: StringReader
) -> Iterator[tuple[int, DroppedSettings]]:
    """Yield what an object loses between its manifest and the output, by the number of the patch.

    `applied` has the patches that selected the object, in order.
    """
    settings = dict(iter_all_settings(build_root_write(source), strings))
    culprits: dict[NamedPath, tuple[int, Write]] = {}
    replacing = {Effect.REPLACE}
    if is_custom_resource(built):
        replacing.add(Effect.REPLACE_IF_CUSTOM)
    for number, patch_writes in iter_applied_writes(applied, source, built):
        for write in patch_writes:
            written = dict(iter_all_settings(write, strings))
            for path in [path for path in settings if path[: len(write.path)] == write.path]:
                if write.effect is Effect.REMOVE:
                    del settings[path]
                if write.effect is Effect.REMOVE or path in written:
                    culprits.pop(path, None)
                elif write.effect in replacing:
                    culprits.setdefault(path, (number, write))
            settings |= written

    lost: dict[tuple[int, NamedPath, NamedPath], list[PatchSetting]] = defaultdict(list)
    writes = {}
    kept = iter_all_settings(build_root_write(built), strings) if culprits else ()
    remaining = {_identify_setting(path) for path, _ in kept}
    for path, (number, write) in culprits.items():
        is_gone = get_named_field(built, path) is None and _identify_setting(path) not in remaining
        if is_gone and _is_accidental(path, write, source, built):
            owner = _get_owner(path, write)
            lost[number, write.path, owner].append(build_setting(path, settings[path]))
            writes[number, write.path] = write
    for (number, path, owner), dropped in lost.items():
        patch, write = applied[number], writes[number, path]
        _, kind, namespace, name = get_resource_id(built)
        yield (
            number,
            DroppedSettings(
                truncate(f"{kind} {name}", _MAX_LENGTH),
                _describe_owner(owner, built),
                tuple(dropped),
                _advise(owner, write, built),
                locate_patch_field(patch, write.field),
                (kind, namespace, name),
                _get_container_name(owner),
                write.effect is Effect.REPLACE and path[-1:] == ("resources",),
            ),
        )


def iter_applied_writes(
    applied: Mapping[int, Patch], source: object, built: object
) -> Iterator[tuple[int, Sequence[Write]]]:
    """Yield the number of each patch of an object, and its writes. Equal patches are read once."""
    distinct = {patch.text: patch for patch in applied.values()}
    writes = {text: _list_writes(patch, source, built) for text, patch in distinct.items()}
    for number, patch in applied.items():
        yield number, writes[patch.text]


def _list_writes(patch: Patch, source: object, built: object) -> Sequence[Write]:
    """Name the indexes of a JSON patch by the order under which its amounts are in the output.

    The orders differ if an earlier or a later patch adds or removes a container.
    """
    if not isinstance(patch.data, list):
        return patch.writes

    def count_applied(writes: list[Write]) -> int:
        settings = (item for write in writes for item in write.settings)
        return sum(get_named_field(built, path) == value for path, value in settings)

    return max(([*iter_writes(patch.data, obj)] for obj in (built, source)), key=count_applied)


def _identify_setting(path: NamedPath) -> NamedPath:
    """Leave out which inline patch has a setting, because any patch of the list can write it."""
    return path[path.index(INLINE_PATCH) :] if INLINE_PATCH in path else path


def _get_owner(setting: NamedPath, write: Write) -> NamedPath:
    """Return the path of the innermost list item that has a setting, or else of its parent."""
    if INLINE_PATCH in setting:
        return write.path
    ends = [end for end, step in enumerate(setting, start=1) if step.startswith("[")]
    if ends:
        return setting[: ends[-1]]
    return setting[: setting.index("resources")] if "resources" in setting else write.path


def _is_accidental(setting: NamedPath, write: Write, source: object, built: object) -> bool:
    """Rule out that a whole item is replaced by another, or that a list is replaced on purpose."""
    owner = _get_owner(setting, write)
    if get_named_field(built, owner) is not None:
        return True
    if write.effect is not Effect.REPLACE_IF_CUSTOM:
        return False
    if owner[:-1] != write.path or write.path[-1] not in _CONTAINER_LISTS:
        return False
    for item in as_list(write.value):
        path = (*write.path, f"[{get_str(item, 'name')}]")
        is_new = get_named_field(source, path) is None
        if path == owner or (is_new and get_field(item, "image")):
            return False
    return True


def _get_container_name(owner: NamedPath) -> str:
    is_container = len(owner) > 1 and owner[-2] in _CONTAINER_LISTS
    return owner[-1][1:-1] if is_container else ""


def _describe_owner(owner: NamedPath, built: object) -> str:
    if container := _get_container_name(owner):
        return truncate(f"container '{container}'", _MAX_LENGTH)
    is_pod = get_field(get_named_field(built, owner), "containers") is not None
    return "" if is_pod or not owner else f"`{_format_path(owner)}`"


def _format_path(path: NamedPath) -> str:
    return truncate(".".join(path).replace(".[", "["), _MAX_LENGTH)


def _advise(owner: NamedPath, write: Write, built: object) -> str:
    key = next((step for step in reversed(write.path) if not step.startswith("[")), "")
    if write.effect is Effect.REPLACE:
        replaced = f"`{_format_path(write.path[write.path.index(key) :])}`" if key else "the object"
        return (
            f"It replaces all of {replaced}. Repeat the settings here, or patch only the fields "
            "that change."
        )
    advice = f"Kustomize replaces the whole `{key}` list of a custom resource."
    if get_named_field(built, owner) is not None:
        return f"{advice} Repeat the settings here, or use a JSON patch for the fields that change."
    for item in as_list(write.value):
        suggestion = format_suggestion_sentence(get_str(item, "name"), [owner[-1][1:-1]])
        if suggestion and not get_field(item, "image"):
            return f"{advice} This one has a container '{get_str(item, 'name')}'.{suggestion}"
    return f"{advice} Repeat the container here, or use a JSON patch for the fields that change."


def locate_patch_field(patch: Patch, field: FieldPath) -> PatchPart:
    """Return where a patch has a field."""
    assert patch.document is not None
    source = InputDocument(patch.document)
    steps = build_string_path(patch.document.source.text, patch.document.number, field)
    if not source.file:
        if patch.owner is None:
            return PatchPart(None, steps)
        source = InputDocument(patch.document, (InputDocument(patch.owner), patch.text_field))
    location = locate_input_field(source, field, FieldPart.KEY)
    return PatchPart(FileLine(location.file, location.span.start.line), steps)
