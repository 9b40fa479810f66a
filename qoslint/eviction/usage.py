"""Resource usage of the pods on a node: ranges, scenarios and eviction pressure.

Manifests do not say how much a pod uses, only what it can use: its *usage range*. A *scenario*
picks one value from each range. Whether the kubelet evicts depends on the total, which must be in
the node's *pressure range*: enough to meet a threshold, but not more than the node has.

    Node: 4096Mi, a threshold of 100Mi, and daemons that use 500Mi
    Pressure range     above 3496Mi (4096 - 100 - 500), up to 3596Mi (4096 - 500)

    Pod   Request  Limit  Usage range     Scenario requests   Scenario leak:b
    a     1Gi      2Gi    1 byte..2Gi     1Gi                 1Gi
    b     1Gi      none   1 byte..4Gi     1Gi                 4Gi
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from enum import Enum, auto
from typing import NamedTuple

from qoslint.cluster.nodes.kubelet import Kubelet
from qoslint.cluster.nodes.profile import get_capacity_key
from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import (
    EPHEMERAL_STORAGE,
    MEMORY,
    NO_RESOURCES,
    ContainerType,
    Pod,
    is_critical_pod,
)
from qoslint.k8s.api.pod_resources import pod_limits
from qoslint.k8s.api.quantity import NANOS_PER_UNIT, ZERO, Quantity
from qoslint.k8s.eviction.pod_stats import get_measured_fs_parts
from qoslint.k8s.eviction.ranking import RankInput, get_signal_request
from qoslint.k8s.gocompat.integers import MAX_INT64
from qoslint.k8s.kubelet.cgroups import get_container_limit
from qoslint.k8s.kubelet.thresholds import (
    MEMORY_SIGNALS,
    FilesystemLayout,
    Signal,
    StarvedResource,
    Threshold,
    signal_to_resource,
)


class UsageRange(NamedTuple):
    """An inclusive range of usage in bytes, inodes or processes."""

    lo: int
    hi: int


class UsageCaps(NamedTuple):
    """Caps that a node and its kubelet put on one pod's usage of a resource."""

    maximum: int
    """Bytes, inodes or processes; no pod can use more."""
    filesystems: FilesystemLayout = FilesystemLayout.NODEFS
    pod_pids_limit: int | None = None
    """The kubelet's `podPidsLimit`; None or a value below 1 means unlimited."""
    local_storage_isolation: bool = True
    """The kubelet's `localStorageCapacityIsolation`."""


def compute_usage_range(
    pod: Pod, signal: Signal, caps: UsageCaps, features: Features
) -> UsageRange:
    """Return the usage that a running pod's limits allow, under the kubelet's features.

    A running pod uses at least one byte of memory and one process.
    """
    resource = signal_to_resource(signal)
    minimum = 1 if resource in (StarvedResource.MEMORY, StarvedResource.PIDS) else 0
    limit = _compute_pod_limit(pod, signal, caps, features)
    maximum = caps.maximum if limit is None else min(limit, caps.maximum)
    return UsageRange(min(minimum, maximum), maximum)


def _compute_pod_limit(pod: Pod, signal: Signal, caps: UsageCaps, features: Features) -> int | None:
    """Return the most that the pod's own limits allow, or None if nothing limits it."""
    resource = signal_to_resource(signal)
    if resource is StarvedResource.MEMORY:
        return compute_max_memory(pod, features)
    if resource is StarvedResource.PIDS:
        # pids.max of the pod's cgroup (`pkg/kubelet/cm/pod_container_manager_linux.go`).
        limit = caps.pod_pids_limit or 0
        return limit if limit > 0 else None
    if not get_measured_fs_parts(signal, caps.filesystems):
        return 0  # Nothing that a pod writes is on this filesystem.
    if resource is StarvedResource.EPHEMERAL_STORAGE and caps.local_storage_isolation:
        return _compute_max_local_storage(pod, features)
    return None


def compute_usage_limit(pod: Pod, signal: Signal, kubelet: Kubelet) -> int | None:
    """Return the most that a pod can use on a node of any size, or None if it has no limit."""
    caps = compute_pressure(kubelet, signal).caps._replace(maximum=MAX_INT64)
    limit = compute_usage_range(pod, signal, caps, kubelet.features).hi
    return None if limit == MAX_INT64 else limit


