"""QOS504: the heap of a runtime may grow to the memory limit of its container."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.heaps import find_heap_limit
from qoslint.plugin import MEMORY, OBJECT, Problem, RuleOptions, WorkloadView


def check_workload(workload: WorkloadView, options: RuleOptions) -> Iterator[Problem]:
    """Report each container whose heap can reach `percent` of its memory limit."""
    pod = workload.pod
    if pod is None or workload.is_changed_by_operator:
        return
    for container in pod.containers:
        heap = find_heap_limit(workload.get_container_fields(container))
        if heap is None or not (limit := container.limit(MEMORY)).value():
            continue
        percent = heap.resolve_bytes(limit.value()) * 100 // limit.value()
        if percent >= options["percent"]:
            yield Problem(
                container.ref(*heap.path),
                f"The heap of {container.label} of {OBJECT} can grow to {percent}% of its memory "
                f"limit {limit} ({heap.setting}).",
                related=pod.find_defaults(*container.path, "resources", "limits", MEMORY),
            )
