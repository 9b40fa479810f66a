"""Scaled integer arithmetic with Go's 64-bit overflow behavior.

Mirrors `staging/src/k8s.io/apimachinery/pkg/api/resource`: `amount.go`, `math.go` and
`scale_int.go` (unchanged in v1.31 to v1.36). An amount is `unscaled * 10**scale`.
"""

from __future__ import annotations

MAX_INT32 = 2**31 - 1
MAX_INT64 = 2**63 - 1
MIN_INT64 = -(2**63)
_INT64_DIGITS = 19  # 10**19 is beyond int64


def wrap_int64(value: int) -> int:
    """Wrap `value` to a signed 64-bit integer, as Go does on overflow."""
    return (value + 2**63) % 2**64 - 2**63


def wrap_int32(value: int) -> int:
    """Wrap `value` to a signed 32-bit integer, as Go does on overflow."""
    return (value + 2**31) % 2**32 - 2**31


def divide_away_from_zero(value: int, divisor: int) -> int:
    """Divide by a positive divisor, rounding away from zero."""
    quotient = -(-abs(value) // divisor)
    return -quotient if value < 0 else quotient


def divide_toward_zero(value: int, divisor: int) -> int:
    """Divide by a positive divisor, truncating like Go's integer division."""
    quotient = abs(value) // divisor
    return -quotient if value < 0 else quotient


def rescale_int64(value: int, scale: int, target_scale: int) -> int:
    """Rescale an int64 amount, rounding away from zero and overflowing like Go.

    `amount.go int64Amount.AsScaledInt64`, as `Quantity.ScaledValue` uses it.
    """
    if scale < target_scale:
        return divide_away_from_zero(value, 10 ** (target_scale - scale))
    exact = _scale_up_int64(value, scale - target_scale)
    if exact is not None:
        return exact
    # `math.go positiveScaleInt64` multiplies once for these scales, and the product wraps; for
    # others it multiplies step by step and gives 0 at the first overflow.
    return (
        wrap_int64(value * 10 ** (scale - target_scale))
        if scale - target_scale in (1, 2, 3, 6, 9)
        else 0
    )


def _scale_up_int64(value: int, digits: int) -> int | None:
    """Return `value * 10**digits`, or None on overflow (`math.go positiveScaleInt64`)."""
    if digits == 0:
        return value
    result: int = value * 10**digits
    return result if abs(result) <= MAX_INT64 else None


def rescale_decimal(unscaled: int, scale: int, target_scale: int) -> int:
    """Rescale an arbitrary-precision amount to a wrapping int64 (`scale_int.go scaledValue`).

    A negative amount with a remainder is rounded up, even past zero: Kubernetes reads `-0.1n` as 1.
    """
    shift = target_scale - scale
    if shift == 0:
        return wrap_int64(unscaled)
    if shift < 0:
        return wrap_int64(wrap_int64(unscaled) * _go_power_of_ten(-shift))
    divisor: int = 10**shift
    if unscaled < MAX_INT64 and shift < _INT64_DIGITS:
        narrow = wrap_int64(unscaled)
        return divide_toward_zero(narrow, divisor) + (narrow % divisor != 0)
    quotient, remainder = divmod(unscaled, divisor)
    return wrap_int64(wrap_int64(quotient) + (remainder != 0))


def _go_power_of_ten(digits: int) -> int:
    # Go multiplies by int64(math.Pow10(digits)); beyond int64 that conversion gives the
    # smallest int64 on amd64.
    return 10**digits if digits < _INT64_DIGITS else -(2**63)


def to_canonical_base10(unscaled: int, scale: int) -> tuple[int, int]:
    """Return the mantissa and the largest base-10 exponent that is a multiple of 3.

    `amount.go AsCanonicalBytes`. `unscaled` is not zero.
    """
    unscaled, tens = _remove_factors(unscaled, 10)
    exponent = scale + tens
    excess = exponent % 3
    return unscaled * 10**excess, exponent - excess


def to_canonical_base1024(value: int) -> tuple[int, int]:
    """Return the mantissa and base-1024 exponent (`amount.go AsCanonicalBase1024Bytes`)."""
    return _remove_factors(value, 1024)


def _remove_factors(value: int, factor: int) -> tuple[int, int]:
    count = 0
    while value % factor == 0:
        value //= factor
        count += 1
    return value, count
