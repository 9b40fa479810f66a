"""The amounts of a budget as text. Most functions take billionths, and the key that they are of."""

from __future__ import annotations

import math
from collections.abc import Callable
from fractions import Fraction

from qoslint.cluster.admission.wording import format_resource_name
from qoslint.k8s.api.pod import CPU
from qoslint.k8s.api.quantity import (
    NANOS_PER_UNIT,
    Quantity,
    QuantityFormat,
    quantity_from_nanos,
)
from qoslint.k8s.kubelet.allocatable import PODS

_MEBIBYTE = 2**20 * NANOS_PER_UNIT
_MEGABYTE = 10**6 * NANOS_PER_UNIT
_KILOBYTES = (2**10 * NANOS_PER_UNIT, 10**3 * NANOS_PER_UNIT)
_MAX_EXACT = 100 * _MEBIBYTE
"""Up to this size, an amount in Ki or k is short enough to read."""
_GIBIBYTE = 2**30 * NANOS_PER_UNIT
_MIN_ROUNDED = 10
"""The number of Gi or CPUs from which a sum is rounded."""
_MAX_EXACT_DIGITS = 3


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
    """Return a sum that is needed. A large one is rounded up, as in `146.8Gi` or `24.3` CPUs."""
    return _format_rounded(nanos, key, math.ceil)


def format_room(nanos: int, key: str) -> str:
    """Return a sum that is available. A large one is rounded down."""
    return _format_rounded(nanos, key, math.floor)


def format_near(nanos: int, limit: int, key: str) -> str:
    """Return a needed sum that is shown beside a limit. It is exact if the two are close."""
    return (format_amount if is_lost_in_rounding(nanos, limit, key) else format_total)(nanos, key)


def is_large_total(nanos: int, key: str) -> bool:
    """Return whether a sum is shown in Gi or in CPUs, with one decimal."""
    return _find_large_unit(nanos, key) is not None


def is_lost_in_rounding(first: int, second: int, key: str) -> bool:
    """Return whether two sums are so close that their rounded figures may misstate their order."""
    unit = _find_large_unit(first, key) or _find_large_unit(second, key)
    return unit is not None and 10 * abs(first - second) < 2 * unit


def _find_large_unit(nanos: int, key: str) -> int | None:
    """Return the unit in which a sum gets one decimal.

    `200Gi` is short enough as it is, and a sum in M or G keeps the unit that its author chose.
    A sum that is also whole Mi shows no such choice: 25 x 2500Mi is 65536M.
    """
    if _is_in_bytes(key):
        digits = sum(map(str.isdigit, format_exact(nanos, key)))
        is_decimal = nanos % _MEGABYTE == 0 and nanos % _MEBIBYTE != 0
        is_kept = digits <= _MAX_EXACT_DIGITS or is_decimal
        return _GIBIBYTE if nanos >= _MIN_ROUNDED * _GIBIBYTE and not is_kept else None
    is_cpu = key.rpartition(".")[2] == CPU
    return NANOS_PER_UNIT if is_cpu and nanos >= _MIN_ROUNDED * NANOS_PER_UNIT else None


def _format_rounded(nanos: int, key: str, round_tenths: Callable[[Fraction], int]) -> str:
    unit = _find_large_unit(nanos, key)
    if unit is None:
        return format_amount(nanos, key)
    whole, tenths = divmod(round_tenths(Fraction(10 * nanos, unit)), 10)
    number = f"{whole}.{tenths}" if tenths else str(whole)
    return f"{number}Gi" if unit == _GIBIBYTE else number


def format_amount(nanos: int, key: str) -> str:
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
    return limit.canonical() if limit.is_whole else format_amount(limit.nanos, key)


def describe_resource(amount: str, resource: str) -> str:
    """Return a formatted amount with what it is of: `500m of CPU`, `8 CPUs` or `110 pods`."""
    if resource == PODS:
        return f"{amount} {PODS}"
    if resource == CPU and amount[-1].isdigit():
        return "1 CPU" if amount == "1" else f"{amount} CPUs"
    return f"{amount} of {format_resource_name(resource)}"


def _is_in_bytes(key: str) -> bool:
    return key.endswith(("memory", "storage")) or "hugepages-" in key
