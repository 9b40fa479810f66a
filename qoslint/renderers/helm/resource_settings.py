"""Recognition of CPU, memory, storage and priority settings in Helm values, by key and value."""

from __future__ import annotations

import re
from collections.abc import Iterator

from qoslint.core.errors import correct_typo
from qoslint.core.span import FieldPath, walk_fields

RESOURCE_SECTIONS = ("limits", "requests")
_RESOURCE_WORDS = frozenset({"cpu", "memory", "mem", "storage", "persistence"})
_AMOUNT_WORDS = frozenset({"limit", "limits", "request", "requests", "size"})
_WORD = re.compile(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])")
_AMOUNT = re.compile(r"[0-9.]+ ?[A-Za-z]{0,3}")
_MAX_BLOCK_DEPTH = 3
"""The most steps between a `resources` key and an amount, as in `resources.web.limits.cpu`."""


def iter_settings(values: object) -> Iterator[tuple[FieldPath, object]]:
    """Yield the key and value of each amount, size preset and PriorityClass name that is set.

    Examples are `web.resources.limits.memory`, `cpuRequest`, `persistence.size` and
    `priorityClassName`, but not `targetCPUUtilization` or `storage: s3`.
    """
    for key, value in walk_fields(values):
        if not value or isinstance(value, dict | list | bool):
            continue
        is_name = is_priority_key(key) or is_preset_key(key)
        if is_name or (_AMOUNT.fullmatch(str(value)) and is_amount_key(key)):
            yield key, value


def iter_nulls(values: object) -> Iterator[tuple[FieldPath, None]]:
    """Yield each amount, `requests` and `limits` that is null, which should remove a default."""
    for key, value in walk_fields(values):
        is_section = is_resources_key(key[:-1]) and key[-1] in RESOURCE_SECTIONS
        if value is None and (is_section or is_amount_key(key)):
            yield key, value


def is_resources_key(key: FieldPath) -> bool:
    """Return whether the last step is a name such as `resources` or `initResources`."""
    return bool(key) and str(key[-1]).lower().endswith("resources")


def is_component_key(key: FieldPath) -> bool:
    """Return whether a key is like `resources.web`, which may hold one container's resources."""
    if not is_resources_key(key[:-1]) or isinstance(key[-1], int):
        return False
    return key[-1] not in (*RESOURCE_SECTIONS, "claims", "enabled") and not is_amount_key(key)


def is_priority_key(key: FieldPath) -> bool:
    """Return whether the last step is a name such as `priorityClassName` or `priority_class`."""
    name = str(key[-1]).lower().replace("_", "") if key else ""
    return name.endswith(("priorityclassname", "priorityclass"))


def is_preset_key(key: FieldPath) -> bool:
    """Return whether the last step is a name such as `resourcesPreset`, which selects a size."""
    return bool(key) and str(key[-1]).lower().endswith(("resourcespreset", "resourcepreset"))


def is_amount_key(key: FieldPath) -> bool:
    """Return whether a key is named like an amount of CPU, memory or storage."""
    if (is_resources_key(key[:-2]) and key[-2] in RESOURCE_SECTIONS) or find_meant_resource(key):
        return True
    words = split_words(key[-2:])
    return not _RESOURCE_WORDS.isdisjoint(words) and words[-1] in _RESOURCE_WORDS | _AMOUNT_WORDS


def find_meant_resource(key: FieldPath) -> str | None:
    """Return `cpu` or `memory` for a key of that name in a `resources` block, or else None.

    The key may have slipped out of `requests` or `limits`. If it has not, it may be misspelled.
    """
    if len(key) < 2 or not is_resources_key(find_block(key)):
        return None
    name = str(key[-1]).lower()
    if name in ("cpu", "memory"):
        return name
    if key[-2] not in RESOURCE_SECTIONS:
        return None
    # In so short a name, another letter makes another resource, such as `gpu`.
    if len(name) > 1 and set(name) <= set("cpu"):
        return "cpu"
    return correct_typo(name, ["memory"])


def split_words(key: FieldPath) -> list[str]:
    """Return the lowercase words of a key: `web.cpuLimit` has `web`, `cpu` and `limit`."""
    return [word.lower() for step in key for word in _WORD.findall(str(step))]


def find_block(key: FieldPath) -> FieldPath:
    """Return the part of a setting's key that charts read as a whole.

    This is the enclosing `resources`, even if that is misspelled. Without one, it is `requests` or
    `limits`, or else the key itself.
    """
    for depth in range(1, _MAX_BLOCK_DEPTH + 1):
        if is_resources_key(key[:-depth]):
            return key[:-depth]
    if len(key) < 2 or key[-2] not in RESOURCE_SECTIONS:
        return key
    for depth in range(2, min(_MAX_BLOCK_DEPTH + 1, len(key))):
        if correct_typo(str(key[-depth - 1]), ["resources"]):
            return key[:-depth]
    return key[:-1]
