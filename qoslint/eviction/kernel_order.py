"""The order in which the kernel kills the pods of a node that has no memory threshold.

The OOM killer ignores priority. It adds the memory of a container to its `oom_score_adj`, which
counts in thousandths of the node, so the highest score need not go first. On a node of 8Gi:

    container   request   usage    oom_score_adj   badness            position
    ledger      512Mi     4Gi      938             4Gi + 7.5Gi        1
    landing     32Mi      64Mi     997             64Mi + 8.0Gi       2

A pod has the position of its first container.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import groupby
from operator import itemgetter
from typing import NamedTuple

from qoslint.cluster.nodes.kubelet import Kubelet
from qoslint.eviction.container_usage import distribute_memory, weigh_containers
from qoslint.eviction.population import NodePod
from qoslint.eviction.usage import compute_pressure
from qoslint.k8s.api.pod import MEMORY
from qoslint.k8s.api.quantity import ZERO
from qoslint.k8s.kubelet.oom import OOMTask, rank_by_badness
from qoslint.k8s.kubelet.thresholds import Signal
from qoslint.usage.measurements import ClusterMeasurements


class KernelRank(NamedTuple):
    """The place of a pod in the kernel's order."""

    position: int
    """It starts with 1, and tied pods share the lowest one."""
    is_tied: bool
    container: str
    """The container that is killed first."""


def is_left_to_kernel(kubelet: Kubelet, signal: Signal) -> bool:
    """Return whether only the OOM killer acts on a signal, because the kubelet never evicts."""
    is_memory = signal is Signal.MEMORY and kubelet.node.os == "linux"
    return is_memory and not compute_pressure(kubelet, signal).thresholds


def rank_for_oom_kill(
    members: Sequence[NodePod],
    usages: Sequence[int],
    kubelet: Kubelet,
    measured: ClusterMeasurements,
) -> dict[int, KernelRank]:
    """Return the rank of each running pod by its index, in that order. `usages` are in bytes."""
    owners, tasks = [], []
    for index, (member, usage) in enumerate(zip(members, usages, strict=True)):
        parts = weigh_containers(member, kubelet, measured)
        for part, memory in zip(parts, distribute_memory(usage, parts), strict=True):
            owners.append((index, part.score.container.name))
            tasks.append(OOMTask(part.score.score, memory))
    first: dict[int, tuple[int, str, int]] = {}
    for task, badness in rank_by_badness(tasks, _find_full_memory(kubelet, sum(usages))):
        index, container = owners[task]
        first.setdefault(index, (index, container, badness))
    return dict(_number_pods(list(first.values())))


def _find_full_memory(kubelet: Kubelet, used: int) -> int:
    """Return the bytes of what runs out, as in a simulation: the node, or the pods' cgroup."""
    capacity, kubepods = kubelet.resources.capacities[Signal.MEMORY], kubelet.resources.kubepods
    is_node_full = used + kubelet.node.daemons.get(MEMORY, ZERO).value() > capacity
    if not is_node_full and kubepods and kubepods.memory_max and used > kubepods.memory_max:
        return kubepods.memory_max
    return capacity


def _number_pods(ranked: Sequence[tuple[int, str, int]]) -> Iterator[tuple[int, KernelRank]]:
    position = 1
    for _, group in groupby(ranked, key=itemgetter(2)):
        tied = list(group)
        for index, container, _ in tied:
            yield index, KernelRank(position, len(tied) > 1, container)
        position += len(tied)
