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
                f"is {quantity.value():,} cores; few nodes have so "
                f"many.{_suggest_fix(authored, quantity)}",
            )


def _suggest_fix(authored: AuthoredQuantity, quantity: Quantity) -> str:
    if str(authored.value).isdecimal():
        return f" Did you mean {authored.value}m, {_format_millicores_as_cores(quantity)}?"
    return " Is it an amount of memory?" if str(authored.value)[-1:] in "kMGTPE" else ""


def _format_millicores_as_cores(quantity: Quantity) -> str:
    """Read the number as millicores and format it in cores: 500 gives `0.5 cores`."""
    millicores = quantity.value()
    if millicores == 1000:
        return "1 core"
    whole, rest = divmod(millicores, 1000)
    return f"{whole}{f'.{rest:03}'.rstrip('0') if rest else ''} cores"
