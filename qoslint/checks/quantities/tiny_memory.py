"""QOS701: a memory or storage quantity is below a floor, 1Ki by default."""

from __future__ import annotations

import re
from collections.abc import Iterator

from qoslint.analysis.declared_objects import DeclaredObject
from qoslint.analysis.unit_suggestions import suggest_amounts
from qoslint.plugin import (
    OBJECT,
    FieldPart,
    FieldRef,
    Problem,
    Quantity,
    RuleOptions,
    SetField,
    format_count,
    parse_quantity,
)

# Longer numbers may be real byte counts that a program printed in millibytes.
_MILLIBYTES = re.compile(r"[1-9][0-9]{0,4}m")
_MIN_PLAUSIBLE_MEBIBYTES = 32
"""Few programs run in less, so a smaller number more likely means gibibytes."""


def check_declared(declared: DeclaredObject, options: RuleOptions) -> Iterator[Problem]:
    """Report each byte quantity above zero and below `floor`."""
    floor: Quantity = options["floor"]
    swapped = {
        authored.path[:-1] for authored in declared.cores if str(authored.value).endswith("i")
    }
    limits = {request.path: limit.quantity for request, limit in declared.pair_bytes()}
    for authored in declared.bytes:
        quantity = authored.quantity
        if quantity is not None and 0 < quantity.nanos < floor.nanos:
            ref = declared.ref(*authored.path, part=FieldPart.VALUE)
            limit = limits.get(authored.path)
            candidates = _list_candidates(authored.value, limit, floor)
            yield Problem(
                ref,
                f"{authored.field} of {OBJECT} is {authored.value}, which "
                f"{_describe_bytes(quantity)}.",
                help=suggest_amounts(declared, authored, candidates, floor),
                # With `cpu: 100Mi` in the same block, the two values are probably swapped.
                edits=()
                if authored.path[:-1] in swapped
                else tuple(_build_edits(ref, authored.value, floor, limit)),
            )


def _build_edits(
    ref: FieldRef, value: object, floor: Quantity, limit: Quantity | None
) -> Iterator[SetField]:
    """Replace `m` with `Mi`. A bare number gets no fix because its unit is ambiguous.

    Nor does a request that would then exceed its `limit`, which would get the pod rejected.
    """
    if isinstance(value, str) and _MILLIBYTES.fullmatch(value):
        mebi = value.replace("m", "Mi")
        nanos = parse_quantity(mebi).nanos
        # A limit below the floor has the wrong suffix too.
        exceeds_limit = limit is not None and floor.nanos <= limit.nanos < nanos
        if nanos >= floor.nanos and not exceeds_limit:
            yield SetField(ref, mebi)


def _describe_bytes(quantity: Quantity) -> str:
    rounded = quantity.value()
    verb = "is" if quantity.is_whole else "rounds up to"
    return f"{verb} {format_count(rounded, 'byte')}"


def _list_candidates(value: object, limit: Quantity | None, floor: Quantity) -> list[str]:
    """Return the likely meanings of an integer with no suffix or with `m`, the likeliest first."""
    digits = str(value).removesuffix("m")
    if not digits.isdecimal():
        return []
    largest = parse_quantity(digits).value()
    if limit is not None and limit.nanos < floor.nanos:  # Both lack a unit, probably the same one.
        largest = max(largest, limit.value())
    if digits == str(value) and largest < _MIN_PLAUSIBLE_MEBIBYTES:
        return [f"{digits}Gi", f"{digits}Mi"]
    return [f"{digits}Mi"]
