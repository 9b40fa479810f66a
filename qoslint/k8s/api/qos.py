"""The QoS class of a pod, and the reasons why it is not Guaranteed.

Mirrors `pkg/apis/core/v1/helper/qos/qos.go` ComputePodQOS.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from enum import StrEnum
from typing import NamedTuple

from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import CPU, MEMORY, Container, FieldPath, Pod, ResourceList, Resources
from qoslint.k8s.api.pod_resources import is_pod_level_resources_set
from qoslint.k8s.api.quantity import Quantity

_QOS_RESOURCES = (CPU, MEMORY)


class QOSClass(StrEnum):
    """A pod's Quality of Service class."""

    GUARANTEED = "Guaranteed"
    BURSTABLE = "Burstable"
    BEST_EFFORT = "BestEffort"

    @property
    def strength(self) -> int:
        """The protection level, from 1 for BestEffort to 3 for Guaranteed."""
        return len(QOSClass) - list(QOSClass).index(self)


def compute_pod_qos(pod: Pod, features: Features) -> QOSClass:
    """Return the QoS class of a defaulted pod (`qos.go ComputePodQOS`; GetPodQOS before v1.29).

    Only cpu and memory count, in containers, init containers and sidecars. Pod-level resources, if
    enabled, replace those of the containers; up to v1.36 even an empty block does.

    v1.37 compares request and limit block by block instead of summing both. The two forms agree for
    valid pods, where no request exceeds its limit, so only one is implemented.
    """
    blocks = _get_qos_resources(pod, features)
    requests = _sum_positive_quantities(block.requests for block in blocks)
    limits = _sum_positive_quantities(block.limits for block in blocks)
    if not requests and not limits:
        return QOSClass.BEST_EFFORT
    guaranteed = requests == limits and all(
        _has_cpu_and_memory_limits(block.limits) for block in blocks
    )
    return QOSClass.GUARANTEED if guaranteed else QOSClass.BURSTABLE


def _get_qos_resources(pod: Pod, features: Features) -> tuple[Resources, ...]:
    if pod.resources is not None and uses_pod_level_qos(pod.resources, features):
        return (pod.resources,)
    return tuple([container.resources for container in (*pod.init_containers, *pod.containers)])


def uses_pod_level_qos(resources: Resources, features: Features) -> bool:
    """Return whether pod-level resources determine the QoS class instead of the containers.

    Up to v1.36 an empty block is enough; v1.37 requires a resource in it
    (PodLevelResourcesFixKubeletQOSClass).
    """
    if not features.is_enabled("PodLevelResources"):
        return False
    if features.is_enabled("PodLevelResourcesFixKubeletQOSClass"):
        return is_pod_level_resources_set(resources)
    return True


def _sum_positive_quantities(lists: Iterable[ResourceList]) -> dict[str, int]:
    sums: dict[str, int] = {}
    for resources in lists:
        for name, quantity in resources.items():
            if name in _QOS_RESOURCES and quantity.nanos > 0:
                sums[name] = sums.get(name, 0) + quantity.nanos
    return sums


def _has_cpu_and_memory_limits(limits: ResourceList) -> bool:
    return all(name in limits and limits[name].nanos > 0 for name in _QOS_RESOURCES)


class GuaranteedObstacle(NamedTuple):
    """One resource whose limit is missing or zero, or whose request differs from its limit.

    `path` leads to the `resources` concerned; `container` is None for the pod-level block.
    """

    path: FieldPath
    container: Container | None
    resource: str
    request: Quantity | None
    limit: Quantity | None


class ResourceBlock(NamedTuple):
    """A `resources` block that determines the QoS class; `container` is None at pod level."""

    path: FieldPath
    container: Container | None
    resources: Resources


def iter_qos_blocks(pod: Pod, features: Features) -> Iterator[ResourceBlock]:
    """Yield the pod-level block if it determines the QoS class, else each container's."""
    if pod.resources is not None and uses_pod_level_qos(pod.resources, features):
        yield ResourceBlock(("resources",), None, pod.resources)
        return
    for path, container in pod.containers_with_paths():
        yield ResourceBlock((*path, "resources"), container, container.resources)


def find_guaranteed_obstacles(pod: Pod, features: Features) -> Iterator[GuaranteedObstacle]:
    """Yield each resource that prevents a defaulted pod from being Guaranteed."""
    for path, container, block in iter_qos_blocks(pod, features):
        for resource in (CPU, MEMORY):
            request = block.requests.get(resource)
            limit = block.limits.get(resource)
            equal = limit is not None and request is not None and limit.nanos == request.nanos
            if not equal or limit is None or limit.nanos == 0:
                yield GuaranteedObstacle(path, container, resource, request, limit)