def compute_max_memory(pod: Pod, features: Features) -> int | None:
    """Return the memory in bytes at which a running pod is OOM-killed, or None if unlimited.

    Regular containers and sidecars each have a cgroup limit, which includes memory-backed emptyDirs
    (`kuberuntime_container_linux.go calculateLinuxResources`). A pod-level limit caps their sum
    (`helpers_linux.go ResourceConfigForPod`). Sandbox overhead is added; other init containers are
    ignored.
    """
    sidecars = (
        container for container in pod.init_containers if container.type is ContainerType.SIDECAR
    )
    limits = [
        get_container_limit(pod, container, MEMORY, features).nanos
        for container in (*pod.containers, *sidecars)
    ]
    caps = [sum(limits)] if all(limits) else []
    if pod.resources is not None and features.is_enabled("PodLevelResources"):
        pod_level = pod.resources.limits.get(MEMORY, ZERO).nanos
        caps += [pod_level] if pod_level else []
    if not caps:
        return None
    overhead = (pod.overhead or NO_RESOURCES).get(MEMORY, ZERO).nanos
    # The kernel rounds a limit down to whole pages, so 1.2Gi does not allow the last 0.2 bytes.
    return max(1, (min(caps) + overhead) // NANOS_PER_UNIT)


def _compute_max_local_storage(pod: Pod, features: Features) -> int | None:
    """Return the most local storage in bytes that a ranked pod can use, or None if unlimited.

    A non-critical pod above the sum of its limits is evicted before any ranking takes place
    (`eviction_manager.go podEphemeralStorageLimitEviction`). hostPath volumes are not measured
    (`pkg/volume/hostpath/host_path.go` MetricsNil).
    """
    limit = pod_limits(pod, features).get(EPHEMERAL_STORAGE)
    if limit is None or is_critical_pod(pod):
        return None
    # Round down: a fractional limit does not allow another byte.
    return limit.nanos // NANOS_PER_UNIT


class EvictionCandidate(NamedTuple):
    """A pod with its usage range. Critical pods are ranked but never evicted."""

    usage: UsageRange
    request: Quantity
    """The request that usage is compared with; in bytes even for inode signals."""
    priority: int
    critical: bool
    has_stats: bool = True
    """False if no container is running. The pod then uses nothing, and is ranked first."""

    def with_usage(self, usage: int) -> RankInput:
        """Return the kubelet's ranking input for this pod at `usage`."""
        return RankInput(
            usage if self.has_stats else None, self.request, self.priority, self.critical
        )


def build_candidate(
    pod: Pod, usage: UsageRange, signal: Signal, features: Features
) -> EvictionCandidate:
    """Build the eviction candidate of a pod for `signal`, under the kubelet's features."""
    request = get_signal_request(pod, signal, features)
    return EvictionCandidate(usage, request, pod.priority or 0, is_critical_pod(pod))


class CandidateSet(NamedTuple):
    """The eviction candidates of a node with their usages, as parallel tuples."""

    candidates: tuple[EvictionCandidate, ...]
    baseline: tuple[int, ...]
    """Usage without growth: the measured peak, else the request clamped to the usage range."""
    min_usages: tuple[int, ...]
    """Minimum usage of each running pod, ignoring measurements."""
    max_usages: tuple[int, ...]
    """Maximum usage that limits and the node allow, ignoring measurements."""
    measured: frozenset[int]
    """Indexes of the pods with measured usage."""


class PressureRange(NamedTuple):
    """The range of total pod usage that fits on a node and meets an eviction threshold.

    Bounds are inclusive, in bytes, inodes or processes; None means unbounded.
    """

    minimum: int | None
    maximum: int | None

    def contains(self, total: int) -> bool:
        """Return whether `total` is within the range."""
        minimum, maximum = self.minimum, self.maximum
        return (minimum is None or minimum <= total) and (maximum is None or total <= maximum)


UNLIMITED = PressureRange(None, None)
"""The range that allows every total, feasible or not."""


def compute_pressure_range(capacity: int, threshold: int, daemons: UsageRange) -> PressureRange:
    """Return the pressure range of a node whose pods and daemons share `capacity`.

    A threshold is met when less than it is available, so zero gives an empty range.
    """
    if threshold <= 0:
        return PressureRange(capacity + 1, capacity)
    return PressureRange(max(0, capacity - threshold + 1 - daemons.hi), capacity - daemons.lo)


class DefaultUsage(Enum):
    """The end of its usage range that a pod takes unless a scenario overrides it."""

    MIN = auto()
    MAX = auto()


class UsageScenario(NamedTuple):
    """The usage of every pod on a node: a default and overrides by pod index."""

    name: str
    default: DefaultUsage
    overrides: Mapping[int, int]

    def resolve_usages(self, candidates: Sequence[EvictionCandidate]) -> list[int]:
        """Return the usage of each candidate."""
        usages = []
        for index, candidate in enumerate(candidates):
            default = candidate.usage.lo if self.default is DefaultUsage.MIN else candidate.usage.hi
            usages.append(self.overrides.get(index, default))
        return usages


def build_scenario(
    name: str, candidates: Sequence[EvictionCandidate], usages: Sequence[int]
) -> UsageScenario:
    """Build a scenario from `usages`, with the default that needs fewer overrides."""
    above_minimum: dict[int, int] = {}
    below_maximum: dict[int, int] = {}
    for index, (candidate, usage) in enumerate(zip(candidates, usages, strict=True)):
        if usage != candidate.usage.lo:
            above_minimum[index] = usage
        if usage != candidate.usage.hi:
            below_maximum[index] = usage
    # The overrides are printed, so the shorter list is easier to read.
    if len(above_minimum) <= len(below_maximum):
        return UsageScenario(name, DefaultUsage.MIN, above_minimum)
    return UsageScenario(name, DefaultUsage.MAX, below_maximum)


def build_peak_scenario() -> UsageScenario:
    """Build the scenario in which every pod uses its maximum."""
    return UsageScenario("peak", DefaultUsage.MAX, {})


def build_requests_scenario(
    candidates: Sequence[EvictionCandidate], signal: Signal
) -> UsageScenario:
    """Build the scenario in which pods use their requests (minimum for PIDs and inodes)."""
    return build_scenario("requests", candidates, get_usages_at_requests(candidates, signal))


def build_leak_scenario(name: str, index: int, candidate_set: CandidateSet) -> UsageScenario:
    """Build the scenario in which pod `index` uses its maximum and the rest their baseline."""
    candidates = candidate_set.candidates
    usages = [*candidate_set.baseline]
    usages[index] = candidates[index].usage.hi
    return build_scenario(name, candidates, usages)


def get_usages_at_requests(candidates: Sequence[EvictionCandidate], signal: Signal) -> list[int]:
    """Return each request clamped to its usage range; the minimum for PIDs and inodes."""
    if signal_to_resource(signal) in (StarvedResource.PIDS, StarvedResource.INODES):
        return [candidate.usage.lo for candidate in candidates]
    usages = []
    for candidate in candidates:
        # Round down, so that a fractional request is not exceeded.
        request = candidate.request.nanos // NANOS_PER_UNIT
        usages.append(max(candidate.usage.lo, min(candidate.usage.hi, request)))
    return usages


_EMPTY_RANGE = PressureRange(1, 0)


class SignalPressure(NamedTuple):
    """The thresholds of one signal on a node, and the pod usage that meets them."""

    thresholds: tuple[Threshold, ...]
    """Hard and soft thresholds; if empty, the kubelet never evicts for the signal."""
    capacity: int | None
    """Bytes, inodes or processes; None if the profile does not declare it."""
    caps: UsageCaps
    pressure_range: PressureRange
    daemons: int | None
    """Usage outside of pods; None if undeclared, in which case any value is possible."""

    @property
    def max_safe_usage(self) -> int | None:
        """The highest usage of pods and daemons together that meets no threshold.

        None if there is no threshold or the capacity is unknown.
        """
        if not self.thresholds or self.capacity is None:
            return None
        return max(0, self.capacity - _resolve_highest_threshold(self.thresholds, self.capacity))


def compute_pressure(kubelet: Kubelet, signal: Signal) -> SignalPressure:
    """Return the conditions under which a node evicts for `signal`.

    When enforced, the kubepods cgroup has its own memory threshold (`helpers.go
    addAllocatableThresholds`). Its memory and PID limits also cap every pod
    (`pkg/kubelet/cm/node_container_manager_linux.go createNodeAllocatableCgroups`).
    """
    config = kubelet.configuration
    thresholds = _get_thresholds(kubelet, signal)
    capacity = kubelet.resources.capacities.get(signal)
    caps = UsageCaps(
        _cap_by_kubepods(kubelet, signal, MAX_INT64 if capacity is None else capacity),
        kubelet.node.filesystems,
        config.pod_pids_limit,
        config.local_storage_capacity_isolation,
    )
    daemons = _get_daemon_usage(kubelet, signal)
    if not thresholds:
        pressure_range = _EMPTY_RANGE  # No usage causes an eviction.
    elif capacity is None:
        pressure_range = UNLIMITED  # Any usage may.
    else:
        daemon_usage = UsageRange(0, capacity) if daemons is None else UsageRange(daemons, daemons)
        pressure_range = _compute_range(daemon_usage, thresholds, capacity, kubelet)
    return SignalPressure(thresholds, capacity, caps, pressure_range, daemons)


def compute_range_with_daemons(
    kubelet: Kubelet, pressure: SignalPressure, daemons: int
) -> PressureRange:
    """Return the pressure range for a fixed usage outside of pods.

    `pressure` must have thresholds and a known capacity.
    """
    assert pressure.thresholds
    assert pressure.capacity is not None
    return _compute_range(
        UsageRange(daemons, daemons), pressure.thresholds, pressure.capacity, kubelet
    )


def _compute_range(
    daemons: UsageRange, thresholds: tuple[Threshold, ...], capacity: int, kubelet: Kubelet
) -> PressureRange:
    node_range = compute_pressure_range(
        capacity, _resolve_highest_threshold(thresholds, capacity), daemons
    )
    return _adjust_for_kubepods(node_range, kubelet, thresholds[0].signal)


def _get_thresholds(kubelet: Kubelet, signal: Signal) -> tuple[Threshold, ...]:
    return tuple(
        threshold for threshold in kubelet.resources.thresholds or () if threshold.signal is signal
    )


def _resolve_highest_threshold(thresholds: tuple[Threshold, ...], capacity: int) -> int:
    """Return the highest threshold, rounded up because available amounts are integers."""
    return max(-(-threshold.resolve(capacity).nanos // NANOS_PER_UNIT) for threshold in thresholds)


def _cap_by_kubepods(kubelet: Kubelet, signal: Signal, capacity: int) -> int:
    """Cap `capacity` by the limit of the kubepods cgroup; a zero limit means unlimited."""
    kubepods = kubelet.resources.kubepods
    if kubepods is None:
        return capacity
    limit = kubepods.pids_max if signal is Signal.PID else None
    if signal in MEMORY_SIGNALS:
        limit = kubepods.memory_max
    return min(capacity, limit) if limit else capacity


def _get_daemon_usage(kubelet: Kubelet, signal: Signal) -> int | None:
    declared = kubelet.node.daemons.get(get_capacity_key(signal, kubelet.node.filesystems))
    return None if declared is None else declared.value()


def _adjust_for_kubepods(
    node_range: PressureRange, kubelet: Kubelet, signal: Signal
) -> PressureRange:
    """Apply the limits of the kubepods cgroup, which all pods share, to the node's range."""
    if kubelet.resources.kubepods is None or signal not in (*MEMORY_SIGNALS, Signal.PID):
        return node_range
    if signal is Signal.PID:
        return _adjust_for_threads(node_range, kubelet.resources.kubepods.pids_max)
    maximum = kubelet.resources.kubepods.memory_max
    if node_range.maximum is None or node_range.minimum is None or not maximum:
        return node_range
    # The cgroup has a threshold of its own, which the pods may meet before that of the node.
    minimum = node_range.minimum
    thresholds = _get_thresholds(kubelet, Signal.ALLOCATABLE_MEMORY)
    if thresholds and (level := _resolve_highest_threshold(thresholds, maximum)):
        minimum = min(minimum, max(0, maximum - level + 1))
    return PressureRange(minimum, min(node_range.maximum, maximum))


def _adjust_for_threads(node_range: PressureRange, pids_max: int | None) -> PressureRange:
    """Drop the lower bound: pods are ranked by processes, but the signal counts threads.

    `pkg/kubelet/stats/pidlimit/pidlimit_linux.go Stats` counts the tasks of the node, while
    cAdvisor's processStatsFromProcs counts the lines of cgroup.procs.
    """
    minimum, maximum = node_range
    if minimum is None or maximum is None or minimum > maximum:
        return node_range
    return PressureRange(0, maximum if pids_max is None else min(maximum, pids_max))
