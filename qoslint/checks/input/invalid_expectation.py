"""QOS905: a qoslint.dev annotation has an unknown key or an invalid value."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.expectations.evaluation import get_expectation_ref
from qoslint.cluster.expectations import InvalidExpectation
from qoslint.plugin import OBJECT, Problem, WorkloadView


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    """Report each misspelled or invalid expectation annotation."""
    for item in workload.evaluated.expectations:
        if isinstance(item.condition, InvalidExpectation):
            key, error = item.condition
            ref = get_expectation_ref(workload.evaluated, item)
            yield Problem(ref, f"{key} of {OBJECT} {error}")
