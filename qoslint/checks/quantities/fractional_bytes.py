"""QOS704: a memory or storage quantity is not a whole number of bytes."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import DeclaredObject
from qoslint.plugin import OBJECT, FieldPart, Problem, Quantity, parse_quantity

_KIB = parse_quantity("1Ki")
_UNITS = (("Gi", 2**30), ("Mi", 2**20), ("Ki", 2**10), ("", 1))


def check_declared(declared: DeclaredObject) -> Iterator[Problem]:
    """Report each quantity above 1Ki that includes a fraction of a byte."""
    for authored in declared.bytes:
        # The API server already rejects fractional huge pages.
        if authored.is_hugepage:
            continue
        quantity = authored.quantity
        if quantity is not None and quantity.exceeds(_KIB) and not quantity.is_whole:
            yield Problem(
                declared.ref(*authored.path, part=FieldPart.VALUE),
                f"{authored.field} of {OBJECT} is {authored.value}, which "
                "is not a whole number of bytes and is stored as "
                f"{quantity.round_up_milli().canonical()} ({quantity.value()} bytes).",
                help=f"Round it up to {_format_rounded_up(quantity)}.",
            )


def _format_rounded_up(quantity: Quantity) -> str:
    """Round up to the largest unit that fits into the quantity at least 1,000 times."""
    size = quantity.value()
    suffix, unit = next(entry for entry in _UNITS if size >= 1000 * entry[1] or entry[1] == 1)
    return f"{-(-size // unit)}{suffix}"
