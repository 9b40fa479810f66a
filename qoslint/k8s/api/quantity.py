"""Kubernetes quantities: parsed, printed, rounded and added exactly as Kubernetes does.

Mirrors `staging/src/k8s.io/apimachinery/pkg/api/resource/quantity.go` and `suffix.go`
(unchanged in v1.31 to v1.36).
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from decimal import Decimal
from enum import StrEnum
from functools import lru_cache

from qoslint.k8s.gocompat.integers import (
    MAX_INT64,
    MIN_INT64,
    divide_away_from_zero,
    rescale_decimal,
    rescale_int64,
    to_canonical_base10,
    to_canonical_base1024,
    wrap_int32,
    wrap_int64,
)

MAX_DIGITS = 1000
MAX_EXPONENT = 1000
"""Limits of this parser. Kubernetes has none and hangs on `1e2147483650`."""

MAX_MILLI_VALUE = MAX_INT64 // 1000
"""The largest value that Kubernetes compares in thousandths (`math.go MaxMilliValue`)."""

NANOS_PER_UNIT = 10**9
_NANO = -9
_MILLI = -3
_MAX_SAFE_NANOS = MAX_INT64 * 10**6
"""The largest quantity, in billionths, whose milli value cannot overflow."""
# Kubernetes uses its int64 representation up to this many digits. For a binary quantity, three
# tenths of the exponent count as digits.
_INT64_DECIMAL_DIGITS = 18
_INT64_BINARY_DIGITS = 14
_DECIMAL_SUFFIXES = dict(zip(("n", "u", "m", "", *"kMGTPE"), range(-9, 19, 3), strict=True))
_BINARY_SUFFIXES = {"Ki": 10, "Mi": 20, "Gi": 30, "Ti": 40, "Pi": 50, "Ei": 60}
_DECIMAL_SUFFIX_BY_EXPONENT = {exponent: suffix for suffix, exponent in _DECIMAL_SUFFIXES.items()}
_BINARY_SUFFIX_BY_EXPONENT = {
    exponent // 10: suffix for suffix, exponent in _BINARY_SUFFIXES.items()
}

# Possessive quantifiers match Go's scanner and prevent backtracking on hostile input.
_QUANTITY_PATTERN = re.compile(
    r"(?P<sign>[+-]?+)(?P<zeros>0*+)(?P<whole>[0-9]*+)(?:\.(?P<fraction>[0-9]*+))?"
    r"(?P<suffix>[eEinumkKMGTP]*+[+-]?+[0-9]*+)"
)
_EXPONENT = re.compile(r"[eE]([+-]?[0-9]+)")
# Checked before scanning. Leaves room for leading zeros, sign, decimal point and suffix.
_MAX_TEXT_LENGTH = 4 * MAX_DIGITS

_FORMAT_MESSAGE = (
    "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'"
)
_SUFFIX_MESSAGE = "unable to parse quantity's suffix"
_NUMBER_MESSAGE = "unable to parse numeric part of quantity"
_TOO_LARGE_MESSAGE = (
    f"quantities of more than {MAX_DIGITS} digits, or with an exponent beyond {MAX_EXPONENT}, "
    "are not evaluated"
)

# Whitespace that Go trims and its JSON encoder does not escape. A tab or line break arrives
# escaped, so the API server sees a backslash and rejects the quantity.
_JSON_WHITESPACE = " \x85\xa0\u1680\u202f\u205f\u3000" + "".join(map(chr, range(0x2000, 0x200B)))


class QuantityError(ValueError):
    """An invalid quantity, with Kubernetes' message, or one beyond this parser's limits."""


class QuantityFormat(StrEnum):
    """The family of suffixes that a quantity was written with and prints with."""

    DECIMAL_SI = "DecimalSI"
    BINARY_SI = "BinarySI"
    DECIMAL_EXPONENT = "DecimalExponent"
    UNSET = ""
    """The format of a `null` quantity, which adopts the format of anything added to it."""


@dataclass(frozen=True, slots=True)
class Quantity:
    """An exact number of billionths, with Kubernetes' formatting and precision state.

    Equality includes the representation: `1` and `1000m` are not equal. Compare with `exceeds`.
    """

    nanos: int
    format: QuantityFormat = QuantityFormat.DECIMAL_SI
    text: str | None = None
    """The authored text where `String()` would repeat it verbatim."""
    scale: int = 0
    """The base-10 exponent of Kubernetes' internal representation; at least -9."""
    arbitrary_precision: bool = False
    """Whether Kubernetes stores it as an arbitrary-precision decimal instead of an int64.

    The two forms differ where int64 overflows and where negative fractions are rounded.
    """

    def __hash__(self) -> int:
        """Hash the numeric value."""
        return hash(self.nanos)

    @property
    def _unscaled(self) -> int:
        unit: int = 10 ** (self.scale - _NANO)
        return self.nanos // unit

    @property
    def _is_min_int64(self) -> bool:
        return not self.arbitrary_precision and self._unscaled == MIN_INT64

    @property
    def sign(self) -> int:
        """-1, 0 or 1 (`quantity.go Sign`)."""
        return (self.nanos > 0) - (self.nanos < 0)

    def value(self) -> int:
        """Return the value as an integer, rounded up (`quantity.go Value`).

        Beyond int64 it is 0 or wraps around, as in Kubernetes.
        """
        return self._scaled_value(0, 10**9)

    def milli_value(self) -> int:
        """Return the number of thousandths, rounded as `value` is (`quantity.go MilliValue`)."""
        return self._scaled_value(_MILLI, 10**6)

    def _scaled_value(self, target_scale: int, step: int) -> int:
        """Return the value in units of `10**target_scale`, which equal `step` billionths."""
        if 0 <= self.nanos <= _MAX_SAFE_NANOS and not self.arbitrary_precision:
            return -(-self.nanos // step)  # cannot overflow
        if self.arbitrary_precision:
            return rescale_decimal(self._unscaled, self.scale, target_scale)
        return rescale_int64(self._unscaled, self.scale, target_scale)

    def canonical(self) -> str:
        """Return the canonical text (`quantity.go CanonicalizeBytes`): `1536Mi` for `1.5Gi`.

        Kubernetes up to v1.36 prints `1000E` as `1`, for want of a suffix; so does this.
        """
        if self.nanos == 0:
            return "0"
        whole, fraction = divmod(self.nanos, 10**-_NANO)
        needs_decimal = abs(whole) < 1024 or fraction != 0 or self._is_min_int64
        if self.format is QuantityFormat.BINARY_SI and not needs_decimal:
            digits, exponent = to_canonical_base1024(whole)
            return f"{digits}{_BINARY_SUFFIX_BY_EXPONENT.get(exponent, '')}"
        digits, exponent = to_canonical_base10(self._unscaled, self.scale)
        if self.format in (QuantityFormat.DECIMAL_SI, QuantityFormat.BINARY_SI):
            return f"{digits}{_DECIMAL_SUFFIX_BY_EXPONENT.get(exponent, '')}"
        return f"{digits}e{exponent}" if exponent else str(digits)

    def __str__(self) -> str:
        """Return the authored text if Kubernetes preserves it, else the canonical text."""
        return self.canonical() if self.text is None else self.text

    def decimal(self) -> str:
        """Return the value without a suffix: `1.5` for `1500m`."""
        whole, part = divmod(abs(self.nanos), NANOS_PER_UNIT)
        fraction = f"{part:09}".rstrip("0")
        sign = "-" if self.nanos < 0 else ""
        return f"{sign}{whole}.{fraction}" if fraction else f"{sign}{whole}"

    @property
    def is_whole(self) -> bool:
        """Whether the value is an integer."""
        return self.nanos % NANOS_PER_UNIT == 0

    def exceeds(self, other: Quantity, times: Quantity | None = None) -> bool:
        """Return whether the value is above that of `other`, or above `times` that, exactly."""
        if times is None:
            return self.nanos > other.nanos
        return self.nanos * NANOS_PER_UNIT > other.nanos * times.nanos

    def round_up_milli(self) -> Quantity:
        """Round away from zero to thousandths, as the API server does before storing.

        `quantity.go RoundUp`, called by `pkg/apis/core/v1/defaults.go SetDefaults_ResourceList`.
        """
        if not self.arbitrary_precision and self.scale >= _MILLI:
            return self
        step = 10 ** (_MILLI - _NANO)
        nanos = divide_away_from_zero(self.nanos, step) * step
        return Quantity(nanos, self.format, None, _MILLI, self.arbitrary_precision)

    def __add__(self, other: Quantity) -> Quantity:
        """Return the exact sum, in the format of the first operand that is not zero."""
        return self._add(other, other.nanos)

    def __sub__(self, other: Quantity) -> Quantity:
        """Return the exact difference, in the format of the first operand that is not zero."""
        # In Go, negating the smallest int64 leaves it unchanged.
        return self._add(other, other.nanos if other._is_min_int64 else -other.nanos)

    def _add(self, other: Quantity, other_nanos: int) -> Quantity:
        format = self.format if self.nanos else other.format
        nanos = self.nanos + other_nanos
        scale = min(self.scale, other.scale)
        if self.arbitrary_precision or other.arbitrary_precision:
            return Quantity(nanos, format, None, scale, arbitrary_precision=True)
        if other_nanos == 0:
            return Quantity(nanos, format, None, self.scale)
        if self.nanos == 0:
            return Quantity(nanos, format, None, other.scale)
        step = 10 ** (scale - _NANO)
        overflow = max(abs(n) for n in (self.nanos, other_nanos, nanos)) > MAX_INT64 * step
        return Quantity(nanos, format, None, scale, overflow)


ZERO = Quantity(0, QuantityFormat.UNSET)
"""Go's zero value, used for missing entries and as the start of a sum."""


def new_quantity(value: int, format: QuantityFormat) -> Quantity:
    """Create a quantity from an integer (`quantity.go NewQuantity`)."""
    return Quantity(value * 10**-_NANO, format)


def format_bytes(count: int) -> str:
    """Format bytes as an exact, canonical quantity such as `1536Mi`."""
    return new_quantity(count, QuantityFormat.BINARY_SI).canonical()


def quantity_from_nanos(nanos: int, format: QuantityFormat) -> Quantity:
    """Create a quantity from a number of billionths."""
    whole = nanos % 10**-_NANO == 0
    return Quantity(nanos, format, scale=0 if whole else _NANO)


def quantity_from_json(value: object) -> Quantity:
    """Decode a JSON string, number or null (`quantity.go UnmarshalJSON`).

    Numbers are parsed from the text that Kubernetes' YAML-to-JSON conversion would produce.

    Raises:
        QuantityError: The value is invalid or has another type.
    """
    if isinstance(value, str):
        return parse_quantity(value.strip(_JSON_WHITESPACE))
    if value is None:
        return ZERO
    if isinstance(value, bool) or not isinstance(value, int | float):
        raise QuantityError(_FORMAT_MESSAGE)
    if isinstance(value, float):
        return parse_quantity(_format_json_float(value))
    if value.bit_length() > 4 * MAX_DIGITS:  # str() of an integer is bounded, and quadratic
        raise QuantityError(_TOO_LARGE_MESSAGE)
    return parse_quantity(str(value))


def _format_json_float(value: float) -> str:
    """Format a float like Go's `encoding/json`; both languages use the shortest digits."""
    text = repr(value)
    if value == 0 or 1e-6 <= abs(value) < 1e21:
        return f"{Decimal(text):f}".removesuffix(".0")
    return text.replace("e-0", "e-")


@lru_cache(maxsize=1 << 16)
def parse_quantity(text: str) -> Quantity:
    """Parse a quantity such as `512Mi` or `100m` (`quantity.go ParseQuantity`).

    Raises:
        QuantityError: The text is invalid or exceeds `MAX_DIGITS` or `MAX_EXPONENT`.
    """
    if len(text) > _MAX_TEXT_LENGTH:
        raise QuantityError(_TOO_LARGE_MESSAGE)
    if text == "0":
        return Quantity(0, QuantityFormat.DECIMAL_SI, text)
    match = _QUANTITY_PATTERN.fullmatch(text)
    if match is None or not text:
        raise QuantityError(_FORMAT_MESSAGE)
    format, exponent = _parse_suffix(match["suffix"])
    whole, fraction = match["whole"] or "0", match["fraction"] or ""
    digits = whole + fraction
    if len(digits) > MAX_DIGITS or abs(exponent) > MAX_EXPONENT:
        raise QuantityError(_TOO_LARGE_MESSAGE)
    unscaled = -int(digits) if match["sign"] == "-" else int(digits)
    if format is QuantityFormat.BINARY_SI:
        if not fraction and len(whole) + exponent * 3 // 10 <= _INT64_BINARY_DIGITS:
            return _build_int64_binary(text, unscaled, exponent)
        unscaled, exponent = unscaled << exponent, 0
    elif len(digits) <= _INT64_DECIMAL_DIGITS and exponent - len(fraction) >= _NANO:
        return _build_int64_decimal(text, digits, unscaled, exponent - len(fraction), format)
    if not (match["zeros"] or match["whole"] or fraction):
        raise QuantityError(_NUMBER_MESSAGE)
    return _build_arbitrary_precision(unscaled, exponent - len(fraction), format)


def _parse_suffix(suffix: str) -> tuple[QuantityFormat, int]:
    """Return the format and the exponent: base 2 if binary, else base 10 (`suffix.go`)."""
    if suffix in _DECIMAL_SUFFIXES:
        return QuantityFormat.DECIMAL_SI, _DECIMAL_SUFFIXES[suffix]
    if suffix in _BINARY_SUFFIXES:
        return QuantityFormat.BINARY_SI, _BINARY_SUFFIXES[suffix]
    match = _EXPONENT.fullmatch(suffix)
    if match is None or wrap_int64(exponent := int(match[1])) != exponent:
        raise QuantityError(_SUFFIX_MESSAGE)
    return QuantityFormat.DECIMAL_EXPONENT, wrap_int32(exponent)


def _build_int64_binary(text: str, unscaled: int, exponent: int) -> Quantity:
    # Kubernetes preserves the authored text only if it must be canonical: not a multiple of 8.
    cached_text = text if unscaled % 8 else None
    return Quantity((unscaled << exponent) * 10**-_NANO, QuantityFormat.BINARY_SI, cached_text)


def _build_int64_decimal(
    text: str, digits: str, unscaled: int, scale: int, format: QuantityFormat
) -> Quantity:
    is_canonical = scale % 3 == 0 and not digits.endswith("000") and digits[0] != "0"
    nanos = unscaled * 10 ** (scale - _NANO)
    return Quantity(nanos, format, text if is_canonical else None, scale)


def _build_arbitrary_precision(unscaled: int, scale: int, format: QuantityFormat) -> Quantity:
    """Round away from zero to billionths, capping binary quantities at the largest int64."""
    if scale >= _NANO:
        nanos = unscaled * 10 ** (scale - _NANO)
    else:
        nanos = divide_away_from_zero(unscaled, 10 ** (_NANO - scale))
    if format is QuantityFormat.BINARY_SI:
        cap = MAX_INT64 * 10**-_NANO
        if abs(nanos) > cap:
            return Quantity(cap if nanos > 0 else -cap, format, arbitrary_precision=True)
        if 0 < abs(nanos) < 10**-_NANO:
            format = QuantityFormat.DECIMAL_SI
    return Quantity(nanos, format, None, _NANO, arbitrary_precision=True)


def divide_amounts(dividend: int, divisor: int) -> float:
    """Return the quotient, clamped to int64, because a quantity like `1e400` overflows a float."""
    bound = MAX_INT64 * abs(divisor)
    return max(-bound, min(dividend, bound)) / divisor
