"""The three groups into which node-pressure eviction divides pods.

The kubelet evicts every pod that exceeds its request before any pod that does not, whatever their
priorities (`pkg/kubelet/eviction/helpers.go rankMemoryPressure`), and it skips critical pods
(`eviction_manager.go evictPod`). So a pod's group says more than its rank, and needs no node:

    request 1Gi, limit 2Gi, priority 1000    exposed
    request 1Gi, limit 1Gi, priority 0       withinRequest
    system-cluster-critical, no limit        neverEvicted

The groups describe running pods. One without a running container has no statistics, and goes first.
"""

from __future__ import annotations

from enum import StrEnum

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.eviction.usage import (
    EvictionCandidate,
    UsageCaps,
    build_candidate,
    compute_usage_range,
)
from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import Pod
from qoslint.k8s.eviction.ranking import exceeds_request
from qoslint.k8s.gocompat.integers import MAX_INT64
from qoslint.k8s.kubelet.thresholds import Signal


class EvictionGroup(StrEnum):
    """How early a running pod can be evicted. The members are in eviction order."""

    EXPOSED = "exposed"
    """The pod can exceed its request, and is then evicted before all pods that do not."""
    WITHIN_REQUEST = "withinRequest"
    """The pod is evicted only when no evictable pod exceeds its request."""
    NEVER_EVICTED = "neverEvicted"
    """The pod is critical: static, mirrored, or of a system PriorityClass."""


def classify_candidate(
    candidate: EvictionCandidate, signal: Signal, usage: int | None = None
) -> EvictionGroup:
    """Return the group of a pod at `usage`, by default the most that it can use.

    Process IDs cannot be requested, so for them every evictable pod is exposed. So is a pod that is
    known not to be running.
    """
    if candidate.critical:
        return EvictionGroup.NEVER_EVICTED
    usage = candidate.usage.hi if usage is None else usage
    is_above_request = exceeds_request(signal, usage, candidate.request.nanos)
    if is_above_request or signal is Signal.PID or not candidate.has_stats:
        return EvictionGroup.EXPOSED
    return EvictionGroup.WITHIN_REQUEST


def is_group_uncertain(group: EvictionGroup, evaluated: EvaluatedWorkload) -> bool:
    """Return whether unknown input, such as an injected container, may expose the pod."""
    return group is EvictionGroup.WITHIN_REQUEST and evaluated.has_unknown_amounts


def compute_eviction_group(pod: Pod, features: Features) -> EvictionGroup:
    """Return the group of an admitted pod under memory pressure, at the usage its limits allow.

    `features` should be the kubelet's, which decide whether it counts the requests of sidecars.
    """
    usage = compute_usage_range(pod, Signal.MEMORY, UsageCaps(MAX_INT64), features)
    return classify_candidate(build_candidate(pod, usage, Signal.MEMORY, features), Signal.MEMORY)
