"""QOS705: a CPU quantity is so large that its suffix is probably missing or wrong."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import DeclaredObject, RuleOptions
from qoslint.core.findings import OBJECT, FieldPart, Problem
from qoslint.core.span import format_field_path
from qoslint.k8s.api.quantity import Quantity, QuantityFormat
from qoslint.model.manifests.quantities import AuthoredQuantity

_PER_CONTAINER_FIELDS = frozenset({"requests", "limits", "default", "defaultRequest", "min"})
"""Fields that size one container. A quota or `max` of 1,000 cores is plausible."""


def check_object(declared: DeclaredObject, options: RuleOptions) -> Iterator[Problem]:
    """Report each container or pod CPU quantity of at least `cores`."""
    cores: Quantity = options["cores"]
    for authored in declared.cores:
        if authored.path[-2] not in _PER_CONTAINER_FIELDS:
            continue
        quantity = authored.quantity
        # QOS708 covers binary suffixes.
        if (
            quantity
            and quantity.nanos >= cores.nanos
            and quantity.format is not QuantityFormat.BINARY_SI
        ):
            yield Problem(
                declared.object.field_ref(authored.path, FieldPart.VALUE),
                f"{format_field_path(authored.path[-2:])} of {OBJECT} is {authored.value}, which "
                f"is {quantity.value():,} cores.",
                help=_suggest_fix(authored),
            )


def _suggest_fix(authored: AuthoredQuantity) -> str:
    text = str(authored.value)
    if text.isdecimal():
        return f"Did you mean {text}m?"
    return "Check whether CPU and memory are swapped." if text[-1:] in "kMGTPE" else ""
