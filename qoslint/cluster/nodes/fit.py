"""Whether the requests of pods fit within a node's allocatable resources.

Mirrors `pkg/scheduler/framework/plugins/noderesources/fit.go fitsRequest`. All amounts are in
billionths of the resource's unit.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from types import MappingProxyType
from typing import NamedTuple, TypeAlias

from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import EPHEMERAL_STORAGE, MEMORY, Pod, ResourceList, is_hugepage
from qoslint.k8s.api.pod_resources import pod_requests
from qoslint.k8s.api.quantity import NANOS_PER_UNIT, QuantityFormat, quantity_from_nanos
from qoslint.k8s.kubelet.allocatable import PODS

Requests: TypeAlias = Mapping[str, int]
"""Amounts by resource name, including `pods`."""


class RequestExcess(NamedTuple):
    """A resource whose total requests exceed allocatable."""

    resource: str
    requested: int
    allocatable: int

    @property
    def requested_text(self) -> str:
        """The total requests as a canonical quantity."""
        return format_resource_nanos(self.requested, self.resource)

    @property
    def allocatable_text(self) -> str:
        """The allocatable amount as a canonical quantity."""
        return format_resource_nanos(self.allocatable, self.resource)


def format_resource_nanos(nanos: int, resource: str) -> str:
    """Format billionths of `resource` as a canonical quantity."""
    in_bytes = resource in (MEMORY, EPHEMERAL_STORAGE) or is_hugepage(resource)
    return quantity_from_nanos(
        nanos, QuantityFormat.BINARY_SI if in_bytes else QuantityFormat.DECIMAL_SI
    ).canonical()


def compute_requests(pod: Pod, features: Features) -> Requests:
    """Return the requests that the scheduler checks, given the control plane's `features`."""
    requests = {name: quantity.nanos for name, quantity in pod_requests(pod, features).items()}
    return {**requests, PODS: NANOS_PER_UNIT}


def sum_requests(requests: Iterable[Requests]) -> Counter[str]:
    """Add up the requests of several pods."""
    total: Counter[str] = Counter()
    for amounts in requests:
        total.update(amounts)
    return total


def find_excesses(
    requests: Requests, allocatable: ResourceList, used: Requests = MappingProxyType({})
) -> Iterator[RequestExcess]:
    """Yield the requested resources that do not fit on top of `used`.

    A resource that `allocatable` omits is unknown and never exceeded.
    """
    for name, available in allocatable.items():
        if requests.get(name) and (total := requests[name] + used.get(name, 0)) > available.nanos:
            yield RequestExcess(name, total, available.nanos)


def select_fitting(requests: Iterable[Requests], allocatable: ResourceList) -> Iterator[int]:
    """Schedule pods in order on one empty node, and yield the indexes of those that fit."""
    used: Counter[str] = Counter()
    for index, amounts in enumerate(requests):
        if not any(find_excesses(amounts, allocatable, used)):
            used.update(amounts)
            yield index
