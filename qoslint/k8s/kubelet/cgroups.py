"""Cgroup values of containers and pods: CPU, memory and Memory QoS.

Mirrors `pkg/kubelet/cm/helpers_linux.go`, `pkg/kubelet/cm/cgroup_manager_linux.go` and
`pkg/kubelet/kuberuntime/kuberuntime_container_linux.go`. Exclusive CPUs of the static CPU manager,
which lift the quota, are not modeled. The MemoryQoS gate is enabled by default since v1.37.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass

from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import (
    CPU,
    HUGEPAGES_PREFIX,
    MEMORY,
    Container,
    Pod,
    ResourceList,
    is_hugepage,
)
from qoslint.k8s.api.pod_resources import (
    is_pod_level_resources_set,
    iter_init_phases,
    pod_limits,
    pod_requests,
)
from qoslint.k8s.api.qos import QOSClass
from qoslint.k8s.api.quantity import ZERO, Quantity, QuantityError, parse_quantity
from qoslint.k8s.gocompat.integers import divide_toward_zero, wrap_int64

MIN_SHARES = 2
MAX_SHARES = 262144
SHARES_PER_CPU = 1024
QUOTA_PERIOD = 100_000
"""The default cpuCFSQuotaPeriod in microseconds."""
MIN_QUOTA = 1000
"""Microseconds; the kernel accepts no smaller quota."""


@dataclass(frozen=True, slots=True)
class ContainerCgroup:
    """A container's cgroup: quota in microseconds per period, memory in bytes; 0 is unset.

    The weight is the kubelet's own conversion; a container runtime may convert shares otherwise.
    """

    cpu_shares: int
    cpu_weight: int
    cpu_quota: int
    memory_max: int


@dataclass(frozen=True, slots=True)
class PodCgroup:
    """A pod's cgroup; 0 is unset. `hugetlb_max` pairs page sizes and limits, in bytes."""

    cpu_shares: int
    cpu_weight: int
    cpu_quota: int = 0
    memory_max: int = 0
    hugetlb_max: tuple[tuple[int, int], ...] = ()


def milli_cpu_to_shares(milli_cpu: int) -> int:
    """Convert millicores to cpu.shares (`helpers_linux.go MilliCPUToShares`)."""
    if milli_cpu == 0:
        return MIN_SHARES
    shares = divide_toward_zero(wrap_int64(milli_cpu * SHARES_PER_CPU), 1000)
    return min(max(shares, MIN_SHARES), MAX_SHARES)


def milli_cpu_to_quota(milli_cpu: int, period: int | None = QUOTA_PERIOD) -> int:
    """Convert millicores to microseconds per period (`helpers_linux.go MilliCPUToQuota`).

    The result is 0 without a limit, or if `period` is None, which means `cpuCFSQuota: false`.
    """
    if milli_cpu == 0 or period is None:
        return 0
    return max(divide_toward_zero(wrap_int64(milli_cpu * period), 1000), MIN_QUOTA)


def cpu_shares_to_weight(shares: int) -> int:
    """Convert cpu.shares to cgroup v2 cpu.weight (`getCPUWeight`)."""
    if shares >= MAX_SHARES:
        return 10000
    return 1 + (shares - MIN_SHARES) * 9999 // (MAX_SHARES - MIN_SHARES)


def cpu_shares_to_quadratic_weight(shares: int) -> int:
    """Convert cpu.shares to a container's cpu.weight as recent runtimes do, such as runc 1.4.

    The logarithm of the weight is quadratic in that of the shares, so that the minimum, default and
    maximum of both scales coincide (`ConvertCPUSharesToCgroupV2Value` of opencontainers/cgroups).
    """
    if shares <= MIN_SHARES:
        return 1
    if shares >= MAX_SHARES:
        return 10000
    level = math.log2(shares)
    return math.ceil(math.pow(10, (level * level + 125 * level) / 612 - 7 / 34))


