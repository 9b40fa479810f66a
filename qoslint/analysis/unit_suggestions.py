"""The help for a quantity with a wrong unit."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from qoslint.analysis.declared_objects import DeclaredObject
from qoslint.cluster.manifests.quantities import AuthoredQuantity, find_requests_above_limits
from qoslint.core.text import join_with_or
from qoslint.k8s.api.quantity import Quantity, parse_quantity

KIB = parse_quantity("1Ki")


def suggest_amounts(
    declared: DeclaredObject,
    authored: AuthoredQuantity,
    candidates: Sequence[str],
    floor: Quantity = KIB,
) -> str:
    """Return a question with the candidates that keep the request within its limit.

    If none does, all are named, with a warning. Without candidates, the result is "". An amount
    below `floor` has the wrong unit too, and so does not count as a limit.
    """
    if not candidates:
        return ""
    neighbors = []
    for other in declared.bytes:
        is_neighbor = other.path[:-2] == authored.path[:-2] and other.resource == authored.resource
        if is_neighbor and other.quantity is not None and other.quantity.nanos >= floor.nanos:
            neighbors.append(other)
    fitting = []
    for candidate in candidates:
        if not any(find_requests_above_limits([*neighbors, replace(authored, value=candidate)])):
            fitting.append(candidate)
    question = f"Did you mean {join_with_or(fitting or candidates)}?"
    return question if fitting else f"{question} The limit must then be raised to the request."
