"""The `rdjson` format: reviewdog diagnostics with suggested fixes."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from dataclasses import replace

from qoslint.core.escaping import escape_hidden, sanitize_text
from qoslint.core.results.findings import Finding, Location, Replacement, Severity, SourceTextLookup
from qoslint.core.results.report import Report
from qoslint.core.span import Position, Span
from qoslint.core.style import Style
from qoslint.reports.check.findings import (
    Annotation,
    LineLookup,
    build_annotations,
    clip_to_first_line,
    make_line_lookup,
    prepare_findings,
    to_utf8_column,
)
from qoslint.source.masking.secret_lines import is_masked

_SEVERITIES = {Severity.ERROR: "ERROR", Severity.WARNING: "WARNING", Severity.NOTE: "INFO"}


def render(report: Report, texts: SourceTextLookup, style: Style) -> str:
    """Render the findings as a reviewdog DiagnosticResult."""
    lines = make_line_lookup(texts)
    annotations = build_annotations(prepare_findings(report), texts)
    document = {
        "source": {"name": "qoslint"},
        "diagnostics": [_build_diagnostic(item, texts, lines) for item in annotations],
    }
    return json.dumps(document, indent=2) + "\n"


def _build_diagnostic(
    annotation: Annotation, texts: SourceTextLookup, lines: LineLookup
) -> dict[str, object]:
    (finding, *others), location, message = annotation
    # A suggestion replaces the lines of its diagnostic.
    is_fixable = location == finding.location and not others
    span = clip_to_first_line(location, lines)
    return {
        "message": message,
        "location": {
            "path": escape_hidden(location.file),
            "range": _build_range(replace(location, span=span), lines),
        },
        "severity": _SEVERITIES[finding.severity],
        "code": {"value": sanitize_text(finding.rule)},
        "suggestions": list(_build_suggestions(finding, texts, lines)) if is_fixable else [],
    }


def _build_range(location: Location, lines: LineLookup) -> dict[str, object]:
    """Build a range, omitting byte columns if the source line is unavailable."""
    return {
        name: _build_position(position, location.file, lines)
        for name, position in zip(("start", "end"), location.span, strict=True)
    }


def _build_position(position: Position, file: str, lines: LineLookup) -> dict[str, int]:
    column = to_utf8_column(position, lines(file))
    return {"line": position.line} | ({} if column is None else {"column": column})


def _build_suggestions(
    finding: Finding, texts: SourceTextLookup, lines: LineLookup
) -> Iterator[dict[str, object]]:
    """Yield the whole fix as one suggestion: several would be offered as alternatives."""
    fixes = sorted(finding.fixes, key=lambda fix: fix.span)
    files = {fix.file for fix in fixes}
    if files != {finding.location.file} or (text := texts(finding.location.file)) is None:
        return
    span = Span(fixes[0].span.start, fixes[-1].span.end)
    spanned = map(lines(finding.location.file).line, range(span.start.line, span.end.line + 1))
    if any(map(is_masked, spanned)):
        return
    yield {
        "range": _build_range(Location(finding.location.file, span), lines),
        "text": _merge_replacements(fixes, text, lines),
    }


def _merge_replacements(fixes: Sequence[Replacement], text: str, lines: LineLookup) -> str:
    """Return the text from the first to the last of the sorted fixes, with all applied."""
    index = lines(fixes[0].file).index
    parts, offset = [], index(fixes[0].span.start)
    for fix in fixes:
        parts += [text[offset : index(fix.span.start)], fix.text]
        offset = index(fix.span.end)
    return "".join(parts)
