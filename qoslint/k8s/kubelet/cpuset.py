"""Parsing of Linux CPU lists such as `0-3,8`.

Mirrors `k8s.io/utils/cpuset/cpuset.go` Parse.
"""

from __future__ import annotations

from typing import NamedTuple

from qoslint.k8s.gocompat.strconv import atoi


class CPUSetError(ValueError):
    """An invalid CPU list, with Kubernetes' error message."""


class CPUSet(NamedTuple):
    """Sorted, merged, inclusive ranges of CPU numbers."""

    ranges: tuple[tuple[int, int], ...]

    @property
    def size(self) -> int:
        """The number of CPUs (`cpuset.go Size`)."""
        return sum(last - first + 1 for first, last in self.ranges)


def parse_cpu_set(text: str) -> CPUSet:
    """Parse a CPU list, which may be empty, or raise CPUSetError."""
    ranges: list[tuple[int, int]] = []
    for first, last in sorted(map(_parse_range, text.split(",") if text else ())):
        if ranges and first <= ranges[-1][1] + 1:
            ranges[-1] = (ranges[-1][0], max(last, ranges[-1][1]))
        else:
            ranges.append((first, last))
    return CPUSet(tuple(ranges))


def _parse_range(text: str) -> tuple[int, int]:
    first, dash, last = text.partition("-")
    try:
        start = atoi(first)
        end = atoi(last) if dash else start
    except ValueError as error:
        raise CPUSetError(str(error)) from None
    if start > end:
        raise CPUSetError(f'invalid range "{text}" ({start} > {end})')
    return start, end
