"""Second-by-second simulation of evictions and OOM kills on a node with changing memory usage.

The kubelet runs a pass every 10 s (`pkg/kubelet/kubelet.go evictionMonitoringPeriod`). If memory
runs out in between, the OOM killer acts and the simulation ends, because the usage of a restarted
container is unknown.

Evicted pods use their resources through the last second of their grace period and delay the next
pass until then. Replacement pods are not simulated. The real kubelet runs again as soon as a victim
is cleaned up (`eviction_manager.go waitForPodsCleanup`, at most 30 s): usually sooner than here,
but later if cleanup takes more than 10 s.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from enum import StrEnum
from itertools import accumulate
from typing import NamedTuple, TypeAlias

from qoslint.k8s.api.pod import Pod
from qoslint.k8s.api.quantity import NANOS_PER_UNIT
from qoslint.k8s.eviction.manager import (
    IMMEDIATE_EVICTION_GRACE_PERIOD_SECONDS,
    ActivePod,
    EvictionConfig,
    EvictionState,
    EvictionVictim,
    ReclaimAction,
    SignalObservation,
    SyncResult,
    synchronize,
)
from qoslint.k8s.eviction.pod_stats import (
    ContainerStats,
    PodStats,
)
from qoslint.k8s.gocompat.duration import SECOND
from qoslint.k8s.kubelet.oom import OOMTask, rank_by_badness
from qoslint.k8s.kubelet.thresholds import MEMORY_SIGNALS, Signal, Threshold


class UsageRamp(NamedTuple):
    """Usage in bytes that moves linearly from `start` to `target` after `start_second`."""

    start: int = 0
    target: int = 0
    per_second: int = 0
    start_second: int = 0

    def at(self, second: int) -> int:
        """Return the usage in bytes at the given second."""
        delta = self.per_second * max(0, second - self.start_second)
        if self.target >= self.start:
            return min(self.target, self.start + delta)
        return max(self.target, self.start - delta)

    @property
    def is_changing(self) -> bool:
        """Whether the usage ever changes."""
        return self.target != self.start and self.per_second != 0


def constant_usage(amount: int) -> UsageRamp:
    """Return a ramp that stays at `amount` bytes."""
    return UsageRamp(amount, amount)


class SimulatedContainer(NamedTuple):
    """A container's usage over time, modeled as a single process."""

    name: str
    oom_score_adj: int
    memory: UsageRamp


class SimulatedPod(NamedTuple):
    """A pod and the usage of its containers over time."""

    pod: Pod
    containers: tuple[SimulatedContainer, ...]


class SimulatedDaemon(NamedTuple):
    """A system process outside pods. The kubelet's own oom_score_adj is -999."""

    name: str
    memory: UsageRamp
    oom_score_adj: int = 0


class SimulatedNode(NamedTuple):
    """A node's memory (MemTotal) and kubepods cgroup limit in bytes, and its daemons."""

    memory: int
    kubepods_limit: int | None = None
    daemons: tuple[SimulatedDaemon, ...] = ()


RunningPods: TypeAlias = Mapping[int, SimulatedPod]
"""The pods that are still running, by their original index."""


class MemoryLoad(NamedTuple):
    """The total memory usage of pods, split into constant bytes and changing ramps."""

    constant: int
    changing: tuple[UsageRamp, ...]

    def at(self, second: int) -> int:
        """Return the total in bytes at the given second."""
        return self.constant + sum(ramp.at(second) for ramp in self.changing)


def _sum_memory_load(running: RunningPods) -> MemoryLoad:
    """Sum the pods' constant memory usage once, so that each second is cheap to evaluate."""
    ramps = [item.memory for pod in running.values() for item in pod.containers]
    constant = sum(item.start for item in ramps if not item.is_changing)
    return MemoryLoad(constant, tuple(item for item in ramps if item.is_changing))


class NodeSnapshot(NamedTuple):
    """A node at one second of the simulation."""

    node: SimulatedNode
    running: RunningPods
    load: MemoryLoad
    second: int

    def pods_memory(self) -> int:
        """Return the memory usage of all pods in bytes."""
        return self.load.at(self.second)

    def daemons_memory(self) -> int:
        """Return the memory usage of all system daemons in bytes."""
        return sum(daemon.memory.at(self.second) for daemon in self.node.daemons)


def sample_pod_stats(running: SimulatedPod, second: int) -> PodStats:
    """Return the pod's stats at the given second (`pkg/kubelet/server/stats/summary.go`)."""
    containers = tuple(
        ContainerStats(item.name, working_set=item.memory.at(second)) for item in running.containers
    )
    return PodStats(
        working_set=sum(item.working_set or 0 for item in containers), containers=containers
    )


