"""Heap limits of language runtimes, read from container arguments and environment.

The JVM uses `-Xmx` and `-XX:MaxRAMPercentage` (`src/hotspot/share/runtime/arguments.cpp
set_heap_size`), Go uses GOMEMLIMIT (`src/runtime/mgcpacer.go readGOMEMLIMIT`), and Node.js uses
`--max-old-space-size` in MiB.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import NamedTuple

from qoslint.core.fields import Fields, as_list, as_mapping, as_str
from qoslint.core.span import FieldPath

_MAX_TEXT_LENGTH = 20_000
"""Longer arguments and variables are scripts with embedded data, and are skipped."""

_XMX = re.compile(r"(?<![\w-])-(?:Xmx|XX:MaxHeapSize=)(\d{1,18})([kKmMgGtT]?)(?![\w.])")
_VARIABLE_SIZE = re.compile(r"-Xmx\d{0,18}[${<%@]")
_PERCENTAGE = re.compile(r"(?<![\w-])-XX:MaxRAMPercentage=(\d{1,3})(?:\.(\d{1,4})\d{0,20})?(?!\w)")
_OLD_SPACE = re.compile(r"(?<![\w-])--max[-_]old[-_]space[-_]size[= ](\d{1,9})(?![\w.])")
_GO_LIMIT = re.compile(r"(\d{1,18})(?:B|([KMGT])iB)?")

_POWERS = {"": 0, "k": 1, "m": 2, "g": 3, "t": 4}
_MILLION = 1_000_000


class HeapLimit(NamedTuple):
    """A heap limit in bytes, or in millionths of the container's memory limit."""

    path: FieldPath
    """The argument or variable, relative to the container."""
    setting: str
    """The flag or variable as written, such as `-Xmx2g`."""
    bytes: int = 0
    millionths: int = 0

    def resolve_bytes(self, limit: int) -> int:
        """Return the heap size in bytes under a container memory limit of `limit` bytes."""
        return self.bytes or limit * self.millionths // _MILLION


def find_heap_limit(container: Fields) -> HeapLimit | None:
    """Return the smallest heap limit that a container declares, or None.

    It is unknown which variable a start script uses. Within one string the last flag wins, and
    absolute sizes take precedence over percentages.
    """
    limits = list(iter_heap_limits(container))
    sizes = [limit for limit in limits if limit.bytes]
    smallest = min(sizes, key=lambda limit: limit.bytes, default=None)
    return smallest or min(limits, key=lambda limit: limit.millionths, default=None)


def iter_heap_limits(container: Fields) -> Iterator[HeapLimit]:
    """Yield every heap limit that a container declares."""
    for field in ("command", "args"):
        for index, argument in enumerate(as_list(container.get(field))):
            yield from _parse_flags((field, index), as_str(argument))
    for index, entry in enumerate(as_list(container.get("env"))):
        variable = as_mapping(entry)
        path = ("env", index)
        if variable.get("name") == "GOMEMLIMIT":
            yield from _parse_gomemlimit(path, variable)
        else:
            yield from _parse_flags((*path, "value"), as_str(variable.get("value")))


def _parse_flags(path: FieldPath, argument: str) -> Iterator[HeapLimit]:
    has_flag = "-X" in argument or "--max" in argument  # The patterns are much slower.
    if not has_flag or len(argument) > _MAX_TEXT_LENGTH or _VARIABLE_SIZE.search(argument):
        return
    if sizes := [*_XMX.finditer(argument)]:
        number, unit = sizes[-1].groups()
        yield HeapLimit(path, sizes[-1][0], int(number) * 1024 ** _POWERS[unit.lower()])
    elif percentages := [*_PERCENTAGE.finditer(argument)]:
        whole, fraction = percentages[-1].groups("")
        yield HeapLimit(path, percentages[-1][0], millionths=int(whole + fraction.ljust(4, "0")))
    if sizes := [*_OLD_SPACE.finditer(argument)]:
        yield HeapLimit(path, sizes[-1][0], int(sizes[-1][1]) * 1024**2)


def _parse_gomemlimit(path: FieldPath, variable: Fields) -> Iterator[HeapLimit]:
    value = as_str(variable.get("value"))
    if match := _GO_LIMIT.fullmatch(value):
        number, unit = match.groups("")
        yield HeapLimit(
            (*path, "value"), f"GOMEMLIMIT={value}", int(number) * 1024 ** _POWERS[unit.lower()]
        )
    source = as_mapping(as_mapping(variable.get("valueFrom")).get("resourceFieldRef"))
    in_bytes = source.get("divisor") in (None, "", "0", "1", 0, 1)
    same_container = not source.get("containerName")
    if same_container and in_bytes and source.get("resource") == "limits.memory":
        field_path = (*path, "valueFrom", "resourceFieldRef", "resource")
        yield HeapLimit(field_path, "GOMEMLIMIT from its memory limit", millionths=_MILLION)
