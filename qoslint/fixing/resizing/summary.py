"""The outcome of right-sizing, taken from the admitted pods before and after it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from qoslint.analysis.side_effects import WorkloadKey
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.core.measurements import MeasuredRange, UsageResource
from qoslint.fixing.resizing.bounds import OtherChange, ProjectSizes
from qoslint.fixing.resizing.planning import Proposal, ResizePlanner
from qoslint.fixing.resizing.snippets import Snippet
from qoslint.usage.guards import Amounts
from qoslint.usage.sizing import SIZED_RESOURCES, get_amounts


class ResizePass(NamedTuple):
    """One round of planning and verifying edits."""

    proposals: Sequence[Proposal]
    planner: ResizePlanner
    snippets: Mapping[Proposal, Snippet]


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
    others: tuple[OtherChange, ...]
    refusals: Mapping[Proposal, str]
    snippets: Mapping[Proposal, Snippet]
    totals: Mapping[str, Mapping[UsageResource, int]]
    """By cluster, the change in the bytes and millicores that all replicas request."""

    @property
    def container_count(self) -> int:
        """The number of containers that changed."""
        return len({(item.evaluated, item.container) for item in self.changes})


def summarize_resizes(passes: Sequence[ResizePass], after: ProjectSizes) -> ResizeSummary:
    """Compare the resources of every container. A later pass replaces the reasons of an earlier."""
    applied = set()
    reasons: dict[tuple[WorkloadKey, str | None, UsageResource], tuple[Proposal, str]] = {}
    for proposals, planner, _ in passes:
        for proposal in proposals:
            item = proposal.measured
            subject = planner.bounds.sizes.keys[item.evaluated], item.container, item.resource
            reasons[subject] = proposal, planner.skipped.get(proposal, proposal.refusal)
            if proposal not in planner.skipped:
                applied.add(subject)
    bounds = passes[0].planner.bounds
    before, changes = bounds.sizes, []
    for key, evaluated in before.workloads.items():
        new_blocks = after.get_resources(key)
        for name, block in before.get_resources(key).items():
            for resource in SIZED_RESOURCES:
                old = get_amounts(block, resource)
                new = get_amounts(new_blocks.get(name, block), resource)
                if old == new:
                    continue
                measured = bounds.measured.get((evaluated, name, resource))
                usage = measured.usage if measured else None
                is_shared = (key, name, resource) not in applied
                changes.append(
                    ResizedAmounts(evaluated, name, resource, old, new, usage, is_shared)
                )
    totals = {}
    for cluster in sorted({change.evaluated.cluster for change in changes}):
        totals[cluster] = {
            resource: after.sum_requests(cluster, resource) - before.sum_requests(cluster, resource)
            for resource in SIZED_RESOURCES
        }
    refusals = {proposal: reason for proposal, reason in reasons.values() if reason}
    others = tuple(bounds.iter_other_changes(after))
    return ResizeSummary(tuple(changes), others, refusals, passes[-1].snippets, totals)
