"""Candidate values keys, and unique sentinel values that reveal the fields they control."""

from __future__ import annotations

import itertools
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from qoslint.core.span import FieldPath, get_at_path
from qoslint.k8s.api import quantity
from qoslint.render.helm.charts import ChartTree
from qoslint.render.helm.preparation import PreparedChart
from qoslint.render.helm.values import HelmValues, merge_maps

MAX_CANDIDATES = 200
_FIRST_TOKEN = 70_001
_RESOURCE_SECTIONS = ("limits", "requests")
_UNITS = {"cpu": "m", "memory": "Ki", "ephemeral-storage": "Ki"}
_VALUES_REFERENCE = re.compile(
    r"\.Values((?:\.\w+)+)|index\s+(?:\$|\.)?\.?Values((?:\s+\"[^\"]+\")+)\)?((?:\.\w+)*)"
)
_RELATIVE_REFERENCE = re.compile(r"(?<![\w)])(?:\$\w+)?\.((?:\w+\.)*\w*[rR]esources)\b")
_NUMBER = re.compile(r"[0-9]+(?:\.[0-9]+)?")
_SIZE_KEY = re.compile(r"cpu|memory|storage|limit|request|heap|size", re.IGNORECASE)


class ValueSentinel(NamedTuple):
    """A unique replacement value for a key. `token` is the number to find in the output."""

    key: FieldPath
    value: object
    token: str
    original: object


class CandidateKey(NamedTuple):
    """A key that may control a field: a resources mapping or a single scalar."""

    key: FieldPath
    sentinels: tuple[ValueSentinel, ...]
    exists: bool


class _SentinelFactory:
    """A source of sentinels with unique tokens."""

    def __init__(self) -> None:
        self._counter = itertools.count(_FIRST_TOKEN)

    def create(self, key: FieldPath, original: object, name: str) -> ValueSentinel | None:
        """Return a sentinel with the type and format of `original`, or None for a boolean."""
        token = str(next(self._counter))
        value: object
        if isinstance(original, bool):
            return None
        if isinstance(original, int | float):
            value = int(token)
        elif isinstance(original, str) and _NUMBER.search(original):
            value = _NUMBER.sub(token, original, count=1)
        elif isinstance(original, str) and original:
            value = f"{original}-{token}"
        else:
            value = f"{token}{_UNITS.get(name, '')}"
        return ValueSentinel(key, value, token, original)


def find_candidate_keys(
    prepared: PreparedChart, merged: HelmValues, fields: Iterable[tuple[FieldPath, object]]
) -> list[CandidateKey]:
    """Return the keys that may control `fields`, which are (path, rendered value) pairs."""
    factory = _SentinelFactory()
    fields = list(fields)
    candidates: dict[FieldPath, CandidateKey] = {}
    unset_keys = list(
        itertools.islice(_find_unset_references(prepared.tree, merged, ()), MAX_CANDIDATES)
    )
    for key, value in itertools.islice(_find_resource_mappings(merged, ()), MAX_CANDIDATES):
        candidates[key] = _build_resources_candidate(key, value, factory)
    for key in unset_keys:
        if str(key[-1]).lower().endswith("resources"):
            candidates.setdefault(key, _build_resources_candidate(key, None, factory))
    scalars = [value for _, value in fields if not isinstance(value, dict | list)]
    normalized = {_normalize_scalar(value) for value in scalars} - {""}
    texts = {str(value) for value in scalars if _NUMBER.search(str(value))}
    names = {str(path[-1]).lower() for path, _ in fields if path}
    for key, value in _iter_scalars(merged, ()):
        if key not in candidates and not any(key[:end] in candidates for end in range(len(key))):
            for sentinel in _create_matching_sentinel(key, value, normalized, texts, factory):
                candidates[key] = CandidateKey(key, (sentinel,), exists=True)
    for key in unset_keys:
        name = str(key[-1])
        if name.lower() in names or _SIZE_KEY.search(name):
            unset_sentinel = factory.create(key, None, name)
            if unset_sentinel is not None and key not in candidates:
                candidates[key] = CandidateKey(key, (unset_sentinel,), exists=False)
    return list(candidates.values())[:MAX_CANDIDATES]


def find_unset_resource_keys(
    prepared: PreparedChart, merged: HelmValues, known_candidates: Iterable[CandidateKey]
) -> list[CandidateKey]:
    """Return unset resource keys under every mapping of the values.

    A `.resources` reference inside `with` or `range` could be relative to any of them.
    """
    factory = _SentinelFactory()
    names = sorted(tuple(name.split(".")) for name in _find_relative_references(prepared.tree))
    known = {candidate.key for candidate in known_candidates}
    candidates = (
        _build_resources_candidate((*key, *name), None, factory)
        for key, value in _iter_mappings(merged, ())
        if not any(key[:end] in known for end in range(len(key) + 1))
        for name in names
        if name[0] not in value and (*key, *name) not in known
    )
    return list(itertools.islice(candidates, MAX_CANDIDATES))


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


