"""Usage from the kubelet's `/stats/summary`, which the eviction manager also reads.

The format is `staging/src/k8s.io/kubelet/pkg/apis/stats/v1alpha1/types.go Summary`.
"""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.admission.pod_names import POD_KIND
from qoslint.config.file import ConfigFile, check_value_limit
from qoslint.core.fields import as_str
from qoslint.core.measurements import MeasuredUsage, UsageResource
from qoslint.core.span import FieldPath, get_at_path
from qoslint.k8s.gocompat.integers import MAX_INT64
from qoslint.usage.measurements import NodeSample

_WORKING_SET = ("memory", "workingSetBytes")
_FIELDS = {
    UsageResource.MEMORY: _WORKING_SET,
    UsageResource.CPU: ("cpu", "usageNanoCores"),
    UsageResource.EPHEMERAL_STORAGE: ("ephemeral-storage", "usedBytes"),
    UsageResource.INODES: ("ephemeral-storage", "inodesUsed"),
    UsageResource.PROCESSES: ("process_stats", "process_count"),
}


def parse_summary(file: ConfigFile) -> Iterator[MeasuredUsage | NodeSample]:
    """Yield the usage of each pod and container, then of the node.

    Raises:
        ConfigError: A name or an amount is invalid.
    """
    check_value_limit(file.name, file.data)
    node = as_str(get_at_path(file.data, ("node", "nodeName")))
    for pod in _list_paths(file, ("pods",)):
        namespace, name = (_get_name(file, (*pod, "podRef", key)) for key in ("namespace", "name"))
        for path in (pod, *_list_paths(file, (*pod, "containers"))):
            container = None if path == pod else _get_name(file, (*path, "name"))
            ref = file.field_ref(path)
            for resource, amount in _iter_amounts(file, path):
                yield MeasuredUsage(
                    namespace, POD_KIND, name, container, resource, amount, amount, ref, node=node
                )
    # Without its node, the file is an excerpt that may omit running pods.
    if node:
        yield _parse_node(file, node)


def _parse_node(file: ConfigFile, name: str) -> NodeSample:
    used = _get_amount(file, ("node", *_WORKING_SET))
    available = _get_amount(file, ("node", "memory", "availableBytes"))
    capacity = None if used is None or available is None else used + available
    return NodeSample(name, file.field_ref(("node",)), used, capacity, _sum_pod_memory(file))


def _sum_pod_memory(file: ConfigFile) -> int:
    """Return the working set of the kubepods cgroup, which also has pods without statistics."""
    total = 0
    for pod in _list_paths(file, ("pods",)):
        total += _get_amount(file, (*pod, *_WORKING_SET)) or 0
    for cgroup in _list_paths(file, ("node", "systemContainers")):
        if get_at_path(file.data, (*cgroup, "name")) == "pods":
            # Each cgroup is sampled at its own time, so the parent can lag behind its pods.
            return max(total, _get_amount(file, (*cgroup, *_WORKING_SET)) or 0)
    return total


def _iter_amounts(file: ConfigFile, path: FieldPath) -> Iterator[tuple[UsageResource, int]]:
    for resource, field in _FIELDS.items():
        value = _get_amount(file, (*path, *field))
        if value is None:
            continue
        yield resource, -(-value // resource.unit_nanos) if resource is UsageResource.CPU else value


def _get_amount(file: ConfigFile, path: FieldPath) -> int | None:
    value = get_at_path(file.data, path)
    if value is None:
        return None
    if type(value) is not int or not 0 <= value <= MAX_INT64:
        raise file.field_error(path, "must be a non-negative 64-bit integer")
    return value


def _list_paths(file: ConfigFile, path: FieldPath) -> list[FieldPath]:
    items = get_at_path(file.data, path) or []
    if not isinstance(items, list):
        raise file.field_error(path, "must be a list")
    return [(*path, index) for index in range(len(items))]


def _get_name(file: ConfigFile, path: FieldPath) -> str:
    name = get_at_path(file.data, path)
    if not isinstance(name, str) or not name:
        raise file.field_error(path, "must be a name")
    return name
