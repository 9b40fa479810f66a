"""Resolution of YAML scalars as in Kubernetes.

Mirrors sigs.k8s.io/yaml (goyaml.v2/resolve.go: resolve; decode.go: scalar; yaml.go:
convertToJSONableObject), which is YAML 1.1 with Go's number syntax. `yes` is true, `010` and `08`
are 8, `0o10` and `1_000` are integers, and `1:30` and dates are strings. Integers beyond 64 bits
become floats, and out-of-range floats remain strings.
"""

from __future__ import annotations

import binascii
import codecs
import math
import re
from datetime import date
from decimal import Decimal
from functools import lru_cache
from typing import TypeAlias

from qoslint.k8s.gocompat.integers import MAX_INT64, MIN_INT64

YamlScalar: TypeAlias = str | int | float | bool | None

_TAG_PREFIX = "tag:yaml.org,2002:"
_MAX_UINT64 = 2**64 - 1

_KEYWORDS: dict[str, YamlScalar] = {
    **dict.fromkeys(("", "~", "null", "Null", "NULL"), None),
    **dict.fromkeys(("y", "Y", "yes", "Yes", "YES", "true", "True", "TRUE"), True),
    **dict.fromkeys(("n", "N", "no", "No", "NO", "false", "False", "FALSE"), False),
    **dict.fromkeys(("on", "On", "ON"), True),
    **dict.fromkeys(("off", "Off", "OFF"), False),
    **dict.fromkeys((".nan", ".NaN", ".NAN"), math.nan),
    **dict.fromkeys((".inf", ".Inf", ".INF", "+.inf", "+.Inf", "+.INF"), math.inf),
    **dict.fromkeys(("-.inf", "-.Inf", "-.INF"), -math.inf),
}
NON_STRING_INITIALS = frozenset("+-.0123456789yYnNtTfFoO~")
"""A plain scalar that starts with any other character is always a string."""

_INTEGER = re.compile(r"([-+]?)(?:0[xX]([0-9a-fA-F]+)|0[bB]([01]+)|0[oO]?([0-7]+)|(0|[1-9][0-9]*))")
_FLOAT = re.compile(r"[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?")
_BASE64 = re.compile("[A-Za-z0-9+/]*+={0,2}")
# Compiled on first use, because only `!!timestamp` needs it.
_TIMESTAMP = (
    r"(\d{4})-(\d\d?)-(\d\d?)"
    r"(?:[Tt](\d\d?):(\d\d?):(\d\d?)(?:[.,]\d+)?(?:Z|[-+]\d\d:\d\d)"
    r"| (\d\d?):(\d\d?):(\d\d?)(?:[.,]\d+)?)?"
)


class ScalarError(ValueError):
    """A scalar that does not match its tag, or an invalid mapping key."""


def resolve_plain_scalar(text: str) -> YamlScalar:
    """Return the value of an unquoted, untagged scalar."""
    if text and text[0] not in NON_STRING_INITIALS:
        return text
    # Long strings rarely repeat, so caching them would waste memory.
    return _resolve_plain_cached(text) if len(text) < 64 else _resolve_plain(text)


def _resolve_plain(text: str) -> YamlScalar:
    if text in _KEYWORDS:
        return _KEYWORDS[text]
    if text[0] == ".":
        # Underscores are not removed in this case, so Go rejects a float that has them.
        return _parse_float(text) if _FLOAT.fullmatch(text) else text
    if text[0] not in "+-0123456789":
        return text
    return _parse_number(text)


_resolve_plain_cached = lru_cache(maxsize=4096)(_resolve_plain)


def _parse_number(text: str) -> YamlScalar:
    digits = text.replace("_", "")
    match = _INTEGER.fullmatch(digits)
    if match is not None and (value := _parse_integer(match)) is not None:
        return value
    if _FLOAT.fullmatch(digits) is None:
        return text
    number = _parse_float(digits)
    return text if isinstance(number, str) else number


