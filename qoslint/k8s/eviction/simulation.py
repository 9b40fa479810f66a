"""Second-by-second simulation of evictions and OOM kills on a node with changing memory usage.

Three things end a container, and the first to notice wins:

- The kubelet runs a pass every 10 s (`pkg/kubelet/kubelet.go evictionMonitoringPeriod`), and evicts
  at most one pod. It then waits only until that pod is gone (`eviction_manager.go
  waitForPodsCleanup`), so evictions can follow each other within a second.
- The kernel kills a container that passes its limit. The kubelet restarts it with a growing delay.
  While none of its containers runs, a pod has no statistics and is the first to be evicted.
- The kernel kills processes when the node or the kubepods cgroup is full. That ends the simulation.

For example, with a threshold of 100Mi, 150Mi available and a daemon that leaks 12Mi/s:

     0 s   150Mi available   nothing to do; next pass in 10 s
    10 s    30Mi available   evict a pod that uses 50Mi
    11 s    68Mi available   evict a pod that uses 200Mi
    12 s   256Mi available   nothing to do; next pass in 10 s

Had the first pass been at 3 s, memory would have run out before the second. `Timing` holds such
choices, which no input determines. Replacement pods are not simulated.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from enum import StrEnum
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
from qoslint.k8s.eviction.pod_stats import ContainerStats, PodStats
from qoslint.k8s.gocompat.duration import SECOND
from qoslint.k8s.kubelet.config import MAX_CONTAINER_BACK_OFF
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
    """The bytes that the process wants."""
    limit: int | None = None

    def at(self, second: int) -> int:
        """Return the bytes that the container uses, which its limit caps."""
        wanted = self.memory.at(second)
        return wanted if self.limit is None else min(wanted, self.limit)


class SimulatedPod(NamedTuple):
    """A pod and the usage of its running containers over time."""

    pod: Pod
    containers: tuple[SimulatedContainer, ...]
    limit: int | None = None
    """The bytes that a pod-level limit allows all containers together."""

    def at(self, second: int) -> int:
        """Return the bytes that the pod uses."""
        return sum(container.at(second) for container in self.containers)

    @property
    def is_changing(self) -> bool:
        """Whether the usage of any container ever changes."""
        return any(container.memory.is_changing for container in self.containers)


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
    other_pods: int = 0
    """The constant bytes of pods that are not simulated, and so are never evicted or killed."""


RunningPods: TypeAlias = Mapping[int, SimulatedPod]
"""The pods that are still on the node, by their original index."""


class NodeSnapshot(NamedTuple):
    """A node at one second of the simulation, with the bytes that pods and daemons use."""

    node: SimulatedNode
    running: RunningPods
    second: int
    pods_memory: int
    daemons_memory: int

    @property
    def available(self) -> int:
        """The bytes that the node has left."""
        return max(0, self.node.memory - self.pods_memory - self.daemons_memory)


def sample_pod_stats(running: SimulatedPod, second: int) -> PodStats | None:
    """Return the pod's stats at the given second; None if no container is running.

    The summary omits such a pod (`pkg/kubelet/stats/cri_stats_provider.go ListPodStats`).
    """
    if not running.containers:
        return None
    containers = tuple(
        ContainerStats(container.name, working_set=container.at(second))
        for container in running.containers
    )
    return PodStats(working_set=running.at(second), containers=containers)


def _observe_memory(snapshot: NodeSnapshot) -> Iterator[tuple[Signal, SignalObservation]]:
    """Observe the working set (`pkg/kubelet/eviction/helpers.go makeSignalObservations`)."""
    node, pods = snapshot.node, snapshot.pods_memory
    yield Signal.MEMORY, _build_observation(node.memory, pods + snapshot.daemons_memory)
    if node.kubepods_limit is not None:
        yield Signal.ALLOCATABLE_MEMORY, _build_observation(node.kubepods_limit, pods)


def _build_observation(capacity: int, used: int) -> SignalObservation:
    return SignalObservation(max(0, capacity - used), capacity)


MONITORING_PERIOD_SECONDS = 10
_INITIAL_BACK_OFF_SECONDS = 10
_MAX_BACK_OFF_SECONDS = MAX_CONTAINER_BACK_OFF // SECOND
_BACK_OFF_RESET_SECONDS = 600


class Timing(NamedTuple):
    """The delays that vary from one real node to the next."""

    first_pass: int = 0
    """The second of the kubelet's first pass, below `MONITORING_PERIOD_SECONDS`."""
    stop_seconds: int = 1
    """The time from an eviction until the pod's memory is free and the next pass runs."""
    uses_grace_period: bool = False
    """Whether pods ignore SIGTERM, and so run for their whole grace period if that is longer."""


