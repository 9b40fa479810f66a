"""The measured usage of a workload's containers, for `explain` and the report."""

from __future__ import annotations

from typing import TypedDict

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.pod_names import build_pod_owner
from qoslint.core.measurements import MeasuredRange, UsageResource
from qoslint.usage.measurements import ClusterMeasurements
from qoslint.usage.sizing import format_rounded


class ContainerUsageJson(TypedDict):
    """The peak usage as quantities, or None. In a snapshot, `cpu` is the 95th percentile."""

    cpu: str | None
    memory: str | None
    oomKilled: bool


def serialize_usage(
    evaluated: EvaluatedWorkload, measurements: ClusterMeasurements
) -> dict[str, ContainerUsageJson]:
    """Return the usage of each measured container, by name."""
    owner = build_pod_owner(evaluated)
    usage: dict[str, ContainerUsageJson] = {}
    for name in sorted(owner.running | owner.completed):
        cpu = measurements.containers.get((owner, name, UsageResource.CPU))
        memory = measurements.containers.get((owner, name, UsageResource.MEMORY))
        if cpu or memory:
            usage[name] = {
                "cpu": UsageResource.CPU.format_amount(cpu.peak) if cpu and cpu.peak else None,
                "memory": format_memory_peak(memory),
                "oomKilled": memory is not None and memory.oom_limit is not None,
            }
    return usage


def format_memory_peak(measured: MeasuredRange | None) -> str | None:
    """Return the peak as a quantity, rounded up to mebibytes, or None if there is none."""
    if measured is None or not measured.peak:
        return None
    return format_rounded(measured.peak, UsageResource.MEMORY)
