"""The `sonar` format: generic issues for SonarQube 10.3 and later."""

from __future__ import annotations

import json

from qoslint.core.escaping import escape_hidden, sanitize_text
from qoslint.core.results.findings import Finding, Location, Severity, SourceTextLookup
from qoslint.core.results.report import Report, RuleInfo
from qoslint.core.style import Style
from qoslint.reports.check.findings import (
    LineLookup,
    clip_to_first_line,
    format_message,
    make_line_lookup,
    prepare_findings,
    to_utf16_offset,
)

_IMPACTS = {Severity.ERROR: "HIGH", Severity.WARNING: "MEDIUM", Severity.NOTE: "LOW"}


def render(report: Report, texts: SourceTextLookup, style: Style) -> str:
    """Render rules and issues as JSON. SonarQube takes an issue's severity from its rule."""
    lines = make_line_lookup(texts)
    document = {
        "rules": [_build_rule(rule) for rule in report.rules],
        "issues": [_build_issue(finding, lines) for finding in prepare_findings(report)],
    }
    return json.dumps(document, indent=2) + "\n"


def _build_rule(rule: RuleInfo) -> dict[str, object]:
    return {
        "id": sanitize_text(rule.code),
        "name": sanitize_text(rule.name),
        "description": sanitize_text(" ".join(filter(None, [rule.summary, rule.help])))
        or rule.code,
        "engineId": "qoslint",
        "cleanCodeAttribute": "COMPLETE",
        "impacts": [{"softwareQuality": "RELIABILITY", "severity": _IMPACTS[rule.severity]}],
    }


def _build_issue(finding: Finding, lines: LineLookup) -> dict[str, object]:
    return {
        "ruleId": sanitize_text(finding.rule),
        "primaryLocation": _build_location(format_message(finding), finding.location, lines),
        "secondaryLocations": [
            _build_location(sanitize_text(related.message), related.location, lines)
            for related in finding.related
        ],
    }


def _build_location(message: str, location: Location, lines: LineLookup) -> dict[str, object]:
    return {
        "message": message,
        "filePath": escape_hidden(location.file),
        "textRange": _build_text_range(location, lines),
    }


def _build_text_range(location: Location, lines: LineLookup) -> dict[str, int]:
    """Build a range with UTF-16 offsets, or only a line if the range is empty or invalid.

    SonarQube rejects the whole report if one range is invalid.
    """
    span = clip_to_first_line(location, lines)
    start, end = (to_utf16_offset(position, lines(location.file)) for position in span)
    if start is None or end is None or span.start >= span.end:
        return {"startLine": span.start.line}
    return {
        "startLine": span.start.line,
        "endLine": span.end.line,
        "startColumn": start,
        "endColumn": end,
    }
