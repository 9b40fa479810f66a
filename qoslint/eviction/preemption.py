"""Preemption between the pods of a node, by the scheduler and by the kubelet."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from qoslint.k8s.api.pod import Pod, is_critical_pod

NEVER = "Never"


class PreemptionOrder(NamedTuple):
    """Pod indexes grouped by priority. Each level can preempt all lower levels."""

    levels: tuple[tuple[int, tuple[int, ...]], ...]
    """(priority, pods) pairs, highest priority first."""
    never: tuple[int, ...]
    """Pods above the lowest level with `preemptionPolicy: Never`."""
    critical: tuple[int, ...]
    """Pods for which the kubelet itself preempts."""


def compute_preemption_order(pods: Sequence[Pod]) -> PreemptionOrder:
    """Group pods by their ability to preempt each other.

    The kubelet also preempts to admit a critical pod, and then considers the QoS class
    (`pkg/kubelet/preemption/preemption.go HandleAdmissionFailure`).
    """
    by_priority: dict[int, list[int]] = {}
    for index, pod in enumerate(pods):
        by_priority.setdefault(pod.priority or 0, []).append(index)
    levels = tuple(
        (priority, tuple(by_priority[priority])) for priority in sorted(by_priority, reverse=True)
    )
    lowest = levels[-1][0] if levels else 0
    return PreemptionOrder(
        levels,
        never=tuple(
            index
            for index, pod in enumerate(pods)
            if pod.preemption_policy == NEVER and (pod.priority or 0) > lowest
        ),
        critical=tuple(index for index, pod in enumerate(pods) if is_critical_pod(pod)),
    )


def can_preempt(pod: Pod, other: Pod) -> bool:
    """Return whether the scheduler may delete `other` to make room for `pod`.

    Only priority and preemption policy matter, not QoS class or usage.
    `pkg/scheduler/framework/plugins/defaultpreemption/default_preemption.go SelectVictimsOnNode`,
    `PodEligibleToPreemptOthers`.
    """
    return pod.preemption_policy != NEVER and (other.priority or 0) < (pod.priority or 0)
