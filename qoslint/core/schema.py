"""Validation against the bundled JSON Schemas, with readable error messages.

jsonschema words its errors for the author of a schema: "1.3 is not of type 'string'". They are
rewritten for the author of the file, with the field and a remedy:

    kubernetes must be a string, not the number 1.3; put it in quotes
"""

from __future__ import annotations

import functools
import heapq
import json
import re
from collections.abc import Iterable, Iterator, Mapping
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias

from qoslint.core.errors import format_suggestion
from qoslint.core.package_data import find_data_dir
from qoslint.core.span import FieldPath, format_field_path
from qoslint.core.text import join_with_or

if TYPE_CHECKING:
    from jsonschema import ValidationError

Json: TypeAlias = Any
"""A parsed JSON value whose shape a schema checks at run time."""


_MAX_VALUE_LENGTH = 60
_MAX_PATH_LENGTH = 500

_TYPE_NAMES = {
    "object": "a mapping",
    "array": "a list",
    "string": "a string",
    "integer": "a whole number",
    "number": "a number",
    "boolean": "true or false",
    "null": "nothing",
}


class SchemaProblem(NamedTuple):
    """A schema violation; the message includes the field path."""

    path: FieldPath
    message: str


def _translate_error(error: ValidationError, root: FieldPath) -> Iterator[SchemaProblem]:
    path: FieldPath = (*root, *error.absolute_path)
    constraint: Json = error.validator_value
    instance: Json = error.instance
    if error.validator == "additionalProperties":
        for key, known in _find_unknown_keys(error):
            hint = _suggest_key(key, known)
            message = f"unknown key {_format_value(key)}{_format_parent(path)}{hint}"
            yield SchemaProblem((*path, key), message)
    elif error.validator == "required":
        for key in constraint:
            if key not in instance:
                yield SchemaProblem(path, f"missing key {key!r}{_format_parent(path)}")
    elif "propertyNames" in error.schema_path:
        yield SchemaProblem((*path, instance), _describe_invalid_key(error, path))
    else:
        yield SchemaProblem(
            path, f"{_format_path(path) or 'the document'} {_describe_invalid_value(error)}"
        )


def _suggest_key(key: str, known: Mapping[str, Json]) -> str:
    """Return a hint for a key that is misplaced, misspelled or a command-line option."""
    if re.fullmatch("fail[-_]?on", key, re.IGNORECASE):
        return (
            ": pass --fail-on SEVERITY on the command line, in a hook's `args`, or as the input "
            "`fail-on` of the action"
        )
    for parent, schema in known.items():
        if isinstance(schema, dict) and key in schema.get("properties", ()):
            return f"; move it under {parent!r}"
    return format_suggestion(key, known)


def _find_unknown_keys(error: ValidationError) -> Iterator[tuple[str, Mapping[str, Json]]]:
    schema: Json = error.schema
    instance: Json = error.instance
    known = schema.get("properties", {})
    missing = {key: value for key, value in known.items() if key not in instance}
    for key in instance:
        if key not in known and not _matches_any(key, schema.get("patternProperties", {})):
            yield key, missing


def _matches_any(key: str, patterns: Iterable[str]) -> bool:
    return any(re.search(pattern, key) for pattern in patterns)


def _describe_invalid_key(error: ValidationError, path: FieldPath) -> str:
    steps = list(error.absolute_schema_path)
    if "dependentSchemas" in steps:
        other = steps[steps.index("dependentSchemas") + 1]
        return (
            f"key {_format_value(error.instance)}{_format_parent(path)} cannot be combined with "
            f"{other!r}"
        )
    return f"key{_format_parent(path)} {_describe_invalid_value(error)}"


def _describe_invalid_value(error: ValidationError) -> str:
    """Return the clause, such as `must be a list`, that follows the field path."""
    constraint: Json = error.validator_value
    instance: Json = error.instance
    schema: Json = error.schema
    match error.validator:
        case "type":
            return _describe_wrong_type(instance, constraint)
        case "enum":
            choices = join_with_or([_format_value(choice) for choice in constraint])
            hint = format_suggestion(instance, constraint) if isinstance(instance, str) else ""
            return f"must be {choices}, not {_format_value(instance)}{hint}"
        case "const":
            return f"must be {_format_value(constraint)}, not {_format_value(instance)}"
        case "pattern" if schema.get("examples"):
            examples = join_with_or([repr(example) for example in schema["examples"]])
            return f"must look like {examples}, not {_format_value(instance)}"
        case "pattern":
            return f"must match {constraint!r}, not {_format_value(instance)}"
        case "minLength" | "minItems" | "minProperties" if not instance:
            return "must not be empty"
        case "minLength" | "minItems" | "minProperties":
            return f"must have at least {constraint} {_get_size_unit(instance)}"
        case "maxLength" | "maxItems" | "maxProperties":
            return f"must have at most {constraint} {_get_size_unit(instance)}, not {len(instance)}"
        case "minimum":
            return f"must be at least {constraint}, not {_format_value(instance)}"
        case "maximum":
            return f"must be at most {constraint}, not {_format_value(instance)}"
    return f"is not valid: {error.message[:_MAX_VALUE_LENGTH]}"


