"""Memory requests paired with the usage that was measured for them."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from qoslint.analysis.eviction.measurements import (
    ClusterMeasurements,
    MeasuredRange,
    UsageResource,
    build_pod_owner,
)
from qoslint.core.findings import OBJECT, FieldRef
from qoslint.core.span import FieldPath
from qoslint.k8s.api.pod import MEMORY, ContainerType
from qoslint.k8s.api.pod_resources import compute_eviction_requests
from qoslint.k8s.api.quantity import ZERO, Quantity
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster
from qoslint.model.admission.effective_pod import EvaluatedWorkload
from qoslint.model.admission.pod_evaluation import PodEvaluation

_MEBIBYTE = 2**20


class MeasuredRequest(NamedTuple):
    """The memory request of a container or whole pod, with its usage in bytes."""

    evaluated: EvaluatedWorkload
    container: str | None
    """None if the request or the measurement is for the whole pod."""
    ref: FieldRef
    request: Quantity
    limit: Quantity | None
    usage: MeasuredRange
    pod_exceeds_request: bool
    """Whether the pod's peak, or the sum of its containers' peaks, is above its total request."""

    @property
    def subject(self) -> str:
        """The start of a message, with `OBJECT` for the workload's name."""
        return f"Container {self.container!r} of {OBJECT}" if self.container else OBJECT


def add_headroom(size: int, percent: int) -> int:
    """Increase a number of bytes by a percentage, and round up to at least one mebibyte."""
    return max(1, -(-size * (100 + max(0, percent)) // (100 * _MEBIBYTE))) * _MEBIBYTE


def format_mebibytes(size: int) -> str:
    """Format bytes as a quantity, rounded up to mebibytes."""
    return UsageResource.MEMORY.format_amount(add_headroom(size, 0))


def iter_measured_requests(
    cluster: EvaluatedCluster, measurements: ClusterMeasurements
) -> Iterator[MeasuredRequest]:
    """Yield the known requests that have a measurement, except those of init containers."""
    for evaluation, workloads in cluster.evaluations:
        for evaluated in workloads:
            if not evaluated.workload.operator_changes:
                yield from _pair_requests(evaluated, evaluation, measurements)


def _pair_requests(
    evaluated: EvaluatedWorkload, evaluation: PodEvaluation, measurements: ClusterMeasurements
) -> Iterator[MeasuredRequest]:
    owner, pod = build_pod_owner(evaluated), evaluation.effective.pod
    pod_usage = measurements.pods.get((owner, UsageResource.MEMORY))
    if pod_usage is None:
        return
    total = compute_eviction_requests(pod, evaluation.features)[MEMORY]
    # An unknown sidecar adds to both the usage and the request of the pod.
    is_total_known = not evaluation.effective.injection.unknown
    exceeds = is_total_known and pod_usage.peak > total.value()

    def locate(path: FieldPath) -> FieldRef:
        return evaluated.quantity_ref((*path, "resources", "requests", MEMORY))

    if pod.resources is not None and MEMORY in pod.resources.requests:
        limit = pod.resources.limits.get(MEMORY)
        yield MeasuredRequest(evaluated, None, locate(()), total, limit, pod_usage, exceeds)
        return
    running = {
        path: item
        for path, item in pod.containers_with_paths()
        if item.type is not ContainerType.INIT
    }
    usages = {
        path: usage
        for path, item in running.items()
        if (usage := measurements.containers.get((owner, item.name, UsageResource.MEMORY)))
    }
    if not usages and is_total_known:
        if len(running) == 1 and not pod.overhead:
            usages = dict.fromkeys(running, pod_usage)
        else:
            ref = locate(("containers", 0))
            yield MeasuredRequest(evaluated, None, ref, total, None, pod_usage, exceeds)
    for path, usage in usages.items():
        name, resources = running[path].name, running[path].resources
        request, limit = resources.requests.get(MEMORY, ZERO), resources.limits.get(MEMORY)
        yield MeasuredRequest(evaluated, name, locate(path), request, limit, usage, exceeds)
