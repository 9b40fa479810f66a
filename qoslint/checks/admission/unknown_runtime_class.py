"""QOS211: a pod names a missing RuntimeClass, so its overhead is unknown."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.rejections import report_missing_class
from qoslint.k8s.admission.runtime_classes import RUNTIME_CLASS_KIND
from qoslint.plugin import Problem, Severity, WorkloadView


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    """Report a missing RuntimeClass: an error in a complete cluster, otherwise a note."""
    effective = workload.evaluated.effective
    if effective is None:
        return
    yield from report_missing_class(
        workload.evaluated,
        RUNTIME_CLASS_KIND,
        effective.authored.runtime_class_name or "",
        [obj.name for obj in effective.namespace_scope.runtime_classes],
        unknown_severity=None,
        rejected_severity=Severity.ERROR,
    )
