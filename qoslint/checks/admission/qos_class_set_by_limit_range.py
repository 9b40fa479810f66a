"""QOS205: a LimitRange changes the QoS class of a pod."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.findings import HERE, OBJECT, FieldPart, FieldRef, Problem, Severity
from qoslint.model.admission.pod_evaluation import (
    PodEvaluation,
    find_default_sources,
    find_limit_range_qos_change,
)
from qoslint.model.admission.wording import describe_defaults


def check_pod(evaluation: PodEvaluation) -> Iterator[Problem]:
    """Report the first defaulted container of a pod whose QoS class the defaults change.

    QOS110 covers pods that are Guaranteed only because of a LimitRange maximum.
    """
    change = find_limit_range_qos_change(evaluation)
    if change is None or change.steps_from_max:
        return
    weaker = evaluation.qos.strength < change.before.strength
    limit_range, container_path = change.steps[0].actor, change.steps[0].path[:2]
    container_steps = [
        step
        for step in change.steps
        if step.actor == limit_range and step.path[:2] == container_path
    ]
    suffix = "" if len(container_steps) == len(change.steps) else ", among others"
    yield Problem(
        FieldRef(HERE, (*container_path, "resources"), FieldPart.KEY),
        f"{OBJECT} is {evaluation.qos} instead of {change.before}: {limit_range} sets default "
        f"{describe_defaults(container_steps)}{suffix}.",
        related=tuple(find_default_sources(evaluation.effective, container_path)),
        severity=Severity.WARNING if weaker else None,
    )
