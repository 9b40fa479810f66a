"""Total requests and limits of a pod, as used for scheduling, cgroups and eviction.

Mirrors `staging/src/k8s.io/component-helpers/resource/helpers.go` (in v1.31
`pkg/api/v1/resource/helpers.go`) and `pkg/api/v1/resource/helpers.go GetResourceRequestQuantity`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping

from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import (
    CPU,
    EPHEMERAL_STORAGE,
    MEMORY,
    NO_RESOURCES,
    Container,
    ContainerType,
    Pod,
    ResourceList,
    Resources,
    is_hugepage,
)
from qoslint.k8s.api.quantity import ZERO, Quantity

_Totals = dict[str, Quantity]
_ListGetter = Callable[[Resources], ResourceList]


def is_supported_pod_level_resource(name: str) -> bool:
    """Return whether a resource is valid at pod level (`IsSupportedPodLevelResource`, v1.32)."""
    return name in (CPU, MEMORY) or is_hugepage(name)


def is_pod_level_resources_set(resources: Resources | None) -> bool:
    """Return whether a pod-level block names any supported resource.

    An empty block does not (`IsPodLevelResourcesSet`, v1.32).
    """
    if resources is None:
        return False
    return any(map(is_supported_pod_level_resource, (*resources.requests, *resources.limits)))


def pod_requests(pod: Pod, features: Features) -> ResourceList:
    """Return the requests that the scheduler reserves, including overhead (`PodRequests`).

    A pod-level request replaces the containers' sum of that resource.
    """
    totals = dict(aggregate_container_requests(pod))
    totals |= _get_pod_level_resources(pod, features, _get_requests)
    _add_resource_list(totals, pod.overhead or NO_RESOURCES)
    return ResourceList(totals)


def pod_limits(pod: Pod, features: Features) -> ResourceList:
    """Return the total of the declared limits (`PodLimits`).

    Overhead is added only to resources that have a limit.
    """
    totals = dict(aggregate_container_limits(pod))
    totals |= _get_pod_level_resources(pod, features, _get_limits)
    overhead = pod.overhead or NO_RESOURCES
    _add_resource_list(
        totals, {name: overhead[name] for name in overhead if totals.get(name, ZERO).nanos}
    )
    return ResourceList(totals)


def aggregate_container_requests(pod: Pod) -> ResourceList:
    """Return the containers' peak total requests (`AggregateContainerRequests`).

    Sidecars run together with the containers. A regular init container runs before them, together
    with the sidecars started so far. Pod-level resources and overhead are excluded.
    """
    return _aggregate_containers(pod, _get_requests)


def aggregate_container_limits(pod: Pod) -> ResourceList:
    """Return the containers' peak total limits (`AggregateContainerLimits`)."""
    return _aggregate_containers(pod, _get_limits)


def iter_init_phases(
    pod: Pod, get_list: Callable[[Resources], ResourceList]
) -> Iterator[tuple[Container, ResourceList]]:
    """Yield each init container with the total of its resources and all earlier sidecars'."""
    sidecars: _Totals = {}
    for container in pod.init_containers:
        if container.type is ContainerType.SIDECAR:
            _add_resource_list(sidecars, get_list(container.resources))
            yield container, ResourceList(sidecars)
        else:
            phase = dict(get_list(container.resources).items())
            _add_resource_list(phase, sidecars)
            yield container, ResourceList(phase)


def find_peak_containers(
    pod: Pod, name: str, get_list: Callable[[Resources], ResourceList]
) -> tuple[Container, ...]:
    """Return the containers that run together at the pod's peak demand for a resource.

    Their sum is that of `aggregate_container_requests`, or of the limits.
    """

    def get_nanos(resources: Mapping[str, Quantity]) -> int:
        return resources[name].nanos if name in resources else 0

    sidecars = [
        container for container in pod.init_containers if container.type is ContainerType.SIDECAR
    ]
    running = (*pod.containers, *sidecars)
    peak, peak_index = sum(get_nanos(get_list(container.resources)) for container in running), None
    for index, (_, phase) in enumerate(iter_init_phases(pod, get_list)):
        if get_nanos(phase) > peak:
            peak, peak_index = get_nanos(phase), index
    if peak_index is None:
        return running
    before = pod.init_containers[:peak_index]
    started = [container for container in before if container.type is ContainerType.SIDECAR]
    return (pod.init_containers[peak_index], *started)


def compute_eviction_requests(pod: Pod, features: Features) -> ResourceList:
    """Return the cpu, memory and ephemeral-storage requests used for eviction; 0 if unset.

    Overhead is only added to a request that is not zero. The features are the kubelet's.
    `pkg/api/v1/resource/helpers.go GetResourceRequestQuantity`; since v1.34 sidecars and the
    pod-level block count, and such a block hides the containers even where it has no value.
    """
    totals = (
        _sum_eviction_requests(pod, features)
        if features.since(34)
        else _sum_legacy_eviction_requests(pod)
    )
    overhead = pod.overhead or NO_RESOURCES
    result = {}
    for name in (CPU, MEMORY, EPHEMERAL_STORAGE):
        # Added to zero, as Kubernetes does, so that it prints in canonical form.
        request = ZERO + totals.get(name, ZERO)
        has_overhead = request.nanos and name in overhead
        result[name] = request + overhead[name] if has_overhead else request
    return ResourceList(result)


def _sum_eviction_requests(pod: Pod, features: Features) -> Mapping[str, Quantity]:
    if features.is_enabled("PodLevelResources") and is_pod_level_resources_set(pod.resources):
        return _get_pod_level_resources(pod, features, _get_requests)
    return aggregate_container_requests(pod)


def _sum_legacy_eviction_requests(pod: Pod) -> Mapping[str, Quantity]:
    # Until v1.33 each init container is compared alone, a sidecar as well.
    totals: _Totals = {}
    for container in pod.containers:
        _add_resource_list(totals, container.resources.requests)
    for container in pod.init_containers:
        _max_resource_list(totals, container.resources.requests)
    return totals


def _get_requests(resources: Resources) -> ResourceList:
    return resources.requests


def _get_limits(resources: Resources) -> ResourceList:
    return resources.limits


def _get_pod_level_resources(pod: Pod, features: Features, get_list: _ListGetter) -> _Totals:
    if pod.resources is None or not features.is_enabled("PodLevelResources"):
        return {}
    declared = get_list(pod.resources)
    return {name: declared[name] for name in declared if is_supported_pod_level_resource(name)}


def _aggregate_containers(pod: Pod, get_list: _ListGetter) -> ResourceList:
    totals: _Totals = {}
    for container in pod.containers:
        _add_resource_list(totals, get_list(container.resources))
    peak: _Totals = {}
    for container, phase in iter_init_phases(pod, get_list):
        _max_resource_list(peak, phase)
        if container.type is ContainerType.SIDECAR:
            _add_resource_list(totals, get_list(container.resources))
    _max_resource_list(totals, peak)
    return ResourceList(totals)


def _add_resource_list(totals: _Totals, resources: Mapping[str, Quantity]) -> None:
    for name, quantity in resources.items():
        totals[name] = totals[name] + quantity if name in totals else quantity


def _max_resource_list(totals: _Totals, resources: Mapping[str, Quantity]) -> None:
    for name, quantity in resources.items():
        if name not in totals or totals[name].nanos < quantity.nanos:
            totals[name] = quantity
