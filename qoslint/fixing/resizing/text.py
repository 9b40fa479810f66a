"""The summary that `check --fix --unsafe-fixes` prints, which is also a pull request's text."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import groupby
from operator import attrgetter

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.names import append_place
from qoslint.core.measurements import MeasuredRange, UsageResource
from qoslint.core.style import PLAIN_STYLE
from qoslint.core.text import join_with_and
from qoslint.fixing.resizing.snippets import Snippet
from qoslint.fixing.resizing.summary import ResizedAmounts, ResizeSummary
from qoslint.reports.common.console import Table, render
from qoslint.usage.sizing import MEBIBYTE, MeasuredRequest, format_rounded

_HISTORY_COLUMNS = ("KILLS", "DAYS")
"""Only a snapshot has these, so they are hidden if no row does."""
_COLUMNS = ("", "BEFORE", "AFTER", "USAGE", *_HISTORY_COLUMNS)
_MAX_WIDTH = 80
_UNKNOWN = "?"
_GIBIBYTE = 2**30


def describe_resizes(summary: ResizeSummary, wrap: Callable[[str], list[str]]) -> Iterator[str]:
    """Yield a table for each cluster, and then the refusals by reason.

    `wrap` breaks the indented lines that are prose. Tables and YAML stay as they are.
    """
    for cluster, totals in summary.totals.items():
        changes = [item for item in summary.changes if item.evaluated.cluster == cluster]
        yield f"{append_place('Resized', cluster)} (request/limit):"
        notes = list(dict.fromkeys(item.note for item in changes if item.note))
        yield from render([_build_table(changes, notes)], PLAIN_STYLE).splitlines()
        yield from (f"({number}) {note}." for number, note in enumerate(notes, 1))
        cpu, memory = totals[UsageResource.CPU], totals[UsageResource.MEMORY]
        yield f"Requests of all replicas: CPU {_format_cores(cpu)}, memory {_format_bytes(memory)}."
        yield ""
    if summary.others:
        yield "The edited lines also change:"
        for label, others in groupby(summary.others, attrgetter("label")):
            yield from wrap(f"  {label}: {join_with_and(sorted({item.field for item in others}))}")
        yield ""
    yield from _describe_refusals(summary, wrap)
    yield from _describe_snippets(summary)


def _describe_snippets(summary: ResizeSummary) -> Iterator[str]:
    containers: dict[tuple[str, Snippet], set[str]] = {}
    for proposal, snippet in summary.snippets.items():
        evaluated = proposal.measured.evaluated
        name = _format_container(evaluated, proposal.measured.container)
        containers.setdefault((evaluated.cluster, snippet), set()).add(name)
    snippets = set()
    for (cluster, snippet), names in containers.items():
        snippets.add((append_place(join_with_and(sorted(names)), cluster), snippet))
    for subject, snippet in sorted(snippets):
        if snippet.lines:
            yield f"To resize {subject}, merge this into {snippet.place}:"
            yield from (f"  {line}" for line in snippet.lines)
        else:
            yield f"To resize {subject}, patch {snippet.place}."
            yield snippet.instructions
        yield ""


def _describe_refusals(summary: ResizeSummary, wrap: Callable[[str], list[str]]) -> Iterator[str]:
    by_reason: dict[str, list[str]] = {}
    for item, reason in summary.refusals.items():
        by_reason.setdefault(reason, []).append(_describe_request(item))
    for evaluated, reason in summary.unmatched.items():
        by_reason.setdefault(reason, []).append(append_place(evaluated.label, evaluated.cluster))
    for reason, lines in sorted(by_reason.items()):
        yield f"Held back, because {reason}:"
        for line in sorted(set(lines)):
            yield from wrap(f"  {line}")
        yield ""
    if summary.layering_remedy:
        yield summary.layering_remedy
        yield ""


def _describe_request(item: MeasuredRequest) -> str:
    """Give the amounts that the owner needs to decide."""
    request, limit = "no request", "no limit"
    if item.request:
        request = f"a request of {format_rounded(item.request, item.resource)}"
    if item.limit:
        limit = f"a limit of {format_rounded(item.limit, item.resource)}"
    resource = append_place(item.resource, item.evaluated.cluster)
    return (
        f"{_format_container(item.evaluated, item.container)}: {resource} has {request} and "
        f"{limit}. {_describe_usage(item.usage, item.resource)}"
    )


def _describe_usage(usage: MeasuredRange | None, resource: UsageResource) -> str:
    if usage is None or not usage.peak:
        return "Its usage is unknown."
    amount = format_rounded(usage.peak, resource)
    if not usage.has_history:
        return f"Its usage was {amount} in one sample."
    if usage.is_percentile(resource):
        return f"The 95th percentile of its usage is {amount}."
    return f"Its peak usage is {amount}."


def _build_table(changes: Sequence[ResizedAmounts], notes: list[str]) -> Table:
    """Name each container once, on a line of its own if the table would be too wide."""
    rows: list[list[str]] = []
    names = {}
    for (evaluated, container), own in groupby(changes, attrgetter("evaluated", "container")):
        names[len(rows)] = _format_container(evaluated, container)
        rows += (_build_cells(item, notes) for item in own)
    columns = list(_COLUMNS)
    for header in _HISTORY_COLUMNS:
        position = columns.index(header)
        if all(row[position] == _UNKNOWN for row in rows):
            del columns[position]
            for row in rows:
                del row[position]
    named_rows = [[names.get(index, ""), *row] for index, row in enumerate(rows)]
    table = Table(("CONTAINER", *columns), named_rows)
    if table.measure_width() <= _MAX_WIDTH:
        return table
    return Table(columns, rows, indent=2, headings=names)


def _build_cells(item: ResizedAmounts, notes: list[str]) -> list[str]:
    resource, usage = item.resource, item.usage
    kills, days = (usage.evidence.oom_kills, usage.evidence.days) if usage else (None, None)
    return [
        f"{resource} ({notes.index(item.note) + 1})" if item.note else resource.value,
        "/".join(_format_amount(amount, resource) for amount in item.before),
        "/".join(_format_amount(amount, resource) for amount in item.after),
        _format_usage(usage, resource),
        _UNKNOWN if kills is None else f"{kills:g}",
        _UNKNOWN if days is None else f"{days:g}",
    ]


def _format_usage(usage: MeasuredRange | None, resource: UsageResource) -> str:
    if usage is None or not usage.peak:
        return _UNKNOWN
    statistic = "p95" if usage.is_percentile(resource) else "peak"
    basis = statistic if usage.has_history else "sample"
    return f"{format_rounded(usage.peak, resource)} {basis}"


def _format_container(evaluated: EvaluatedWorkload, container: str | None) -> str:
    return f"{evaluated.label} [{container}]" if container else evaluated.label


def _format_amount(amount: int, resource: UsageResource) -> str:
    return format_rounded(amount, resource) if amount else "-"


def _format_cores(millicores: int) -> str:
    return f"{millicores:+}m" if abs(millicores) < 1000 else f"{millicores / 1000:+.1f} cores"


def _format_bytes(count: int) -> str:
    if abs(count) < _GIBIBYTE:
        return f"{round(count / MEBIBYTE):+}Mi"
    return f"{count / _GIBIBYTE:+.1f}Gi"
