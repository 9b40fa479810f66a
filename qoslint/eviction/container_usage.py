"""The memory that each container of a pod uses, if only that of the pod is given.

Limits and the OOM killer apply to containers, so the usage of a pod is split by weight:

    the pod uses 800Mi     app requests 300Mi                     app    650Mi
                           proxy requests 100Mi, limit 150Mi      proxy  150Mi
"""

from __future__ import annotations

from collections.abc import Sequence
from fractions import Fraction
from typing import NamedTuple

from qoslint.cluster.admission.pod_evaluation import ContainerOomScore, evaluate_pod
from qoslint.cluster.admission.pod_names import build_pod_owner
from qoslint.cluster.nodes.kubelet import Kubelet
from qoslint.core.measurements import UsageResource
from qoslint.eviction.population import NodePod
from qoslint.k8s.api.pod import MEMORY
from qoslint.k8s.api.quantity import ZERO
from qoslint.k8s.kubelet.cgroups import get_container_limit
from qoslint.usage.measurements import ClusterMeasurements


class ContainerShare(NamedTuple):
    """A container and its weight in the pod's memory usage."""

    score: ContainerOomScore
    weight: int
    limit: int | None
    """The container's cgroup memory limit in bytes."""


def weigh_containers(
    member: NodePod, kubelet: Kubelet, measured: ClusterMeasurements
) -> list[ContainerShare]:
    """Weigh the running containers by their measured usage if all have one, else by request."""
    owner = build_pod_owner(member.evaluated)
    ranges = measured.for_replica(owner, member.name).containers
    # The pod has no scores yet for a generic node.
    evaluation = evaluate_pod(member.evaluation.effective, (kubelet,))
    assert evaluation is not None
    scores = list(evaluation.iter_running_scores())
    keys = [(owner, score.container.name, UsageResource.MEMORY) for score in scores]
    is_measured = all(key in ranges for key in keys)
    parts = []
    for score, key in zip(scores, keys, strict=True):
        if is_measured:
            weight = max(ranges[key].lo, ranges[key].hi or 0)
        else:
            weight = score.container.resources.requests.get(MEMORY, ZERO).value()
        limit = get_container_limit(member.pod, score.container, MEMORY, kubelet.features)
        parts.append(ContainerShare(score, max(1, weight), limit.value() or None))
    return parts


def distribute_memory(total: int, parts: Sequence[ContainerShare]) -> list[int]:
    """Split `total` by weight, within the limits. What exceeds all of them is left out."""

    def limit_per_weight(index: int) -> tuple[bool, Fraction]:
        limit = parts[index].limit
        return limit is None, Fraction(limit or 0, parts[index].weight)

    shares = [0] * len(parts)
    remaining, weight = total, sum(part.weight for part in parts)
    # The containers that fill up soonest go first, so that the later ones absorb their excess.
    for index in sorted(range(len(parts)), key=limit_per_weight):
        # A running container uses some memory, without which the OOM killer would skip it.
        share = remaining * parts[index].weight // weight or min(remaining, 1)
        limit = parts[index].limit
        shares[index] = share if limit is None else min(share, limit)
        remaining -= shares[index]
        weight -= parts[index].weight
    return shares
