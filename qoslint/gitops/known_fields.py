"""The fields of Argo CD, Flux and helmfile that qoslint does not apply, or that are malformed.

data/deployers/fields.yaml lists the known fields rather than the unsupported fields, so that a new
upstream feature cannot change a result silently.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache
from itertools import islice
from typing import TypeAlias

from qoslint.core.errors import correct_typo
from qoslint.core.fields import as_list, as_mapping, as_str, get_field
from qoslint.core.package_data import find_data_dir
from qoslint.core.results.gaps import Gap, GapCause
from qoslint.core.span import FieldPath, format_field_path, get_at_path
from qoslint.core.text import join_with_or
from qoslint.gitops.objects import GitOpsObject, TargetResolution
from qoslint.renderers.target import UnresolvedTarget
from qoslint.source.document import load_yaml

_Schema: TypeAlias = Mapping[str, "_Schema | None"]
"""The schema of each known field, or None if all its subfields are known.

A field with a required type also has an entry with `[]` or one of `_TYPES` after its name.
"""

DEPLOYER_SPECS: Mapping[tuple[str, str], Mapping[FieldPath, str]] = {
    ("argoproj.io", "Application"): {("spec",): "Application"},
    ("argoproj.io", "ApplicationSet"): {
        ("spec",): "ApplicationSet",
        ("spec", "template", "spec"): "Application",
    },
    ("helm.toolkit.fluxcd.io", "HelmRelease"): {("spec",): "HelmRelease"},
    ("kustomize.toolkit.fluxcd.io", "Kustomization"): {("spec",): "Kustomization"},
}
"""By group and kind, the parts of an object that have a list of fields, and that list's name."""

_CARRIER = re.compile(
    r"\b(?:value|parameters|fileParameters|patch|templatePatch|components|postRenderers|postBuild)"
    r"|\b(?:helm|kustomize)$"
)
"""Matches the dotted paths of the fields that carry values or patches."""
_MAX_GAPS = 10
_PLACEHOLDER = re.compile(r"\$\{|\{\{")
_SUFFIX = re.compile(r"(?:\[\]|<\w+>)$")


def _has_only(items: Iterable[object], item_type: type) -> bool:
    """Return whether every item has the type, apart from nulls and placeholders."""
    known = (item for item in items if item is not None and not _PLACEHOLDER.search(as_str(item)))
    return all(isinstance(item, item_type) for item in known)


_TYPES: Mapping[str, tuple[str, Callable[[object], bool]]] = {
    "<string>": ("a string", lambda value: isinstance(value, str)),
    "<mapping>": ("a mapping", lambda value: isinstance(value, dict)),
    "<strings>": (
        "a list of strings",
        lambda value: isinstance(value, list) and _has_only(value, str),
    ),
    "<mappings>": (
        "a list of mappings",
        lambda value: isinstance(value, list) and _has_only(value, dict),
    ),
    "<labels>": (
        "a mapping of strings",
        lambda value: isinstance(value, dict) and _has_only(value.values(), str),
    ),
}


def check_fields(
    owner: GitOpsObject, kind: str, value: object, *root: str | int, title: str = ""
) -> Iterator[TargetResolution]:
    """Yield a gap for each field of `value` that is set, but not listed under `kind`.

    The first field that has the wrong type gives an error.
    `value` is written at the path `root` in `owner`, or is generated from that field. `title`
    replaces the title of `owner`. Nothing is reported for a kind that has no list.
    """
    schema = _select_schema(kind, value)
    for path, expected in islice(_iter_malformed_fields(value, schema, ()), 1):
        error = owner.build_error(f"{format_field_path(path)} must be {expected}", *root, *path)
        yield replace(error, name=title or owner.title)
    for path in islice(_iter_unknown_fields(value, schema, ()), _MAX_GAPS):
        names = tuple(key for key in path if isinstance(key, str))
        field = ".".join(names)
        entry = f"{kind}.{field}"
        cause, remedy = GapCause.UNKNOWN_FIELD, ""
        if suggestions := _suggest_fields(names, schema):
            if (*root, *path) in dict(iter_misspelled_fields(owner.group, owner.kind, owner.data)):
                continue  # QOS710 reports it.
            cause = GapCause.MISSPELLED_FIELD
            remedy = _format_suggestions(suggestions, names[-1], root)
        yield Gap(
            cause,
            f"{field} of {title or owner.title}",
            *owner.locate(*root, *path),
            message=f"{title or owner.title}: field {field} is not supported and was ignored.",
            remedy=remedy,
            arguments={"fields": entry},
        )


def iter_misspelled_fields(group: str, kind: str, data: object) -> Iterator[tuple[FieldPath, str]]:
    """Yield a deployer's near misses of a field that carries values or patches, with advice."""
    for root, name in DEPLOYER_SPECS.get((group, kind), {}).items():
        value = get_at_path(data, root)
        schema = _select_schema(name, value)
        for path in islice(_iter_unknown_fields(value, schema, ()), _MAX_GAPS):
            names = tuple(key for key in path if isinstance(key, str))
            suggestions = _suggest_fields(names, schema)
            if _has_carrier(suggestions):
                yield (*root, *path), _format_suggestions(suggestions, names[-1], root)


def _has_carrier(fields: Iterable[str]) -> bool:
    return any(_CARRIER.search(field) for field in fields)


def _format_suggestions(fields: Sequence[str], name: str, root: FieldPath) -> str:
    """Suggest the fields, whose paths start at `root`, instead of a field that is called `name`."""
    if name in fields and not root:
        return f"Did you mean to put `{name}` one level higher, beside the key that it is under?"
    if name in fields:  # Only its place is wrong, so the name alone would say nothing.
        fields = [f"{format_field_path(root)}.{field}" for field in fields]
    return f"Did you mean {join_with_or(f'`{field}`' for field in fields)}?"


