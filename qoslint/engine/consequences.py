"""The findings that another one explains, as the `explains` list of its rule's page says."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from itertools import takewhile

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.core.findings import FieldRef, Severity
from qoslint.core.span import FieldPath, get_at_path
from qoslint.discovery.result import PatchUse
from qoslint.engine.runner import Violation


def may_explain(cause: Violation, effect: Violation) -> bool:
    """Compare their rules. Nothing explains an error, or a finding more severe than itself."""
    page = effect.rule.page
    is_listed = not {page.code, page.advice}.isdisjoint(cause.rule.page.explains)
    return is_listed and Severity.ERROR > effect.severity <= cause.severity


def is_about_workload(cause: Violation, evaluated: EvaluatedWorkload) -> bool:
    """Return whether a finding at a patch names a workload as the object that it harms."""
    affected = cause.affected
    return (affected.label, affected.cluster) == (_label_workload(evaluated), evaluated.cluster)


def _label_workload(evaluated: EvaluatedWorkload) -> str:
    return f"{evaluated.workload.object.kind} {evaluated.workload.object.name}"


def find_container_path(ref: FieldRef) -> FieldPath:
    """Return the path of what has the `resources` that a field is in, or else the field's path."""
    return tuple(takewhile(lambda step: step != "resources", ref.path))


def drop_consequences(
    violations: Sequence[Violation], dropping: Sequence[PatchUse]
) -> list[Violation]:
    """Leave out each finding that is due to a patch, if that patch has a finding of its own."""

    def is_explained(effect: Violation, cause: Violation) -> bool:
        evaluated, location = effect.affected.evaluated, effect.location
        if not (evaluated and is_about_workload(cause, evaluated) and may_explain(cause, effect)):
            return False
        if location.cause:
            return location.file == cause.location.file
        # No source map blames a patch for what the output of a chart loses.
        uses = (use for use in dropping if use.ref == cause.ref)
        return any(_has_dropped_amount(use, evaluated.workload.object, effect.ref) for use in uses)

    by_label = defaultdict(list)
    for cause in violations:
        if cause.rule.page.explains:
            by_label[cause.affected.label].append(cause)
    remaining = []
    for effect in violations:
        evaluated = effect.affected.evaluated
        nearby = by_label[_label_workload(evaluated)] if evaluated else []
        if not any(is_explained(effect, cause) for cause in nearby):
            remaining.append(effect)
    return remaining


def _has_dropped_amount(use: PatchUse, obj: KubeObject, missing: FieldRef) -> bool:
    """Return whether a patch drops the amount that a container lacks. `resources` means memory."""
    if not use.dropped or (use.target.name, use.target.route) != (obj.target.name, obj.route):
        return False
    name = get_at_path(obj.document.data, (*find_container_path(missing), "name"))
    resource = "cpu" if "cpu" in missing.path else "memory"
    has_amount = any(f".{resource} " in setting for setting in use.settings)
    return has_amount and use.dropped.part == f"container '{name}'"