def _describe_wrong_type(instance: object, allowed: str | list[str]) -> str:
    names = [allowed] if isinstance(allowed, str) else allowed
    expected = join_with_or([_TYPE_NAMES[name] for name in names])
    clause = f"must be {expected}, not {_describe_value(instance)}"
    if "string" in names and _is_number(instance):
        clause += "; put it in quotes"
    return clause


def _get_size_unit(instance: object) -> str:
    if isinstance(instance, str):
        return "characters"
    return "items" if isinstance(instance, list) else "keys"


def _format_parent(path: FieldPath) -> str:
    return f" in {_format_path(path)}" if path else ""


def _format_path(path: FieldPath) -> str:
    text = format_field_path(path)
    return text if len(text) <= _MAX_PATH_LENGTH else f"...{text[-_MAX_PATH_LENGTH:]}"


def _is_number(value: object) -> bool:
    return isinstance(value, int | float) and not isinstance(value, bool)


def _describe_value(value: object) -> str:
    match value:
        case None:
            return "nothing"
        case dict():
            return "a mapping"
        case list():
            return "a list"
        case str():
            return f"the string {_format_value(value)}"
        case bool():
            return _format_value(value)
    return f"the number {_format_value(value)}"


def _format_value(value: object) -> str:
    text = repr(value) if isinstance(value, str) else json.dumps(value)
    return text if len(text) <= _MAX_VALUE_LENGTH else f"{text[:_MAX_VALUE_LENGTH]}..."


_SUFFIX = ".schema.json"
_MAX_ERRORS = 1000
_LINK_KEYWORDS = frozenset({"$schema", "$ref"})
_ANNOTATION_KEYWORDS = frozenset({"title", "description"})


def validate_json(data: Json, name: str) -> Iterator[SchemaProblem]:
    """Yield the violations of the bundled schema `name`, such as `node-profile`.

    Unknown keys come first, because a misspelled key often explains a missing one. Only the first
    1,000 errors, ordered by path, are reported.
    """
    return _iter_problems(data, _load_schema(name), ())


def validate_list_item(item: Json, name: str, field: str, index: int) -> Iterator[SchemaProblem]:
    """Validate like `validate_json`, but only one item of the top-level list `field`."""
    return _iter_problems(item, _load_schema(name)["properties"][field]["items"], (field, index))


def _iter_problems(data: Json, schema: Json, root: FieldPath) -> Iterator[SchemaProblem]:
    # The import takes about 70 ms, and a run without configuration validates nothing.
    from jsonschema import Draft202012Validator

    # jsonschema visits mapping keys in arbitrary order, so the errors must be sorted.
    errors = Draft202012Validator(schema).iter_errors(data)
    reported = set()
    for error in heapq.nsmallest(_MAX_ERRORS, errors, key=_error_sort_key):
        for problem in _translate_error(error, root):
            # Each missing key has its own `required` error, and each expands to all missing keys.
            if problem not in reported:
                reported.add(problem)
                yield problem


def _error_sort_key(error: ValidationError) -> tuple[bool, list[str | int]]:
    return error.validator != "additionalProperties", list(error.absolute_path)


def bundle_schema(name: str) -> Json:
    """Return the schema `name` as one document for editors, without references to other files."""
    dialect = _read_schemas()[name + _SUFFIX]["$schema"]
    return {"$schema": dialect, **_inline_refs({"$ref": name + _SUFFIX}, "", _LINK_KEYWORDS)}


@functools.cache
def _load_schema(name: str) -> Json:
    """Return a schema without references and annotations, which halves the validation time."""
    return _inline_refs({"$ref": name + _SUFFIX}, "", _LINK_KEYWORDS | _ANNOTATION_KEYWORDS)


@functools.cache
def _read_schemas() -> Mapping[str, Json]:
    files = find_data_dir("schemas").iterdir()
    return {file.name: json.loads(file.read_text("utf-8")) for file in files}


def _inline_refs(schema: Json, current_file: str, dropped: frozenset[str]) -> Json:
    """Replace every `$ref` with its target, and remove the keywords in `dropped`.

    This requires that no schema is recursive and that a `$ref` has only annotations as siblings.
    """
    if isinstance(schema, list):
        return [_inline_refs(item, current_file, dropped) for item in schema]
    if not isinstance(schema, dict):
        return schema
    inlined = {}
    for key, value in schema.items():
        # A property that is named like a keyword stays: its value is not a string.
        if key != "$defs" and not (key in dropped and isinstance(value, str)):
            inlined[key] = _inline_refs(value, current_file, dropped)
    if "$ref" not in schema:
        return inlined
    file, _, pointer = schema["$ref"].partition("#")
    target = _read_schemas()[file or current_file]
    for step in pointer.split("/")[1:]:
        target = target[step]
    return {**_inline_refs(target, file or current_file, dropped), **inlined}


def freeze_json(value: Json) -> Json:
    """Convert lists to tuples and dicts to read-only mappings, recursively."""
    if isinstance(value, dict):
        return MappingProxyType({key: freeze_json(item) for key, item in value.items()})
    if isinstance(value, list):
        return tuple(freeze_json(item) for item in value)
    return value


def thaw_json(value: object) -> Json:
    """Convert the result of `freeze_json` back to lists and dicts."""
    if isinstance(value, Mapping):
        return {key: thaw_json(item) for key, item in value.items()}
    if isinstance(value, tuple):
        return [thaw_json(item) for item in value]
    return value
