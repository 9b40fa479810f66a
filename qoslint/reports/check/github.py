"""The `github` format: pull request annotations as GitHub Actions workflow commands."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import groupby

from qoslint.core.escaping import escape_ci_commands, escape_hidden, sanitize_text
from qoslint.core.results.findings import Finding, Severity, SourceTextLookup
from qoslint.core.results.report import Report, RuleInfo
from qoslint.core.style import Style
from qoslint.core.text import format_count
from qoslint.reports.check.concise import format_concise_line
from qoslint.reports.check.findings import (
    Annotation,
    LineLookup,
    build_annotations,
    clip_to_first_line,
    make_line_lookup,
    prepare_findings_by_severity,
)
from qoslint.reports.check.gaps import omit_summarized_findings
from qoslint.reports.check.summary import format_unchecked_lines

MAX_ANNOTATIONS = 10
"""GitHub shows only this many annotations per severity and step. A composite Action is one step."""

_COMMANDS = {Severity.ERROR: "error", Severity.WARNING: "warning", Severity.NOTE: "notice"}


def render(report: Report, texts: SourceTextLookup, style: Style) -> str:
    """Render annotations, most severe first, and list the overflow in a log group."""
    return format_annotations(report, texts, style, MAX_ANNOTATIONS)


def format_annotations(report: Report, texts: SourceTextLookup, style: Style, limit: int) -> str:
    """Like `render`, with at most `limit` annotations of each severity."""
    lines, rules = make_line_lookup(texts), {rule.code: rule for rule in report.rules}
    unchecked = "\n".join(format_unchecked_lines(report, style))
    commands: list[str] = []
    overflow: list[Finding] = []
    findings = prepare_findings_by_severity(omit_summarized_findings(report, style))
    for severity, group in groupby(findings, key=lambda finding: finding.severity):
        annotations = build_annotations(group, texts)
        # The unchecked input takes the place of one note.
        room = limit - 1 if unchecked and severity is Severity.NOTE else limit
        for item in annotations[:room]:
            commands.append(_format_command(item, lines, rules.get(item.findings[0].rule)))
        for item in annotations[room:]:
            overflow += item.findings
    if unchecked:
        commands.append(f"::notice title=qoslint coverage::{_escape_data(unchecked)}")
    return "".join(f"{line}\n" for line in (*commands, *_format_overflow_group(overflow)))


def _format_command(annotation: Annotation, lines: LineLookup, rule: RuleInfo | None) -> str:
    (finding, *_), location, message = annotation
    start, end = clip_to_first_line(location, lines)
    # GitHub accepts columns only for single-line annotations.
    columns = {"col": start.column, "endColumn": end.column} if start.line == end.line else {}
    properties = {
        "file": escape_hidden(location.file),
        "line": start.line,
        "endLine": end.line,
        **columns,
        "title": sanitize_text(f"{finding.rule} {rule.name}" if rule else finding.rule),
    }
    encoded = ",".join(f"{key}={_escape_property(str(value))}" for key, value in properties.items())
    if rule and rule.help and not finding.help:
        message += f"\n{sanitize_text(rule.help)}"
    return f"::{_COMMANDS[finding.severity]} {encoded}::{_escape_data(message)}"


def _format_overflow_group(findings: list[Finding]) -> Iterator[str]:
    if findings:
        yield f"::group::{format_count(len(findings), 'more finding')}"
        yield from (escape_ci_commands(format_concise_line(finding)) for finding in findings)
        yield "::endgroup::"


def _escape_data(text: str) -> str:
    return text.replace("%", "%25").replace("\r", "%0D").replace("\n", "%0A")


def _escape_property(text: str) -> str:
    return _escape_data(text).replace(":", "%3A").replace(",", "%2C")
