"""QOS701: a memory or storage quantity is below a floor, 1Ki by default."""

from __future__ import annotations

import re
from collections.abc import Iterator

from qoslint.analysis.declared_objects import DeclaredObject, RuleOptions
from qoslint.core.findings import OBJECT, Edit, FieldPart, FieldRef, Problem, SetField
from qoslint.core.span import format_field_path
from qoslint.core.text import format_count
from qoslint.k8s.api.quantity import NANOS_PER_UNIT, Quantity, quantity_from_json

# Longer numbers may be real byte counts that a program printed in millibytes.
_MILLIBYTES = re.compile(r"[1-9][0-9]{0,4}m")


def check_object(declared: DeclaredObject, options: RuleOptions) -> Iterator[Problem]:
    """Report each byte quantity above zero and below `floor`."""
    floor: Quantity = options["floor"]
    swapped = {
        authored.path[:-1] for authored in declared.cores if str(authored.value).endswith("i")
    }
    for authored in declared.bytes:
        quantity = authored.quantity
        if quantity is not None and 0 < quantity.nanos < floor.nanos:
            ref = declared.object.field_ref(authored.path, FieldPart.VALUE)
            yield Problem(
                ref,
                f"{format_field_path(authored.path[-2:])} of {OBJECT} is {authored.value}, which "
                f"{_describe_bytes(quantity)}.",
                help=_suggest_suffix(authored.value),
                # With `cpu: 100Mi` in the same block, the two values are probably swapped.
                edits=()
                if authored.path[:-1] in swapped
                else tuple(_build_edits(ref, authored.value, floor)),
            )


def _build_edits(ref: FieldRef, value: object, floor: Quantity) -> Iterator[Edit]:
    """Replace `m` with `Mi`. A bare number gets no fix because its unit is ambiguous."""
    if isinstance(value, str) and _MILLIBYTES.fullmatch(value):
        mebi = value.replace("m", "Mi")
        if quantity_from_json(mebi).nanos >= floor.nanos:
            yield SetField(ref, mebi)


def _describe_bytes(quantity: Quantity) -> str:
    rounded = quantity.value()
    verb = "is" if quantity.nanos == rounded * NANOS_PER_UNIT else "rounds up to"
    return f"{verb} {format_count(rounded, 'byte')}"


def _suggest_suffix(value: object) -> str:
    """Suggest `Mi` for an integer with no suffix or with `m`; otherwise return ""."""
    digits = str(value).removesuffix("m")
    return f"Did you mean {digits}Mi?" if digits.isdecimal() else ""