DEFAULT_TIMING = Timing()


class OOMScope(StrEnum):
    """The scope that ran out of memory: the node or one of its cgroups."""

    NODE = "node"
    KUBEPODS = "kubepods"
    POD = "pod"
    CONTAINER = "container"

    @property
    def is_shared(self) -> bool:
        """Whether the victim can be any pod, rather than the one that passed its limit."""
        return self in (OOMScope.NODE, OOMScope.KUBEPODS)


class KubeletPass(NamedTuple):
    """The observations and result of an eviction pass at one second.

    If several thresholds or victims were possible, `evicted` has the first, and the simulation
    continues with it.
    """

    snapshot: NodeSnapshot
    observations: Mapping[Signal, SignalObservation]
    result: SyncResult
    evicted: tuple[EvictionVictim, ...]

    @property
    def second(self) -> int:
        """The time of the pass."""
        return self.snapshot.second


class OOMCandidate(NamedTuple):
    """A process ranked by the OOM killer: a container, or a daemon if `pod` is None."""

    pod: int | None
    name: str
    oom_score_adj: int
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

    snapshot: NodeSnapshot
    scope: OOMScope
    used: int
    limit: int
    candidates: tuple[OOMCandidate, ...]

    @property
    def second(self) -> int:
        """The time of the kill."""
        return self.snapshot.second

    @property
    def killed(self) -> tuple[OOMCandidate, ...]:
        """The candidates killed until the rest fit, in order; all if they never do."""
        killed: list[OOMCandidate] = []
        shortfall = self.used - self.limit
        for candidate in self.candidates:
            if shortfall <= 0:
                break
            killed.append(candidate)
            shortfall -= candidate.memory
        return tuple(killed)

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


class SimulationRun(NamedTuple):
    """The events of a simulation, in order of time, and the node at its last second."""

    steps: tuple[KubeletPass | OOMKill, ...]
    end: NodeSnapshot

    @property
    def evictions(self) -> list[KubeletPass]:
        """The passes that evict a pod."""
        return [step for step in self.steps if isinstance(step, KubeletPass) and step.evicted]

    @property
    def kills(self) -> list[OOMKill]:
        """All OOM kills."""
        return [step for step in self.steps if isinstance(step, OOMKill)]

    @property
    def final_kills(self) -> list[OOMKill]:
        """The kills with which the simulation ended, because the node or kubepods was full."""
        return [kill for kill in self.kills if kill.scope.is_shared]


def simulate_node(
    node: SimulatedNode,
    pods: Sequence[SimulatedPod],
    config: EvictionConfig,
    seconds: int,
    timing: Timing = DEFAULT_TIMING,
) -> SimulationRun:
    """Simulate from second 0 through `seconds`, or until the node or kubepods is full.

    Pods are identified by their index in `pods`. If both fill up in the same second, the result has
    both kills; their real order is undefined.
    """
    runtime = _Runtime(node, pods)
    steps: list[KubeletPass | OOMKill] = []
    state, next_pass = EvictionState(), timing.first_pass
    for second in range(seconds + 1):
        runtime.restart_containers(second)
        # The kernel goes first: an evicted pod still uses memory in its last second.
        if kills := list(_find_shared_kills(runtime.take_snapshot(second))):
            steps += kills
            break
        steps += runtime.enforce_limits(second)
        runtime.remove_stopped_pods(second)
        if second < next_pass:
            continue
        step = _run_kubelet_pass(runtime, second, config, state)
        steps.append(step)
        state, next_pass = step.result.state, second + MONITORING_PERIOD_SECONDS
        for victim in step.evicted:
            grace = victim.grace_period_override if timing.uses_grace_period else 0
            next_pass = second + max(timing.stop_seconds, grace)
            runtime.stop_pod(victim.pod, next_pass)
    return SimulationRun(tuple(steps), runtime.take_snapshot(second))


