"""QOS304: an important workload has no more than the default priority."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import RuleOptions
from qoslint.analysis.priorities import report_low_priority
from qoslint.core.findings import Problem
from qoslint.model.admission.effective_pod import EvaluatedWorkload
from qoslint.model.clusters.expectations import ExpectPriority


def check_workload(evaluated: EvaluatedWorkload, options: RuleOptions) -> Iterator[Problem]:
    """Report selected pods at or below the default priority that have no priority expectation."""
    if not evaluated.evictable:
        return
    workload = evaluated.workload
    obj = workload.object
    identity = evaluated.namespace, obj.kind, obj.name, workload.pod_labels
    if not any(selector.selects(*identity) for selector in options["pods"]):
        return
    if any(
        isinstance(expectation.condition, ExpectPriority) for expectation in evaluated.expectations
    ):
        return
    yield from report_low_priority(evaluated, "but is configured as important")
