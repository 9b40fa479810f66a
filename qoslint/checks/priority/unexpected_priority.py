"""QOS313: a pod does not have its expected priority."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.expectations.evaluation import report_expectations
from qoslint.analysis.expectations.qos_and_priority import evaluate_priority
from qoslint.plugin import Problem, WorkloadView


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    """Report each priority expectation that is not satisfied."""
    if workload.evaluated.expectations:
        yield from report_expectations(evaluate_priority(workload.evaluated))
