"""QOS313: a pod does not have its expected priority."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.expectations.evaluation import report_expectations
from qoslint.analysis.expectations.qos_and_priority import evaluate_priority
from qoslint.core.findings import Problem
from qoslint.model.admission.effective_pod import EvaluatedWorkload


def check_workload(evaluated: EvaluatedWorkload) -> Iterator[Problem]:
    """Report each priority expectation that is not satisfied."""
    yield from report_expectations(evaluate_priority(evaluated))
