"""QOS002: a change moves a workload earlier in the eviction order."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.config.rule_pages import RuleOptions
from qoslint.core.findings import OBJECT, FieldPart, Problem, Severity
from qoslint.core.text import join_truncated
from qoslint.diff.messages import describe_change_causes
from qoslint.diff.records import RankChange, WorkloadChange


def check_change(change: WorkloadChange, options: RuleOptions) -> Iterator[Problem]:
    """Report the node profile on which the workload's eviction rank worsens the most."""
    worst = max(change.ranks, key=_count_lost_ranks, default=None)
    if worst is None or change.after is None or _count_lost_ranks(worst) < options["places"]:
        return
    overtaken = (
        join_truncated(worst.overtaken, _count_lost_ranks(worst))
        if worst.overtaken
        else "other pods"
    )
    reason = (
        describe_change_causes(change)
        if change.causes
        else "their requests, limits or priorities changed"
    )
    yield Problem(
        change.primary_ref if change.causes else change.after.workload.field_ref((), FieldPart.KEY),
        f"{OBJECT} can now be evicted before {overtaken} on node {worst.node} (earliest rank "
        f"{worst.before.earliest} → {worst.after.earliest} of {worst.pods}): {reason}.",
        # Ranks are relative: adding a missing request to one pod moves the other pods up.
        severity=None if change.causes else Severity.NOTE,
    )


def _count_lost_ranks(ranks: RankChange) -> int:
    return ranks.before.earliest - ranks.after.earliest
