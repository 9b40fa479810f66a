"""The `text` format: findings with source excerpts, the pod table and a summary."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import lru_cache
from itertools import groupby
from typing import NamedTuple, TypeAlias

from qoslint.core.findings import Finding, Location, PodSummary, RelatedLocation, Report, RuleInfo
from qoslint.core.span import Span
from qoslint.core.text import format_count
from qoslint.output.escaping import display_width, escape_ci_commands, escape_hidden, sanitize_text
from qoslint.output.formats.findings import (
    format_location,
    has_multiple_clusters,
    make_line_lookup,
    sort_findings,
)
from qoslint.output.formats.registry import SourceTextLookup
from qoslint.output.formats.summary import format_summary
from qoslint.output.style import PLAIN_PALETTE, Palette, Style

_TAB = "    "
_ELLIPSIS = "…"


class SourceExcerpt(NamedTuple):
    """The displayed part of a source line, with the offset and length of its underline."""

    text: str
    indent: int
    carets: int


def build_excerpt(line: str, span: Span, max_width: int) -> SourceExcerpt:
    """Clip `line` to `max_width` columns around `span`.

    A multi-line span is underlined to the end of its first line.
    """
    line_end = len(line.rstrip())
    first = min(span.start.column - 1, line_end)
    last = span.end.column - 1 if span.end.line == span.start.line else line_end
    begin = _find_excerpt_start(line, first, last, max_width)
    end = _find_excerpt_end(line, begin, max_width)
    last = max(first, min(last, end))
    before = (_ELLIPSIS if begin else "") + _escape_source(line[begin:first])
    marked = _escape_source(line[first:last])
    after = _escape_source(line[last:end]) + (_ELLIPSIS if end < len(line) else "")
    return SourceExcerpt(
        before + marked + after, display_width(before), max(1, display_width(marked))
    )


def _find_excerpt_start(line: str, first: int, last: int, max_width: int) -> int:
    """Start at column 0 unless that would cut off the span."""
    # Measure only as much as can be shown: a line may have millions of characters.
    if _count_fitting_chars(line[: max_width + 1], max_width) == len(line):
        return 0
    if last < max_width and display_width(_escape_source(line[:last])) < max_width:
        return 0
    if first < max_width and display_width(_escape_source(line[:first])) <= max_width // 2:
        return 0
    return first - _count_fitting_chars(
        reversed(line[max(0, first - max_width) : first]), max_width // 3
    )


def _find_excerpt_end(line: str, begin: int, max_width: int) -> int:
    """Return the end index, leaving a column for the ellipsis if the line is truncated."""
    available = max_width - 1 if begin else max_width
    rest = line[begin : begin + max_width + 1]
    if _count_fitting_chars(rest, available) == len(line) - begin:
        return len(line)
    return begin + _count_fitting_chars(rest, available - 1)


def _count_fitting_chars(chars: Iterable[str], max_width: int) -> int:
    count = used = 0
    for char in chars:
        used += _measure_char(char)
        if used > max_width:
            break
        count += 1
    return count


@lru_cache(maxsize=4096)
def _measure_char(char: str) -> int:
    return display_width(_escape_source(char))


def _escape_source(text: str) -> str:
    return escape_hidden(text.replace("\t", _TAB))


MAX_TABLE_PODS = 20
"""The table is omitted for more pods; `qoslint facts` lists them all."""

_MAX_SUMMARIZED_CLUSTERS = 5

_COLUMN_GAP = "  "
_MAX_REASON_LENGTH = 100
_MAX_NAMED_CONTAINERS = 3


class _HighestOomScore(NamedTuple):
    """The highest oom_score_adj of a node, and the (pod, container) pairs that have it."""

    node: str
    oom_score_adj: int
    containers: tuple[tuple[PodSummary, str], ...]


def format_pod_table(pods: Sequence[PodSummary], style: Style) -> Iterator[str]:
    """Yield a pod table per cluster, and the highest oom_score_adj on each node."""
    blocks = [
        (cluster, tuple(group))
        for cluster, group in groupby(
            sorted(pods, key=lambda pod: pod.cluster), key=lambda pod: pod.cluster
        )
    ]
    if len(pods) > MAX_TABLE_PODS:
        yield f"{len(pods)} pods are too many for a table: `qoslint facts` prints them all."
        scored = [block for block in blocks if any(pod.scores for pod in block[1])]
        blocks = scored[:_MAX_SUMMARIZED_CLUSTERS]
    for index, (cluster, group) in enumerate(blocks):
        if index:
            yield ""
        if len(blocks) > 1:
            yield style.palette.paint(style.palette.strong, f"cluster {sanitize_text(cluster)}")
        nodes = dict.fromkeys(node for pod in group for node in pod.scores)
        highest = [_find_highest_score(group, node) for node in nodes]
        if len(pods) <= MAX_TABLE_PODS:
            yield from _format_cluster_table(group, highest, style)
            if highest:
                yield ""
        yield from map(_describe_highest_score, highest)
    yield from _format_score_note(pods)


def _format_score_note(pods: Sequence[PodSummary]) -> Iterator[str]:
    if any(pod.scores for pod in pods):
        yield ""
        yield (
            "Of processes that use the same amount of memory, the kernel kills the one with the "
            "highest oom_score_adj first."
        )
    elif any(pod.status not in ("refused", "unknown") for pod in pods):
        yield ""
        yield (
            "No node profile is known, so no oom_score_adj is shown: `qoslint nodes --presets` "
            "lists those that `nodes` in the settings can name."
        )


def _find_highest_score(pods: Sequence[PodSummary], node: str) -> _HighestOomScore:
    scores = [(pod, score) for pod in pods for score in pod.scores.get(node, ())]
    top = max(score.oom_score_adj for _, score in scores)
    containers = tuple(
        (pod, score.container) for pod, score in scores if score.oom_score_adj == top
    )
    return _HighestOomScore(node, top, containers)


def _describe_highest_score(highest: _HighestOomScore) -> str:
    count = len(highest.containers)
    names = [
        f"{sanitize_text(name)} of {sanitize_text(_format_pod_name(pod))}"
        for pod, name in highest.containers[:_MAX_NAMED_CONTAINERS]
    ]
    node, top = sanitize_text(highest.node), highest.oom_score_adj
    if count == 1:
        return f"On node {node}, container {names[0]} has the highest oom_score_adj, {top}."
    more = f" and {count - _MAX_NAMED_CONTAINERS} more" if count > _MAX_NAMED_CONTAINERS else ""
    listed = f"{', '.join(names)}{more}"
    return f"On node {node}, {count} containers share the highest oom_score_adj, {top}: {listed}."


def _format_pod_name(pod: PodSummary) -> str:
    return f"{pod.namespace}/{pod.kind}/{pod.name}"


def _format_cluster_table(
    pods: Sequence[PodSummary], highest: Sequence[_HighestOomScore], style: Style
) -> Iterator[str]:
    rows = [
        [
            "pod",
            "class",
            "priority",
            *(f"oom_score_adj on {sanitize_text(top.node)}" for top in highest),
        ],
        *(_build_pod_row(pod, highest) for pod in pods),
    ]
    widths = [
        max(display_width(row[i]) for row in rows if i < len(row)) for i in range(len(rows[0]))
    ]
    # Drop node columns that do not fit. The summary below the table still covers them.
    while len(widths) > 4 and sum(widths) + len(_COLUMN_GAP) * (len(widths) - 1) > style.width:
        widths.pop()
    colors = ["", *(_choose_status_color(pod, style.palette) for pod in pods)]
    reasons = ["", *map(_format_pod_reason, pods)]
    for row, color, reason in zip(rows, colors, reasons, strict=True):
        cells = [
            cell + " " * (columns - display_width(cell))
            for cell, columns in zip(row, widths, strict=False)
        ]
        cells[1] = style.palette.paint(color, cells[1])
        yield _COLUMN_GAP.join([*cells, reason]).rstrip()


def _build_pod_row(pod: PodSummary, highest: Sequence[_HighestOomScore]) -> list[str]:
    row = [sanitize_text(_format_pod_name(pod)), sanitize_text(pod.status)]
    row.append("" if pod.priority is None else str(pod.priority))
    return (
        row
        if _format_pod_reason(pod)
        else [*row, *(_format_score_cell(pod, top) for top in highest)]
    )


def _format_score_cell(pod: PodSummary, highest: _HighestOomScore) -> str:
    """Format the pod's highest oom_score_adj, marked if it is the highest on the node."""
    scores = pod.scores.get(highest.node)
    if not scores:
        return "-"
    top = max(score.oom_score_adj for score in scores)
    names = [sanitize_text(score.container) for score in scores if score.oom_score_adj == top]
    more = f" and {len(names) - 2} more" if len(names) > 2 else ""
    mark = " <- tied" if len(highest.containers) > 1 else " <- highest"
    return f"{top} {', '.join(names[:2])}{more}{mark if top == highest.oom_score_adj else ''}"


