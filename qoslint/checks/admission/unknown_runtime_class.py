"""QOS211: a pod names a missing RuntimeClass, so its overhead is unknown."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.errors import format_suggestion_sentence
from qoslint.core.findings import OBJECT, FieldRef, Problem, Severity
from qoslint.k8s.admission.runtime_classes import RUNTIME_CLASS_KIND
from qoslint.model.admission.effective_pod import EffectivePod, EvaluatedWorkload
from qoslint.model.admission.rejections import RejectionReason


def check_workload(evaluated: EvaluatedWorkload) -> Iterator[Problem]:
    """Report a missing RuntimeClass: an error in a complete cluster, otherwise a note."""
    if evaluated.effective is None:
        return
    name = evaluated.effective.authored.runtime_class_name or ""
    for rejection in evaluated.rejections:
        if rejection.reason is RejectionReason.NO_RUNTIME_CLASS:
            yield Problem(
                _get_class_ref(evaluated),
                f"The API server refuses {evaluated.pods_phrase}: no RuntimeClass {name!r} exists."
                f"{format_suggestion_sentence(name, _iter_class_names(evaluated.effective))}",
                severity=Severity.ERROR,
            )
    for unknown in evaluated.effective.primary_outcome.unknowns:
        if unknown.kind == RUNTIME_CLASS_KIND:
            yield Problem(
                _get_class_ref(evaluated),
                f"RuntimeClass {name!r} is not in the repository, so the overhead of {OBJECT} is "
                "unknown. The class does not depend on it; what is reserved, counted by quotas and "
                "compared in an eviction does. A cluster without the class refuses the pods."
                f"{format_suggestion_sentence(name, _iter_class_names(evaluated.effective))}",
            )


def _get_class_ref(evaluated: EvaluatedWorkload) -> FieldRef:
    return evaluated.workload.field_ref(("runtimeClassName",))


def _iter_class_names(effective: EffectivePod) -> Iterator[str]:
    return (obj.name for obj in effective.namespace_scope.runtime_classes)
