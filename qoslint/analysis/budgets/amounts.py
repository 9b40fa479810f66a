"""The amounts of a budget as text. Each function takes billionths, and the key that they are of."""

from __future__ import annotations

from qoslint.k8s.api.quantity import NANOS_PER_UNIT, Quantity, QuantityFormat, quantity_from_nanos

_MEBIBYTE = 2**20 * NANOS_PER_UNIT
_MEGABYTE = 10**6 * NANOS_PER_UNIT
_KILOBYTES = (2**10 * NANOS_PER_UNIT, 10**3 * NANOS_PER_UNIT)
_MAX_EXACT = 100 * _MEBIBYTE
"""Up to this size, an amount in Ki or k is short enough to read."""


def format_exact(nanos: int, key: str) -> str:
    """Return a canonical quantity. Bytes get the shorter of a binary and a decimal unit."""
    decimal = quantity_from_nanos(nanos, QuantityFormat.DECIMAL_SI).canonical()
    if not _is_in_bytes(key):
        return decimal
    binary = quantity_from_nanos(nanos, QuantityFormat.BINARY_SI).canonical()
    # Of two that are equally short, 16384M is the one that people write, and so is 1000Ki.
    choices = (decimal, binary) if nanos % _MEGABYTE == 0 else (binary, decimal)
    return min(choices, key=lambda text: sum(map(str.isdigit, text)))


def format_total(nanos: int, key: str) -> str:
    """Return a readable amount. Bytes that mix units such as G and Gi are rounded up to Mi."""
    units = (_MEBIBYTE, _MEGABYTE, *_KILOBYTES) if nanos <= _MAX_EXACT else (_MEBIBYTE, _MEGABYTE)
    is_round = nanos < _MEBIBYTE or any(nanos % unit == 0 for unit in units)
    if is_round or not _is_in_bytes(key):
        return format_exact(nanos, key)
    return f"{nanos // _MEBIBYTE + 1}Mi"


def format_limit(limit: Quantity, key: str) -> str:
    """Return a limit in the unit in which it is written, as far as `kubectl describe` keeps that.

    A fraction of a byte is rounded, since `1.2Gi` would read `1288490188800m`.
    """
    return limit.canonical() if limit.is_whole else format_total(limit.nanos, key)


def _is_in_bytes(key: str) -> bool:
    return key.endswith(("memory", "storage")) or "hugepages-" in key
