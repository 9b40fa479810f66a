"""QOS201: a request is above its limit as written."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from qoslint.plugin import Problem, RejectionReason, RelatedField, WorkloadView

_NULL_HELP = (
    "A null or empty limit is stored as 0. For no limit, omit its key from the manifest; "
    "in a template, write the key only if it has a value."
)


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    """Report each request that exceeds its explicit limit."""
    for rejection in workload.find_rejections(RejectionReason.REQUEST_ABOVE_LIMIT):
        *block, _, resource = rejection.path
        limit = (*block, "limits", resource)
        problem = workload.report_rejection(rejection)
        if workload.get(*limit) is None:
            problem = replace(problem, help=_NULL_HELP)
        yield replace(problem, related=(RelatedField(workload.ref(*limit), "limit set here"),))
