"""QOS705: a CPU quantity is so large that its suffix is probably missing or wrong."""

from __future__ import annotations

import re
from collections.abc import Iterator

from qoslint.analysis.declared_objects import DeclaredObject
from qoslint.analysis.unit_suggestions import KIB
from qoslint.cluster.manifests.quantities import AuthoredQuantity
from qoslint.plugin import MEMORY, OBJECT, FieldPart, FieldPath, Problem, Quantity, RuleOptions

_PER_CONTAINER_FIELDS = frozenset({"requests", "limits", "default", "defaultRequest", "min"})
"""Fields that size one container. A quota or `max` of 1,000 cores is plausible."""
_CONTAINER_KEY = re.compile(r"container|limit[-_]?range", re.I)
_PROGRAM_KEY = re.compile(
    r"(?:agent|controller|exporter|manager|monitor|operator|server|service|webhook|worker)$", re.I
)
"""Matches a key such as `quotaExporter`, which names a program that deals with quotas."""
_MIN_QUOTA_BYTES_PER_CORE = 64 * 10**6


def check_declared(declared: DeclaredObject, options: RuleOptions) -> Iterator[Problem]:
    """Report each container or pod CPU quantity of at least `cores`."""
    cores: Quantity = options["cores"]
    for authored in declared.cores:
        if authored.path[-2] not in _PER_CONTAINER_FIELDS:
            continue
        quantity = authored.quantity
        if not quantity or quantity.nanos < cores.nanos:
            continue
        if declared.kind is None and _is_quota(declared, authored.path, quantity):
            continue
        is_binary = str(authored.value).strip().endswith("i")  # QOS708 covers `Mi`.
        if not is_binary and not _has_memory_to_match(declared, authored.path, quantity):
            yield Problem(
                declared.ref(*authored.path, part=FieldPart.VALUE),
                f"{authored.field} of {OBJECT} is {authored.value}, which "
                f"is {quantity.value():,} cores.",
                help=_suggest_fix(declared, authored),
            )


def _is_quota(declared: DeclaredObject, path: FieldPath, cores: Quantity) -> bool:
    """Return whether an amount is under a key that names a quota, and sizes no container."""
    block = path[:-2]
    depths = [depth for depth, key in enumerate(block) if "quota" in str(key).lower()]
    if not depths:
        return False
    for depth in range(depths[-1], len(block)):
        if _CONTAINER_KEY.search(str(block[depth])) or declared.get(*block[: depth + 1], "image"):
            return False
    if block[-1] != "resources":
        return True
    # A service can be named `quota` too. Its memory is then far too little for so many cores.
    memory = _find_memory(declared, path)
    for section in ("limits", "requests"):
        memory = memory or _find_memory(declared, (*block, section, path[-1]))
    if memory is None:
        return not _PROGRAM_KEY.search(str(block[depths[-1]]))
    return memory.value() >= cores.value() * _MIN_QUOTA_BYTES_PER_CORE


def _has_memory_to_match(declared: DeclaredObject, path: FieldPath, cores: Quantity) -> bool:
    """Return whether the same list has a gigabyte per core, as for a whole accelerator node."""
    memory = _find_memory(declared, path)
    return memory is not None and memory.value() >= cores.value() * 10**9


def _find_memory(declared: DeclaredObject, cpu: FieldPath) -> Quantity | None:
    path = (*cpu[:-1], MEMORY)
    return next((item.quantity for item in declared.bytes if item.path == path), None)


def _suggest_fix(declared: DeclaredObject, authored: AuthoredQuantity) -> str:
    text = str(authored.value)
    if text.isdecimal():
        return f"Did you mean {text}m?"
    memory = _find_memory(declared, authored.path)
    if text.endswith("M") and (memory is None or memory.nanos >= KIB.nanos):
        question = f"Did you mean {text.lower()}?"
        return question if memory else f"{question} If it is meant for memory, move it there."
    return "Check whether CPU and memory are swapped." if text[-1:] in "kMGTPE" else ""
