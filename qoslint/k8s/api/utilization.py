"""The requests by which a HorizontalPodAutoscaler divides usage to get a utilization.

Mirrors `pkg/controller/podautoscaler/replica_calculator.go` calculateRequests (v1.34; before that,
calculatePodRequests ignores pod-level resources).
"""

from __future__ import annotations

from typing import NamedTuple

from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import ContainerType, FieldPath, Pod
from qoslint.k8s.api.pod_resources import is_supported_pod_level_resource
from qoslint.k8s.api.qos import ResourceBlock


class UtilizationTarget(NamedTuple):
    """A metric that keeps usage at a percentage of the request, or at a fixed amount."""

    resource: str
    container: str = ""
    """The only container that counts, or "" for the whole pod."""
    path: FieldPath = ()
    """The field of the autoscaler that states the metric."""
    percent: int = 0
    """The target utilization; 0 if it is unknown or the target is an amount."""
    average_bytes: int = 0
    """The target of a memory metric that does not depend on requests, and otherwise 0."""

    def list_counted_blocks(self, pod: Pod, features: Features) -> list[ResourceBlock]:
        """Return the `resources` blocks whose requests count; none if `container` is unknown."""
        blocks = [
            ResourceBlock((*path, "resources"), container, container.resources)
            for path, container in pod.containers_with_paths()
            if container.type is not ContainerType.INIT and self.container in ("", container.name)
        ]
        own = pod.resources
        is_supported = features.since(34) and features.is_enabled("PodLevelResources")
        if self.container or own is None or not is_supported:
            return blocks
        if not any(map(is_supported_pod_level_resource, own.requests)):
            return blocks
        # `PodRequests` falls back to the containers' total, to which not all need to contribute.
        contributing = [
            ResourceBlock((*path, "resources"), container, container.resources)
            for path, container in pod.containers_with_paths()
            if self.resource in container.resources.requests
        ]
        if contributing and self.resource not in own.requests:
            return contributing
        return [ResourceBlock(("resources",), None, own)]

    def find_missing_requests(self, pod: Pod, features: Features) -> list[ResourceBlock]:
        """Return the blocks that keep the controller from computing the utilization.

        A request of zero is accepted, unless the total is zero (`GetResourceUtilizationRatio`).
        """
        blocks = self.list_counted_blocks(pod, features)
        missing = [block for block in blocks if self.resource not in block.resources.requests]
        if missing or any(block.resources.requests[self.resource].nanos for block in blocks):
            return missing
        return blocks
