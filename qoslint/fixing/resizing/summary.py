"""The outcome of right-sizing, taken from the admitted pods before and after it."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from qoslint.analysis.side_effects import ClusterSizes
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.core.measurements import MeasuredRange, UsageResource
from qoslint.fixing.resizing.planning import Proposal, Refusal
from qoslint.fixing.resizing.snippets import Snippet
from qoslint.usage.guards import Amounts
from qoslint.usage.sizing import SIZED_RESOURCES, MeasuredRequest, get_amount


@dataclass(frozen=True)
class ResizedAmounts:
    """One resource of a container whose request or limit changed."""

    evaluated: EvaluatedWorkload
    container: str | None
    resource: UsageResource
    before: Amounts
    after: Amounts
    usage: MeasuredRange | None
    is_shared: bool
    """Whether it changed only because it reads a line that another container needs."""


@dataclass(frozen=True)
class ResizeSummary:
    """The changes, and the reasons against the proposals that were not applied in full."""

    changes: tuple[ResizedAmounts, ...]
    unknown: tuple[EvaluatedWorkload, ...]
    """The workloads that share an edited line, but whose admitted pod is unknown."""
    refusals: Mapping[Proposal, str]
    snippets: Mapping[Proposal, Snippet]
    totals: Mapping[str, Mapping[UsageResource, int]]
    """By cluster, the change in the bytes and millicores that all replicas request."""

    @property
    def container_count(self) -> int:
        """The number of containers that changed."""
        return len({(item.evaluated, item.container) for item in self.changes})


def summarize_resizes(
    before: ClusterSizes,
    after: ClusterSizes,
    requests: Iterable[MeasuredRequest],
    proposals: Sequence[Proposal],
    skipped: Mapping[Proposal, Refusal],
    snippets: Mapping[Proposal, Snippet],
) -> ResizeSummary:
    """Compare the resources of every container."""
    by_key = {(item.evaluated, item.container, item.resource): item for item in requests}
    applied = {proposal.measured for proposal in proposals if proposal not in skipped}
    changes, unknown = [], []
    for key, evaluated in before.workloads.items():
        new_blocks, edited = after.get_resources(key), after.workloads.get(key, evaluated)
        if not new_blocks and edited.workload.pod_spec != evaluated.workload.pod_spec:
            unknown.append(evaluated)
        for name, block in before.get_resources(key).items():
            for resource in SIZED_RESOURCES:
                old, new = (
                    Amounts(get_amount(item.requests, resource), get_amount(item.limits, resource))
                    for item in (block, new_blocks.get(name, block))
                )
                measured = by_key.get((evaluated, name, resource))
                usage, is_shared = measured.usage if measured else None, measured not in applied
                if old != new:
                    changes.append(
                        ResizedAmounts(evaluated, name, resource, old, new, usage, is_shared)
                    )
    totals = {}
    for cluster in sorted({change.evaluated.cluster for change in changes}):
        totals[cluster] = {
            resource: after.sum_requests(cluster, resource) - before.sum_requests(cluster, resource)
            for resource in SIZED_RESOURCES
        }
    refusals = {proposal: proposal.objection for proposal in proposals if proposal.objection}
    refusals.update((proposal, refusal.reason) for proposal, refusal in skipped.items())
    return ResizeSummary(tuple(changes), tuple(unknown), refusals, snippets, totals)
