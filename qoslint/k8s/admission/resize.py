"""In-place pod resize through the `resize` subresource.

`pkg/apis/core/validation/validation.go ValidatePodResize`, `pkg/registry/core/pod/strategy.go`
and `pkg/kubelet/kuberuntime/kuberuntime_manager.go`; KEP-1287.
"""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.k8s.api.features import Features, KubernetesVersion
from qoslint.k8s.api.pod import CPU, MEMORY, Container, ContainerType, Pod, Resources
from qoslint.k8s.api.qos import compute_pod_qos
from qoslint.k8s.api.validation.pod import RESTART_CONTAINER

_RESIZABLE = (CPU, MEMORY)
_MEMORY_DECREASE_SINCE = KubernetesVersion(1, 34)


def validate_pod_resize(old: Pod, new: Pod, features: Features) -> Iterator[str]:
    """Yield the reasons why the API server would reject resizing `old` to `new`.

    `pkg/apis/core/validation/validation.go ValidatePodResize`, since v1.32.
    """
    if not features.is_enabled("InPlacePodVerticalScaling"):
        yield f"Kubernetes {features.version} cannot resize pods without InPlacePodVerticalScaling"
        return
    if old.static or old.mirror:
        yield "static pods cannot be resized"
        return
    if old.os == "windows":
        yield "windows pods cannot be resized"
        return
    pod_level = old.resources or Resources(), new.resources or Resources()
    if any(block.requests or block.limits for block in pod_level) and not features.is_enabled(
        "InPlacePodLevelResourcesVerticalScaling"
    ):
        yield "pods with pod-level resources cannot be resized"
        return
    if compute_pod_qos(old, features) is not compute_pod_qos(new, features):
        yield "Pod QOS Class may not change as a result of resizing"
    if _strip_pod_resources(old) != _strip_pod_resources(new):
        yield "only cpu and memory resources are mutable"
        return
    yield from dict.fromkeys(_validate_container_resize(old, new, features))
    yield from _validate_resource_resize(*pod_level)


def _validate_container_resize(old: Pod, new: Pod, features: Features) -> Iterator[str]:
    containers = zip(old.containers_with_paths(), new.containers_with_paths(), strict=True)
    for (_, before), (_, after) in containers:
        if not _find_resized_resources(before.resources, after.resources):
            continue
        if before.type is ContainerType.INIT and not features.is_enabled(
            "InPlacePodVerticalScalingInitContainers"
        ):
            yield f"Kubernetes {features.version} does not resize init containers"
        yield from _validate_resource_resize(before.resources, after.resources)
        restarts = _get_resize_policy(before, MEMORY) == RESTART_CONTAINER
        forbids_decrease = features.version < _MEMORY_DECREASE_SINCE and not restarts
        if forbids_decrease and _is_memory_limit_lowered(before, after):
            yield "memory limits cannot be decreased unless resizePolicy is RestartContainer"
        if forbids_decrease and MEMORY in after.resources.limits.keys() - before.resources.limits:
            yield "memory limits cannot be added unless resizePolicy is RestartContainer"


def _validate_resource_resize(old: Resources, new: Resources) -> Iterator[str]:
    for name, before, after in (
        ("requests", old.requests, new.requests),
        ("limits", old.limits, new.limits),
    ):
        if not before.keys() <= after.keys():
            yield f"resource {name} cannot be removed"
    if not _find_resized_resources(old, new).issubset(_RESIZABLE):
        yield "only cpu and memory resources are mutable"


def find_restarted_containers(old: Pod, new: Pod) -> Iterator[Container]:
    """Yield the containers whose resizePolicy requires a restart for this resize.

    `pkg/kubelet/kuberuntime/kuberuntime_manager.go computePodResizeAction`, since v1.27.
    """
    containers = zip(old.containers_with_paths(), new.containers_with_paths(), strict=True)
    for (_, before), (_, after) in containers:
        if any(
            _get_resize_policy(before, name) == RESTART_CONTAINER
            for name in _find_resized_resources(before.resources, after.resources)
        ):
            yield after


def find_lowered_memory_limits(old: Pod, new: Pod) -> Iterator[Container]:
    """Yield containers whose memory limit decreases, which needs usage below the new limit.

    `pkg/kubelet/kuberuntime/kuberuntime_manager.go validateMemoryResizeAction`, since v1.34.
    """
    containers = zip(old.containers_with_paths(), new.containers_with_paths(), strict=True)
    for (_, before), (_, after) in containers:
        if _is_memory_limit_lowered(before, after):
            yield after


def _strip_pod_resources(pod: Pod) -> Pod:
    return pod._replace(
        containers=tuple(map(_strip_container_resources, pod.containers)),
        init_containers=tuple(map(_strip_container_resources, pod.init_containers)),
        resources=None,
    )


def _strip_container_resources(container: Container) -> Container:
    return container._replace(resources=Resources(claims=container.resources.claims))


def _find_resized_resources(old: Resources, new: Resources) -> set[str]:
    return {name for (_, name), _ in old.to_nanos().items() ^ new.to_nanos().items()}


def _is_memory_limit_lowered(before: Container, after: Container) -> bool:
    old, new = before.resources.limits.get(MEMORY), after.resources.limits.get(MEMORY)
    return old is not None and new is not None and new.nanos < old.nanos


def _get_resize_policy(container: Container, resource: str) -> str:
    policies = (policy for policy in container.resize_policy if policy.resource_name == resource)
    return next((policy.restart_policy for policy in policies), "NotRequired")
