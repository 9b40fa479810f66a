"""QOS110: a pod is Guaranteed only because the maximum of a LimitRange becomes its limit."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.findings import HERE, OBJECT, FieldPart, FieldRef, Problem
from qoslint.model.admission.pod_evaluation import (
    PodEvaluation,
    find_default_sources,
    find_limit_range_qos_change,
)
from qoslint.model.admission.wording import describe_defaults


def check_pod(evaluation: PodEvaluation) -> Iterator[Problem]:
    """Report the first container whose limit defaults to a LimitRange maximum."""
    change = find_limit_range_qos_change(evaluation)
    if change is None or not change.steps_from_max:
        return
    first = change.steps_from_max[0]
    container = first.path[:2]
    container_steps = [
        step
        for step in change.steps_from_max
        if step.actor == first.actor and step.path[:2] == container
    ]
    yield Problem(
        FieldRef(HERE, (*container, "resources"), FieldPart.KEY),
        f"{OBJECT} is Guaranteed instead of {change.before} because the max of {first.actor} sets "
        f"{describe_defaults(container_steps)}.",
        related=tuple(find_default_sources(evaluation.effective, container)),
    )
