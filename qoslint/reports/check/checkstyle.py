"""The `checkstyle` format: Checkstyle XML."""

from __future__ import annotations

from itertools import groupby
from xml.etree import ElementTree as ET

from qoslint.core.escaping import escape_hidden, sanitize_text, serialize_xml
from qoslint.core.results.findings import Finding, Severity, SourceTextLookup
from qoslint.core.results.report import Report
from qoslint.core.style import Style
from qoslint.reports.check.findings import format_message_with_related, prepare_findings

# The only version that old consumers accept.
_VERSION = "4.3"
_SEVERITIES = {Severity.ERROR: "error", Severity.WARNING: "warning", Severity.NOTE: "info"}


def render(report: Report, texts: SourceTextLookup, style: Style) -> str:
    """Render the findings grouped by file."""
    root = ET.Element("checkstyle", version=_VERSION)
    for name, group in groupby(prepare_findings(report), key=lambda finding: finding.location.file):
        file = ET.SubElement(root, "file", name=escape_hidden(name))
        file.extend(map(_build_error, group))
    return serialize_xml(root)


def _build_error(finding: Finding) -> ET.Element:
    line, column = finding.location.span.start
    return ET.Element(
        "error",
        line=str(line),
        column=str(column),
        severity=_SEVERITIES[finding.severity],
        message=format_message_with_related(finding),
        source=f"qoslint.{sanitize_text(finding.rule)}",
    )
