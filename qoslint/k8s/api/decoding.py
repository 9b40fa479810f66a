"""Decoding of typed JSON fields by the API server's rules.

Mirrors `sigs.k8s.io/json` (Go's `encoding/json`): null is the zero value and unknown fields are
ignored. A value of the wrong type raises `DecodeError`. The messages for wrong types are qoslint's
own, because Go's messages name internal types instead of manifest fields.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from functools import lru_cache
from typing import TypeAlias, TypeVar

from qoslint.k8s.api.pod import NO_RESOURCES, FieldPath, ResourceList
from qoslint.k8s.api.quantity import Quantity, QuantityError, parse_quantity, quantity_from_json

_INT32_BOUND = 2**31
_INT64_BOUND = 2**63

_T = TypeVar("_T")


class DecodeError(ValueError):
    """A value that the API server cannot decode."""

    def __init__(self, path: FieldPath, message: str) -> None:
        """Record the path of the value and a one-sentence message."""
        super().__init__(message)
        self.path = path
        self.message = message

    def with_prefix(self, parent: FieldPath) -> DecodeError:
        """Return this error with `parent` prepended to its path."""
        return DecodeError((*parent, *self.path), self.message)


_Fields: TypeAlias = Mapping[str, object]
"""A JSON object. Decoders take the `key` of one of its fields and the object's `path`."""


def decode_mapping(value: object, path: FieldPath) -> Mapping[str, object]:
    """Decode the object at `path`; null gives an empty mapping."""
    if value is None:
        return {}
    if not isinstance(value, dict):
        raise _build_type_error(value, path, "a mapping")
    return value


def decode_optional_mapping(value: object, path: FieldPath) -> Mapping[str, object] | None:
    """Decode the object at `path`; null gives None."""
    return None if value is None else decode_mapping(value, path)


def enumerate_items(
    data: _Fields, key: str, path: FieldPath = ()
) -> Iterable[tuple[FieldPath, object]]:
    """Return `(path, item)` for each item of a list field; null gives no items."""
    value = data.get(key)
    if value is None:
        return ()
    if not isinstance(value, list):
        raise _build_type_error(value, (*path, key), "a list")
    return [((*path, key, index), item) for index, item in enumerate(value)]


def decode_list(
    data: _Fields, key: str, decode: Callable[[object, FieldPath], _T], path: FieldPath = ()
) -> tuple[_T, ...]:
    """Decode a list field by calling `decode(item, path)`; null gives no items."""
    return tuple(
        [decode(item, child_path) for child_path, item in enumerate_items(data, key, path)]
    )


def decode_string(data: _Fields, key: str, path: FieldPath = ()) -> str:
    """Decode a string field; null gives an empty string."""
    value = data.get(key)
    if isinstance(value, str):  # build the path only on error
        return value
    return "" if value is None else _require_string(value, (*path, key))


def decode_optional_string(data: _Fields, key: str, path: FieldPath = ()) -> str | None:
    """Decode a string field; null gives None."""
    return None if data.get(key) is None else decode_string(data, key, path)


def decode_strings(data: _Fields, key: str, path: FieldPath = ()) -> tuple[str, ...]:
    """Decode a list of strings."""
    return decode_list(data, key, _require_string, path)


def decode_string_map(data: _Fields, key: str, path: FieldPath = ()) -> Mapping[str, str]:
    """Decode a map of strings, such as labels."""
    value = data.get(key)
    if value is None:
        return {}
    child_path = (*path, key)
    entries = decode_mapping(value, child_path)
    return {name: decode_string(entries, name, child_path) for name in entries}


def decode_bool(data: _Fields, key: str, path: FieldPath = ()) -> bool | None:
    """Decode a boolean field; null gives None."""
    value = data.get(key)
    if value is not None and not isinstance(value, bool):
        raise _build_type_error(value, (*path, key), "true or false")
    return value


def decode_int32(data: _Fields, key: str, path: FieldPath = ()) -> int | None:
    """Decode a 32-bit integer field; null gives None."""
    return _decode_integer(data, key, path, _INT32_BOUND)


def decode_int64(data: _Fields, key: str, path: FieldPath = ()) -> int | None:
    """Decode a 64-bit integer field; null gives None."""
    return _decode_integer(data, key, path, _INT64_BOUND)


def _decode_integer(data: _Fields, key: str, path: FieldPath, bound: int) -> int | None:
    value = data.get(key)
    if value is None:
        return None
    # YAML's 2.0 reaches the API server as 2: the conversion to JSON drops the fraction.
    if isinstance(value, float) and value.is_integer() and abs(value) < 1e21:
        value = int(value)
    if isinstance(value, bool) or not isinstance(value, int):
        raise _build_type_error(value, (*path, key), "an integer")
    if not -bound <= value < bound:
        bits = 32 if bound == _INT32_BOUND else 64
        raise DecodeError((*path, key), f"'{key}' must fit a {bits}-bit integer.")
    return value


def _require_string(value: object, path: FieldPath) -> str:
    if value is None:
        return ""
    if not isinstance(value, str):
        is_scalar = isinstance(value, bool | int | float)
        raise _build_type_error(value, path, "a string", " Put it in quotes." if is_scalar else "")
    return value


def _build_type_error(
    value: object, path: FieldPath, expected: str, advice: str = ""
) -> DecodeError:
    message = f"{_describe_field(path)} must be {expected}, not {_describe_type(value)}.{advice}"
    return DecodeError(path, message)


def _describe_field(path: FieldPath) -> str:
    names = [step for step in path if isinstance(step, str)]
    if not names:
        return "The object"
    if isinstance(path[-1], int):
        return f"Item {path[-1]} of '{names[-1]}'"
    return f"'{names[-1]}'"


def _describe_type(value: object) -> str:
    match value:
        case bool():
            return "true" if value else "false"
        case int() | float():
            return "a number"
        case str():
            return "a string"
        case dict():
            return "a mapping"
    return "a list"


def decode_resource_list(
    data: Mapping[str, object], key: str, path: FieldPath = ()
) -> ResourceList:
    """Decode a map of quantities; null gives an empty ResourceList."""
    value = data.get(key)
    if value is None:
        return NO_RESOURCES
    list_path = (*path, key)
    entries = decode_mapping(value, list_path)
    return _intern_resource_list(
        tuple((name, decode_quantity(entries, name, list_path)) for name in entries)
    )


_intern_resource_list = lru_cache(maxsize=4096)(ResourceList)  # Most lists recur.


def decode_quantity(data: Mapping[str, object], key: str, path: FieldPath) -> Quantity:
    """Decode a quantity field, raising DecodeError with Kubernetes' message."""
    try:
        return quantity_from_json(data[key])
    except QuantityError as error:
        raise DecodeError((*path, key), str(error)) from None


def round_trip_resources(resources: ResourceList) -> ResourceList:
    """Return the list as read back from storage, where quantities are serialized as text.

    `1.5Ki` is stored as `1536`, and is a decimal number from then on.
    """
    if all(quantity.text is not None for quantity in resources.values()):
        return resources
    return resources.map(_round_trip_quantity)


def _round_trip_quantity(quantity: Quantity) -> Quantity:
    if quantity.text is not None:  # would parse to the same value
        return quantity
    try:
        parsed = parse_quantity(str(quantity))
    except QuantityError:  # a sum can exceed MAX_DIGITS
        return quantity
    return quantity if parsed == quantity else parsed
