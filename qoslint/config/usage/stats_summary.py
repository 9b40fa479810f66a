"""Usage from the kubelet's `/stats/summary`, which the eviction manager also reads.

The format is `staging/src/k8s.io/kubelet/pkg/apis/stats/v1alpha1/types.go Summary`.
"""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.eviction.measurements import POD_KIND, MeasuredUsage, UsageResource
from qoslint.config.file import ConfigFile, check_value_limit
from qoslint.core.span import FieldPath, get_at_path
from qoslint.k8s.gocompat.integers import MAX_INT64

_FIELDS = {
    UsageResource.MEMORY: ("memory", "workingSetBytes"),
    UsageResource.CPU: ("cpu", "usageNanoCores"),
    UsageResource.EPHEMERAL_STORAGE: ("ephemeral-storage", "usedBytes"),
    UsageResource.INODES: ("ephemeral-storage", "inodesUsed"),
    UsageResource.PROCESSES: ("process_stats", "process_count"),
}


def parse_summary(file: ConfigFile) -> Iterator[MeasuredUsage]:
    """Yield the usage of each pod and container; raise ConfigError for invalid input."""
    check_value_limit(file.name, file.data)
    for pod in _list_paths(file, ("pods",)):
        namespace, name = (_get_name(file, (*pod, "podRef", key)) for key in ("namespace", "name"))
        for path in (pod, *_list_paths(file, (*pod, "containers"))):
            container = None if path == pod else _get_name(file, (*path, "name"))
            ref = file.field_ref(path)
            for resource, amount in _iter_amounts(file, path):
                yield MeasuredUsage(
                    namespace, POD_KIND, name, container, resource, amount, amount, ref
                )


def _iter_amounts(file: ConfigFile, path: FieldPath) -> Iterator[tuple[UsageResource, int]]:
    for resource, field in _FIELDS.items():
        value = get_at_path(file.data, (*path, *field))
        if value is None:
            continue
        if type(value) is not int or not 0 <= value <= MAX_INT64:
            raise file.field_error((*path, *field), "must be a non-negative 64-bit integer")
        yield resource, -(-value // resource.unit_nanos) if resource is UsageResource.CPU else value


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
