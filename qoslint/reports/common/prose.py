"""Building blocks of human-readable output: quantities, labels, locations and wrapping."""

from __future__ import annotations

from collections.abc import Mapping

from qoslint.core.text import format_count, join_with_and
from qoslint.k8s.api.quantity import NANOS_PER_UNIT, QuantityError, parse_quantity
from qoslint.reports.common.documents import LocationJson

BYTE_RESOURCES = ("memory", "ephemeral-storage")

_MIB = 2**20


def format_amount(field: str, text: str) -> str:
    """Format a quantity with its rounding: `512Mi`, `1500m (1.5 bytes, counted as 2 bytes)`."""
    fraction = _format_fractional_bytes(field, text)
    return (
        f"{text} ({fraction}, counted as {format_count(parse_quantity(text).value(), 'byte')})"
        if fraction
        else text
    )


def format_exact_amount(field: str, text: str) -> str:
    """Format a quantity that Kubernetes does not round: `1500m (1.5 bytes)`."""
    fraction = _format_fractional_bytes(field, text)
    return f"{text} ({fraction})" if fraction else text


def format_amounts(quantities: Mapping[str, str]) -> str:
    """Format quantities by resource: `cpu 100m and memory 256Mi`."""
    parts = (f"{name} {format_amount(name, quantity)}" for name, quantity in quantities.items())
    return join_with_and(parts) or "nothing"


def format_exact_amounts(quantities: Mapping[str, str]) -> str:
    """Format quantities by resource, without rounding: `memory 4500m (4.5 bytes)`."""
    parts = (
        f"{name} {format_exact_amount(name, quantity)}" for name, quantity in quantities.items()
    )
    return join_with_and(parts) or "nothing"


def _format_fractional_bytes(field: str, text: str) -> str:
    """Return text such as `1.5 bytes`, or "" unless the value is a fractional byte count."""
    if field.rpartition(".")[2] not in BYTE_RESOURCES:
        return ""
    try:
        whole, billionths = divmod(parse_quantity(text).nanos, NANOS_PER_UNIT)
    except QuantityError:
        return ""
    if whole < 0 or not billionths:
        return ""
    return f"{format_decimal(whole, billionths, 9)} bytes"


def format_decimal(whole: int, fraction: int, digits: int) -> str:
    """Format a fixed-point number without trailing zeros: (0, 50000, 5) gives `0.5`."""
    return f"{whole}.{fraction:0{digits}}".rstrip("0").rstrip(".")


def format_mebibytes(text: str) -> str:
    """Format a quantity in Mi, truncated to one decimal. Values below 1Mi are unchanged."""
    nanos = parse_quantity(text).nanos
    size, sign = abs(nanos), "-" if nanos < 0 else ""
    if size < _MIB * NANOS_PER_UNIT:
        return text
    tenths, rest = divmod(size * 10, _MIB * NANOS_PER_UNIT)
    whole = format_decimal(tenths // 10, tenths % 10, 1)
    if rest:
        return f"{sign}{tenths // 10}.{tenths % 10}Mi"
    return f"{sign}{whole}Mi"


def format_file_line(at: LocationJson) -> str:
    """Format a JSON location as `apps/api.yaml:12`."""
    return f"{at['file']}:{at['line']}"


def append_location(text: str, at: LocationJson) -> str:
    """Append a location in parentheses."""
    return f"{text} ({format_file_line(at)})"


def format_container_label(name: str, type: str) -> str:
    """Return a label such as `sidecar 'proxy'` or `init container 'setup'`."""
    kind = {"init": "init container", "sidecar": "sidecar"}.get(type, "container")
    return f"{kind} '{name}'"