def match_item_fields(kind: str, value: object) -> object:
    """Give the fields of list items their listed spelling, as Go's `json.Unmarshal` reads them.

    For example, Argo CD Image Updater writes `forcestring` for the `forceString` of a parameter.
    """
    return _match_item_fields(value, _load_schemas().get(kind), {})


def _match_item_fields(value: object, schema: _Schema | None, names: Mapping[str, str]) -> object:
    if schema and isinstance(value, list):
        spellings = {name.lower(): name for name in schema}
        return [_match_item_fields(item, schema, spellings) for item in value]
    if not schema or not isinstance(value, dict):
        return value
    fields = {names.get(key.lower(), key): child for key, child in value.items()}
    return {key: _match_item_fields(child, schema.get(key), {}) for key, child in fields.items()}


def drop_consequences(
    problems: Sequence[TargetResolution], resolutions: Iterable[TargetResolution]
) -> Iterator[TargetResolution]:
    """Yield the `problems` from `check_fields`, and then the resolutions of the same object.

    A malformed object is not rendered, because its pods would lack what the field sets. Its other
    failures are dropped as consequences, except for remote sources and missing paths.
    """
    yield from problems
    is_malformed = any(isinstance(item, UnresolvedTarget) for item in problems)
    for item in resolutions:
        is_separate = isinstance(item, UnresolvedTarget) and (item.remote or item.missing_paths)
        if is_separate or not is_malformed:
            yield item


def _iter_malformed_fields(
    value: object, schema: _Schema | None, path: FieldPath
) -> Iterator[tuple[FieldPath, str]]:
    """Yield the path of each field that has the wrong type, and the right type."""
    if schema is None:
        return
    for key, child in as_mapping(value).items():
        if not child or _PLACEHOLDER.search(as_str(child)):
            continue
        for suffix, (expected, is_valid) in _TYPES.items():
            if key + suffix in schema and not is_valid(child):
                yield (*path, key), expected
        if f"{key}[]" in schema:
            if not isinstance(child, list):
                yield (*path, key), "a list"
            elif (
                (fields := schema[key]) and "<string>" not in fields and not _has_only(child, dict)
            ):
                yield (*path, key), "a list of mappings"
            for index, item in enumerate(as_list(child)):
                yield from _iter_malformed_fields(item, schema[key], (*path, key, index))
        elif schema.get(key) and not isinstance(child, Mapping):
            yield (*path, key), "a mapping"
        else:
            yield from _iter_malformed_fields(child, schema.get(key), (*path, key))


def _iter_unknown_fields(
    value: object, schema: _Schema | None, path: FieldPath
) -> Iterator[FieldPath]:
    if schema is None:
        return
    for index, item in enumerate(as_list(value)):
        yield from _iter_unknown_fields(as_mapping(item), schema, (*path, index))
    for key, child in as_mapping(value).items():
        if key in schema:
            yield from _iter_unknown_fields(child, schema[key], (*path, key))
        elif child not in (None, "", [], {}) and not _has_known_value(key, child, schema):
            yield (*path, key)


def _suggest_fields(path: tuple[str, ...], schema: _Schema | None) -> list[str]:
    """Return the known fields that are one typo or one level of indentation away from `path`."""
    parent, name = path[:-1], path[-1]
    known = list(_iter_known_fields(schema, ()))
    if path in known:  # Only its value is not supported.
        return []
    if sibling := correct_typo(name, {item[-1] for item in known if item[:-1] == parent}):
        return [".".join((*parent, sibling))]
    suggestions = []
    for field in known:
        is_deeper = field[:-2] == parent
        is_shallower = field[:-1] == parent[:-1]
        if field[-1] == name and (is_deeper or is_shallower):
            suggestions.append(".".join(field))
    return suggestions


def _iter_known_fields(schema: _Schema | None, path: tuple[str, ...]) -> Iterator[tuple[str, ...]]:
    fields = {_SUFFIX.sub("", key).partition("=")[0]: item for key, item in (schema or {}).items()}
    for name, children in fields.items():
        yield (*path, name)
        yield from _iter_known_fields(children, (*path, name))


def _has_known_value(key: str, value: object, schema: _Schema) -> bool:
    for item in as_list(value) or [value]:
        text = json.dumps(item) if isinstance(item, bool) else item
        if not isinstance(text, str) or f"{key}={text}" not in schema:
            return False
    return True


def _select_schema(kind: str, value: object) -> _Schema | None:
    """Return the fields of a kind. The chart of a HelmRelease may have those of a source."""
    schemas = _load_schemas()
    schema = schemas.get(kind)
    if schema and kind == "HelmRelease" and get_field(value, "chart", "kind") == "OCIRepository":
        chart = {**(schema["chart"] or {}), "spec": schemas["OCIRepository"]}
        return {**schema, "chart": chart}
    return schema


@cache
def _load_schemas() -> _Schema:
    table = load_yaml((find_data_dir("deployers") / "fields.yaml").read_text("utf-8"))
    return _parse_schema([get_field(entry, "kinds") for entry in as_list(table)])


def _parse_schema(entries: object) -> _Schema:
    schema: dict[str, _Schema | None] = {}
    for entry in as_list(entries):
        if isinstance(entry, str):
            schema[entry] = schema[_SUFFIX.sub("", entry)] = None
        for name, children in as_mapping(entry).items():
            schema[name] = schema[name.removesuffix("[]")] = _parse_schema(children)
    return schema
