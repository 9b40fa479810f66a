"""API defaulting of pods, including pod-level resources.

Mirrors `pkg/apis/core/v1/defaults.go` (SetDefaults_Pod, SetDefaults_PodSpec,
SetDefaults_ResourceList, defaultHugePagePodLimits, defaultPodRequests) and `pkg/api/pod/util.go`
(dropDisabledFields, and the pod-level defaults of v1.37).
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import partial

from qoslint.k8s.api.admission_outcome import AdmissionChange, AdmissionStage
from qoslint.k8s.api.decoding import round_trip_resources
from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import (
    CPU,
    MEMORY,
    Container,
    ContainerType,
    FieldPath,
    Pod,
    ResourceList,
    Resources,
    is_hugepage,
)
from qoslint.k8s.api.pod_resources import (
    aggregate_container_limits,
    aggregate_container_requests,
    is_pod_level_resources_set,
    is_supported_pod_level_resource,
)
from qoslint.k8s.api.quantity import Quantity


def default_pod_level_resources(pod: Pod, features: Features) -> Pod:
    """Default pod-level resources before admission (v1.32 to v1.36).

    Hugepage limits come first. Requests are defaulted only if there is then a pod-level limit: to
    the containers' requests, or else to that limit.
    """
    resources = pod.resources
    if resources is None or not (resources.requests or resources.limits):
        return pod
    if features.since(33):
        resources = _default_hugepage_limits(pod, resources, features)
    if resources.limits:
        resources = _default_pod_requests(pod, resources)
    return pod if resources is pod.resources else pod._replace(resources=resources)


def default_pod_level_resources_late(pod: Pod, features: Features) -> Pod:
    """Default pod-level resources after the mutating admission plugins.

    If all containers limit a requested resource, the pod's limit becomes their sum, or the pod's
    request if that is larger (`pkg/api/pod/util.go DefaultPodLevelResources`, since v1.37).
    """
    if pod.resources is None or not is_pod_level_resources_set(pod.resources):
        return pod
    resources = _default_hugepage_limits(pod, pod.resources, features)
    resources = _default_pod_requests(pod, resources)
    limits = _sum_common_limits(pod, resources)
    for name, request in resources.requests.items():
        if name in limits and request.nanos > limits[name].nanos:
            limits[name] = request
    resources = resources._replace(limits=ResourceList(limits).with_items(resources.limits))
    return pod._replace(resources=resources)


def _default_hugepage_limits(pod: Pod, resources: Resources, features: Features) -> Resources:
    """Default hugepage limits to the containers' total (`defaultHugePagePodLimits`).

    Since v1.34, page sizes with a pod-level request are skipped.
    """
    declared = set(resources.limits)
    if features.since(34):
        declared.update(resources.requests)
    defaults = {
        name: limit
        for name, limit in aggregate_container_limits(pod).items()
        if is_hugepage(name) and name not in declared
    }
    return (
        resources._replace(limits=resources.limits.with_items(defaults)) if defaults else resources
    )


def _default_pod_requests(pod: Pod, resources: Resources) -> Resources:
    """Default requests to the containers' cpu and memory total, else to the pod's limits."""
    defaults: dict[str, Quantity] = {
        name: limit
        for name, limit in resources.limits.items()
        if is_supported_pod_level_resource(name)
    }
    requested: Mapping[str, Quantity] = aggregate_container_requests(pod)
    defaults |= {name: requested[name] for name in (CPU, MEMORY) if name in requested}
    return resources._replace(requests=ResourceList(defaults).with_items(resources.requests))


def _sum_common_limits(pod: Pod, resources: Resources) -> dict[str, Quantity]:
    """Sum the limits that every container has, for resources that the pod only requests."""
    totals = aggregate_container_limits(pod)
    common = {}
    for name in filter(is_supported_pod_level_resource, resources.requests):
        if name in resources.limits or name not in totals:
            continue
        if all(name in container.resources.limits for _, container in pod.containers_with_paths()):
            common[name] = totals[name]
    return common


_DEFAULT_GRACE_PERIOD_SECONDS = 30


def drop_disabled_fields(pod: Pod, features: Features) -> Pod:
    """Drop fields whose feature gate is disabled, as the API server silently does."""
    result = map_containers(pod, partial(_drop_disabled_container_fields, features))
    if result.resources is not None and not features.is_enabled("PodLevelResources"):
        return result._replace(resources=None)
    return result


def map_containers(pod: Pod, transform: Callable[[Container], Container]) -> Pod:
    """Transform each container and init container; return `pod` itself if nothing changes."""
    init_containers = tuple(map(transform, pod.init_containers))
    containers = tuple(map(transform, pod.containers))
    if containers == pod.containers and init_containers == pod.init_containers:
        return pod
    return pod._replace(init_containers=init_containers, containers=containers)


def _drop_disabled_container_fields(features: Features, container: Container) -> Container:
    if not container.resize_policy and container.restart_policy is None:
        return container
    result = container
    if result.resize_policy and not features.is_enabled("InPlacePodVerticalScaling"):
        result = result._replace(resize_policy=())
    if result.type is not ContainerType.CONTAINER and not features.is_enabled("SidecarContainers"):
        result = result._replace(type=ContainerType.INIT, restart_policy=None)
    # Since v1.34 all containers have this field, behind its own gate. Earlier versions reject a
    # disallowed value instead of dropping it.
    has_gated_policy = (
        result.restart_policy is not None and result.type is not ContainerType.SIDECAR
    )
    if has_gated_policy and features.since(34) and not features.is_enabled("ContainerRestartRules"):
        result = result._replace(restart_policy=None)
    return result


def set_defaults_pod(pod: Pod, features: Features) -> tuple[Pod, tuple[AdmissionChange, ...]]:
    """Return the defaulted pod and the changes to its resources (`SetDefaults_Pod`).

    Missing requests default to limits, pod-level values are derived from the containers, and then
    all quantities are rounded up to thousandths.
    """
    with_grace_period = _set_grace_period(pod)
    defaulted = map_containers(with_grace_period, _default_requests_to_limits)
    if features.is_enabled("PodLevelResources") and not features.is_enabled(
        "PodLevelResourcesFixDefaulting"
    ):
        defaulted = default_pod_level_resources(defaulted, features)
    rounded = _map_resource_lists(defaulted, ResourceList.round_up_milli)
    return rounded, tuple(diff_defaulted_resources(with_grace_period, rounded))


def set_template_defaults(pod: Pod, features: Features) -> Pod:
    """Default a pod template: round its quantities, but do not copy limits to requests."""
    return _map_resource_lists(drop_disabled_fields(pod, features), ResourceList.round_up_milli)


def _set_grace_period(pod: Pod) -> Pod:
    seconds = pod.termination_grace_period_seconds
    if seconds is None:
        return pod._replace(termination_grace_period_seconds=_DEFAULT_GRACE_PERIOD_SECONDS)
    # A negative period is accepted and counts as one second (kubernetes/kubernetes#103476).
    return pod._replace(termination_grace_period_seconds=1) if seconds < 0 else pod


def round_trip_pod(pod: Pod) -> Pod:
    """Return the pod as read back from storage, where quantities are serialized as text."""
    return _map_resource_lists(pod, round_trip_resources)


def _default_requests_to_limits(container: Container) -> Container:
    resources = container.resources
    if resources.limits.keys() <= resources.requests.keys():
        return container
    requests = resources.limits.with_items(resources.requests)
    filled = Resources(requests, resources.limits, resources.claims)
    return container._replace(resources=filled)


def _map_resource_lists(pod: Pod, transform: Callable[[ResourceList], ResourceList]) -> Pod:

    def map_resources(resources: Resources) -> Resources:
        requests, limits = transform(resources.requests), transform(resources.limits)
        if requests is resources.requests and limits is resources.limits:
            return resources
        return Resources(requests, limits, resources.claims)

    def map_container(container: Container) -> Container:
        changed = map_resources(container.resources)
        return (
            container if changed is container.resources else container._replace(resources=changed)
        )

    changed = map_containers(pod, map_container)
    resources = None if pod.resources is None else map_resources(pod.resources)
    overhead = None if pod.overhead is None else transform(pod.overhead)
    if resources is pod.resources and overhead is pod.overhead:
        return changed
    return changed._replace(resources=resources, overhead=overhead)


def diff_defaulted_resources(before: Pod, after: Pod) -> Iterator[AdmissionChange]:
    """Yield a change for each quantity set by defaulting: containers, pod level, overhead."""
    if before is after:
        return
    pairs = zip(before.containers_with_paths(), after.containers_with_paths(), strict=True)
    for (path, old), (_, new) in pairs:
        if old is not new:
            yield from _diff_resources(old.resources, new.resources, (*path, "resources"))
    if before.resources is not None and after.resources is not None:
        yield from _diff_resources(before.resources, after.resources, ("resources",))
    if before.overhead is not None and after.overhead is not None:
        yield from _diff_resource_lists(before.overhead, after.overhead, ("overhead",))


def _diff_resources(old: Resources, new: Resources, path: FieldPath) -> Iterator[AdmissionChange]:
    yield from _diff_resource_lists(old.requests, new.requests, (*path, "requests"))
    yield from _diff_resource_lists(old.limits, new.limits, (*path, "limits"))


def _diff_resource_lists(
    old: ResourceList, new: ResourceList, path: FieldPath
) -> Iterator[AdmissionChange]:
    if old is new:
        return
    for name, quantity in new.items():
        before = old.get(name)
        if before is not quantity and before != quantity:
            text = None if before is None else str(before)
            yield AdmissionChange(AdmissionStage.DEFAULTS, (*path, name), text, str(quantity))
