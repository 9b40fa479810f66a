"""The outcome of right-sizing, taken from the admitted pods before and after it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple, TypeAlias

from qoslint.analysis.side_effects import WorkloadKey
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.core.measurements import MeasuredRange, UsageResource
from qoslint.fixing.resizing.bounds import OtherChange, ProjectSizes
from qoslint.fixing.resizing.planning import Proposal, ResizePlanner
from qoslint.fixing.resizing.snippets import Snippet
from qoslint.usage.guards import Amounts
from qoslint.usage.sizing import SIZED_RESOURCES, MeasuredRequest, get_amounts

_MIN_UTILIZATION = 50
"""The default of the rules for oversized requests, in percent."""
_SHARED = "Changes only because it shares the edited line with another container"

_Subject: TypeAlias = tuple[WorkloadKey, str | None, UsageResource]


class ResizePass(NamedTuple):
    """One round of planning and verifying edits."""

    proposals: Sequence[Proposal]
    planner: ResizePlanner
    snippets: Mapping[Proposal, Snippet]
    unreported: Mapping[MeasuredRequest, str]
    """See `explain_unreported`."""
    unknown: Sequence[EvaluatedWorkload]
    """The workloads that have usage, but no known amounts to compare it with."""


@dataclass(frozen=True)
class ResizedAmounts:
    """One resource of a container whose request or limit changed."""

    evaluated: EvaluatedWorkload
    container: str | None
    resource: UsageResource
    before: Amounts
    after: Amounts
    usage: MeasuredRange | None
    note: str
    """Why the amounts are not those of the formula, without a final period; or ""."""


@dataclass(frozen=True)
class ResizeSummary:
    """The outcome for each resource of a container: a change or a refusal, never both."""

    changes: tuple[ResizedAmounts, ...]
    others: tuple[OtherChange, ...]
    refusals: Mapping[MeasuredRequest, str]
    unknown: Sequence[EvaluatedWorkload]
    snippets: Mapping[Proposal, Snippet]
    totals: Mapping[str, Mapping[UsageResource, int]]
    """By cluster, the change in the bytes and millicores that all replicas request."""

    @property
    def container_count(self) -> int:
        """The number of containers that changed."""
        return len({(item.evaluated, item.container) for item in self.changes})


def explain_unreported(
    requests: Iterable[MeasuredRequest], silenced: Iterable[Proposal], *, downsize: bool
) -> Iterator[tuple[MeasuredRequest, str]]:
    """Yield each request that does not fit its usage, with the reason if no finding reports it.

    `silenced` are the proposals of suppressed and baselined findings.
    """
    silenced_requests = {proposal.measured for proposal in silenced}
    for item in requests:
        if item in silenced_requests:
            yield item, "its finding is suppressed, or in the baseline"
        elif item.is_too_small or (downsize and item.is_oversized(_MIN_UTILIZATION, 1)):
            size = item.fit_request()
            if item.is_init:
                yield item, "it is an init container, which runs too briefly to be measured"
            elif size.refusal and not size.is_change:
                yield item, size.refusal
            else:
                yield item, "the difference is below the threshold of its rule, or the rule is off"


def summarize_resizes(passes: Sequence[ResizePass], after: ProjectSizes) -> ResizeSummary:
    """Compare the resources of every container. A later pass replaces the reasons of an earlier."""
    applied = set()
    reasons: dict[_Subject, tuple[MeasuredRequest, str]] = {}
    for current in passes:
        planner = current.planner
        for proposal in current.proposals:
            item = proposal.measured
            subject = _get_subject(item, planner)
            reasons[subject] = item, planner.skipped.get(proposal, proposal.refusal)
            if proposal not in planner.skipped:
                applied.add(subject)
    last = passes[-1]
    refusals = {
        _get_subject(item, last.planner): (item, why) for item, why in last.unreported.items()
    }
    refusals.update(reasons)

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
                subject = key, name, resource
                refusals.pop(subject, None)
                note = _SHARED
                if subject in applied:
                    _, reason = reasons[subject]
                    note = reason and f"Resized only in part, because {reason}"
                changes.append(ResizedAmounts(evaluated, name, resource, old, new, usage, note))
    totals = {}
    for cluster in sorted({change.evaluated.cluster for change in changes}):
        totals[cluster] = {
            resource: after.sum_requests(cluster, resource) - before.sum_requests(cluster, resource)
            for resource in SIZED_RESOURCES
        }
    others = tuple(bounds.iter_other_changes(after))
    held_back = dict(refusals.values())
    return ResizeSummary(tuple(changes), others, held_back, last.unknown, last.snippets, totals)


def _get_subject(item: MeasuredRequest, planner: ResizePlanner) -> _Subject:
    return planner.bounds.sizes.keys[item.evaluated], item.container, item.resource
