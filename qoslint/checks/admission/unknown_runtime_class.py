"""QOS211: a pod names a missing RuntimeClass, so its overhead is unknown."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.rejections import report_missing_class
from qoslint.core.findings import Problem, Severity
from qoslint.k8s.admission.runtime_classes import RUNTIME_CLASS_KIND
from qoslint.model.admission.effective_pod import EvaluatedWorkload


def check_workload(evaluated: EvaluatedWorkload) -> Iterator[Problem]:
    """Report a missing RuntimeClass: an error in a complete cluster, otherwise a note."""
    if evaluated.effective is None:
        return
    name = evaluated.effective.authored.runtime_class_name or ""
    known = [obj.name for obj in evaluated.effective.namespace_scope.runtime_classes]
    yield from report_missing_class(
        evaluated,
        RUNTIME_CLASS_KIND,
        name,
        known,
        unknown_severity=None,
        rejected_severity=Severity.ERROR,
    )