def _observe_memory(snapshot: NodeSnapshot) -> Iterator[tuple[Signal, SignalObservation]]:
    """Observe the working set (`pkg/kubelet/eviction/helpers.go makeSignalObservations`)."""
    node, pods = snapshot.node, snapshot.pods_memory()
    yield Signal.MEMORY, _build_observation(node.memory, pods + snapshot.daemons_memory())
    if node.kubepods_limit is not None:
        yield Signal.ALLOCATABLE_MEMORY, _build_observation(node.kubepods_limit, pods)


def _build_observation(capacity: int, used: int) -> SignalObservation:
    return SignalObservation(max(0, capacity - used), capacity)


MONITORING_PERIOD_SECONDS = 10


class OOMScope(StrEnum):
    """The scope that ran out of memory: the node or the kubepods cgroup."""

    NODE = "node"
    KUBEPODS = "kubepods"


class KubeletPass(NamedTuple):
    """The observations and result of an eviction pass at one second.

    If several thresholds or victims were possible, `evicted` has the first, and the simulation
    continues with it.
    """

    second: int
    observations: Mapping[Signal, SignalObservation]
    result: SyncResult
    evicted: tuple[EvictionVictim, ...]


class OOMCandidate(NamedTuple):
    """A process ranked by the OOM killer: a container, or a daemon if `pod` is None."""

    pod: int | None
    name: str
    badness: int
    memory: int
    """The bytes freed by killing it."""


class _Process(NamedTuple):
    pod: int | None
    name: str
    task: OOMTask


class OOMKill(NamedTuple):
    """An OOM kill between two kubelet passes, because `used` bytes exceed `limit`.

    The kernel kills candidates in order, ties arbitrarily, until the rest fit (`mm/oom_kill.c
    out_of_memory`, called for each failed allocation).
    """

    second: int
    scope: OOMScope
    used: int
    limit: int
    candidates: tuple[OOMCandidate, ...]

    @property
    def killed(self) -> tuple[OOMCandidate, ...]:
        """The candidates killed until the rest fit, in order; all if they never do."""
        freed_before = accumulate((candidate.memory for candidate in self.candidates), initial=0)
        shortfall = self.used - self.limit
        return tuple(
            candidate
            for candidate, freed in zip(self.candidates, freed_before, strict=False)
            if freed < shortfall
        )

    @property
    def free_after(self) -> int:
        """The free bytes after the kills; 0 if the rest do not fit."""
        freed = sum(candidate.memory for candidate in self.killed)
        return max(0, self.limit - self.used + freed)


