"""The lines that `check --fix --unsafe-fixes` prints about requests and limits."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.measurements import UsageResource
from qoslint.fixing.resizing.summary import ResizedContainer, ResizeSummary
from qoslint.usage.sizing import MEBIBYTE, SIZED_RESOURCES, get_amount


def describe_resizes(summary: ResizeSummary) -> Iterator[str]:
    """Yield each container with its old and new amounts."""
    for item in summary.containers:
        cluster = _format_cluster(item.cluster, summary)
        yield f"resized {_format_container(item.workload, item.container)}{cluster}"
        for resource in SIZED_RESOURCES:
            if changes := ", ".join(_describe_changes(item, resource)):
                yield f"  {resource} {changes}"


def describe_skipped_resizes(summary: ResizeSummary) -> Iterator[str]:
    """Yield each container that keeps its amounts, with the reason."""
    entries = set()
    for proposal, reason in summary.skipped.items():
        measured = proposal.measured
        name = _format_container(measured.evaluated.label, measured.container)
        heading = f"not resized {name} in {proposal.file}"
        entries.add((heading, f"  {measured.resource}: {reason}"))
    for lines in sorted(entries):
        yield from lines


def describe_request_totals(summary: ResizeSummary) -> Iterator[str]:
    """Yield the total change in requested CPU and memory for each cluster."""
    for cluster, totals in summary.totals.items():
        cpu, memory = totals[UsageResource.CPU], round(totals[UsageResource.MEMORY] / MEBIBYTE)
        where = _format_cluster(cluster, summary)
        yield f"Total requests of all replicas{where}: CPU {cpu:+}m, memory {memory:+}Mi."


def _describe_changes(item: ResizedContainer, resource: UsageResource) -> Iterator[str]:
    for noun, old, new in (
        ("request", item.before.requests, item.after.requests),
        ("limit", item.before.limits, item.after.limits),
    ):
        if get_amount(old, resource) != get_amount(new, resource):
            yield f"{noun} {old.get(resource, 'none')} -> {new.get(resource, 'none')}"


def _format_container(workload: str, container: str | None) -> str:
    return f"{workload} [{container}]" if container else workload


def _format_cluster(cluster: str, summary: ResizeSummary) -> str:
    return f" in {cluster}" if len(summary.totals) > 1 else ""
