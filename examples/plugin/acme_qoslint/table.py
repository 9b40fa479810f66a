"""The `csv` format: one row per finding."""

import csv
import io

from qoslint.plugin import Report, SourceTextLookup, Style, escape_hidden


def render(report: Report, texts: SourceTextLookup, style: Style) -> str:
    """Render the findings as CSV with a header row."""
    text = io.StringIO()
    table = csv.writer(text, lineterminator="\n")
    table.writerow(["file", "line", "severity", "rule", "message"])
    for finding in report.findings:
        location = finding.location
        cells = [location.file, location.span.start.line, finding.severity, finding.rule, finding.message]
        table.writerow([escape_hidden(str(cell)) for cell in cells])
    return text.getvalue()
