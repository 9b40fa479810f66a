"""Parsing and formatting of Go durations such as `1m30s`.

Mirrors `time/time.go` String and `time/format.go` ParseDuration of Go's standard library.
"""

from __future__ import annotations

import re

MILLISECOND = 10**6
SECOND = 10**9
MINUTE = 60 * SECOND
HOUR = 60 * MINUTE
"""All durations are in nanoseconds."""

_UNITS = {
    "ns": 1,
    "us": 1000,
    "µs": 1000,  # the micro sign
    "μs": 1000,  # the Greek letter
    "ms": MILLISECOND,
    "s": SECOND,
    "m": MINUTE,
    "h": HOUR,
}
_MAX_UINT = 2**63
# Possessive quantifiers prevent backtracking on hostile input.
_PART = re.compile(r"([0-9]*+)(?:\.([0-9]*+))?([^.0-9]*+)")


class DurationError(ValueError):
    """An invalid duration, with Go's error message."""


def parse_duration(text: str) -> int:
    """Parse a duration into nanoseconds (`ParseDuration`).

    Fractions are computed in floating point, as in Go.

    Raises:
        DurationError: The text is not a valid duration.
    """
    negative = text.startswith("-")
    rest = text[1:] if text[:1] in ("-", "+") else text
    if rest == "0":
        return 0
    total = 0 if rest else _MAX_UINT + 1
    position = 0
    while position < len(rest) and total <= _MAX_UINT:
        part = _PART.match(rest, position)
        assert part is not None
        total += _parse_part(part, text)
        position = part.end()
    if total > _MAX_UINT - (not negative):
        raise DurationError(f"time: invalid duration {_quote(text)}")
    return -total if negative else total


def _parse_part(part: re.Match[str], text: str) -> int:
    whole, fraction, unit_name = part[1], part[2] or "", part[3]
    # Check the length first: int() raises an error on very long numbers.
    digits = whole.lstrip("0")
    if not (whole or fraction) or len(digits) > 19 or int(digits or "0") > _MAX_UINT:
        raise DurationError(f"time: invalid duration {_quote(text)}")
    if not unit_name:
        raise DurationError(f"time: missing unit in duration {_quote(text)}")
    unit = _UNITS.get(unit_name)
    if unit is None:
        raise DurationError(f"time: unknown unit {_quote(unit_name)} in duration {_quote(text)}")
    nanos = int(digits or "0") * unit
    leading_digits = _truncate_fraction(fraction)
    return nanos + (
        int(float(int(leading_digits)) * (unit / 10.0 ** len(leading_digits)))
        if leading_digits
        else 0
    )


def _truncate_fraction(fraction: str) -> str:
    """Return the digits that Go's `leadingFraction` reads before its 64 bits overflow."""
    leading_digits = fraction[:18]
    for digit in fraction[18:20]:
        if int(leading_digits) > (_MAX_UINT - 1) // 10 or int(leading_digits + digit) > _MAX_UINT:
            break
        leading_digits += digit
    return leading_digits


def _quote(text: str) -> str:
    return '"' + "".join(map(_escape_char, text)) + '"'


def _escape_char(char: str) -> str:
    if char in '"\\':
        return "\\" + char
    if " " <= char < "\x80":
        return char
    return "".join(f"\\x{byte:02x}" for byte in char.encode("utf-8", "surrogatepass"))


def format_duration(nanos: int) -> str:
    """Format nanoseconds as `5m0s`, `1.5s`, `999µs` or `0s` (`Duration.String`)."""
    sign, magnitude = ("-" if nanos < 0 else ""), abs(nanos)
    if magnitude == 0:
        return "0s"
    for unit_name, unit in (("ns", 1), ("µs", 1000), ("ms", MILLISECOND)):
        if magnitude < unit * 1000:
            return f"{sign}{_format_decimal(magnitude, unit)}{unit_name}"
    minutes, rest = divmod(magnitude, MINUTE)
    seconds = f"{_format_decimal(rest, SECOND)}s"
    if not minutes:
        return sign + seconds
    hours, minutes = divmod(minutes, 60)
    if hours:
        return f"{sign}{hours}h{minutes}m{seconds}"
    return f"{sign}{minutes}m{seconds}"


def _format_decimal(nanos: int, unit: int) -> str:
    whole, rest = divmod(nanos, unit)
    fraction = str(unit + rest)[1:].rstrip("0") if rest else ""
    return f"{whole}.{fraction}" if fraction else str(whole)
