"""The settings that a patch has, but that are not in the output of the build.

A repeated key discards them, they are beside the `value` of an operation, or a later patch
overrides them:

    memory.yaml    limits: {memory: 4Gi}
    common.yaml    limits: {memory: 256Mi}    is applied later, and wins

As in `dropped`, the markers show which patches were applied to an object, and in which order.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence

from qoslint.core.fields import as_list, as_mapping
from qoslint.core.results.findings import LossKind, LostValues
from qoslint.core.run_cache import cache_for_run
from qoslint.core.span import FieldPath, get_at_path, walk_fields
from qoslint.renderers.kustomize.patching.dropped import iter_applied_writes, locate_patch_field
from qoslint.renderers.kustomize.patching.markers import Patch
from qoslint.renderers.kustomize.patching.writes import (
    Effect,
    NamedPath,
    build_setting,
    get_named_field,
    translate_path,
)
from qoslint.renderers.parsing import select_settings
from qoslint.renderers.records import DiscardingPatchKey, OverriddenSetting
from qoslint.source.document import Document
from qoslint.source.locations import RepeatedKey, find_repeated_keys

_OPERATION_FIELDS = ("op", "path", "from", "value")
_AMOUNT = re.compile(r"[0-9.]{1,20}[A-Za-z]{0,2}")


def iter_discarding_keys(patch: Patch) -> Iterator[DiscardingPatchKey]:
    """Yield the keys of a patch that discard a setting.

    Of a repeated key, Kustomize keeps the last entry in a JSON patch, but the first in a strategic
    merge patch. It ignores the unknown members of an operation (RFC 6902, section 4).
    """
    if patch.document is None:
        return
    for path, lost in _list_losses(patch.document):
        if lost.values:
            settings = tuple(sorted(lost.values, key=str))
            yield DiscardingPatchKey(path, lost.kind, settings, locate_patch_field(patch, path))


@cache_for_run(maxsize=10_000)  # The copies of a patch share a document.
def _list_losses(patch: Document) -> Sequence[tuple[FieldPath, LostValues]]:
    kept = -1 if isinstance(patch.data, list) else 0
    repeated = find_repeated_keys(patch)
    found = []
    for key in repeated:
        discarded = select_settings(key.list_discarded(kept)) or _list_first_value(key, repeated)
        found.append((key.path, key.find_loss(discarded)))
    for index, operation in enumerate(map(as_mapping, as_list(patch.data))):
        for name, content in operation.items():
            if name not in _OPERATION_FIELDS:
                fields = [*walk_fields({name: content}, (index,))]
                if operation.get("op") in ("add", "replace") and "value" not in operation:
                    # The path may end at the amount itself, which then becomes null.
                    fields.append((tuple(str(operation.get("path")).split("/")), content))
                values = _list_stray_settings(fields)
                found.append(((index, name), LostValues(LossKind.UNKNOWN_FIELD, values)))
    return found


def _list_first_value(
    key: RepeatedKey, repeated: Sequence[RepeatedKey]
) -> frozenset[tuple[FieldPath, str]]:
    """Return the settings of an operation that the next one overwrites for want of its `-`."""
    if key.path[1:] != ("value",) or not isinstance(key.path[0], int):
        return frozenset()
    field = (key.path[0], "path")
    pointers = [other.entries[0].get(field) for other in repeated if other.path == field]
    steps = str(pointers[0] if pointers else get_at_path(key.data, field)).split("/")
    discarded = key.entries[0].items() if pointers else key.list_discarded()
    return select_settings(((*steps, *path[2:]), value) for path, value in discarded)


def _list_stray_settings(
    fields: Iterable[tuple[FieldPath, object]],
) -> frozenset[tuple[FieldPath, str]]:
    """Take only what looks like a setting, because the result is cached and printed."""
    settings = set()
    for path, value in fields:
        is_amount = path[-1] in ("cpu", "memory") and _AMOUNT.fullmatch(str(value))
        if is_amount or (path[-1] == "priorityClassName" and isinstance(value, str)):
            settings.add((path, str(value)))
    return frozenset(settings)


class OverrideSearch:
    """The settings of the patches of one build that later patches override in every object."""

    def __init__(self) -> None:
        """Start without objects."""
        self._overridden: dict[tuple[int, FieldPath], OverriddenSetting] = {}
        self._in_force: set[tuple[int, FieldPath]] = set()

    def add_object(self, source: object, built: object, applied: Mapping[int, Patch]) -> None:
        """Record what an object gets. `applied` has the patches that selected it, in order."""
        writers: dict[NamedPath, list[tuple[int, FieldPath, object]]] = {}
        for number, writes in iter_applied_writes(applied, source, built):
            for write in writes:
                # The other writes of a strategic merge patch repeat parts of the first.
                is_part = isinstance(applied[number].data, dict) and write.path != ()
                if is_part or write.effect is Effect.REMOVE:
                    continue
                root = (write.field[0], "value") if write.field else ()
                for path, value in write.settings:
                    field = (*root, *translate_path(write.value, path[len(write.path) :]))
                    writers.setdefault(path, []).append((number, field, value))

        for path, entries in writers.items():
            final = get_named_field(built, path)
            winner, winning_field, winning_value = entries[-1]
            for number, field, value in entries:
                if value == final or winning_value != final:
                    self._in_force.add((number, field))
                    continue
                self._overridden[number, field] = OverriddenSetting(
                    setting=build_setting(path, value),
                    source=locate_patch_field(applied[number], field),
                    value=str(final),
                    winning_source=locate_patch_field(applied[winner], winning_field),
                    winning_field=applied[winner].field,
                )

    def list_overridden(self, number: int) -> tuple[OverriddenSetting, ...]:
        """Return the settings of one patch that no object gets."""
        keys = [key for key in self._overridden if key[0] == number and key not in self._in_force]
        return tuple(self._overridden[key] for key in keys)