def _parse_integer(match: re.Match[str]) -> int | None:
    """Return None on overflow. Values above int64 must have no sign (ParseUint)."""
    sign, *groups = match.groups()
    base, digits = next(
        (base, digits) for base, digits in zip((16, 2, 8, 10), groups, strict=True) if digits
    )
    # Avoid converting huge numbers, which is slow and can exceed Python's digit limit.
    digits = digits.lstrip("0") or "0"
    if len(digits) > 64:
        return None
    value = int(digits, base)
    if sign == "-":
        return -value if -value >= MIN_INT64 else None
    maximum = MAX_INT64 if sign else _MAX_UINT64
    return value if value <= maximum else None


def _parse_float(text: str) -> float | str:
    """Return a float, or `text` if Go's ParseFloat would report a range error."""
    number = float(text)
    return text if math.isinf(number) else number


def resolve_tagged_scalar(tag: str, text: str) -> YamlScalar:
    """Return the value of a tagged scalar, or raise ScalarError. Custom tags give strings."""
    name = tag.removeprefix(_TAG_PREFIX)
    if name == tag or name not in ("str", "binary", "bool", "int", "float", "null", "timestamp"):
        return text
    if name == "str":
        return text
    if name == "binary":
        return _decode_binary(text)
    value = resolve_plain_scalar(text)
    actual_type = _get_type_name(value)
    if name == "float" and actual_type == "int" and isinstance(value, int) and value <= MAX_INT64:
        return float(value)
    if name == "timestamp" and _is_timestamp(text):
        return text
    if name != actual_type:
        raise ScalarError(f"cannot decode !!{actual_type} `{text[:80]}` as a !!{name}")
    return value


def _get_type_name(value: YamlScalar) -> str:
    if value is None:
        return "null"
    return {bool: "bool", int: "int", float: "float", str: "str"}[type(value)]


def _decode_binary(text: str) -> str:
    encoded = text.replace("\r", "").replace("\n", "")
    if len(encoded) % 4 or _BASE64.fullmatch(encoded) is None:
        raise ScalarError("!!binary value contains invalid base64 data")
    return binascii.a2b_base64(encoded).decode("utf-8", errors="qoslint-go-replace")


def _replace_one_byte(error: UnicodeError) -> tuple[str, int]:
    """Emit U+FFFD per invalid byte like Go, rather than per sequence like Python."""
    if not isinstance(error, UnicodeDecodeError):
        raise error
    return "\ufffd", error.start + 1


codecs.register_error("qoslint-go-replace", _replace_one_byte)


def _is_timestamp(text: str) -> bool:
    match = re.fullmatch(_TIMESTAMP, text, re.ASCII)
    if match is None:
        return False
    year, month, day, *time = (int(part) for part in match.groups() if part is not None)
    try:
        date(year or 4, month, day)
    except ValueError:
        return False
    return not time or (time[0] < 24 and time[1] < 60 and time[2] < 60)


def format_json_key(key: object) -> str:
    """Convert a YAML key to a JSON key. Raise ScalarError if that is not possible."""
    if isinstance(key, bool):
        return "true" if key else "false"
    if isinstance(key, str):
        return key
    if isinstance(key, int) and key <= MAX_INT64:
        return str(key)
    if isinstance(key, float):
        return _format_float_key(key)
    if isinstance(key, dict | list):
        raise ScalarError("a mapping or sequence cannot be a key")
    raise ScalarError(
        "null keys are not allowed" if key is None else f"the key {key} is out of range"
    )


def _format_float_key(number: float) -> str:
    """Format like strconv.FormatFloat(number, 'g', -1, 64), but with `.inf` and `.nan`."""
    if math.isnan(number):
        return ".nan"
    if math.isinf(number):
        return ".inf" if number > 0 else "-.inf"
    sign, digits, exponent = Decimal(repr(number)).normalize().as_tuple()
    text = "".join(map(str, digits))
    minus = "-" if sign else ""
    point = len(text) + int(exponent)
    if number == 0:
        return minus + "0"
    if -4 <= point - 1 < 6:
        if point <= 0:
            return f"{minus}0.{'0' * -point}{text}"
        whole = text[:point].ljust(point, "0")
        return f"{minus}{whole}.{text[point:]}" if len(text) > point else minus + whole
    fraction = f".{text[1:]}" if len(text) > 1 else ""
    return f"{minus}{text[0]}{fraction}e{point - 1:+03d}"
