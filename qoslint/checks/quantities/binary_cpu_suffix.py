"""QOS708: a CPU quantity has a binary suffix."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import DeclaredObject
from qoslint.plugin import OBJECT, FieldPart, Problem


def check_declared(declared: DeclaredObject) -> Iterator[Problem]:
    """Report each nonzero CPU quantity with a suffix such as Mi or Gi."""
    for authored in declared.cores:
        quantity = authored.quantity
        # Check the text, because a binary quantity below 1 is parsed as decimal.
        if quantity and quantity.nanos and str(authored.value).strip().endswith("i"):
            yield Problem(
                declared.ref(*authored.path, part=FieldPart.VALUE),
                f"{authored.field} of {OBJECT} is {authored.value}, which "
                f"is {quantity.value():,} cores.",
            )
