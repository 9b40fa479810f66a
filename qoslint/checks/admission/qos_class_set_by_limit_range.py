"""QOS205: a LimitRange changes the QoS class of a pod."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.admission.pod_evaluation import find_limit_range_qos_change
from qoslint.plugin import OBJECT, FieldPart, PodView, Problem, Severity, join_truncated


def check_pod(pod: PodView) -> Iterator[Problem]:
    """Report the first defaulted container of a pod whose QoS class the defaults change.

    QOS110 covers pods that are Guaranteed only because of a LimitRange maximum.
    """
    change = find_limit_range_qos_change(pod.evaluation)
    if change is None or change.steps_from_max or pod.qos is None:
        return
    limit_range, container = change.steps[0].actor, change.steps[0].path[:2]
    settings = [
        step.setting
        for step in change.steps
        if step.actor == limit_range and step.path[:2] == container
    ]
    suffix = "" if len(settings) == len(change.steps) else ", among others"
    yield Problem(
        pod.ref(*container, "resources", part=FieldPart.KEY),
        f"{OBJECT} is {pod.qos} instead of {change.before}: {limit_range} sets default "
        f"{join_truncated(dict.fromkeys(settings))}{suffix}.",
        related=pod.find_defaults(*container),
        severity=Severity.WARNING if pod.qos.strength < change.before.strength else None,
    )
