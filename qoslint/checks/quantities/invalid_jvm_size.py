"""QOS707: a Spark or Flink memory size uses a Kubernetes suffix."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import DeclaredObject
from qoslint.cluster.manifests.quantities import BINARY_QUANTITY
from qoslint.k8s.api.quantity import QuantityError, parse_quantity
from qoslint.plugin import OBJECT, FieldPart, Problem


def check_declared(declared: DeclaredObject) -> Iterator[Problem]:
    """Report each JVM size with a binary suffix such as Mi or Gi."""
    for size in declared.jvm_sizes:
        if match := BINARY_QUANTITY.fullmatch(size.text):
            yield Problem(
                declared.ref(*size.path, part=FieldPart.VALUE),
                f"{size.field} of {OBJECT} is {size.text}, which is not a valid JVM size.",
                help=_suggest_size(*match.groups()),
            )


def _suggest_size(number: str, unit: str) -> str:
    """Suggest the size in JVM notation, which has no fractions. Return "" if malformed."""
    if number.isdecimal():
        return f"Use {number}{unit.lower()}."
    try:
        size = parse_quantity(f"{number}{unit.upper()}i").value()
    except QuantityError:
        return ""
    return f"Use {-(-size // 2**20)}m."
