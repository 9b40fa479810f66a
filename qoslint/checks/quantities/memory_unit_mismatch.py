"""QOS709: a memory limit is so far above its request that one of them has the wrong unit."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import DeclaredObject
from qoslint.k8s.api.quantity import QuantityFormat
from qoslint.plugin import MEMORY, OBJECT, FieldPart, Problem, RelatedField, parse_quantity

_KIB = parse_quantity("1Ki")


def check_declared(declared: DeclaredObject) -> Iterator[Problem]:
    """Report each memory request that would still be valid with the next larger unit."""
    for request, limit in declared.pair_bytes():
        low, high = request.quantity, limit.quantity
        # QOS701 reports smaller requests.
        if request.resource != MEMORY or low is None or high is None or low.nanos < _KIB.nanos:
            continue
        # With a smaller ratio, the next larger unit would put the request above the limit.
        step = 1024 if low.format is high.format is QuantityFormat.BINARY_SI else 1000
        if (ratio := high.nanos // low.nanos) >= step:
            limit_ref = declared.ref(*limit.path, part=FieldPart.VALUE)
            yield Problem(
                declared.ref(*request.path, part=FieldPart.VALUE),
                f"The memory limit of {OBJECT} ({limit.value}) is {ratio:,} times its request "
                f"({request.value}), so one probably has the wrong unit.",
                related=(RelatedField(limit_ref, "limit set here"),),
            )
