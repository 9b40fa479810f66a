"""The kubelet's oom_score_adj and the Linux OOM killer's choice of victim.

Mirrors `pkg/kubelet/qos/policy.go` GetContainerOOMScoreAdjust, `pkg/kubelet/qos/helpers.go`, and
Linux `mm/oom_kill.c` oom_badness and oom_evaluate_task (since v5.9, where badness may be negative).
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import MEMORY, Container, ContainerType, Pod, is_node_critical_pod
from qoslint.k8s.api.pod_resources import aggregate_container_requests
from qoslint.k8s.api.qos import QOSClass
from qoslint.k8s.api.quantity import ZERO
from qoslint.k8s.gocompat.integers import divide_toward_zero, wrap_int64
from qoslint.k8s.kubelet.cgroups import PAGE_SIZE

GUARANTEED_OOM_SCORE_ADJ = -997
BEST_EFFORT_OOM_SCORE_ADJ = 1000
# Burstable scores lie strictly between those of Guaranteed and BestEffort containers.
_MIN_BURSTABLE_SCORE = 1000 + GUARANTEED_OOM_SCORE_ADJ
_MAX_BURSTABLE_SCORE = BEST_EFFORT_OOM_SCORE_ADJ - 1


def get_container_oom_score_adjust(
    pod: Pod, container: Container, qos: QOSClass, memory_capacity: int, features: Features
) -> int:
    """Return a container's oom_score_adj (`policy.go GetContainerOOMScoreAdjust`).

    `memory_capacity` is the node's MemTotal in bytes and must be positive; `features` are the
    kubelet's. Since v1.32, a sidecar scores no higher than the regular container with the smallest
    request, and unassigned pod-level memory is divided among the containers.
    """
    if is_node_critical_pod(pod) or qos is QOSClass.GUARANTEED:
        return GUARANTEED_OOM_SCORE_ADJ
    if qos is QOSClass.BEST_EFFORT:
        return BEST_EFFORT_OOM_SCORE_ADJ
    return compute_burstable_score(pod, container, memory_capacity, features).score


def infer_qos_class(oom_score_adj: int) -> QOSClass | None:
    """Return the class whose containers get this score, or None if there is none.

    A node-critical pod of any class has the score of Guaranteed.
    """
    if _MIN_BURSTABLE_SCORE <= oom_score_adj <= _MAX_BURSTABLE_SCORE:
        return QOSClass.BURSTABLE
    return {
        GUARANTEED_OOM_SCORE_ADJ: QOSClass.GUARANTEED,
        BEST_EFFORT_OOM_SCORE_ADJ: QOSClass.BEST_EFFORT,
    }.get(oom_score_adj)


class MemoryScore(NamedTuple):
    """The unclamped score `1000 - product / capacity` for `memory` bytes.

    `product` is `1000 * memory`, wrapped to int64. The division truncates.
    """

    memory: int
    product: int
    score: int


class PodLevelShare(NamedTuple):
    """A container's equal share of the pod-level memory that no container requests."""

    request: int
    assigned: int
    containers: int

    @property
    def memory(self) -> int:
        """The share in bytes, divided as Go divides integers."""
        return divide_toward_zero(self.request - self.assigned, self.containers)


class BurstableScore(NamedTuple):
    """The derivation of oom_score_adj for a container of a Burstable pod.

    `base` comes from its memory request and pod-level share. `sidecar_cap`, set for sidecars since
    v1.32, is the score of the regular container with the smallest request. `score` is the lower of
    the two, clamped to the range 3 to 999.
    """

    request: int
    """The container's own memory request in bytes."""
    share: PodLevelShare | None
    base: MemoryScore
    sidecar_cap: MemoryScore | None
    score: int


def compute_burstable_score(
    pod: Pod, container: Container, memory_capacity: int, features: Features
) -> BurstableScore:
    """Derive a Burstable container's score (`policy.go GetContainerOOMScoreAdjust`)."""
    share = _compute_pod_level_share(pod, features)
    shared = 0 if share is None else share.memory
    request = _get_memory_request(container)
    base = _compute_memory_score(request + shared, memory_capacity)
    sidecar_cap = None
    if container.type is ContainerType.SIDECAR and features.since(32):
        smallest = min(map(_get_memory_request, pod.containers), default=0)
        sidecar_cap = _compute_memory_score(smallest + shared, memory_capacity)
    score = base.score if sidecar_cap is None else min(base.score, sidecar_cap.score)
    if score < _MIN_BURSTABLE_SCORE:
        score = _MIN_BURSTABLE_SCORE
    elif score == BEST_EFFORT_OOM_SCORE_ADJ:
        score = _MAX_BURSTABLE_SCORE
    return BurstableScore(request, share, base, sidecar_cap, score)


def _compute_memory_score(memory: int, capacity: int) -> MemoryScore:
    product = wrap_int64(1000 * memory)
    return MemoryScore(memory, product, 1000 - divide_toward_zero(product, capacity))


def _get_memory_request(container: Container) -> int:
    return container.resources.requests.get(MEMORY, ZERO).value()


def _compute_pod_level_share(pod: Pod, features: Features) -> PodLevelShare | None:
    """Mirror `helpers.go remainingPodMemReqPerContainer`; None without a pod-level request."""
    if pod.resources is None or not features.is_enabled("PodLevelResources"):
        return None
    request = pod.resources.requests.get(MEMORY, ZERO)
    if request.nanos == 0:
        return None
    assigned = aggregate_container_requests(pod).get(MEMORY, ZERO)
    count = len(pod.containers) + len(pod.init_containers)
    return PodLevelShare(request.value(), assigned.value(), count)


OOM_SCORE_ADJ_MIN = -1000
"""A process with this score is never killed."""


class OOMTask(NamedTuple):
    """A process: its oom_score_adj, and its resident and swapped memory in bytes."""

    oom_score_adj: int
    memory: int


def oom_badness(task: OOMTask, total_memory: int) -> int | None:
    """Return a process's badness in pages, or None if it is exempt or uses no memory.

    `total_memory` is the node's memory plus swap, or the limit of the full cgroup, in bytes. Page
    tables, about one page in 500, are ignored.
    """
    if task.oom_score_adj == OOM_SCORE_ADJ_MIN or task.memory == 0:
        return None
    thousandth = total_memory // PAGE_SIZE // 1000
    return task.memory // PAGE_SIZE + task.oom_score_adj * thousandth


def rank_by_badness(tasks: Sequence[OOMTask], total_memory: int) -> tuple[tuple[int, int], ...]:
    """Return `(index, badness)` for each killable process, highest badness first.

    The order of ties is arbitrary: the kernel picks the last one that it scans.
    """
    scored = ((index, oom_badness(task, total_memory)) for index, task in enumerate(tasks))
    killable = [(index, points) for index, points in scored if points is not None]
    return tuple(sorted(killable, key=lambda entry: -entry[1]))
