"""The two commands that turn the missing requests of a report into a first pull request."""

from __future__ import annotations

import shlex
from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple

from qoslint.cluster.names import is_users_name, rank_environment
from qoslint.core.escaping import escape_hidden, sanitize_text
from qoslint.core.results.findings import Finding, Severity
from qoslint.core.results.report import Report
from qoslint.reports.check.findings import prepare_findings_by_severity
from qoslint.reports.check.grouping import ReportItem

_USAGE_FILE = "top.txt"
SAMPLE_CAVEAT = (
    "`kubectl top` measures only one moment. To use the history in Prometheus, "
    "see `qoslint snapshot -h`."
)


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
    cluster = _choose_cluster(missing, report)
    if cluster is None:
        return None
    usage = shlex.quote(f"{cluster}={_USAGE_FILE}" if cluster else _USAGE_FILE)
    if environment := report.environments.get(cluster):
        place = f"the cluster that runs {sanitize_text(environment)}"
    elif cluster and cluster not in report.environments:
        place = f"cluster {sanitize_text(cluster)}"
    else:
        place = "your cluster"
    return SizingSteps(
        f"To set requests from current usage, point kubectl at {place} and run:",
        (
            f"kubectl top pod -A --containers > {_USAGE_FILE}",
            escape_hidden(f"{report.sizing_command} --usage {usage} --fix --unsafe-fixes"),
        ),
    )


def _choose_cluster(missing: Sequence[Finding], report: Report) -> str | None:
    """Return the name to give to `--usage`, or "" if the command works without one.

    Usage describes one cluster. The result is None if only a name that qoslint made up would tell
    the workloads from their namesakes.
    """
    pods = [(f"{pod.kind} {pod.namespace}/{pod.name}", pod.cluster) for pod in report.pods]
    copies = Counter(label for label, _ in set(pods))
    for finding in missing:
        for name in sorted(finding.clusters, key=rank_environment):
            if is_users_name(name):
                return name
        # Findings name their clusters only if the project has several.
        if not finding.clusters or all(copies[label] <= 1 for label in finding.objects):
            return ""
    return None
