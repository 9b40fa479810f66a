"""QOS305: a system DaemonSet has no more than the default priority."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.priorities import report_low_priority
from qoslint.plugin import Problem, RuleOptions, WorkloadView


def check_workload(workload: WorkloadView, options: RuleOptions) -> Iterator[Problem]:
    """Report a DaemonSet in `namespaces` with the default priority or less."""
    if workload.kind == "DaemonSet" and workload.is_in_namespace(options["namespaces"]):
        yield from report_low_priority(
            workload.evaluated, "so its pods can stay Pending on full nodes"
        )
