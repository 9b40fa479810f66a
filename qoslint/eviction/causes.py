"""Why the kubelet chose a pod, as far as its eviction message and its manifest show.

The kubelet ranks by the usage and request of the whole pod, but its message lists the containers
that exceed their own requests. The two can disagree in both directions:

    Message              Manifest                         Pod
    app 70Mi of 40Mi     only app                         over its request
    app 70Mi of 40Mi     40Mi of overhead                 within its request of 80Mi
    app 70Mi of 40Mi     a sidecar that requests 60Mi     over only if the sidecar used over 30Mi
    no container         an emptyDir                      may be over, as volumes are not listed
    no container         app has no memory request        not running, or app would be listed
"""

from __future__ import annotations

from enum import StrEnum

from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import Container, ContainerType, Pod, Volume
from qoslint.k8s.api.pod_resources import compute_eviction_requests
from qoslint.k8s.api.quantity import ZERO
from qoslint.k8s.eviction.messages import NodeLowMessage
from qoslint.k8s.kubelet.thresholds import StarvedResource


class EvictionCause(StrEnum):
    """A reason why a pod ranked first."""

    OVER_REQUEST = "overRequest"
    WITHIN_REQUEST = "withinRequest"
    """No evictable pod was over its request, and this one had the lowest priority."""
    NO_STATS = "noStats"
    """No container was running."""
    VOLUMES = "volumes"
    """Its emptyDir volumes took it over its request."""
    UNLISTED_CONTAINERS = "unlistedContainers"
    """Containers that were within their own requests took it over its request."""
    PRIORITY = "priority"
    """Inodes and process IDs cannot be requested, so priority and then usage decide."""


_REQUESTABLE = (StarvedResource.MEMORY, StarvedResource.EPHEMERAL_STORAGE)


def infer_causes(message: NodeLowMessage) -> list[EvictionCause]:
    """Return the causes that the message alone allows, the most likely first."""
    if message.resource not in _REQUESTABLE:
        return [EvictionCause.PRIORITY]
    for usage in message.usages:
        if usage.is_pod_level:
            is_over = usage.usage.nanos > usage.request.nanos
            return [EvictionCause.OVER_REQUEST if is_over else EvictionCause.WITHIN_REQUEST]
    if message.usages:
        return [EvictionCause.OVER_REQUEST, EvictionCause.WITHIN_REQUEST]
    if message.truncated:
        return []
    causes = [EvictionCause.NO_STATS, EvictionCause.WITHIN_REQUEST]
    is_disk = message.resource is StarvedResource.EPHEMERAL_STORAGE
    return [EvictionCause.VOLUMES, *causes] if is_disk else causes


def infer_causes_for_pod(
    message: NodeLowMessage, pod: Pod, features: Features
) -> list[EvictionCause]:
    """Return the causes that the message and the pod's manifest allow, the most likely first."""
    possible = infer_causes(message)
    if len(possible) <= 1 or not _has_reported_requests(pod, message):
        return possible
    request = compute_eviction_requests(pod, features)[message.resource].nanos
    unused = request - sum(usage.usage.nanos for usage in message.usages)
    if unused < 0:
        return [EvictionCause.OVER_REQUEST]
    if message.truncated:
        return possible

    listed = {usage.name for usage in message.usages}
    unlisted_requests = [
        _get_request(container, message)
        for container in _list_running_containers(pod)
        if container.name not in listed
    ]
    if not listed and message.resource is StarvedResource.MEMORY and 0 in unlisted_requests:
        return [EvictionCause.NO_STATS]

    causes = []
    if list_empty_dirs(pod, message.resource):
        causes.append(EvictionCause.VOLUMES)
    if not listed:
        causes.append(EvictionCause.NO_STATS)
    if request:
        causes.append(EvictionCause.WITHIN_REQUEST)
    # An unlisted container used at most its request.
    if sum(unlisted_requests) > unused:
        causes.append(EvictionCause.UNLISTED_CONTAINERS)
    return causes


def list_empty_dirs(pod: Pod, resource: StarvedResource) -> list[Volume]:
    """Return the emptyDir volumes that count toward the pod's usage of memory or disk space."""
    medium = "Memory" if resource is StarvedResource.MEMORY else ""
    return [
        volume
        for volume in pod.volumes
        if volume.source in ("", "emptyDir") and volume.medium == medium
    ]


def _has_reported_requests(pod: Pod, message: NodeLowMessage) -> bool:
    """Return whether the manifest can be the one that the pod was created from."""
    containers = {container.name: container for _, container in pod.containers_with_paths()}
    for usage in message.usages:
        container = containers.get(usage.name)
        if container is None or _get_request(container, message) != usage.request.nanos:
            return False
    return True


def _list_running_containers(pod: Pod) -> list[Container]:
    return [item for _, item in pod.containers_with_paths() if item.type is not ContainerType.INIT]


def _get_request(container: Container, message: NodeLowMessage) -> int:
    return container.resources.requests.get(message.resource, ZERO).nanos
