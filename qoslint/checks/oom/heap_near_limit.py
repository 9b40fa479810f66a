"""QOS504: the heap of a runtime may grow to the memory limit of its container."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.manifests.heaps import HeapLimit, find_heap_limit
from qoslint.plugin import (
    MEMORY,
    OBJECT,
    ContainerView,
    PodView,
    Problem,
    RuleOptions,
    WorkloadView,
)


def check_workload(workload: WorkloadView, options: RuleOptions) -> Iterator[Problem]:
    """Report each heap that can exceed its memory limit, or reach `percent` of it."""
    pod = workload.pod
    if pod is None or workload.is_changed_by_operator:
        return
    for container in pod.containers:
        limit = container.limit(MEMORY)
        heap = find_heap_limit(workload.get_container_fields(container)) if limit.nanos else None
        if heap is None:
            continue
        size = heap.resolve_bytes(limit.value())
        percent = size * 100 // limit.value()
        is_near = options["percent"] is not None and percent >= options["percent"]
        if (size > limit.value() or is_near) and not _is_copied(workload, pod, container, heap):
            yield Problem(
                container.ref(*heap.path),
                f"The heap of {container.label} of {OBJECT} can grow to {percent}% of its memory "
                f"limit {limit} ({heap.setting}).",
                related=pod.find_defaults(*container.path, "resources", "limits", MEMORY),
            )


def _is_copied(
    workload: WorkloadView, pod: PodView, container: ContainerView, heap: HeapLimit
) -> bool:
    """Return whether a helper only shares the environment of the main container, as charts do."""
    if container.path == pod.main_container.path or heap.path[0] != "env":
        return False
    main = find_heap_limit(workload.get_container_fields(pod.main_container))
    return main is not None and main.setting == heap.setting
