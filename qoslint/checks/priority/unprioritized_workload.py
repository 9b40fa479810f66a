"""QOS304: an important workload has no more than the default priority."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.priorities import report_low_priority
from qoslint.cluster.expectations import ExpectPriority
from qoslint.plugin import Problem, RuleOptions, WorkloadView


def check_workload(workload: WorkloadView, options: RuleOptions) -> Iterator[Problem]:
    """Report selected pods at or below the default priority that have no priority expectation."""
    is_important = workload.evictable_pod and workload.is_selected_by(options["pods"])
    conditions = (item.condition for item in workload.evaluated.expectations)
    if is_important and not any(isinstance(item, ExpectPriority) for item in conditions):
        yield from report_low_priority(workload.evaluated, "but is configured as important")
