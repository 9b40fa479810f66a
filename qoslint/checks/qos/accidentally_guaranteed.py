"""QOS110: a pod is Guaranteed only because the maximum of a LimitRange becomes its limit."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.admission.pod_evaluation import find_limit_range_qos_change
from qoslint.plugin import OBJECT, FieldPart, PodView, Problem, join_truncated


def check_pod(pod: PodView) -> Iterator[Problem]:
    """Report the first container whose limit defaults to a LimitRange maximum."""
    change = find_limit_range_qos_change(pod.evaluation)
    if change is None or not change.steps_from_max:
        return
    first = change.steps_from_max[0]
    container = first.path[:2]
    settings = dict.fromkeys(
        step.setting
        for step in change.steps_from_max
        if step.actor == first.actor and step.path[:2] == container
    )
    yield Problem(
        pod.ref(*container, "resources", part=FieldPart.KEY),
        f"{OBJECT} is Guaranteed instead of {change.before} because the max of {first.actor} sets "
        f"{join_truncated(settings)}.",
        related=pod.find_defaults(*container),
    )
