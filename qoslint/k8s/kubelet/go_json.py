"""JSON readers for the kubelet configuration that reproduce Go's error messages.

Mirrors `sigs.k8s.io/json` (Go's `encoding/json`): a wrong type is recorded and decoding continues,
but an invalid duration or quantity raises immediately. Null is the zero value, or None for a
pointer.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import NamedTuple, TypeAlias

from qoslint.k8s.api.pod import ResourceList
from qoslint.k8s.api.quantity import QuantityError, quantity_from_json
from qoslint.k8s.gocompat.duration import DurationError, parse_duration


class GoJSONError(ValueError):
    """A decoding failure, with Go's error message."""


class DecodeContext(NamedTuple):
    """The current Go struct and field path, and the shared list of type errors."""

    struct: str
    field: str
    errors: list[str]

    def child(self, name: str) -> DecodeContext:
        """Return the context of a field of this object."""
        return self._replace(field=f"{self.field}.{name}" if self.field else name)

    def add_type_error(self, value: str, go_type: str) -> None:
        """Record a value of the wrong type."""
        self.errors.append(self.format_type_error(value, go_type))

    def format_type_error(self, value: str, go_type: str) -> str:
        """Format a message like `UnmarshalTypeError.Error`."""
        if not (self.struct or self.field):
            return f"json: cannot unmarshal {value} into Go value of type {go_type}"
        field = f"{self.struct}.{self.field}"
        return f"json: cannot unmarshal {value} into Go struct field {field} of type {go_type}"


FieldReader: TypeAlias = Callable[[object, DecodeContext], object]


def read_object(
    value: object, context: DecodeContext, struct: str, readers: Mapping[str, FieldReader]
) -> dict[str, object]:
    """Read the fields of a Go struct in input order, ignoring unknown fields."""
    if not isinstance(value, dict):
        if value is not None:
            context.add_type_error(
                _describe_type(value), f"v1beta1.{struct}" if struct else "struct"
            )
        return {}
    struct_context = context._replace(struct=struct)
    return {
        name: readers[name](value[name], struct_context.child(name))
        for name in value
        if name in readers
    }


def make_list_reader(read: FieldReader, go_type: str) -> FieldReader:
    """Return a reader for lists of `read` items; null gives None."""

    def read_list(value: object, context: DecodeContext) -> tuple[object, ...] | None:
        if isinstance(value, list):
            return tuple([read(item, context) for item in value])
        if value is not None:
            context.add_type_error(_describe_type(value), go_type)
        return None

    return read_list


def _make_map_reader(read: FieldReader, go_type: str) -> FieldReader:
    def read_map(value: object, context: DecodeContext) -> dict[str, object] | None:
        if isinstance(value, dict):
            return {name: read(item, context) for name, item in value.items()}
        if value is not None:
            context.add_type_error(_describe_type(value), go_type)
        return None

    return read_map


def _read_string(value: object, context: DecodeContext) -> str | None:
    if value is None or isinstance(value, str):
        return value
    context.add_type_error(_describe_type(value), "string")
    return None


def _read_bool(value: object, context: DecodeContext) -> bool | None:
    if value is None or isinstance(value, bool):
        return value
    context.add_type_error(_describe_type(value), "bool")
    return None


def _read_float64(value: object, context: DecodeContext) -> float | None:
    if value is None or isinstance(value, float):
        return value
    if isinstance(value, bool) or not isinstance(value, int):
        context.add_type_error(_describe_type(value), "float64")
        return None
    try:
        return float(value)
    except OverflowError:
        context.add_type_error(f"number {_format_integer(value)}", "float64")
        return None


def _make_integer_reader(bits: int) -> FieldReader:
    bound = 2 ** (bits - 1)

    def read_integer(value: object, context: DecodeContext) -> int | None:
        # YAML's 2.0 reaches Go as 2: the conversion to JSON drops the fraction.
        if isinstance(value, float) and value.is_integer() and abs(value) < 1e21:
            value = int(value)
        if value is None or (isinstance(value, int) and not isinstance(value, bool)):
            if value is None or -bound <= value < bound:
                return value
            context.add_type_error(f"number {_format_integer(value)}", f"int{bits}")
            return None
        number = f"number {value}" if isinstance(value, float) else _describe_type(value)
        context.add_type_error(number, f"int{bits}")
        return None

    return read_integer


def _read_duration(value: object, context: DecodeContext) -> int:
    """Read a duration in nanoseconds; null is parsed as an empty string, which is invalid."""
    if value is not None and not isinstance(value, str):
        raise GoJSONError(context.format_type_error(_describe_type(value), "string"))
    try:
        return parse_duration(value or "")
    except DurationError as error:
        raise GoJSONError(str(error)) from None


def _read_optional_duration(value: object, context: DecodeContext) -> int | None:
    return None if value is None else _read_duration(value, context)


def read_resource_list(value: object, context: DecodeContext) -> ResourceList | None:
    """Read a map of quantities; null gives None."""
    if not isinstance(value, dict):
        if value is not None:
            context.add_type_error(_describe_type(value), "v1.ResourceList")
        return None
    try:
        return ResourceList({name: quantity_from_json(item) for name, item in value.items()})
    except QuantityError as error:
        raise GoJSONError(str(error)) from None


def _with_zero_value(read: FieldReader, zero: object) -> FieldReader:
    def read_value(value: object, context: DecodeContext) -> object:
        return zero if value is None else read(value, context)

    return read_value


STRING: FieldReader = _read_string
BOOLEAN: FieldReader = _read_bool
INT32 = _make_integer_reader(32)
INT64 = _make_integer_reader(64)
FLOAT64: FieldReader = _read_float64
DURATION: FieldReader = _read_duration
OPTIONAL_DURATION: FieldReader = _read_optional_duration
STRINGS = make_list_reader(_with_zero_value(STRING, ""), "[]string")
STRING_MAP = _make_map_reader(_with_zero_value(STRING, ""), "map[string]string")
BOOLEAN_MAP = _make_map_reader(_with_zero_value(BOOLEAN, False), "map[string]bool")

_MAX_PRINTED_DIGITS = 100


def _format_integer(value: int) -> str:
    """Format an integer, or only its size if it is huge, because str() could fail."""
    if value.bit_length() > 3 * _MAX_PRINTED_DIGITS:
        return f"of more than {_MAX_PRINTED_DIGITS * 9 // 10} digits"
    return str(value)


def _describe_type(value: object) -> str:
    """Return Go's name for the JSON type."""
    match value:
        case bool():
            return "bool"
        case int() | float():
            return "number"
        case str():
            return "string"
        case dict():
            return "object"
    return "array"
