"""QOS212: the API server rejects a huge page request or limit."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.rejections import drop_defaulted_request_rejections, report_rejection
from qoslint.cluster.admission.steps import AdmissionStep
from qoslint.plugin import FieldPath, Problem, RejectionReason, WorkloadView


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    """Report each huge page rejection, with the LimitRange fields that supplied the values."""
    for rejection in drop_defaulted_request_rejections(workload.evaluated):
        if rejection.reason is RejectionReason.HUGEPAGES:
            path = workload.evaluated.workload.to_spec_path(rejection.path)
            defaults = _iter_hugepage_defaults(workload, path)
            yield report_rejection(workload.evaluated, rejection, defaults)


def _iter_hugepage_defaults(workload: WorkloadView, path: FieldPath) -> Iterator[AdmissionStep]:
    """Yield the steps that defaulted huge pages in the container or pod containing `path`."""
    owner = path[: path.index("resources")] if "resources" in path else path
    for step in workload.evaluated.steps:
        if step.path[: len(owner)] == owner and str(step.path[-1]).startswith("hugepages-"):
            yield step