def _format_pod_reason(pod: PodSummary) -> str:
    text = sanitize_text(": ".join(filter(None, [" or ".join(pod.classes), pod.reason])))
    return text if len(text) <= _MAX_REASON_LENGTH else f"{text[: _MAX_REASON_LENGTH - 1]}…"


def _choose_status_color(pod: PodSummary, palette: Palette) -> str:
    colors = {
        "Guaranteed": palette.good,
        "BestEffort": palette.warning,
        "refused": palette.error,
        "unknown": palette.warning,
    }
    return colors.get(pod.status, "")


_SourceLineLookup: TypeAlias = Callable[[Location], str]
"""A function from a location to its first source line, or "" if unavailable."""

_GUTTER_WIDTH = 6
_MIN_EXCERPT_WIDTH = 20
_MAX_LISTED = 5


def render(report: Report, texts: SourceTextLookup, style: Style) -> str:
    """Render the report for a terminal, ending with the overall result."""
    lines = make_line_lookup(texts)

    def get_line(location: Location) -> str:
        return lines(location.file).line(location.span.start.line)

    return escape_ci_commands("\n".join(_format_report(report, get_line, style)) + "\n")


def _format_report(report: Report, get_line: _SourceLineLookup, style: Style) -> Iterator[str]:
    rules = {rule.code: rule for rule in report.rules}
    show_clusters = has_multiple_clusters(report)
    for finding in sort_findings(report):
        shown = finding if show_clusters else replace(finding, clusters=())
        yield from _format_finding(shown, rules.get(finding.rule), get_line, style)
        yield ""
    if report.pods:
        yield from format_pod_table(report.pods, style)
        yield ""
    yield from format_summary(report, style.palette)


