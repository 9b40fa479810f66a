"""Problems for workloads and pods that the API server rejects."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.rejections import WorkloadRejection
from qoslint.cluster.admission.steps import AdmissionStep
from qoslint.cluster.admission.wording import format_container_clause, locate_defaults
from qoslint.core.errors import correct_typo, find_closest_match
from qoslint.core.results.findings import OBJECT, BuiltinProblem, Problem, Severity
from qoslint.core.span import FieldPath, get_at_path
from qoslint.k8s.admission.runtime_classes import RUNTIME_CLASS_KIND
from qoslint.k8s.api.admission_outcome import RejectionReason
from qoslint.k8s.api.priority import PRIORITY_CLASS_KIND, SYSTEM_PREFIX
from qoslint.k8s.api.validation.resources import is_overcommit_allowed
from qoslint.source.masking.messages import hide_assigned_value

_CLASS_REFERENCES = {
    PRIORITY_CLASS_KIND: ("priorityClassName", "priority", RejectionReason.NO_PRIORITY_CLASS),
    RUNTIME_CLASS_KIND: ("runtimeClassName", "overhead", RejectionReason.NO_RUNTIME_CLASS),
}
"""By kind: the PodSpec field that names it, the field that it sets and its rejection."""

MISSING_CLASS_HELP = (
    "Correct the name, add the class to the repository, or export it from the cluster and pass "
    "that file with `--context`. If an operator or another repository creates the class, set "
    "`complete: false` in the cluster's entry under `clusters` in .qoslint.yaml."
)
UNREADABLE_CLASS_HELP = (
    "Write the value in the class. If a chart gets it at deploy time, give an example under `set` "
    "in the chart's entry in .qoslint.yaml."
)


def report_rejection(
    evaluated: EvaluatedWorkload,
    rejection: WorkloadRejection,
    defaults: Iterable[AdmissionStep] = (),
) -> Problem:
    """Quote a rejection at its field, with its cause and `defaults` as related locations."""
    has_pods = evaluated.effective or evaluated.workload.unknown_pods
    subject = evaluated.pods_phrase if has_pods else OBJECT
    container = format_container_clause(evaluated.workload, rejection.path)
    return BuiltinProblem(
        evaluated.workload.data_ref(rejection.path),
        f"{rejection.rejecter} rejects {subject}{container}: {rejection.message.rstrip('.')}.",
        help=_suggest_missing_limit(evaluated.workload.data, rejection.path),
        related=(*rejection.related, *locate_defaults(defaults)),
        doubts=rejection.doubts,
    )


def _suggest_missing_limit(data: object, path: FieldPath) -> str:
    """Name the resource that needs a limit, such as a GPU. The API server's message does not."""
    if path[-2:-1] != ("limits",) or is_overcommit_allowed(str(path[-1])):
        return ""
    request = get_at_path(data, (*path[:-2], "requests", path[-1]))
    if request is None or get_at_path(data, path) is not None:
        return ""
    return f"Set `{path[-1]}` under `limits` too, to the same value as its request."


def drop_defaulted_request_rejections(evaluated: EvaluatedWorkload) -> Iterator[WorkloadRejection]:
    """Yield the rejections, except those of requests that only default to a rejected limit."""
    paths = {rejection.path for rejection in evaluated.rejections}
    for rejection in evaluated.rejections:
        limit = (*rejection.path[:-2], "limits", *rejection.path[-1:])
        is_copy = rejection.path[-2:-1] == ("requests",) and limit in paths
        if not is_copy or get_at_path(evaluated.workload.data, rejection.path) is not None:
            yield rejection


def report_missing_class(
    evaluated: EvaluatedWorkload,
    kind: str,
    name: str,
    known: Collection[str],
    *,
    unknown_severity: Severity | None,
    rejected_severity: Severity | None,
) -> Iterator[Problem]:
    """Report a reference to a PriorityClass or RuntimeClass that was not found.

    The pod is rejected in a complete cluster; elsewhere the result is unknown. A severity of None
    means the rule's own.
    """
    field, effect, reason = _CLASS_REFERENCES[kind]
    shown = hide_assigned_value(name)
    unknowns = evaluated.effective.primary_outcome.unknowns if evaluated.effective else ()
    if rejection := next((item for item in evaluated.rejections if item.reason is reason), None):
        severity = rejected_severity
        heading = (
            f"The API server rejects these pods, because their {kind} does not exist"
            f"{rejection.condition}."
        )
        message = (
            f"The API server rejects {evaluated.pods_phrase}: "
            f"{kind} {shown!r} does not exist{rejection.condition}."
        )
    elif any(obj.kind == kind for obj, _ in evaluated.alternatives):
        return  # QOS216 names the definition.
    elif evaluated.find_unbuilt_definer(kind, name):
        return  # The failure of that target is the one thing to fix.
    elif not any(unknown.kind == kind for unknown in unknowns):
        return
    elif evaluated.has_unreadable_class(kind, name):
        yield _report_unreadable_class(evaluated, kind, name, unknown_severity)
        return
    else:
        severity = unknown_severity
        heading = f"The {kind} of these workloads was not found, so their {effect} is unknown."
        message = f"{kind} {shown!r} was not found for {OBJECT}, so its {effect} is unknown."
    match = suggest_class_name(name, known)
    suggestion = f"Did you mean {match!r}?" if match else ""
    if kind == PRIORITY_CLASS_KIND and name.startswith(SYSTEM_PREFIX) and not match:
        suggestion = f"Use a class of your own; its name cannot start with `{SYSTEM_PREFIX}`."
    ref = evaluated.workload.field_ref((field,))
    yield BuiltinProblem(
        ref,
        message,
        severity=severity,
        help=MISSING_CLASS_HELP if rejection and not suggestion else suggestion,
        heading=heading,
        entry_text=f"{shown!r} for {OBJECT}",
        cause=name,
        doubts=rejection.doubts if rejection else (),
        may_be_defined_elsewhere=severity is Severity.WARNING and not (rejection or suggestion),
    )


def _report_unreadable_class(
    evaluated: EvaluatedWorkload, kind: str, name: str, severity: Severity | None
) -> Problem:
    field, effect, _ = _CLASS_REFERENCES[kind]
    return BuiltinProblem(
        evaluated.workload.field_ref((field,)),
        f"{kind} {name!r} has a value that is not in Git, so the {effect} of {OBJECT} is unknown.",
        severity=severity,
        help=UNREADABLE_CLASS_HELP,
        heading=(
            f"The {kind} of these workloads has a value that is not in Git, "
            f"so their {effect} is unknown."
        ),
        entry_text=f"{name!r} for {OBJECT}",
        may_be_defined_elsewhere=severity is Severity.WARNING,
    )


def suggest_class_name(name: str, known: Collection[str]) -> str | None:
    """Return the known class that is closest to a name, or None.

    A system class exempts pods from eviction, so it is suggested only for a typo or a short form of
    its name, such as `system-critical`. A word of its own shows that a custom class is meant.
    """
    typo, words = correct_typo(name, known), set(name.split("-"))
    candidates = []
    for item in known:
        is_short_form = name.startswith(SYSTEM_PREFIX) and words <= set(item.split("-"))
        if item == typo or is_short_form or not item.startswith(SYSTEM_PREFIX):
            candidates.append(item)
    return find_closest_match(name, candidates)
