"""QOS204: LimitRange defaults conflict with each other or with LimitRange bounds."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from itertools import groupby
from operator import attrgetter

from qoslint.analysis.limit_ranges import (
    LimitRangeTrial,
    RejectedDefault,
    find_conflicting_defaults,
    find_rejected_defaults,
    try_limit_ranges,
)
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.steps import (
    AdmissionStep,
    describe_admission_order,
    format_cause,
    locate_cause,
)
from qoslint.cluster.admission.wording import describe_defaults
from qoslint.core.results.findings import ObjectId, Problem, RelatedField, Severity
from qoslint.core.text import join_truncated, join_with_and


def check_context(evaluated: EvaluatedCluster) -> Iterator[Problem]:
    """Report each rejected default or, otherwise, defaults that depend on LimitRange order."""
    cluster = evaluated.cluster
    checked = {obj.id: f"{obj.kind} {cluster.qualified_name(obj)}" for obj in cluster.objects}
    for scope in try_limit_ranges(cluster):
        if scope.always_rejected:
            defaults = find_rejected_defaults(scope)
            problems = [_report_rejected_default(scope, default) for default in defaults]
        else:
            problems = list(_check_conflicting_defaults(scope))
        for problem in problems:
            yield from _move_to_checked_object(problem, checked)


def _report_rejected_default(scope: LimitRangeTrial, default: RejectedDefault) -> Problem:
    rejection, steps = default.rejection, default.steps
    sources = [
        f"{name} sets default {describe_defaults(list(group))}"
        for name, group in groupby(steps, attrgetter("actor"))
    ]
    related = list(_iter_related(steps))
    rejecter = "the API server"
    if rejection.cause:
        rejecter = format_cause(rejection.cause, scope.namespace_scope, scope.namespace)
        related.append(
            RelatedField(
                locate_cause(rejection.cause, scope.namespace_scope), f"rejected by {rejecter}"
            )
        )
    if all(step.actor == rejecter for step in steps):
        rejecter = "it"
    pods = " in single-container pods" if default.is_below_pod_minimum else ""
    return Problem(
        related[0].ref,
        f"{join_with_and(sources)}, which {rejecter} rejects{pods}: {rejection.message}.",
        tuple(related),
        Severity.WARNING if default.is_below_pod_minimum else None,
    )


def _check_conflicting_defaults(scope: LimitRangeTrial) -> Iterator[Problem]:
    conflicts = find_conflicting_defaults(scope)
    steps = [step for conflicting in conflicts.values() for step in conflicting]
    if not steps:
        return
    first, *others = dict.fromkeys(step.actor for step in steps)
    other = others[0] if len(others) == 1 else f"{len(others)} more"
    values = []
    for (field, name), candidates in conflicts.items():
        choices = " or ".join(step.after for step in candidates)
        values.append(f"{field}.{name} {choices}")
    rejected = next((outcome for outcome in scope.outcomes if outcome.rejections), None)
    consequence = ""
    if rejected:
        order = describe_admission_order(rejected, scope.namespace_scope)
        consequence = f" If {order}, pods are rejected: {rejected.rejections[0].message}."
    related = tuple(_iter_related(steps))
    yield Problem(
        related[0].ref,
        f"{first} and {other} have conflicting defaults: {join_truncated(values)}.{consequence}",
        related,
        None if rejected else Severity.WARNING,
    )


def _iter_related(steps: list[AdmissionStep] | tuple[AdmissionStep, ...]) -> Iterator[RelatedField]:
    for step in steps:
        if step.cause:
            yield RelatedField(step.cause, f"{step.actor} sets default {describe_defaults([step])}")


def _move_to_checked_object(problem: Problem, checked: Mapping[ObjectId, str]) -> Iterator[Problem]:
    """Yield the problem at its first related field that is in a checked object, if any."""
    for ref in (related.ref for related in problem.related):
        if ref.object in checked:
            others = tuple(related for related in problem.related if related.ref != ref)
            about = checked[ref.object]
            yield replace(problem, ref=ref, related=others, object_label=about)
            return
