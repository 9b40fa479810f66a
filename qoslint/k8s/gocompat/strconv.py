"""String quoting and number parsing compatible with Go's `strconv`.

A float32 is stored in a Python float, which represents it exactly.
"""

from __future__ import annotations

import json
import math
import re
import struct
from decimal import Decimal

from qoslint.k8s.gocompat.integers import MAX_INT64

_DIGITS = "[0-9]+(?:_[0-9]+)*"
_HEX_DIGITS = "[0-9a-fA-F]+(?:_[0-9a-fA-F]+)*"
_DECIMAL = re.compile(
    rf"[+-]?(?:{_DIGITS}(?:\.(?:{_DIGITS})?)?|\.{_DIGITS})(?:[eE][+-]?{_DIGITS})?"
)
_HEXADECIMAL = re.compile(
    rf"(?P<sign>[+-]?)0[xX]_?(?P<whole>{_HEX_DIGITS})?(?:\.(?P<fraction>{_HEX_DIGITS})?)?"
    rf"[pP](?P<exponent>[+-]?{_DIGITS})"
)
_INFINITY = re.compile(r"[+-]?inf(?:inity)?", re.IGNORECASE)
_DOUBLE_BITS = 53
_MAX_EXPONENT = 10**6
"""A binary exponent large enough to force underflow or overflow."""


def go_quote(text: str) -> str:
    """Quote a string like Go's `%q`, except for unprintable non-ASCII characters."""
    return json.dumps(text, ensure_ascii=False)


def atoi(text: str) -> int:
    """Parse an integer like Go's `strconv.Atoi`, or raise ValueError with its message."""
    if not re.fullmatch(r"[+-]?[0-9]+", text):
        raise ValueError(f"strconv.Atoi: parsing {go_quote(text)}: invalid syntax")
    digits = text.lstrip("+-").lstrip("0") or "0"
    # Check the length first: int() raises an error on very long numbers.
    if len(digits) > 19 or int(digits) > MAX_INT64 + text.startswith("-"):
        raise ValueError(f"strconv.Atoi: parsing {go_quote(text)}: value out of range")
    return -int(digits) if text.startswith("-") else int(digits)


class Float32Error(ValueError):
    """An invalid or out-of-range float32, with Go's error message."""


def parse_float32(text: str) -> float:
    """Parse like `strconv.ParseFloat(text, 32)`, which accepts NaN and infinities.

    Raises:
        Float32Error: The text is not a number or is out of range.
    """
    if _INFINITY.fullmatch(text) or text.lower() == "nan":
        return float(text)
    if _DECIMAL.fullmatch(text):
        intermediate = _round_decimal_to_odd(text)
    elif (match := _HEXADECIMAL.fullmatch(text)) and (match["whole"] or match["fraction"]):
        intermediate = _round_hexadecimal_to_odd(match)
    else:
        raise Float32Error(f"strconv.ParseFloat: parsing {go_quote(text)}: invalid syntax")
    try:
        return _to_float32(intermediate)
    except OverflowError:
        message = f"strconv.ParseFloat: parsing {go_quote(text)}: value out of range"
        raise Float32Error(message) from None


def _to_float32(value: float) -> float:
    """Round to the nearest float32, raising OverflowError if the value is too large."""
    if math.isinf(value):
        raise OverflowError
    rounded: float = struct.unpack("<f", struct.pack("<f", value))[0]
    return rounded


def divide_float32(dividend: float, divisor: float) -> float:
    """Divide two float32 values; the divisor must be at least 1.

    Double rounding is harmless here: a float64 has more than twice the precision of a float32.
    """
    quotient = dividend / divisor
    return _to_float32(quotient) if math.isfinite(quotient) else quotient


def _round_decimal_to_odd(text: str) -> float:
    """Convert decimal text to a float64 using round-to-odd.

    This avoids double-rounding errors: the nearest float64 may lie exactly between two float32
    values although the decimal number does not.
    """
    nearest = float(text)
    if nearest == 0 or math.isinf(nearest):
        return nearest
    exact = Decimal(text)
    if exact == nearest or _has_odd_mantissa(nearest):
        return nearest
    return math.nextafter(nearest, math.inf if exact > nearest else -math.inf)


def _has_odd_mantissa(value: float) -> bool:
    bits: int = struct.unpack("<q", struct.pack("<d", value))[0]
    return bits & 1 == 1


def _round_hexadecimal_to_odd(match: re.Match[str]) -> float:
    """Convert a hexadecimal float such as `0x1.8p-2` to a float64 using round-to-odd."""
    fraction = (match["fraction"] or "").replace("_", "")
    mantissa = int((match["whole"] or "").replace("_", "") + fraction, 16)
    dropped_bits = max(mantissa.bit_length() - _DOUBLE_BITS, 0)
    significand = mantissa >> dropped_bits
    if significand << dropped_bits != mantissa:
        significand |= 1
    exponent = (
        _parse_exponent(match["exponent"].replace("_", "")) - 4 * len(fraction) + dropped_bits
    )
    sign = -1.0 if match["sign"] == "-" else 1.0
    try:
        return sign * math.ldexp(significand, exponent)
    except OverflowError:
        return sign * math.inf


def _parse_exponent(text: str) -> int:
    digits = text.lstrip("+-").lstrip("0") or "0"
    magnitude = int(digits) if len(digits) <= len(str(_MAX_EXPONENT)) else _MAX_EXPONENT
    return -magnitude if text.startswith("-") else magnitude