def _format_finding(
    finding: Finding, rule: RuleInfo | None, get_line: _SourceLineLookup, style: Style
) -> Iterator[str]:
    palette = style.palette
    severity = palette.paint(palette.get_severity_color(finding.severity), str(finding.severity))
    location = palette.paint(palette.strong, f"{format_location(finding.location)}:")
    name = f" {sanitize_text(rule.name)}" if rule else ""
    yield f"{location} {severity} {sanitize_text(finding.rule)}{name}"
    yield f"  {sanitize_text(finding.message)}"
    yield from _format_source_excerpt(finding, get_line, style)
    if len(finding.objects) > 1:
        yield _format_name_list("objects", finding.objects)
    if finding.clusters:
        yield _format_name_list(
            "clusters" if len(finding.clusters) > 1 else "cluster", finding.clusters
        )
    yield from _format_related_locations(finding.related, get_line, style)
    if advice := finding.help or (rule.help if rule else ""):
        yield f"  {palette.paint(palette.strong, 'help')}: {sanitize_text(advice)}"


def _format_source_excerpt(
    finding: Finding, get_line: _SourceLineLookup, style: Style
) -> Iterator[str]:
    palette, location = style.palette, finding.location
    line = get_line(location)
    if not line:
        return
    excerpt = build_excerpt(line, location.span, _compute_excerpt_width(style))
    carets = palette.paint(palette.get_severity_color(finding.severity), "^" * excerpt.carets)
    # A missing field is underlined at its nearest existing parent.
    remark = (
        "" if location.exact else f" {sanitize_text(finding.field) or 'the field'} is missing here"
    )
    yield _format_gutter(str(location.span.start.line), palette) + excerpt.text
    yield _format_gutter("", palette) + " " * excerpt.indent + carets + remark


def _compute_excerpt_width(style: Style) -> int:
    return max(_MIN_EXCERPT_WIDTH, style.width - len(_format_gutter("", PLAIN_PALETTE)))


def _format_gutter(number: str, palette: Palette) -> str:
    return palette.paint(palette.faint, f"{number:>{_GUTTER_WIDTH}} |") + " "


def _format_name_list(label: str, names: Sequence[str]) -> str:
    omitted = len(names) - _MAX_LISTED
    rest = f" and {omitted} more" if omitted > 0 else ""
    return f"  {label}: {', '.join(map(sanitize_text, names[:_MAX_LISTED]))}{rest}"


def _format_related_locations(
    related: Sequence[RelatedLocation], get_line: _SourceLineLookup, style: Style
) -> Iterator[str]:
    palette = style.palette
    for location, message in related[:_MAX_LISTED]:
        note = palette.paint(palette.note, "note")
        yield f"  {note}: {format_location(location)}: {sanitize_text(message)}"
        if line := get_line(location):
            excerpt = build_excerpt(line, location.span, _compute_excerpt_width(style))
            yield _format_gutter(str(location.span.start.line), palette) + excerpt.text.rstrip()
    if len(related) > _MAX_LISTED:
        yield f"  and {format_count(len(related) - _MAX_LISTED, 'more place')}"
