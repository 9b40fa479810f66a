"""Output of `qoslint check --statistics`."""

from __future__ import annotations

from collections import Counter
from typing import TypedDict

from qoslint.core.results.report import Report
from qoslint.core.style import Style
from qoslint.reports.common.console import Column, Table, render


class RuleCount(TypedDict):
    """The number of findings of one rule at one severity."""

    count: int
    rule: str
    severity: str
    name: str


def count_findings(report: Report) -> list[RuleCount]:
    """Count the findings by rule and severity, most frequent first."""
    names = {rule.code: rule.name for rule in report.rules}
    counts = Counter(sorted((finding.rule, finding.severity) for finding in report.findings))
    return [
        RuleCount(count=count, rule=rule, severity=severity.name.lower(), name=names.get(rule, ""))
        for (rule, severity), count in counts.most_common()
    ]


def render_statistics(counts: list[RuleCount], style: Style) -> str:
    """Render the counts as a table."""
    rows = [[str(value) for value in count.values()] for count in counts]
    table = Table([Column("COUNT", "right"), "RULE", "SEVERITY", "NAME"], rows)
    return render([table if rows else "No findings."], style)
