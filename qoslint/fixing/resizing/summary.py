"""The outcome of right-sizing, taken from the admitted pods before and after it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from qoslint.analysis.side_effects import ClusterSizes
from qoslint.core.measurements import UsageResource
from qoslint.fixing.resizing.planning import Proposal
from qoslint.k8s.api.pod import Resources
from qoslint.usage.sizing import SIZED_RESOURCES


@dataclass(frozen=True)
class ResizedContainer:
    """A container whose resources changed, whether it asked for that or shares a value."""

    cluster: str
    workload: str
    container: str | None
    before: Resources
    after: Resources


@dataclass(frozen=True)
class ResizeSummary:
    """The changes, and the reasons against the proposals that were not applied."""

    containers: tuple[ResizedContainer, ...]
    skipped: Mapping[Proposal, str]
    totals: Mapping[str, Mapping[UsageResource, int]]
    """By cluster, the change in the bytes and millicores that all replicas request."""


def summarize_resizes(
    before: ClusterSizes, after: ClusterSizes, skipped: Mapping[Proposal, str]
) -> ResizeSummary:
    """Compare the resources of every container."""
    containers = []
    for key, evaluated in before.workloads.items():
        new_blocks = after.get_resources(key)
        for name, old in before.get_resources(key).items():
            new = new_blocks.get(name, old)
            if new.to_nanos() != old.to_nanos():
                containers.append(
                    ResizedContainer(evaluated.cluster, evaluated.label, name, old, new)
                )
    totals = {}
    for cluster in sorted({container.cluster for container in containers}):
        totals[cluster] = {
            resource: after.sum_requests(cluster, resource) - before.sum_requests(cluster, resource)
            for resource in SIZED_RESOURCES
        }
    return ResizeSummary(tuple(containers), skipped, totals)
