"""Usage from `kubectl top pod --containers`, optionally with -A or --no-headers.

kubectl truncates to mebibytes, so `10Mi` means at least 10Mi and less than 11Mi
(`staging/src/k8s.io/kubectl/pkg/metricsutil/metrics_printer.go printSingleResourceUsage`).
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from qoslint.cluster.admission.pod_names import POD_KIND
from qoslint.config.amounts import AmountError, parse_amount
from qoslint.core.errors import ConfigError
from qoslint.core.measurements import MeasuredUsage, UsageResource
from qoslint.core.results.findings import FieldRef, ObjectId

_NAMESPACE, _POD, _NAME, _CPU, _MEMORY = "NAMESPACE", "POD", "NAME", "CPU(cores)", "MEMORY(bytes)"
_HEADERS = (
    (_NAMESPACE, _POD, _NAME, _CPU, _MEMORY),
    (_POD, _NAME, _CPU, _MEMORY),
    (_NAMESPACE, _NAME, _CPU, _MEMORY),
    (_NAME, _CPU, _MEMORY),
)
_HEADERS_BY_WIDTH = {len(header): header for header in reversed(_HEADERS)}
"""Columns assumed without a header; four columns are read as `--containers` output."""
_SWAP = "SWAP(bytes)"
_ROW = re.compile(r"[0-9]+m [0-9]+Mi")
_MEBIBYTES = re.compile(r"[0-9]{1,12}Mi")
_MEBI = 2**20
_MAX_LINES = 100_000


def is_table(text: str) -> bool:
    """Return whether the text starts like `kubectl top` output."""
    _, words = next(_split_table(text), (0, list[str]()))
    is_row = len(words) in _HEADERS_BY_WIDTH and _ROW.fullmatch(" ".join(words[-2:])) is not None
    return is_row or _CPU in words


def parse_table(name: str, text: str) -> Iterator[MeasuredUsage]:
    """Yield each row's CPU and memory usage; raise ConfigError for an invalid row.

    The field path of each measurement is its 0-based line index.
    """
    columns: tuple[str, ...] | None = None
    for number, words in _split_table(text):
        if number > _MAX_LINES:
            raise ConfigError(
                f"{name}: the table has more than {_MAX_LINES:,} lines; split it by namespace"
            )
        if columns is None:
            if _CPU in words:
                columns = _parse_header(name, number, words)
                continue
            columns = _HEADERS_BY_WIDTH[len(words)]
        if all(word.strip("_") == "" for word in words):
            return  # --sum: only the totals follow
        if len(words) != len(columns):
            raise ConfigError(
                f"{name}:{number + 1}: the line has {len(words)} columns, but the "
                f"header has {len(columns)}"
            )
        yield from _parse_row(name, number, dict(zip(columns, words, strict=True)))


def _parse_header(name: str, number: int, words: list[str]) -> tuple[str, ...]:
    columns = tuple(words)
    without_swap = columns[:-1] if columns[-1] == _SWAP else columns
    if without_swap not in _HEADERS:
        raise ConfigError(
            f"{name}:{number + 1}: the columns must be those of "
            f"`kubectl top pod --containers`, {' '.join(_HEADERS[1])}, not "
            f"{' '.join(columns)[:200]}"
        )
    return columns


def _parse_row(name: str, number: int, row: Mapping[str, str]) -> Iterator[MeasuredUsage]:
    pod, container = (row[_POD], row[_NAME]) if _POD in row else (row[_NAME], None)
    ref = FieldRef(ObjectId(name, 0, ()), (number,))
    for resource, column in ((UsageResource.CPU, _CPU), (UsageResource.MEMORY, _MEMORY)):
        try:
            lo = hi = parse_amount(row[column], resource)
        except AmountError as error:
            message = f"{name}:{number + 1}: {column} {error}"
            raise ConfigError(message) from error
        if resource is UsageResource.MEMORY and _MEBIBYTES.fullmatch(row[column]):
            hi += _MEBI - 1
        yield MeasuredUsage(
            row.get(_NAMESPACE),
            POD_KIND,
            pod,
            container,
            resource,
            lo,
            hi,
            ref,
            is_upper_bound=True,
        )


def _split_table(text: str) -> Iterator[tuple[int, list[str]]]:
    for number, line in enumerate(text.split("\n")):
        # A valid line is no longer than five Kubernetes names.
        if words := line[:2000].split():
            yield number, words
