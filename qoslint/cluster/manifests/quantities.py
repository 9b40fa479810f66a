"""Resource quantities and JVM memory sizes as they are written in manifests."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import NamedTuple

from qoslint.cluster.manifests.kinds import ANY_KEY, WorkloadKind, match_path_pattern
from qoslint.cluster.manifests.objects import RESOURCE_LISTS, KubeObject, iter_authored_containers
from qoslint.cluster.manifests.workloads import Workload
from qoslint.core.fields import Fields, as_list, as_mapping
from qoslint.core.span import FieldPath, format_field_path, get_at_path
from qoslint.k8s.api.pod import CPU, EPHEMERAL_STORAGE, MEMORY, is_hugepage
from qoslint.k8s.api.quantity import Quantity, QuantityError, quantity_from_json

# The Spark and Flink configuration keys whose values are sizes.
_JVM_SIZE_KEY = re.compile(
    r"spark\.(?:driver|executor)\.memory(?:Overhead)?|spark\.executor\.pyspark\.memory"
    r"|spark\.memory\.offHeap\.size"
    r"|(?:jobmanager|taskmanager)\.memory\.[a-z.-]+\.(?:size|min|max)"
)

BINARY_QUANTITY = re.compile(r"\s*([0-9.]+)\s*([KMGTP])i[Bb]?\s*", re.IGNORECASE)
"""Matches a size with a Kubernetes suffix, which a JVM rejects (QOS707)."""


class JvmSize(NamedTuple):
    """A Spark or Flink memory size as written, and its path in the object.

    It is an integer with b, k, kb, m, mb, g, gb, t or tb, all powers of 1024. See Spark's
    `common/utils/src/main/java/org/apache/spark/network/util/JavaUtils.java byteStringAs` and
    `flink-core-api .../configuration/MemorySize.java parse`.
    """

    path: FieldPath
    text: str

    @property
    def field(self) -> str:
        """The display name of the field."""
        return format_field_path(self.path)


def find_jvm_sizes(obj: KubeObject, kind: WorkloadKind) -> Iterator[JvmSize]:
    """Yield the JVM memory sizes at the paths that the object's kind defines."""
    for pattern in kind.jvm_sizes:
        for path, value in match_path_pattern(obj.data, pattern):
            is_size = pattern[-1] != ANY_KEY or _JVM_SIZE_KEY.fullmatch(str(path[-1]))
            if is_size and isinstance(value, str):
                yield JvmSize(path, value)


_LIMIT_RANGE_FIELDS = ("max", "min", "default", "defaultRequest", "maxLimitRequestRatio")


@dataclass(frozen=True, slots=True)
class AuthoredQuantity:
    """An entry of a resource list: its path in the object, resource name and raw value."""

    path: FieldPath
    resource: str
    value: object
    is_claim_size: bool = False

    @property
    def quantity(self) -> Quantity | None:
        """The parsed value, or None if Kubernetes rejects it (QOS702)."""
        try:
            return quantity_from_json(self.value)
        except QuantityError:
            return None

    @property
    def field(self) -> str:
        """The display name of the field, such as `limits.memory`."""
        return format_field_path(self.path[-2:])

    @property
    def is_hugepage(self) -> bool:
        """Whether it is a request or limit of huge pages."""
        return is_hugepage(self.resource)

    @property
    def is_bytes(self) -> bool:
        """Whether it is an amount of memory, disk or huge pages."""
        resource = self._base_resource
        is_memory = resource == MEMORY or is_hugepage(resource)
        return is_memory or resource == EPHEMERAL_STORAGE or self.is_claim_size

    @property
    def is_cpu(self) -> bool:
        """Whether it is an amount of CPU."""
        return self._base_resource == CPU

    @property
    def _base_resource(self) -> str:
        """The resource name without a quota prefix. Empty for a ratio."""
        if self.path[-2] == "maxLimitRequestRatio":
            return ""
        return self.resource.removeprefix("requests.").removeprefix("limits.")


def find_authored_quantities(
    obj: KubeObject, workloads: Iterable[Workload]
) -> Iterator[AuthoredQuantity]:
    """Yield the resource list entries of a workload, LimitRange, quota or RuntimeClass."""
    for path, resources in _iter_resource_lists(obj, workloads):
        for resource, value in as_mapping(resources).items():
            yield AuthoredQuantity((*path, resource), resource, value)


def _iter_resource_lists(
    obj: KubeObject, workloads: Iterable[Workload]
) -> Iterator[tuple[FieldPath, object]]:
    for workload in workloads:
        if workload.built is None:
            yield from _iter_pod_resource_lists(workload.pod_spec, workload.spec_path)
    match obj.group, obj.kind:
        case "", "LimitRange":
            path: FieldPath = ("spec", "limits")
            for index, item in enumerate(as_list(get_at_path(obj.data, path))):
                yield from _iter_present_fields(item, (*path, index), _LIMIT_RANGE_FIELDS)
        case "", "ResourceQuota":
            yield from _iter_present_fields(obj.data.get("spec"), ("spec",), ("hard",))
        case "node.k8s.io", "RuntimeClass":
            yield from _iter_present_fields(obj.data.get("overhead"), ("overhead",), ("podFixed",))


def _iter_pod_resource_lists(spec: Fields, path: FieldPath) -> Iterator[tuple[FieldPath, object]]:
    yield from _iter_present_fields(spec, path, ("overhead",))
    yield from _iter_present_fields(spec.get("resources"), (*path, "resources"), RESOURCE_LISTS)
    for container_path, container in iter_authored_containers(spec):
        resources_path = (*path, *container_path, "resources")
        yield from _iter_present_fields(container.get("resources"), resources_path, RESOURCE_LISTS)


def _iter_present_fields(
    parent: object, path: FieldPath, keys: Iterable[str]
) -> Iterator[tuple[FieldPath, object]]:
    if isinstance(parent, dict):
        for key in keys:
            if key in parent:
                yield (*path, key), parent[key]


def find_block_quantities(data: Fields, blocks: Iterable[FieldPath]) -> Iterator[AuthoredQuantity]:
    """Yield the requests and limits of `resources` blocks outside a PodSpec.

    Values that do not start like a number are omitted, because an operator may interpret them.
    """
    for block in blocks:
        for path, entries in _iter_present_fields(get_at_path(data, block), block, RESOURCE_LISTS):
            for resource, value in as_mapping(entries).items():
                if is_numeric(value):
                    yield AuthoredQuantity((*path, resource), resource, value)


def pair_requests_and_limits(
    quantities: Iterable[AuthoredQuantity],
) -> Iterator[tuple[AuthoredQuantity, AuthoredQuantity]]:
    """Yield each request with the limit of the same resource in the same block."""
    by_path = {entry.path: entry for entry in quantities}
    for (*block, section, resource), limit in by_path.items():
        if section == "limits" and (request := by_path.get((*block, "requests", resource))):
            yield request, limit


def find_requests_above_limits(
    quantities: Iterable[AuthoredQuantity],
) -> Iterator[tuple[AuthoredQuantity, AuthoredQuantity]]:
    """Yield each request that exceeds the limit in the same block, with that limit."""
    for request, limit in pair_requests_and_limits(quantities):
        low, high = request.quantity, limit.quantity
        if low is not None and high is not None and low.nanos > high.nanos:
            yield request, limit


def is_numeric(value: object) -> bool:
    """Return whether a value starts like a number."""
    return isinstance(value, str | int | float) and str(value).lstrip(".")[:1].isdigit()