def compute_max_eviction_delay(threshold: Threshold) -> int:
    """Return the maximum seconds from crossing a threshold to the resulting eviction.

    The kubelet sleeps 10 s between passes (`eviction_manager.go Start`), so it notices up to 10 s
    late, and evicts in the first pass after the grace period. The duration of a pass is not
    included.
    """
    passes = 1 + -(-threshold.grace_period // (MONITORING_PERIOD_SECONDS * SECOND))
    return MONITORING_PERIOD_SECONDS * passes


def compute_max_grace_period(config: EvictionConfig) -> int:
    """Return the maximum seconds that a pod evicted for memory keeps running."""
    thresholds = [
        threshold for threshold in config.thresholds if threshold.signal in MEMORY_SIGNALS
    ]
    if all(threshold.is_hard for threshold in thresholds):
        return IMMEDIATE_EVICTION_GRACE_PERIOD_SECONDS
    return max(IMMEDIATE_EVICTION_GRACE_PERIOD_SECONDS, config.max_pod_grace_period_seconds)


def compute_max_safe_growth(threshold: Threshold, capacity: int, grace: int) -> int:
    """Return the highest growth, in bytes per second, at which eviction always precedes OOM.

    At this rate the threshold's headroom lasts for the maximum eviction delay plus `grace` seconds.
    At a higher rate the result depends on the timing of the kubelet's passes.
    """
    headroom = -(-threshold.resolve(capacity).nanos // NANOS_PER_UNIT)
    return max(0, headroom) // (compute_max_eviction_delay(threshold) + grace)


def simulate_node(
    node: SimulatedNode, pods: Sequence[SimulatedPod], config: EvictionConfig, seconds: int
) -> Iterator[KubeletPass | OOMKill]:
    """Yield the kubelet's passes from second 0 through `seconds`, or until an OOM kill.

    Pods are identified by their index in `pods`. If the node and the kubepods cgroup fill up in the
    same second, both kills are yielded; their real order is undefined.
    """
    state, next_pass = EvictionState(), 0
    termination_times: dict[int, int] = {}
    running = dict(enumerate(pods))
    load = _sum_memory_load(running)
    constant_stats = {
        index: sample_pod_stats(pod, 0)
        for index, pod in running.items()
        if not any(container.memory.is_changing for container in pod.containers)
    }
    for second in range(seconds + 1):
        snapshot = NodeSnapshot(node, running, load, second)
        # Check first: pods still use memory in the last second of their grace period.
        if kills := tuple(_find_oom_kills(snapshot)):
            yield from kills
            return
        if second in termination_times.values():
            running = {
                i: pod
                for i, pod in running.items()
                if i not in termination_times or second < termination_times[i]
            }
            load = _sum_memory_load(running)
            snapshot = snapshot._replace(running=running, load=load)
        if second < next_pass:
            continue
        step = _run_kubelet_pass(snapshot, config, state, constant_stats)
        yield step
        state = step.result.state
        grace_periods = {item.pod: max(1, item.grace_period_override) for item in step.evicted}
        termination_times |= {pod: second + grace for pod, grace in grace_periods.items()}
        next_pass = second + max((MONITORING_PERIOD_SECONDS, *grace_periods.values()))


def _run_kubelet_pass(
    snapshot: NodeSnapshot,
    config: EvictionConfig,
    state: EvictionState,
    constant_stats: Mapping[int, PodStats],
) -> KubeletPass:
    second, running = snapshot.second, snapshot.running
    active = [
        ActivePod(
            item.pod,
            constant_stats[index] if index in constant_stats else sample_pod_stats(item, second),
        )
        for index, item in running.items()
    ]
    observations = dict(_observe_memory(snapshot))
    result = synchronize(config, state, second * SECOND, active, observations)
    result = _restore_pod_indexes(result, tuple(running))
    evicted = [victim for reclaim in result.reclaims[:1] for victim in reclaim.victims[:1]]
    return KubeletPass(second, observations, result, tuple(evicted))


def _restore_pod_indexes(result: SyncResult, indexes: tuple[int, ...]) -> SyncResult:
    """Map indexes among the running pods back to indexes among all simulated pods."""

    def remap_victim(original: EvictionVictim) -> EvictionVictim:
        return original._replace(pod=indexes[original.pod])

    def remap_reclaim(original: ReclaimAction) -> ReclaimAction:
        return original._replace(
            ranking=tuple(tuple(indexes[i] for i in group) for group in original.ranking),
            skipped_critical=tuple(indexes[i] for i in original.skipped_critical),
            victims=tuple(map(remap_victim, original.victims)),
        )

    return result._replace(reclaims=tuple(map(remap_reclaim, result.reclaims)))


def _find_oom_kills(snapshot: NodeSnapshot) -> Iterator[OOMKill]:
    second, pods, limit = snapshot.second, snapshot.pods_memory(), snapshot.node.kubepods_limit
    used, capacity = pods + snapshot.daemons_memory(), snapshot.node.memory
    if used > capacity:
        candidates = _rank_oom_candidates(
            (*_iter_container_processes(snapshot), *_iter_daemon_processes(snapshot)), capacity
        )
        yield OOMKill(second, OOMScope.NODE, used, capacity, candidates)
    if limit is not None and pods > limit:
        candidates = _rank_oom_candidates(tuple(_iter_container_processes(snapshot)), limit)
        yield OOMKill(second, OOMScope.KUBEPODS, pods, limit, candidates)


def _rank_oom_candidates(processes: Sequence[_Process], limit: int) -> tuple[OOMCandidate, ...]:
    ranked = rank_by_badness([process.task for process in processes], limit)
    return tuple(
        OOMCandidate(
            processes[index].pod, processes[index].name, badness, processes[index].task.memory
        )
        for index, badness in ranked
    )


def _iter_container_processes(snapshot: NodeSnapshot) -> Iterator[_Process]:
    for index, pod in snapshot.running.items():
        for container in pod.containers:
            yield _Process(
                index,
                container.name,
                OOMTask(container.oom_score_adj, container.memory.at(snapshot.second)),
            )


def _iter_daemon_processes(snapshot: NodeSnapshot) -> Iterator[_Process]:
    for daemon in snapshot.node.daemons:
        yield _Process(
            None, daemon.name, OOMTask(daemon.oom_score_adj, daemon.memory.at(snapshot.second))
        )
