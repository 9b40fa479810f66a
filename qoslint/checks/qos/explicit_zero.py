"""QOS106: a request or limit of zero determines the QoS class of a pod."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.qos_class import find_significant_zeros
from qoslint.plugin import OBJECT, PodView, Problem, QOSClass, RelatedField, join_with_and


def check_pod(pod: PodView) -> Iterator[Problem]:
    """Report the first zero that changes the QoS class, with the rest as related locations."""
    zeros, qos_without_zeros = find_significant_zeros(pod.evaluation)
    if not zeros:
        return
    first, *others = zeros
    settings = [zero.description for zero in zeros if zero.container is first.container]
    fix = (
        "Remove the requests and limits that are 0."
        if qos_without_zeros
        else "Set each limit well above the measured peak usage; 0 means no limit."
    )
    yield Problem(
        pod.ref(*first.path),
        f"{OBJECT} is {pod.qos}, not {qos_without_zeros or QOSClass.GUARANTEED}: "
        f"{first.owner} sets {join_with_and(settings)}.",
        help=fix,
        related=tuple(
            RelatedField(pod.ref(*zero.path), f"{zero.owner} sets {zero.description}")
            for zero in others
        ),
    )
