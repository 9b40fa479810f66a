"""The containers through which a pod can exceed its memory request.

One flag for the pod would say the same of these three, so the cause is named by container:

    container   request   limit   excess
    postgres    2Gi       2Gi     none
    exporter    128Mi     192Mi   64Mi
    backup      64Mi      -       unlimited
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import NamedTuple

from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import MEMORY, Container, ContainerType, Pod
from qoslint.k8s.api.qos import uses_pod_level_qos
from qoslint.k8s.api.quantity import ZERO, Quantity
from qoslint.k8s.kubelet.cgroups import get_container_limit


class MemoryBounds(NamedTuple):
    """The memory request and limit of a running container. A missing amount is zero."""

    container: Container | None
    """None for the pod-level resources."""
    request: Quantity
    limit: Quantity

    @property
    def name(self) -> str | None:
        """The name of the container; None for the pod-level resources."""
        return self.container.name if self.container else None

    @property
    def excess(self) -> float:
        """The limit minus the request in billionths of a byte; infinite without a limit."""
        return (self.limit.nanos or math.inf) - self.request.nanos

    @property
    def can_exceed_request(self) -> bool:
        """Whether the limit is missing or above the request."""
        return not 0 < self.limit.nanos <= self.request.nanos


def iter_memory_bounds(pod: Pod, features: Features) -> Iterator[MemoryBounds]:
    """Yield the bounds of any pod-level resources, and then of each sidecar and container."""
    if pod.resources is not None and uses_pod_level_qos(pod.resources, features):
        requests, limits = pod.resources.requests, pod.resources.limits
        yield MemoryBounds(None, requests.get(MEMORY, ZERO), limits.get(MEMORY, ZERO))
    for _, container in pod.containers_with_paths():
        if container.type is not ContainerType.INIT:
            request = container.resources.requests.get(MEMORY, ZERO)
            limit = get_container_limit(pod, container, MEMORY, features)
            yield MemoryBounds(container, request, limit)


def list_exposing_bounds(pod: Pod, features: Features) -> list[MemoryBounds]:
    """Return the bounds that let an exposed pod exceed its request, the largest excess first.

    A pod-level limit caps all containers together, so then only the pod-level resources count.
    """
    bounds = list(iter_memory_bounds(pod, features))
    pod_level = [item for item in bounds if item.container is None and item.limit.nanos]
    containers = [item for item in bounds if item.container is not None]
    exposing = [item for item in pod_level or containers if item.can_exceed_request]
    # Of those without a limit, the largest request goes first.
    return sorted(exposing, key=lambda i: (-i.excess, 0 if i.limit.nanos else -i.request.nanos))
