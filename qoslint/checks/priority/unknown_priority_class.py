"""QOS301: a pod names a PriorityClass that does not exist."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from qoslint.analysis.rejections import MISSING_CLASS_HELP, report_missing_class
from qoslint.cluster.assembly.cluster import list_priority_class_names
from qoslint.core.errors import correct_typo
from qoslint.k8s.api.priority import PRIORITY_CLASS_KIND, SYSTEM_PREFIX
from qoslint.plugin import Problem, RejectionReason, SetField, Severity, WorkloadView


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    """Report a missing PriorityClass: an error in a complete cluster, otherwise a warning."""
    effective = workload.evaluated.effective
    if effective is None:
        # The class of an operator's pods can be known even if the pods are unknown.
        for rejection in workload.find_rejections(RejectionReason.NO_PRIORITY_CLASS):
            is_reserved = str(workload.get(*rejection.path)).startswith(SYSTEM_PREFIX)
            advice = "" if is_reserved else MISSING_CLASS_HELP
            yield replace(workload.report_rejection(rejection), help=advice)
        return
    name = effective.authored.priority_class_name
    known = list_priority_class_names(effective.namespace_scope)
    for problem in report_missing_class(
        workload.evaluated,
        PRIORITY_CLASS_KIND,
        name,
        known,
        unknown_severity=Severity.WARNING,
        rejected_severity=None,
    ):
        # Correcting a typo is safe only if all classes of the cluster are known.
        if problem.severity is None and (correction := correct_typo(name, known)):
            yield replace(problem, edits=(SetField(problem.ref, correction),))
        else:
            yield problem