def compute_container_cgroup(
    pod: Pod, container: Container, features: Features, period: int | None = QUOTA_PERIOD
) -> ContainerCgroup:
    """Return the cgroup values of a container (`calculateLinuxResources`).

    A missing limit falls back to the pod-level limit, and a missing cpu request to the cpu limit.
    """
    cpu_limit = get_container_limit(pod, container, CPU, features)
    cpu_request = container.resources.requests.get(CPU, cpu_limit)
    shares = milli_cpu_to_shares(cpu_request.milli_value())
    return ContainerCgroup(
        cpu_shares=shares,
        cpu_weight=cpu_shares_to_weight(shares),
        cpu_quota=milli_cpu_to_quota(cpu_limit.milli_value(), period),
        memory_max=get_container_limit(pod, container, MEMORY, features).value(),
    )


def get_container_limit(pod: Pod, container: Container, name: str, features: Features) -> Quantity:
    """Return the container's limit, else the pod-level limit (since v1.32), else zero."""
    limit = container.resources.limits.get(name, ZERO)
    if limit.nanos == 0 and features.is_enabled("PodLevelResources") and pod.resources is not None:
        return pod.resources.limits.get(name, ZERO)
    return limit


def compute_pod_cgroup(
    pod: Pod, qos: QOSClass, features: Features, period: int | None = QUOTA_PERIOD
) -> PodCgroup:
    """Return the cgroup values of a pod (`helpers_linux.go ResourceConfigForPod`).

    A Burstable pod gets a limit only if it is declared at pod level or in every container.
    """
    requests, limits = pod_requests(pod, features), pod_limits(pod, features)
    hugetlb_max = tuple(iter_hugepage_limits(requests))
    if qos is QOSClass.BEST_EFFORT:
        return PodCgroup(MIN_SHARES, cpu_shares_to_weight(MIN_SHARES), hugetlb_max=hugetlb_max)

    def is_limited(name: str) -> bool:
        return qos is QOSClass.GUARANTEED or _is_limit_declared(pod, name, features)

    shares = milli_cpu_to_shares(requests.get(CPU, ZERO).milli_value())
    cpu_limit = limits.get(CPU, ZERO).milli_value() if is_limited(CPU) else 0
    return PodCgroup(
        cpu_shares=shares,
        cpu_weight=cpu_shares_to_weight(shares),
        cpu_quota=milli_cpu_to_quota(cpu_limit, period),
        memory_max=limits.get(MEMORY, ZERO).value() if is_limited(MEMORY) else 0,
        hugetlb_max=hugetlb_max,
    )


def _is_limit_declared(pod: Pod, name: str, features: Features) -> bool:
    pod_level = pod.resources is not None and pod.resources.limits.get(name, ZERO).nanos
    if pod_level and features.is_enabled("PodLevelResources"):
        return True
    if features.since(37):
        containers = (*pod.init_containers, *pod.containers)
        return all(item.resources.limits.get(name, ZERO).nanos for item in containers)
    # Up to v1.36, Kubernetes sums each init container with the sidecars before it, so an unlimited
    # init container after a limited sidecar counts as limited.
    phases = (phase for _, phase in iter_init_phases(pod, lambda resources: resources.limits))
    lists = (*(container.resources.limits for container in pod.containers), *phases)
    return all(limits.get(name, ZERO).nanos for limits in lists)


def iter_hugepage_limits(requests: ResourceList) -> Iterator[tuple[int, int]]:
    """Yield page size and bytes of each hugepages request (`helpers_linux.go HugePageLimits`)."""
    for name, quantity in requests.items():
        if is_hugepage(name):
            try:
                page_size = parse_quantity(name.removeprefix(HUGEPAGES_PREFIX)).value()
            except QuantityError:
                continue  # the kubelet only logs this error
            yield page_size, quantity.value()


PAGE_SIZE = 4096
TIERED_RESERVATION = "TieredReservation"


