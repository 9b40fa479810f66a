"""The amounts of a budget as text. Each function takes billionths, and the key that they are of."""

from __future__ import annotations

from qoslint.k8s.api.quantity import NANOS_PER_UNIT, QuantityFormat, quantity_from_nanos

_MEBIBYTE = 2**20 * NANOS_PER_UNIT
_MEGABYTE = 10**6 * NANOS_PER_UNIT


def format_exact(nanos: int, key: str) -> str:
    """Return a canonical quantity. Bytes get the shorter of a binary and a decimal unit."""
    decimal = quantity_from_nanos(nanos, QuantityFormat.DECIMAL_SI).canonical()
    if not _is_in_bytes(key):
        return decimal
    binary = quantity_from_nanos(nanos, QuantityFormat.BINARY_SI).canonical()
    return min(binary, decimal, key=lambda text: sum(map(str.isdigit, text)))


def format_total(nanos: int, key: str) -> str:
    """Return a readable amount. Bytes that mix units such as G and Gi are rounded up to Mi."""
    is_round = nanos < _MEBIBYTE or nanos % _MEBIBYTE == 0 or nanos % _MEGABYTE == 0
    if is_round or not _is_in_bytes(key):
        return format_exact(nanos, key)
    return f"{nanos // _MEBIBYTE + 1}Mi"


def _is_in_bytes(key: str) -> bool:
    return key.endswith(("memory", "storage")) or "hugepages-" in key
