"""Parsing of usage values into bytes, millicores or counts, rounded up."""

from __future__ import annotations

import re

from qoslint.config.file import ConfigFile
from qoslint.core.measurements import UsageResource
from qoslint.core.schema import Json
from qoslint.core.span import FieldPath
from qoslint.k8s.api.quantity import Quantity, QuantityError, parse_quantity, quantity_from_json
from qoslint.k8s.gocompat.integers import MAX_INT64

# The output of Go's strconv.FormatFloat, with or without an exponent.
_FLOAT = re.compile(r"[+-]?[0-9]+(?:\.[0-9]*)?(?:[eE][+-]?[0-9]+)?")
_MAX_VALUE_LENGTH = 60
_MAX_FAST_PATH_DIGITS = 18


class AmountError(ValueError):
    """An invalid amount; the message is a clause that follows the field path."""


def parse_amount(value: Json, resource: UsageResource) -> int:
    """Parse a Kubernetes quantity into the resource's unit, or raise AmountError."""
    try:
        return _round_up_to_units(quantity_from_json(value), value, resource)
    except QuantityError as error:
        raise AmountError(f"is not a valid quantity: {error}") from error


def parse_sample(value: Json, resource: UsageResource) -> int:
    """Parse a Prometheus sample string without float rounding, or raise AmountError."""
    if not isinstance(value, str):
        raise AmountError(f"must be a number in quotes, not {_format_value(value)}")
    is_integer = len(value) <= _MAX_FAST_PATH_DIGITS and value.isascii() and value.isdecimal()
    if is_integer and resource is not UsageResource.CPU:
        return int(value)  # fast path: a file can have a million samples
    if _FLOAT.fullmatch(value) is None:
        raise AmountError(f"must be a finite number, not {_format_value(value)}")
    try:
        return _round_up_to_units(parse_quantity(value), value, resource)
    except QuantityError as error:
        raise AmountError(f"is {_format_value(value)}: {error}") from error


def _round_up_to_units(quantity: Quantity, value: Json, resource: UsageResource) -> int:
    if quantity.nanos < 0:
        raise AmountError(f"must not be negative, not {_format_value(value)}")
    units = -(-quantity.nanos // resource.unit_nanos)
    if units > MAX_INT64:
        raise AmountError(f"is {_format_value(value)}, which is out of range")
    return units


def _format_value(value: Json) -> str:
    text = repr(value) if isinstance(value, str | int | float) else f"a {type(value).__name__}"
    return text if len(text) <= _MAX_VALUE_LENGTH else f"{text[:_MAX_VALUE_LENGTH]}…"


def parse_field(file: ConfigFile, path: FieldPath, resource: UsageResource) -> int:
    """Parse the quantity in a field into the resource's unit, or raise ConfigError."""
    try:
        return parse_amount(file.get_value(path), resource)
    except AmountError as error:
        raise file.field_error(path, str(error)) from error
