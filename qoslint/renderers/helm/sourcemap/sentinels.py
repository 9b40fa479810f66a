"""Candidate values keys, and unique sentinel values that reveal the fields they control."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice

from qoslint.core.fields import as_mapping
from qoslint.core.span import FieldPath, get_at_path, list_parent_paths, walk_fields
from qoslint.k8s.api import quantity
from qoslint.renderers.helm.resource_settings import (
    RESOURCE_SECTIONS,
    is_amount_key,
    is_component_key,
    is_preset_key,
    is_priority_key,
    is_resources_key,
    iter_settings,
)
from qoslint.renderers.helm.templates.data_flow import ValueReads
from qoslint.renderers.helm.values import HelmValues, merge_maps

MAX_SENTINELS = 5_000
_FIRST_TOKEN = 70_001
_TOKEN = re.compile(r"7(?<![0-9]7)[0-9]{4}(?![0-9])")
_UNITS = {"cpu": "m", "memory": "Ki", "ephemeral-storage": "Ki"}
_NUMBER = re.compile(r"[0-9]+(?:\.[0-9]+)?")


@dataclass(frozen=True, slots=True)
class ValueSentinel:
    """A unique replacement value for a key. `token` is the number to find in the output."""

    key: FieldPath
    value: object
    token: str
    original: object
    """The replaced value or part of a multiline value; None if the key was not set."""


def create_sentinels(
    merged: HelmValues, keys: Iterable[FieldPath], substrings: Collection[str] = ()
) -> list[ValueSentinel]:
    """Return a sentinel for each key, with the type and format of its value in `merged`.

    In a multiline value, only the first of `substrings` that occurs is replaced.
    """
    sentinels = []
    for number, key in enumerate(dict.fromkeys(islice(keys, MAX_SENTINELS)), _FIRST_TOKEN):
        token, original = str(number), get_at_path(merged, key)
        value: object
        if part := _find_substring(original, substrings):
            value = str(original).replace(part, _NUMBER.sub(token, part, count=1))
            original = part
        elif original in (None, ""):
            value, original = token + _UNITS.get(str(key[-1]), "-x"), None
        elif isinstance(original, str):
            has_number = _NUMBER.search(original)
            value = _NUMBER.sub(token, original, count=1) if has_number else f"{original}-{token}"
        elif isinstance(original, bool | dict | list):
            continue
        else:
            value = number
        sentinels.append(ValueSentinel(key, value, token, original))
    return sentinels


def find_tokens(value: object) -> set[str]:
    """Return the numbers that may be tokens, from anywhere in a text or parsed value."""
    return set(_TOKEN.findall(str(value)))


def iter_resource_keys(merged: HelmValues) -> Iterator[FieldPath]:
    """Yield the settings, and the resource and priority keys that are declared but not set."""
    for key, _ in iter_settings(merged):
        if not is_preset_key(key):  # A chart rejects a preset that it does not know.
            yield key
    for key, value in walk_fields(merged):
        if _is_resources_mapping(key, value) or is_priority_key(key):
            yield from _expand_key(merged, key)


def expand_resource_keys(
    merged: HelmValues, keys: Iterable[FieldPath], reads: ValueReads
) -> Iterator[FieldPath]:
    """Yield the settings that the resource and priority keys among the unset `keys` can have."""
    for key in keys:
        # Unlike `resources.web`, an option such as `resources.enabled` is only tested.
        is_component = is_component_key(key) and reads.may_hold_resources(key)
        if is_component or is_resources_key(key) or is_priority_key(key):
            yield from _expand_key(merged, key)


def iter_equal_keys(merged: HelmValues, texts: Collection[str]) -> Iterator[FieldPath]:
    """Yield the keys whose value equals one of `texts`, or is multiline and contains one."""
    normalized = {_normalize_scalar(text) for text in texts} - {""}
    for key, value in walk_fields(merged):
        if isinstance(value, dict | list):
            continue
        if _find_substring(value, texts) or _normalize_scalar(value) in normalized:
            yield key


def iter_scalar_keys(keys: Sequence[FieldPath], names: Collection[str]) -> Iterator[FieldPath]:
    """Yield the innermost keys that are amounts or end in one of the lowercase `names`."""
    parents = {parent for key in keys for parent in list_parent_paths(key)}
    for key in keys:
        if key not in parents and (str(key[-1]).lower() in names or is_amount_key(key)):
            yield key


def apply_sentinels(
    release_values: HelmValues, merged: HelmValues, sentinels: Iterable[ValueSentinel]
) -> HelmValues:
    """Return a copy of the release values with each sentinel set at its key."""
    overrides: object = {}
    for sentinel in sentinels:
        overrides = _set_override(overrides, merged, sentinel.key, sentinel.value)
    assert isinstance(overrides, dict), "the first step of a key is a name"
    return merge_maps(release_values, overrides)


def _set_override(overrides: object, merged: object, key: FieldPath, value: object) -> object:
    """Return `overrides` with `key` set. Lists are copied whole, as Helm replaces them."""
    if not key:
        return value
    step, rest = key[0], key[1:]
    if isinstance(step, int) and not isinstance(overrides, list):
        overrides = merged
    child = _set_override(
        get_at_path(overrides, (step,)), get_at_path(merged, (step,)), rest, value
    )
    if isinstance(step, int):
        assert isinstance(overrides, list), "an index in a key refers to a list"
        return [*overrides[:step], child, *overrides[step + 1 :]]
    return {**(overrides if isinstance(overrides, dict) else {}), step: child}


def _expand_key(merged: HelmValues, key: FieldPath) -> Iterator[FieldPath]:
    """Yield a priority key itself, or the set and the common amounts of a resources mapping."""
    if is_priority_key(key):
        yield key
        return
    for section in RESOURCE_SECTIONS:
        for name in {**as_mapping(get_at_path(merged, (*key, section))), **_UNITS}:
            yield (*key, section, name)


def _is_resources_mapping(key: FieldPath, value: object) -> bool:
    """Recognize a resources mapping by its content or, if it has none, by its name."""
    if is_component_key(key) and isinstance(value, dict) and value.keys() <= {*RESOURCE_SECTIONS}:
        return True
    if not is_resources_key(key):
        sections = (as_mapping(get_at_path(value, (name,))) for name in RESOURCE_SECTIONS)
        return any(not _UNITS.keys().isdisjoint(section) for section in sections)
    if not isinstance(value, dict):
        return value is None
    # `resources` can also hold one mapping per container.
    return not value.keys().isdisjoint(RESOURCE_SECTIONS) or not any(
        is_component_key((*key, name)) and isinstance(item, dict) for name, item in value.items()
    )


def _find_substring(value: object, texts: Iterable[str]) -> str:
    """Return the first text with a number that is a word of a multiline value, or ""."""
    if isinstance(value, str) and "\n" in value:
        for text in sorted(filter(_NUMBER.search, texts)):
            if re.search(rf"(?<!\w){re.escape(text)}(?!\w)", value):
                return text
    return ""


def _normalize_scalar(value: object) -> str:
    """Return a string that is equal for equal quantities, such as `1Gi` and `1024Mi`."""
    if value is None or isinstance(value, bool):
        return ""
    try:
        return str(quantity.parse_quantity(str(value)).nanos)
    except ValueError:
        return str(value)
