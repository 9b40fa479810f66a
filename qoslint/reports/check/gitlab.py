"""The `gitlab` format: a GitLab Code Quality report."""

from __future__ import annotations

import json

from qoslint.core.escaping import escape_hidden, sanitize_text
from qoslint.core.results.findings import Finding, Severity, SourceTextLookup
from qoslint.core.results.report import Report
from qoslint.core.style import Style
from qoslint.reports.check.findings import format_message_with_related, prepare_findings

_SEVERITIES = {Severity.ERROR: "critical", Severity.WARNING: "major", Severity.NOTE: "info"}


def render(report: Report, texts: SourceTextLookup, style: Style) -> str:
    """Render the findings as a JSON array.

    Fingerprints are stable when lines move, and unique because GitLab drops duplicates.
    """
    return (
        json.dumps([_build_issue(finding) for finding in prepare_findings(report)], indent=2) + "\n"
    )


def _build_issue(finding: Finding) -> dict[str, object]:
    rule = sanitize_text(finding.rule)
    return {
        # GitLab does not display `check_name`.
        "description": f"{rule}: {format_message_with_related(finding)}",
        "check_name": rule,
        "fingerprint": finding.fingerprint,
        "severity": _SEVERITIES[finding.severity],
        "location": {
            "path": escape_hidden(finding.location.file),
            "lines": {"begin": finding.location.span.start.line},
        },
    }
