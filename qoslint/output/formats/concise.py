"""The `concise` format: one gcc-style line per finding, for editors and `grep`."""

from __future__ import annotations

from qoslint.core.findings import Report
from qoslint.output.escaping import escape_ci_commands, sanitize_text
from qoslint.output.formats.findings import (
    ReportedFinding,
    format_location,
    format_message,
    prepare_findings,
)
from qoslint.output.formats.registry import SourceTextLookup
from qoslint.output.style import Style


def render(report: Report, texts: SourceTextLookup, style: Style) -> str:
    """Render lines such as `apps/api.yaml:12:5: warning: QOS103 Pod shop/api runs as ...`."""
    return escape_ci_commands(
        "".join(f"{format_concise_line(result)}\n" for result in prepare_findings(report))
    )


def format_concise_line(result: ReportedFinding) -> str:
    """Format a finding as one line, without a trailing newline."""
    finding = result.finding
    rule = sanitize_text(finding.rule)
    message = f"{rule} {format_message(finding, result.clusters)}"
    return f"{format_location(finding.location)}: {finding.severity}: {message}"
