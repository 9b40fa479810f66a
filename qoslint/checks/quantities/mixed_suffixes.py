"""QOS703: a request and its limit mix decimal and binary suffixes."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import DeclaredObject
from qoslint.cluster.manifests.quantities import AuthoredQuantity
from qoslint.plugin import OBJECT, FieldPart, Problem, RelatedField, Severity

_DECIMAL_SUFFIXES = frozenset("kMGTPE")
_MAX_SUFFIX_RATIO = 2**60 / 10**18
"""`Ei` to `E`, the most that the choice of suffix can change an amount."""


def check_declared(declared: DeclaredObject) -> Iterator[Problem]:
    """Report each byte limit whose suffix has a different base than its request's."""
    if not {2, 10} <= set(map(_get_suffix_base, declared.bytes)):
        return
    requests = {
        (authored.path[:-2], authored.resource): authored
        for authored in declared.bytes
        if authored.path[-2] == "requests"
    }
    for limit in declared.bytes:
        request = requests.get((limit.path[:-2], limit.resource))
        if (
            request
            and limit.path[-2] == "limits"
            and {_get_suffix_base(request), _get_suffix_base(limit)} == {2, 10}
        ):
            request_bytes, limit_bytes = _get_bytes(request), _get_bytes(limit)
            # The mix is harmless if the limit would exceed the request with either suffix.
            is_harmless = limit_bytes > request_bytes * _MAX_SUFFIX_RATIO
            gap = "below" if is_harmless else _describe_gap(request_bytes, limit_bytes)
            yield Problem(
                declared.ref(*limit.path, part=FieldPart.VALUE),
                f"{OBJECT} mixes binary and decimal suffixes: {limit.resource} request "
                f"{request.value} is {gap} its limit {limit.value}.",
                severity=Severity.NOTE if is_harmless else None,
                related=(
                    RelatedField(
                        declared.ref(*request.path, part=FieldPart.VALUE), "request set here"
                    ),
                ),
            )


def _get_suffix_base(authored: AuthoredQuantity) -> int:
    """Return 2 or 10, or 0 if the quantity is zero, invalid or has no such suffix."""
    suffix = str(authored.value).strip()[-2:]
    if authored.quantity is None or authored.quantity.nanos == 0:
        return 0
    if suffix.endswith("i"):
        return 2
    return 10 if suffix[-1:] in _DECIMAL_SUFFIXES else 0


def _get_bytes(authored: AuthoredQuantity) -> int:
    return authored.quantity.value() if authored.quantity else 0


def _describe_gap(request: int, limit: int) -> str:
    if request == limit:
        return "equal to"
    side = "above" if request > limit else "below"
    return f"{abs(request - limit):,} bytes {side}"
