"""The `concise` format: one gcc-style line per finding, for editors and `grep`."""

from __future__ import annotations

from qoslint.core.escaping import escape_ci_commands, sanitize_text
from qoslint.core.results.findings import Finding, SourceTextLookup
from qoslint.core.results.report import Report
from qoslint.core.style import Style
from qoslint.reports.check.findings import format_location, format_message, prepare_findings
from qoslint.reports.check.gaps import omit_summarized_findings
from qoslint.reports.check.summary import format_unchecked_lines


def render(report: Report, texts: SourceTextLookup, style: Style) -> str:
    """Render lines such as `apps/api.yaml:12:5: warning: QOS103 Pod shop/api runs as ...`."""
    findings = prepare_findings(omit_summarized_findings(report, style))
    lines = (*map(format_concise_line, findings), *format_unchecked_lines(report, style))
    return escape_ci_commands("".join(f"{line}\n" for line in lines))


def format_concise_line(finding: Finding) -> str:
    """Format a finding as one line, without a trailing newline."""
    rule = sanitize_text(finding.rule)
    message = f"{rule} {format_message(finding)}"
    return f"{format_location(finding.location)}: {finding.severity}: {message}"
