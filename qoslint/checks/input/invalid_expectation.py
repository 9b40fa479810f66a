"""QOS905: a qoslint.dev annotation has an unknown key or an invalid value."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.expectations.evaluation import get_expectation_ref
from qoslint.core.findings import OBJECT, Problem
from qoslint.model.admission.effective_pod import EvaluatedWorkload
from qoslint.model.clusters.expectations import InvalidExpectation


def check_workload(evaluated: EvaluatedWorkload) -> Iterator[Problem]:
    """Report each misspelled or invalid expectation annotation."""
    for expectation in evaluated.expectations:
        if isinstance(expectation.condition, InvalidExpectation):
            key, error = expectation.condition
            message = f"{key} of {OBJECT} {error}"
            yield Problem(get_expectation_ref(evaluated, expectation), message)
