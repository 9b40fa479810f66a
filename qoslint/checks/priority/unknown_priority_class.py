"""QOS301: a pod names a PriorityClass that does not exist."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.errors import correct_typo, format_suggestion_sentence
from qoslint.core.findings import OBJECT, Edit, FieldRef, Problem, SetField, Severity
from qoslint.k8s.api.priority import PRIORITY_CLASS_KIND
from qoslint.model.admission.effective_pod import EffectivePod, EvaluatedWorkload
from qoslint.model.admission.rejections import RejectionReason
from qoslint.model.clusters.cluster import list_priority_class_names


def check_workload(evaluated: EvaluatedWorkload) -> Iterator[Problem]:
    """Report a missing PriorityClass: an error in a complete cluster, otherwise a warning."""
    if evaluated.effective is None:
        return
    name = evaluated.effective.authored.priority_class_name
    for rejection in evaluated.rejections:
        if rejection.reason is RejectionReason.NO_PRIORITY_CLASS:
            ref = _get_class_ref(evaluated)
            yield Problem(
                ref,
                f"The API server refuses {evaluated.pods_phrase}: no PriorityClass {name!r} exists."
                + format_suggestion_sentence(
                    name, list_priority_class_names(evaluated.effective.namespace_scope)
                ),
                edits=tuple(_build_edits(ref, name, evaluated.effective)),
            )
    for unknown in evaluated.effective.primary_outcome.unknowns:
        if unknown.kind == PRIORITY_CLASS_KIND:
            yield Problem(
                _get_class_ref(evaluated),
                f"PriorityClass {name!r} is not in the repository, so the priority of {OBJECT} "
                "is unknown; a cluster that lacks it refuses the pods."
                + format_suggestion_sentence(
                    name, list_priority_class_names(evaluated.effective.namespace_scope)
                ),
                severity=Severity.WARNING,
            )


def _get_class_ref(evaluated: EvaluatedWorkload) -> FieldRef:
    return evaluated.workload.field_ref(("priorityClassName",))


def _build_edits(ref: FieldRef, name: str, effective: EffectivePod) -> Iterator[Edit]:
    """Fix an obvious typo. This is safe only if all classes of the cluster are known."""
    correction = correct_typo(name, list_priority_class_names(effective.namespace_scope))
    if correction is not None:
        yield SetField(ref, correction)