def _build_resources_candidate(
    key: FieldPath, value: object, factory: _SentinelFactory
) -> CandidateKey:
    sentinels = []
    for section in _RESOURCE_SECTIONS:
        declared = get_at_path(value, (section,))
        quantities: Mapping[str, object] = declared if isinstance(declared, dict) else {}
        for name in dict.fromkeys([*quantities, *_UNITS]):
            sentinel = factory.create((*key, section, name), quantities.get(name), name)
            if sentinel is not None:
                sentinels.append(sentinel)
    return CandidateKey(key, tuple(sentinels), exists=value is not None)


def _find_resource_mappings(value: object, path: FieldPath) -> Iterator[tuple[FieldPath, object]]:
    """Yield resource mappings, recognized by key name or by content."""
    if isinstance(value, dict):
        has_resources_name = path and str(path[-1]).lower().endswith("resources")
        if _has_requests_or_limits(value) or (
            has_resources_name and not any(map(_has_requests_or_limits, value.values()))
        ):
            yield path, value
            return
    for key, child in _iter_children(value):
        if child is None and isinstance(key, str) and key.lower().endswith("resources"):
            yield (*path, key), None
        yield from _find_resource_mappings(child, (*path, key))


def _has_requests_or_limits(value: object) -> bool:
    return isinstance(value, dict) and any(
        isinstance(value.get(section), dict) for section in _RESOURCE_SECTIONS
    )


def _iter_mappings(
    value: object, path: FieldPath
) -> Iterator[tuple[FieldPath, Mapping[str, object]]]:
    if isinstance(value, dict) and path:
        yield path, value
    for key, child in _iter_children(value):
        yield from _iter_mappings(child, (*path, key))


def _iter_scalars(value: object, path: FieldPath) -> Iterator[tuple[FieldPath, object]]:
    if not isinstance(value, dict | list) and path:
        yield path, value
    for key, child in _iter_children(value):
        yield from _iter_scalars(child, (*path, key))


def _iter_children(value: object) -> Iterable[tuple[str | int, object]]:
    if isinstance(value, dict):
        return value.items()
    return enumerate(value) if isinstance(value, list) else ()


def _create_matching_sentinel(
    key: FieldPath, value: object, normalized: set[str], texts: set[str], factory: _SentinelFactory
) -> Iterator[ValueSentinel]:
    """Yield a sentinel if `value` equals a field's value or is multiline text containing it."""
    if isinstance(value, str) and "\n" in value:
        for text in sorted(texts):
            if re.search(rf"(?<!\w){re.escape(text)}(?!\w)", value):
                embedded = factory.create(key, text, "")
                if embedded is not None:
                    yield embedded._replace(
                        value=value.replace(text, str(embedded.value)), original=text
                    )
                return
    elif _normalize_scalar(value) in normalized:
        sentinel = factory.create(key, value, str(key[-1]))
        if sentinel is not None:
            yield sentinel


def _normalize_scalar(value: object) -> str:
    """Return a string that is equal for equal quantities, such as `1Gi` and `1024Mi`."""
    if value is None or isinstance(value, bool):
        return ""
    try:
        return str(quantity.parse_quantity(str(value)).nanos)
    except ValueError:
        return str(value)


def _find_unset_references(node: ChartTree, merged: object, path: FieldPath) -> Iterator[FieldPath]:
    """Yield the keys that templates reference but no values define."""
    seen: dict[tuple[str, ...], None] = {}
    for text in _read_templates(node):
        for dotted, indexed, suffix in _VALUES_REFERENCE.findall(text):
            steps = (*re.findall(r'"([^"]+)"', indexed), *(dotted + suffix).strip(".").split("."))
            seen[tuple(step for step in steps if step)] = None
    for key in seen:
        if key and _is_unset(merged, key):
            yield (*path, *key)
    for subchart in node.subcharts:
        yield from _find_unset_references(
            subchart, get_at_path(merged, (subchart.name,)), (*path, subchart.name)
        )


def _is_unset(value: object, key: Sequence[str]) -> bool:
    """Return whether `key` is missing or null, and no ancestor is a scalar or list."""
    for step in key:
        if value is None:
            return True
        if not isinstance(value, dict):
            return False
        value = value.get(step)
    return value is None


def _find_relative_references(node: ChartTree) -> set[str]:
    references = {
        name for text in _read_templates(node) for name in _RELATIVE_REFERENCE.findall(text)
    }
    return {reference for reference in references if not reference.startswith("Values.")}.union(
        *map(_find_relative_references, node.subcharts)
    )


def _read_templates(node: ChartTree) -> Iterator[str]:
    for name, content in node.files.items():
        if name.startswith("templates/") and name.endswith((".yaml", ".yml", ".tpl")):
            yield content.decode(errors="replace")
