"""JSON for records: named tuples, dataclasses and enums, and the collections that hold them.

Each value that JSON lacks becomes an object with one key, which names its type:

    FileLine("a.yaml", 3)    {"FileLine": ["a.yaml", 3]}
    frozenset({"b", "a"})    {"frozenset": ["a", "b"]}

Only registered types are constructed, so decoding runs no code that the text chooses.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Callable, Mapping
from dataclasses import fields, is_dataclass
from enum import Enum
from typing import Any

_DECODERS: dict[str, Callable[[list[Any]], object]] = {
    "": tuple,
    "dict": dict,
    "frozenset": frozenset,
}
_CONSTANT_NAMES: dict[int, str] = {}
_SCALARS = (str, int, bool, type(None))


def register_types(*types: type) -> None:
    """Allow these named tuples, dataclasses and enums to be encoded and decoded."""
    for record_type in types:
        _DECODERS[record_type.__name__] = _build_decoder(record_type)


def register_constant(name: str, value: object) -> None:
    """Allow one object of any type to be encoded, and decoded to the same object."""
    _CONSTANT_NAMES[id(value)] = name
    _DECODERS[name] = lambda _: value


def _build_decoder(record_type: type) -> Callable[[list[Any]], object]:
    if is_dataclass(record_type):
        # A field can be keyword-only.
        names = [item.name for item in fields(record_type)]
        return lambda values: record_type(**dict(zip(names, values, strict=True)))
    return lambda values: record_type(*values)


def encode_record(value: object) -> str:
    """Return the JSON text of a value. Raise TypeError if it holds an unregistered type."""
    return _ENCODER.encode(_tag_value(value))


def decode_record(text: str) -> Any:  # noqa: ANN401 - the caller knows what it encoded
    """Invert `encode_record`."""
    return _DECODER.decode(text)


def _tag_value(value: Any) -> object:  # noqa: ANN401
    value_type = type(value)
    if value_type in _SCALARS:
        return value
    if value_type is list:
        return [*map(_tag_value, value)]
    if value_type is tuple:
        return {"": [*map(_tag_value, value)]}
    if value_type is frozenset:
        return {"frozenset": [*map(_tag_value, sorted(value))]}
    if isinstance(value, Mapping):
        return {"dict": [[key, _tag_value(item)] for key, item in value.items()]}
    if id(value) in _CONSTANT_NAMES:
        return {_CONSTANT_NAMES[id(value)]: []}
    if value_type.__name__ not in _DECODERS:
        raise TypeError(f"{value_type.__name__} is not registered")
    return {value_type.__name__: [*map(_tag_value, _list_arguments(value))]}


def _list_arguments(record: Any) -> list[object]:  # noqa: ANN401
    if isinstance(record, Enum):
        return [record.value]
    if is_dataclass(record):
        return [getattr(record, item.name) for item in fields(record)]
    values, defaults = list(record), record._field_defaults
    for name in reversed(record._fields):
        if name not in defaults or values[-1] != defaults[name]:
            break
        values.pop()
    return values


def _construct_value(tagged: dict[str, list[Any]]) -> object:
    name, values = tagged.popitem()
    return _DECODERS[name](values)


def compute_digest(*values: object) -> str:
    """Return 32 hexadecimal digits that identify JSON values, records, sets and mappings."""
    return hashlib.sha256(_ENCODER.encode(values).encode()).hexdigest()[:32]


def _convert_for_digest(value: Any) -> object:  # noqa: ANN401
    if isinstance(value, frozenset | set):
        return sorted(value)
    if isinstance(value, Mapping):
        return dict(value)
    return _CONSTANT_NAMES.get(id(value)) or _list_arguments(value)


_ENCODER = json.JSONEncoder(separators=(",", ":"), default=_convert_for_digest)
_DECODER = json.JSONDecoder(object_hook=_construct_value)
