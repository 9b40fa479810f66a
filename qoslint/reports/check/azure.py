"""The `azure` format: Azure Pipelines logging commands."""

from __future__ import annotations

from collections.abc import Iterable

from qoslint.core.escaping import escape_ci_commands, escape_hidden, sanitize_text
from qoslint.core.results.findings import Severity, SourceTextLookup
from qoslint.core.results.report import Report
from qoslint.core.style import Style
from qoslint.reports.check.findings import (
    Annotation,
    build_annotations,
    prepare_findings_by_severity,
)
from qoslint.reports.check.gaps import omit_summarized_findings
from qoslint.reports.check.summary import format_unchecked_lines

# Azure has no level below warning.
_ISSUE_TYPES = {Severity.ERROR: "error", Severity.WARNING: "warning", Severity.NOTE: "warning"}
# `%` must come first, because the other escapes contain it.
_DATA_ESCAPES = (("%", "%AZP25"), ("\r", "%0D"), ("\n", "%0A"))
_PROPERTY_ESCAPES = (*_DATA_ESCAPES, (";", "%3B"), ("]", "%5D"))


def render(report: Report, texts: SourceTextLookup, style: Style) -> str:
    """Render one command per annotation, most severe first."""
    findings = prepare_findings_by_severity(omit_summarized_findings(report, style))
    unchecked = map(escape_ci_commands, format_unchecked_lines(report, style))
    commands = map(_format_command, build_annotations(findings, texts))
    return "".join(f"{line}\n" for line in (*commands, *unchecked))


def _format_command(annotation: Annotation) -> str:
    (finding, *_), location, message = annotation
    line, column = location.span.start
    properties = {
        "type": _ISSUE_TYPES[finding.severity],
        "sourcepath": escape_hidden(location.file),
        "linenumber": line,
        "columnnumber": column,
        "code": sanitize_text(finding.rule),
    }
    encoded = "".join(
        f"{key}={_escape(str(value), _PROPERTY_ESCAPES)};" for key, value in properties.items()
    )
    return f"##vso[task.logissue {encoded}]{_escape(message, _DATA_ESCAPES)}"


def _escape(text: str, escapes: Iterable[tuple[str, str]]) -> str:
    for character, escape in escapes:
        text = text.replace(character, escape)
    return text
