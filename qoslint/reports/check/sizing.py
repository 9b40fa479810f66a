"""The two commands that turn the missing requests of a report into a first pull request."""

from __future__ import annotations

import shlex
from typing import NamedTuple

from qoslint.cluster.assembly.assignment import STANDALONE, rank_environment
from qoslint.core.escaping import escape_hidden, sanitize_text
from qoslint.core.findings import Report, Severity
from qoslint.discovery.inference.variants import DEFAULT_VARIANT
from qoslint.reports.check.findings import prepare_findings_by_severity
from qoslint.reports.check.grouping import ReportItem

_USAGE_FILE = "top.txt"
SAMPLE_CAVEAT = "One sample is only a starting point; `qoslint snapshot` uses history."


class SizingSteps(NamedTuple):
    """A sentence, and the commands that it introduces. Hidden characters are escaped."""

    introduction: str
    commands: tuple[str, ...]


def needs_sizing(item: ReportItem) -> bool:
    """Return whether a finding or list asks for requests, and is more than a note."""
    return item.listing.is_missing_request and item.severity > Severity.NOTE


def build_sizing_steps(report: Report) -> SizingSteps | None:
    """Return the steps, or None if no request is missing or the usage is known already."""
    if not report.sizing_command or any(item.is_resizable for item in report.findings):
        return None
    missing = list(filter(needs_sizing, prepare_findings_by_severity(report)))
    if not missing:
        return None
    # Usage describes one cluster. Findings name theirs only if the project has several.
    cluster = min(missing[0].clusters, key=rank_environment, default="")
    usage = shlex.quote(f"{cluster}={_USAGE_FILE}" if cluster else _USAGE_FILE)
    is_named = cluster.partition("/")[0] not in ("", STANDALONE, DEFAULT_VARIANT)
    place = f"cluster {sanitize_text(cluster)}" if is_named else "your cluster"
    if is_named and any(row.name == cluster and row.variant for row in report.checked):
        place = f"the cluster that runs {sanitize_text(cluster)}"  # Only a path has this name.
    return SizingSteps(
        f"To set requests from current usage, point kubectl at {place} and run:",
        (
            f"kubectl top pod -A --containers > {_USAGE_FILE}",
            escape_hidden(f"{report.sizing_command} --usage {usage} --fix --unsafe-fixes"),
        ),
    )
