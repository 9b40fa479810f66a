"""The `markdown` format: a table for job summaries and pull request comments."""

from __future__ import annotations

import html
from collections.abc import Iterator, Mapping
from itertools import islice

from qoslint.core.findings import Finding, Report
from qoslint.core.text import format_count
from qoslint.output.escaping import (
    MAX_MARKDOWN_ROWS,
    escape_markdown,
    sanitize_text,
    take_fitting_lines,
)
from qoslint.output.formats.findings import (
    format_message,
    prepare_findings_by_severity,
)
from qoslint.output.formats.registry import SourceTextLookup
from qoslint.output.formats.summary import (
    format_details,
    format_summary,
    omit_summarized_findings,
)
from qoslint.output.style import Style

_MAX_TABLE_LENGTH = 45_000
_MAX_SUMMARY_LENGTH = 6_000
_MARKER = "<!-- qoslint -->"
"""Lets a bot find its previous comment."""


def render(report: Report, texts: SourceTextLookup, style: Style) -> str:
    """Render the overall result, the findings (most severe first) and the coverage."""
    return "\n".join(_format_report(report, style)) + "\n"


def _format_report(report: Report, style: Style) -> Iterator[str]:
    style = style._replace(verbosity=max(style.verbosity, 0))
    *summary, conclusion = (escape_markdown(str(line)) for line in format_summary(report, style))
    yield _MARKER
    yield "### qoslint"
    yield ""
    yield f"**{conclusion}**"
    yield ""
    items = (f"  - {line.lstrip()}" if line.startswith(" ") else f"- {line}" for line in summary)
    yield from take_fitting_lines(_MAX_SUMMARY_LENGTH, items)
    yield ""
    yield from _format_table(omit_summarized_findings(report, style))
    yield "<details><summary>Coverage</summary>"
    yield ""
    # Markdown is not interpreted inside <pre>.
    yield "<pre>"
    yield from take_fitting_lines(_MAX_SUMMARY_LENGTH, map(html.escape, format_details(report)))
    yield "</pre>"
    yield ""
    yield "</details>"


def _format_table(report: Report) -> Iterator[str]:
    if not report.findings:
        return
    names = {rule.code: rule.name for rule in report.rules}
    yield "| Severity | Location | Rule | Message |"
    yield "| --- | --- | --- | --- |"
    findings = prepare_findings_by_severity(report)
    rows = [
        *take_fitting_lines(
            _MAX_TABLE_LENGTH,
            (_format_row(finding, names) for finding in islice(findings, MAX_MARKDOWN_ROWS)),
        )
    ]
    yield from rows
    yield ""
    if omitted := len(findings) - len(rows):
        yield f"{format_count(omitted, 'more finding')} not shown here."
        yield ""


def _format_row(finding: Finding, names: Mapping[str, str]) -> str:
    location = f"{finding.location.file}:{finding.location.span.start.line}"
    rule = f"{finding.rule} {names.get(finding.rule, '')}".rstrip()
    cells = (location, rule, format_message(finding))
    escaped = (escape_markdown(sanitize_text(cell)) for cell in cells)
    return f"| {' | '.join([str(finding.severity), *escaped])} |"
