"""QOS802: a container lacks a request or limit that a ResourceQuota requires."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from qoslint.cluster.admission.assumptions import lacks_main_request
from qoslint.core.results.findings import BuiltinProblem
from qoslint.plugin import Problem, RejectionReason, WorkloadView


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    """Report, for each quota, the first container that lacks a required field."""
    for rejection in workload.find_rejections(RejectionReason.QUOTA_REQUIRED_FIELD):
        fix = (
            "Set each listed field in each listed container, with any limit well above the "
            "measured peak, or add defaults to a LimitRange."
        )
        # With only CPU amounts, the pod would be admitted and then evicted first.
        if "memory" not in rejection.missing_resources and lacks_main_request(workload.evaluated):
            fix += " Also give each container a memory request."
        problem = BuiltinProblem.from_problem(workload.report_rejection(rejection))
        yield replace(problem, help=fix, is_fixed_in_block=True)
