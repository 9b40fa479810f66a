"""The findings that another one explains, as the `explains` list of its rule's page says."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import takewhile

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.core.findings import FieldRef, Severity
from qoslint.core.grouping import group_by
from qoslint.core.span import FieldPath, get_at_path
from qoslint.discovery.result import PatchUse
from qoslint.engine.runner import Violation
from qoslint.renderers.parsing import get_resource_id


def may_explain(cause: Violation, effect: Violation) -> bool:
    """Compare their rules. Nothing explains an error, or a finding more severe than itself."""
    page = effect.rule.page
    is_listed = not {page.code, page.advice}.isdisjoint(cause.rule.page.explains)
    is_error = effect.severity is Severity.ERROR
    if effect.severity == cause.severity and cause.rule.page.code in page.explains:
        return is_listed and not is_error and cause.rule.page.code < page.code  # Keep one of them.
    return is_listed and not is_error and effect.severity <= cause.severity


def is_harmed_by(evaluated: EvaluatedWorkload, use: PatchUse) -> bool:
    """Return whether a patch drops settings of a workload, and not of one with the same name."""
    obj = evaluated.workload.object
    if not use.dropped or (use.target.name, use.target.route) != (obj.target.name, obj.route):
        return False
    _, kind, namespace, name = get_resource_id(obj.data)
    return use.dropped.identity == (kind, namespace, name)


def find_container_path(ref: FieldRef) -> FieldPath:
    """Return the path of what has the `resources` that a field is in, or else the field's path."""
    return tuple(takewhile(lambda step: step != "resources", ref.path))


def drop_consequences(
    violations: Sequence[Violation], dropping: Sequence[PatchUse]
) -> list[Violation]:
    """Leave out each finding that is due to a patch, if that patch has a finding of its own."""
    uses_by_ref = group_by(dropping, lambda use: use.ref)
    causes = [(cause, use) for cause in violations for use in uses_by_ref.get(cause.ref, ())]
    kept = []
    for effect in violations:
        if not any(_is_explained(effect, cause, use) for cause, use in causes):
            kept.append(effect)
    return kept


def _is_explained(effect: Violation, cause: Violation, use: PatchUse) -> bool:
    evaluated = effect.affected.evaluated
    if evaluated is None or evaluated.cluster != cause.affected.cluster:
        return False
    if not (may_explain(cause, effect) and is_harmed_by(evaluated, use)):
        return False
    if effect.location.cause:
        return effect.location.file == cause.location.file
    # No source map blames a patch for what the output of a chart loses.
    return _has_dropped_amount(use, evaluated.workload.object, effect.ref)


def _has_dropped_amount(use: PatchUse, obj: KubeObject, missing: FieldRef) -> bool:
    """Return whether a patch drops the amount that a container lacks. `resources` means memory."""
    name = get_at_path(obj.document.data, (*find_container_path(missing), "name"))
    resource = "cpu" if "cpu" in missing.path else "memory"
    has_amount = any(resource in setting.field for setting in use.settings)
    return has_amount and use.dropped is not None and use.dropped.container == name