class _Runtime:
    """The containers that are running, and those that wait for a restart."""

    def __init__(self, node: SimulatedNode, pods: Sequence[SimulatedPod]) -> None:
        self._node = node
        self._stop_times: dict[int, int] = {}
        self._restarts: dict[int, list[tuple[int, SimulatedContainer]]] = {}
        self._restart_counts = Counter[tuple[int, str]]()
        self._running: RunningPods = dict(enumerate(pods))
        # Few pods grow. Sampling the others once keeps each second cheap on a full node.
        self._constant = {
            index: ActivePod(pod.pod, sample_pod_stats(pod, 0))
            for index, pod in enumerate(pods)
            if not pod.is_changing and _find_limit_breach(pod, 0) is None
        }
        self._constant_memory = sum(pods[index].at(0) for index in self._constant)
        self._changing = [index for index in self._running if index not in self._constant]

    def take_snapshot(self, second: int) -> NodeSnapshot:
        pods = self._node.other_pods + self._constant_memory
        pods += sum(self._running[index].at(second) for index in self._changing)
        daemons = sum(daemon.memory.at(second) for daemon in self._node.daemons)
        return NodeSnapshot(self._node, self._running, second, pods, daemons)

    def list_active_pods(self, second: int) -> list[ActivePod]:
        return [
            self._constant.get(index) or ActivePod(pod.pod, sample_pod_stats(pod, second))
            for index, pod in self._running.items()
        ]

    def stop_pod(self, index: int, second: int) -> None:
        self._stop_times[index] = second

    def remove_stopped_pods(self, second: int) -> None:
        for index, stop_time in self._stop_times.items():
            if stop_time == second and index in self._running:
                self._remove_pod(index)

    def restart_containers(self, second: int) -> None:
        for index, container in self._restarts.pop(second, ()):
            if index in self._running and index not in self._stop_times:
                # A new process repeats the growth of the old one.
                restarted = container._replace(
                    memory=container.memory._replace(start_second=second)
                )
                self._set_containers(index, (*self._running[index].containers, restarted))

    def enforce_limits(self, second: int) -> list[OOMKill]:
        """Kill the containers that pass their own limit or that of their pod."""
        kills = []
        for index in tuple(self._changing):
            while index in self._running:
                breach = _find_limit_breach(self._running[index], second)
                if breach is None:
                    break
                kill = _build_limit_kill(index, breach, self.take_snapshot(second))
                kills.append(kill)
                self._kill_container(index, kill.candidates[0].name, second)
        return kills

    def _kill_container(self, index: int, name: str, second: int) -> None:
        running = self._running[index]
        killed = next(container for container in running.containers if container.name == name)
        others = tuple(container for container in running.containers if container is not killed)
        self._set_containers(index, others)
        if is_restarted(running.pod, name):
            restart = second + self._advance_back_off(index, killed, second)
            self._restarts.setdefault(restart, []).append((index, killed))
        elif all(is_restarted(running.pod, container.name) for container in others):
            self._remove_pod(index)  # Only sidecars are left, so the pod has failed.

    def _advance_back_off(self, index: int, container: SimulatedContainer, second: int) -> int:
        """Return the seconds until a restart: 1, then 10, 20, 40 and so on up to 300.

        `pkg/kubelet/kuberuntime/kuberuntime_manager.go doBackOff`, with the default delays.
        """
        key = index, container.name
        if second - container.memory.start_second > _BACK_OFF_RESET_SECONDS:
            self._restart_counts[key] = 0
        earlier_restarts = self._restart_counts[key]
        self._restart_counts[key] += 1
        if not earlier_restarts:
            return 1
        return min(_INITIAL_BACK_OFF_SECONDS << (earlier_restarts - 1), _MAX_BACK_OFF_SECONDS)

    # Snapshots share the mapping of running pods, so these two methods replace it.
    def _set_containers(self, index: int, containers: tuple[SimulatedContainer, ...]) -> None:
        changed = self._running[index]._replace(containers=containers)
        self._running = {**self._running, index: changed}

    def _remove_pod(self, index: int) -> None:
        if index in self._constant:
            self._constant_memory -= self._running[index].at(0)
        else:
            self._changing.remove(index)
        self._running = {other: pod for other, pod in self._running.items() if other != index}


