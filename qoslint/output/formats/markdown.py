"""The `markdown` format: a table for job summaries and pull request comments."""

from __future__ import annotations

import html
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import islice

from qoslint.core.escaping import (
    MAX_MARKDOWN_ROWS,
    escape_markdown,
    sanitize_text,
    take_fitting_lines,
)
from qoslint.core.findings import Finding, Location, Report, Severity, SourceTextLookup
from qoslint.core.span import FILE_START
from qoslint.core.style import Style
from qoslint.core.text import format_count
from qoslint.output.console import Table
from qoslint.output.formats.findings import (
    LineLookup,
    format_message,
    has_private_field,
    make_line_lookup,
    prepare_findings_by_severity,
)
from qoslint.output.formats.gaps import omit_summarized_findings
from qoslint.output.formats.grouping import FindingGroup, ReportItem, group_findings
from qoslint.output.formats.sizing import SAMPLE_CAVEAT, build_sizing_steps
from qoslint.output.formats.summary import (
    format_details,
    format_settings,
    format_summary,
)
from qoslint.output.formats.text import build_excerpt
from qoslint.output.markdown_blocks import render_markdown

_MAX_TABLE_LENGTH = 45_000
_MAX_SUMMARY_LENGTH = 6_000
_MAX_EXCERPT_WIDTH = 120
_MARKER = "<!-- qoslint -->"
"""Lets a bot find its previous comment."""


def render(report: Report, texts: SourceTextLookup, style: Style) -> str:
    """Render the overall result, the findings (most severe first) and the coverage."""
    return "\n".join(_format_report(report, make_line_lookup(texts), style)) + "\n"


def _format_report(report: Report, lines: LineLookup, style: Style) -> Iterator[str]:
    style = replace(style, verbosity=max(style.verbosity, 0))
    blocks = list(format_summary(report, style, is_published=True))
    tables = [block for block in blocks if isinstance(block, Table)]
    cells = [block for block in blocks if not isinstance(block, Table)]
    *summary, conclusion = (escape_markdown(str(cell)) for cell in cells)
    yield _MARKER
    yield "### qoslint"
    yield ""
    yield f"**{conclusion}**"
    yield ""
    yield from _format_table(omit_summarized_findings(report, style), lines, style)
    if steps := build_sizing_steps(report):
        commands = html.escape("\n".join(steps.commands))
        yield from (escape_markdown(steps.introduction), "", f"<pre>{commands}</pre>", "")
        yield from (SAMPLE_CAVEAT, "")
    if tables:
        yield render_markdown(tables)
    items = (f"  - {line.lstrip()}" if line.startswith(" ") else f"- {line}" for line in summary)
    yield from take_fitting_lines(_MAX_SUMMARY_LENGTH, items)
    yield ""
    yield "<details><summary>Coverage</summary>"
    yield ""
    # Markdown is not interpreted inside <pre>.
    yield "<pre>"
    details = (*format_details(report), *format_settings(report))
    yield from take_fitting_lines(_MAX_SUMMARY_LENGTH, map(html.escape, details))
    yield "</pre>"
    yield ""
    yield "</details>"


def _format_table(report: Report, lines: LineLookup, style: Style) -> Iterator[str]:
    if not report.findings:
        return
    names = {rule.code: rule.name for rule in report.rules}
    yield "| Severity | Location | Rule | Message |"
    yield "| --- | --- | --- | --- |"
    findings: Sequence[ReportItem]
    findings = ordered = prepare_findings_by_severity(report)
    if style.verbosity <= 0:
        findings = group_findings(ordered, report)
    rows = [
        *take_fitting_lines(
            _MAX_TABLE_LENGTH,
            (_format_row(finding, names, lines) for finding in islice(findings, MAX_MARKDOWN_ROWS)),
        )
    ]
    yield from rows
    yield ""
    if omitted := len(findings) - len(rows):
        yield f"{format_count(omitted, 'more finding')} not shown here."
        yield ""


def _format_row(item: ReportItem, names: Mapping[str, str], lines: LineLookup) -> str:
    if isinstance(item, FindingGroup):
        location = format_count(item.count, "finding")
        message = "<br>".join(map(_escape, _describe_group(item)))
    else:
        location = _format_line(item.location)
        message = _escape(format_message(replace(item, details=())))
        message += "".join(f"<br>• {_escape(line)}" for line in item.details)
        message += _format_excerpt(item, lines)
    rule = f"{item.rule} {names.get(item.rule, '')}".rstrip()
    return f"| {item.severity} | {_escape(location)} | {_escape(rule)} | {message} |"


def _describe_group(group: FindingGroup) -> Iterator[str]:
    yield group.title
    for section in group.sections:
        for entry in section.entries:
            yield f"{_format_line(entry.location)}: {entry.text}"
        if section.help:
            yield f"Help: {section.help}"
    if group.omitted:
        yield f"{format_count(group.omitted, 'more finding')} not shown here."


def _format_excerpt(finding: Finding, lines: LineLookup) -> str:
    location = finding.location
    if location.span == FILE_START:
        return ""
    line = lines(location.file).line(location.span.start.line)
    if finding.severity is not Severity.ERROR or not line or has_private_field(finding):
        return ""
    excerpt = build_excerpt(line, location.span, _MAX_EXCERPT_WIDTH)
    return f"<br><code>{_escape(excerpt.text.strip())}</code>"


def _format_line(location: Location) -> str:
    return f"{location.file}:{location.span.start.line}"


def _escape(text: str) -> str:
    return escape_markdown(sanitize_text(text))
