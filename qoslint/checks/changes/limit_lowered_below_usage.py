"""QOS009: a change lowers a memory limit below the measured usage."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.measurements import UsageResource
from qoslint.core.results.findings import Problem
from qoslint.diff.records import WorkloadChange
from qoslint.usage.sizing import MeasuredRequest, get_amount, index_resources


def check_change(change: WorkloadChange) -> Iterator[Problem]:
    """Report a new or lower memory limit that is below the peak, or has caused an OOM kill."""
    if change.before is None or change.before.effective is None:
        return
    blocks = index_resources(change.before.effective.pod)
    for measured in change.measured:
        if measured.resource is not UsageResource.MEMORY or not measured.limit:
            continue
        block = blocks.get(measured.container)
        previous = get_amount(block.limits, measured.resource) if block else 0
        is_lowered = not previous or measured.limit < previous
        if is_lowered and (evidence := _describe_evidence(measured)):
            needed = measured.compute_limit(measured.usage.peak)
            if previous:
                needed = min(needed, previous)
            # Raising only the limit would make a Guaranteed pod Burstable.
            fields = "request and limit" if measured.request == measured.limit else "limit"
            yield Problem(
                measured.ref("limits"),
                f"{measured.subject} would be OOM-killed: its memory limit changes from "
                f"{measured.format_amount(previous)} to {measured.format_amount(measured.limit)}, "
                f"but {evidence}.",
                help=f"Set the memory {fields} to {measured.format_amount(needed)} or more.",
            )


def _describe_evidence(measured: MeasuredRequest) -> str:
    usage = measured.usage
    if usage.peak > measured.limit:
        return f"it used {measured.format_amount(usage.peak)}"
    if measured.is_killed_at_limit:
        return f"it was already killed at {measured.format_amount(usage.oom_limit or 0)}"
    return ""
