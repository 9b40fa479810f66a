"""Assignments: the changes that policies make to a pod's resources, priority and runtime class."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple, TypeAlias

from qoslint.k8s.admission.limit_ranges import LIMIT_TYPE_CONTAINER, LimitRange
from qoslint.k8s.api.admission_outcome import AdmissionChange, AdmissionOutcome, AdmissionStage
from qoslint.k8s.api.pod import CPU, MEMORY, Container, ContainerType, FieldPath, Pod, ResourceList
from qoslint.k8s.api.quantity import (
    Quantity,
    QuantityFormat,
    new_quantity,
    parse_quantity,
    quantity_from_nanos,
)

POD_ATTRIBUTES = {
    "priorityClassName": "priority_class_name",
    "priority": "priority",
    "preemptionPolicy": "preemption_policy",
    "runtimeClassName": "runtime_class_name",
}
"""The attribute of `Pod` for each PodSpec field that can be assigned."""

_FLOORS = {CPU: parse_quantity("1m"), MEMORY: parse_quantity("1Mi")}


class PercentOfLimit(NamedTuple):
    """A percentage of a container's limit. 1Gi of memory counts as one CPU."""

    resource: str
    percent: int


class PodAssignment(NamedTuple):
    """A value for a field in `POD_ATTRIBUTES`. Without `overwrite`, it is only a default."""

    field: str
    value: str | int | None
    overwrite: bool = True


class ResourceAssignment(NamedTuple):
    """A value for `{container_list}[{container}].resources.{field}.{resource}`.

    `container` is a name or `*`. `resource` is `*` if the value is the whole list of requests or
    limits. Without `overwrite`, the value is only a default.
    """

    container_list: str
    container: str
    field: str
    resource: str
    value: Quantity | PercentOfLimit | ResourceList
    overwrite: bool = True

    def apply(self, container: Container, limit_ranges: Sequence[LimitRange] = ()) -> Container:
        """Return the container after the assignment."""
        in_list = (container.type is ContainerType.CONTAINER) == (
            self.container_list == "containers"
        )
        if not in_list or self.container not in ("*", container.name):
            return container
        resources, value = container.resources, self.value
        current = getattr(resources, self.field)
        if not self.overwrite and any(self.resource in ("*", name) for name in current):
            return container
        if isinstance(value, PercentOfLimit):
            if value.resource not in resources.limits:
                return container
            scaled = _scale_limit(resources.limits[value.resource], value, self.resource)
            value = _clamp(scaled, self.resource, limit_ranges)
        updated = (
            value if isinstance(value, ResourceList) else current.with_items({self.resource: value})
        )
        return container._replace(
            resources=resources._replace(requests=updated)
            if self.field == "requests"
            else resources._replace(limits=updated)
        )


Assignment: TypeAlias = PodAssignment | ResourceAssignment


def is_order_dependent(first: Assignment, second: Assignment) -> bool:
    """Return whether the result of two assignments may depend on their order."""
    if first.value == second.value:
        return False
    if isinstance(first, PodAssignment) or isinstance(second, PodAssignment):
        return first.field == second.field
    if any(isinstance(item.value, PercentOfLimit) for item in (first, second)):
        return True
    return all(a == b or "*" in (a, b) for a, b in zip(first[:4], second[:4], strict=True))


def apply_assignments(
    outcome: AdmissionOutcome,
    assignments: Sequence[Assignment],
    policy: str,
    limit_ranges: Sequence[LimitRange] = (),
) -> AdmissionOutcome:
    """Apply the assignments in order, and record the changes under the name `policy`."""
    pod = outcome.pod
    for item in assignments:
        if isinstance(item, ResourceAssignment):
            pod = pod._replace(
                containers=tuple(item.apply(c, limit_ranges) for c in pod.containers),
                init_containers=tuple(item.apply(c, limit_ranges) for c in pod.init_containers),
            )
        elif item.overwrite or getattr(pod, POD_ATTRIBUTES[item.field]) in (None, ""):
            pod = Pod(**{**pod._asdict(), POD_ATTRIBUTES[item.field]: item.value})
    if pod == outcome.pod:
        return outcome
    old, new = dict(_iter_values(outcome.pod)), dict(_iter_values(pod))
    changes = (
        AdmissionChange(
            AdmissionStage.POLICY, path, old.get(path), new.get(path, "unset"), injector=policy
        )
        for path in new | old
        if old.get(path) != new.get(path)
    )
    return outcome.with_changes(pod, changes)


def _iter_values(pod: Pod) -> Iterator[tuple[FieldPath, str]]:
    for path, container in pod.containers_with_paths():
        for field in ("requests", "limits"):
            for name, quantity in getattr(container.resources, field).items():
                yield (*path, "resources", field, name), str(quantity)
    for field, attribute in POD_ATTRIBUTES.items():
        if (value := getattr(pod, attribute)) not in (None, ""):
            yield (field,), str(value)


def _scale_limit(limit: Quantity, share: PercentOfLimit, resource: str) -> Quantity:
    """Round down as `pkg/clusterresourceoverride/mutator.go` of OpenShift's webhook does."""
    if resource == MEMORY:
        unit = 2**20 if limit.format is QuantityFormat.BINARY_SI else 10**6
        return new_quantity(limit.value() * share.percent // 100 // unit * unit, limit.format)
    per_cpu = 2**30 if share.resource == MEMORY else 1
    millicores = limit.milli_value() * share.percent // (100 * per_cpu)
    return quantity_from_nanos(millicores * 10**6, QuantityFormat.DECIMAL_SI)


def _clamp(value: Quantity, resource: str, limit_ranges: Sequence[LimitRange]) -> Quantity:
    def get_nanos(quantity: Quantity) -> int:
        return quantity.nanos

    items = [i for entry in limit_ranges for i in entry.limits if i.type == LIMIT_TYPE_CONTAINER]
    minimums = [item.min[resource] for item in items if resource in item.min]
    maximums = [item.max[resource] for item in items if resource in item.max]
    value = max(value, min(minimums or [_FLOORS[resource]], key=get_nanos), key=get_nanos)
    return min(value, max(maximums or [value], key=get_nanos), key=get_nanos)
