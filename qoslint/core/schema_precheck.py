"""A test that data satisfies a bundled schema, without the import of jsonschema.

That import takes a tenth of a short run of the hook, and nearly every configuration is valid.
jsonschema still decides whatever this test does not accept, and finds all errors.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any, TypeAlias

_Json: TypeAlias = Any
_Test: TypeAlias = Callable[[_Json, _Json], bool]

_TYPES: Mapping[type, tuple[str, ...]] = {
    dict: ("object",),
    list: ("array",),
    str: ("string",),
    int: ("integer", "number"),
    bool: ("boolean",),
    type(None): ("null",),
}
"""A float is left to jsonschema, for which 1.0 is an integer."""

_TESTS: Mapping[str, tuple[type, _Test]] = {
    "enum": (object, lambda data, items: any(_is_equal(data, item) for item in items)),
    "const": (object, lambda data, item: _is_valid(data, {"enum": [item]})),
    "not": (object, lambda data, schema: not _is_valid(data, schema)),
    "anyOf": (object, lambda data, schemas: any(_is_valid(data, item) for item in schemas)),
    "oneOf": (object, lambda data, schemas: sum(_is_valid(data, item) for item in schemas) == 1),
    "minimum": (int, lambda data, bound: data >= bound),
    "maximum": (int, lambda data, bound: data <= bound),
    "pattern": (str, lambda data, pattern: re.search(pattern, data) is not None),
    "minLength": (str, lambda data, bound: len(data) >= bound),
    "maxLength": (str, lambda data, bound: len(data) <= bound),
    "minItems": (list, lambda data, bound: len(data) >= bound),
    "maxItems": (list, lambda data, bound: len(data) <= bound),
    "items": (list, lambda data, schema: all(_is_valid(item, schema) for item in data)),
    "minProperties": (dict, lambda data, bound: len(data) >= bound),
    "maxProperties": (dict, lambda data, bound: len(data) <= bound),
    "required": (dict, lambda data, keys: all(key in data for key in keys)),
    "propertyNames": (dict, lambda data, schema: all(_is_valid(key, schema) for key in data)),
}
"""For each keyword that stands alone, the type that it applies to, and its test."""

_OTHER_KEYWORDS = frozenset(
    {
        *("type", "if", "then", "else", "dependentSchemas", "default", "examples"),
        *("properties", "patternProperties", "additionalProperties"),
    }
)


class _UnsupportedError(Exception):
    """A keyword or a value that only jsonschema can judge."""


def is_certainly_valid(data: _Json, schema: _Json) -> bool:
    """Return True only if jsonschema would find no error. The schema has no references."""
    try:
        return _is_valid(data, schema)
    except _UnsupportedError:
        return False


def _is_valid(data: _Json, schema: _Json) -> bool:
    if isinstance(schema, bool):
        return schema
    if type(data) not in _TYPES or schema.keys() - _TESTS.keys() - _OTHER_KEYWORDS:
        raise _UnsupportedError
    allowed = schema.get("type", _TYPES[type(data)])
    if set(_TYPES[type(data)]).isdisjoint([allowed] if isinstance(allowed, str) else allowed):
        return False
    for keyword in schema.keys() & _TESTS.keys():
        applies_to, test = _TESTS[keyword]
        if applies_to in (object, type(data)) and not test(data, schema[keyword]):
            return False
    return all(_is_valid(value, item) for value, item in _iter_subschemas(data, schema))


def _iter_subschemas(data: _Json, schema: _Json) -> Iterator[tuple[_Json, _Json]]:
    """Yield each further schema that applies, after the value that it applies to."""
    if "if" in schema:
        yield data, schema.get("then" if _is_valid(data, schema["if"]) else "else", True)
    if not isinstance(data, dict):
        return
    for key, value in data.items():
        if not isinstance(key, str):
            raise _UnsupportedError
        yield data, schema.get("dependentSchemas", {}).get(key, True)
        patterns = schema.get("patternProperties", {})
        matching = [item for pattern, item in patterns.items() if re.search(pattern, key)]
        if key in schema.get("properties", ()):
            matching.append(schema["properties"][key])
        for item in matching or [schema.get("additionalProperties", True)]:
            yield value, item


def _is_equal(data: _Json, item: _Json) -> bool:
    if isinstance(item, dict | list | float):
        raise _UnsupportedError
    return type(data) is type(item) and data == item