@dataclass(frozen=True, slots=True)
class MemoryQoSConfig:
    """The kubelet's Memory QoS configuration and the node's allocatable memory.

    `allocatable` is in bytes and without the eviction reserve: capacity less kubeReserved and
    systemReserved. The factor is a float because Kubernetes computes with one.
    """

    allocatable: int
    throttling_factor: float | None
    reservation_policy: str = "None"


@dataclass(frozen=True, slots=True)
class MemoryQoS:
    """The cgroup v2 values memory.min, memory.low and memory.high in bytes; None if unset."""

    min: int | None = None
    low: int | None = None
    high: int | None = None


def compute_container_memory_qos(
    pod: Pod, container: Container, qos: QOSClass, config: MemoryQoSConfig, features: Features
) -> MemoryQoS:
    """Return a container's Memory QoS values (`generateLinuxContainerResources`)."""
    if not features.is_enabled("MemoryQoS"):
        return MemoryQoS()
    request = container.resources.requests.get(MEMORY, ZERO).value()
    high = _compute_memory_high(pod, container, config, features)
    if not features.since(36):
        return MemoryQoS(min=request or None, high=high)
    if request == 0 or config.reservation_policy != TIERED_RESERVATION:
        return MemoryQoS(min=0, low=0, high=high)
    if qos is QOSClass.GUARANTEED:
        return MemoryQoS(min=request, high=high)
    return MemoryQoS(low=request, high=high)


def compute_pod_memory_qos(
    pod: Pod, qos: QOSClass, config: MemoryQoSConfig, features: Features
) -> MemoryQoS:
    """Return a pod cgroup's Memory QoS values (`helpers_linux.go ResourceConfigForPod`).

    Until v1.35 any request is protected; since v1.36 only by policy TieredReservation.
    """
    request = pod_requests(pod, features).get(MEMORY, ZERO).value()
    if not features.is_enabled("MemoryQoS") or request < 0:  # an overflow can make it negative
        return MemoryQoS()
    if not features.since(36):
        return MemoryQoS(min=request or None)
    high = _compute_pod_memory_high(pod, request, config, features)
    if request == 0 or config.reservation_policy != TIERED_RESERVATION:
        return MemoryQoS(high=high)
    if qos is QOSClass.GUARANTEED:
        return MemoryQoS(min=request, high=high)
    return MemoryQoS(low=request, high=high)


def _compute_pod_memory_high(
    pod: Pod, request: int, config: MemoryQoSConfig, features: Features
) -> int | None:
    """Return memory.high of a pod with pod-level resources (`ApplyPodLevelMemoryHigh`, v1.37)."""
    if not (features.since(37) and features.is_enabled("PodLevelResources")):
        return None
    if config.throttling_factor is None or pod.resources is None:
        return None
    if not is_pod_level_resources_set(pod.resources):
        return None
    is_limited = pod.resources.limits.get(MEMORY, ZERO).nanos or all(
        container.resources.limits.get(MEMORY, ZERO).nanos
        for _, container in pod.containers_with_paths()
    )
    if not is_limited:
        return None
    limit = pod_limits(pod, features).get(MEMORY, ZERO).value()
    return _find_throttling_point(request, limit, config.throttling_factor)


def _compute_memory_high(
    pod: Pod, container: Container, config: MemoryQoSConfig, features: Features
) -> int | None:
    """Return the throttling point in bytes, rounded down to pages, or None if unset."""
    request = container.resources.requests.get(MEMORY, ZERO).value()
    limit = container.resources.limits.get(MEMORY, ZERO).value()
    if config.throttling_factor is None:
        return None
    if features.since(37):
        pod_limited = limit == 0 and get_container_limit(pod, container, MEMORY, features).nanos
        if pod_limited or request == limit != 0:
            return None
    elif request == limit:
        return None
    return _find_throttling_point(request, limit or config.allocatable, config.throttling_factor)


def _find_throttling_point(request: int, ceiling: int, factor: float) -> int | None:
    throttle_point = math.floor(request + (float(ceiling) - float(request)) * factor)
    high = throttle_point // PAGE_SIZE * PAGE_SIZE
    return high if high > request else None
