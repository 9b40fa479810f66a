"""The findings that another one explains, as the `explains` list of its rule's page says."""

from __future__ import annotations

from collections.abc import Sequence

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.core.findings import Severity
from qoslint.engine.runner import Violation


def may_explain(cause: Violation, effect: Violation) -> bool:
    """Compare their rules. Nothing explains an error, or a finding more severe than itself."""
    page = effect.rule.page
    is_listed = not {page.code, page.advice}.isdisjoint(cause.rule.page.explains)
    return is_listed and Severity.ERROR > effect.severity <= cause.severity


def is_about_workload(cause: Violation, evaluated: EvaluatedWorkload) -> bool:
    """Return whether a finding at a patch names a workload as the object that it harms."""
    obj, affected = evaluated.workload.object, cause.affected
    return (affected.label, affected.cluster) == (f"{obj.kind} {obj.name}", evaluated.cluster)


def drop_consequences(violations: Sequence[Violation]) -> list[Violation]:
    """Leave out each finding that is blamed on a patch, if that patch has a finding of its own."""
    causes = [item for item in violations if item.rule.page.explains]

    def is_explained(effect: Violation) -> bool:
        evaluated, location = effect.affected.evaluated, effect.location
        if not (evaluated and location.cause):
            return False
        nearby = (item for item in causes if item.location.file == location.file)
        return any(may_explain(i, effect) and is_about_workload(i, evaluated) for i in nearby)

    return [item for item in violations if not is_explained(item)]