def is_restarted(pod: Pod, container_name: str) -> bool:
    """Return whether the kubelet restarts a running container of the pod after an OOM kill."""
    is_sidecar = any(container.name == container_name for container in pod.init_containers)
    return is_sidecar or pod.restart_policy != "Never"


class _LimitBreach(NamedTuple):
    scope: OOMScope
    wanted: int
    limit: int
    containers: tuple[SimulatedContainer, ...]


def _find_limit_breach(running: SimulatedPod, second: int) -> _LimitBreach | None:
    for container in running.containers:
        wanted = container.memory.at(second)
        if container.limit is not None and wanted > container.limit:
            return _LimitBreach(OOMScope.CONTAINER, wanted, container.limit, (container,))
    if running.limit is not None and running.at(second) > running.limit:
        return _LimitBreach(OOMScope.POD, running.at(second), running.limit, running.containers)
    return None


def _build_limit_kill(index: int, breach: _LimitBreach, snapshot: NodeSnapshot) -> OOMKill:
    processes = [_build_process(index, item, snapshot.second) for item in breach.containers]
    candidates = _rank_oom_candidates(processes, breach.limit)
    return OOMKill(snapshot, breach.scope, breach.wanted, breach.limit, candidates)


def _run_kubelet_pass(
    runtime: _Runtime, second: int, config: EvictionConfig, state: EvictionState
) -> KubeletPass:
    snapshot = runtime.take_snapshot(second)
    observations = dict(_observe_memory(snapshot))
    active = runtime.list_active_pods(second)
    result = synchronize(config, state, second * SECOND, active, observations)
    result = _restore_pod_indexes(result, tuple(snapshot.running))
    evicted = result.reclaims[0].victims[:1] if result.reclaims else ()
    return KubeletPass(snapshot, observations, result, evicted)


def _restore_pod_indexes(result: SyncResult, indexes: tuple[int, ...]) -> SyncResult:
    """Map indexes among the running pods back to indexes among all simulated pods."""

    def remap_victim(original: EvictionVictim) -> EvictionVictim:
        return original._replace(pod=indexes[original.pod])

    def remap_reclaim(original: ReclaimAction) -> ReclaimAction:
        ranking = [tuple(indexes[i] for i in group) for group in original.ranking]
        return original._replace(
            ranking=tuple(ranking),
            skipped_critical=tuple(indexes[i] for i in original.skipped_critical),
            victims=tuple(map(remap_victim, original.victims)),
        )

    return result._replace(reclaims=tuple(map(remap_reclaim, result.reclaims)))


def _find_shared_kills(snapshot: NodeSnapshot) -> Iterator[OOMKill]:
    pods, limit = snapshot.pods_memory, snapshot.node.kubepods_limit
    used, capacity = pods + snapshot.daemons_memory, snapshot.node.memory
    if used > capacity:
        candidates = _rank_oom_candidates(
            (*_iter_container_processes(snapshot), *_iter_daemon_processes(snapshot)), capacity
        )
        yield OOMKill(snapshot, OOMScope.NODE, used, capacity, candidates)
    if limit is not None and pods > limit:
        candidates = _rank_oom_candidates(tuple(_iter_container_processes(snapshot)), limit)
        yield OOMKill(snapshot, OOMScope.KUBEPODS, pods, limit, candidates)


def _rank_oom_candidates(processes: Sequence[_Process], limit: int) -> tuple[OOMCandidate, ...]:
    candidates = []
    for index, badness in rank_by_badness([process.task for process in processes], limit):
        pod, name, task = processes[index]
        candidates.append(OOMCandidate(pod, name, task.oom_score_adj, badness, task.memory))
    return tuple(candidates)


def _build_process(index: int, container: SimulatedContainer, second: int) -> _Process:
    return _Process(index, container.name, OOMTask(container.oom_score_adj, container.at(second)))


def _iter_container_processes(snapshot: NodeSnapshot) -> Iterator[_Process]:
    for index, pod in snapshot.running.items():
        for container in pod.containers:
            yield _build_process(index, container, snapshot.second)


def _iter_daemon_processes(snapshot: NodeSnapshot) -> Iterator[_Process]:
    for daemon in snapshot.node.daemons:
        yield _Process(
            None, daemon.name, OOMTask(daemon.oom_score_adj, daemon.memory.at(snapshot.second))
        )
