"""The changed room in quotas and on nodes, for `qoslint diff` and the summary of a change."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from qoslint.analysis.budgets.node_balances import NodeBalance
from qoslint.analysis.budgets.node_problems import describe_shortage
from qoslint.analysis.budgets.room import Activity, Balance, BlockedActivity
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import Basis
from qoslint.core.results.report import BudgetSummary
from qoslint.core.text import join_truncated
from qoslint.diff.budgets import BudgetChange, KeyChange
from qoslint.reports.common.budgets import (
    CREATED_OBJECTS,
    NO_ROOM,
    describe_omissions,
    select_object_keys,
    serialize_key,
)
from qoslint.reports.common.needs import describe_change
from qoslint.reports.common.nodes import describe_size
from qoslint.reports.diff.document import BudgetChangeJson, KeyChangeJson

_KEPT_CLAIMS = "Existing claims keep their size until they are deleted, so less may be left."


def summarize_budget_changes(changes: Iterable[BudgetChange]) -> list[BudgetSummary]:
    """Word the changes for the summary of a pull request."""
    return [summary for summary, _ in _join_clusters(changes)]


def serialize_budget_changes(changes: Iterable[BudgetChange]) -> list[BudgetChangeJson]:
    """Return the `quotas` or the `nodeRoom` of the document of `qoslint diff`."""
    return [_serialize_change(change, summary) for summary, change in _join_clusters(changes)]


def _serialize_change(change: BudgetChange, summary: BudgetSummary) -> BudgetChangeJson:
    serialized: BudgetChangeJson = {
        "name": summary.label,
        "clusters": list(summary.clusters),
        "keys": list(map(_serialize_key, change.keys)),
        "changedBy": list(change.movers),
        "losesRoom": [item.share.name for item in change.blocked],
        "regainsRoom": [item.share.name for item in change.unblocked],
        "notCounted": dict(change.after.omissions) if change.after else {},
        "summary": list(summary.lines),
    }
    if isinstance(change.latest, NodeBalance):
        serialized["profiles"] = list(change.latest.load.pools)
    return serialized


def _serialize_key(change: KeyChange) -> KeyChangeJson:
    return {
        "key": change.key,
        "before": serialize_key(change.before) if change.before else None,
        "after": serialize_key(change.after) if change.after else None,
    }


def _join_clusters(changes: Iterable[BudgetChange]) -> Iterator[tuple[BudgetSummary, BudgetChange]]:
    """Yield one summary, and one of the changes, for all clusters in which they read the same."""
    groups = group_by(
        changes, lambda item: (_name_budget(item.latest), tuple(_describe_budget(item)))
    )
    for (label, lines), alike in groups.items():
        clusters = tuple(item.latest.cluster.name for item in alike)
        yield BudgetSummary(label=label, clusters=clusters, lines=lines), alike[0]


def _name_budget(balance: Balance) -> str:
    if isinstance(balance, NodeBalance):
        return f"{balance.label} ({describe_size(balance.load)})"
    return balance.label


def _describe_budget(change: BudgetChange) -> Iterator[str]:
    if change.after:
        yield from describe_omissions(change.after)
    known = [item.after for item in change.keys if item.after and item.after.need]
    if select_object_keys(item.key for item in known if item.recorded is None):
        yield CREATED_OBJECTS
    if change.frees_claims:
        yield _KEPT_CLAIMS
    for item in change.keys:
        yield f"{item.key}: {describe_change(item.before, item.after)}"
    if change.after and any(item.recorded is not None for item in known):
        yield f"The totals include what else the cluster had on {change.after.recorded_on}"
    if isinstance(change.after, NodeBalance) and (excess := change.after.excess):
        looks_like_room = not any(item.is_exceeded for item in change.keys)
        if looks_like_room or excess.basis is Basis.MACHINE:
            yield f"The pods {describe_shortage(excess)}"
    elif isinstance(change.before, NodeBalance) and change.ends_excess:
        yield "No shortage is found any more"
    for basis, blocked in group_by(change.blocked, lambda item: item.basis).items():
        yield from (f"{NO_ROOM[basis]} {text}" for text in _name_activities(blocked))
    yield from (f"There is room again for {text}" for text in _name_activities(change.unblocked))
    if change.movers:
        yield f"Changed by {join_truncated(change.movers)}"


def _name_activities(blocked: Sequence[BlockedActivity]) -> Iterator[str]:
    for (activity, key), items in group_by(blocked, lambda item: (item.activity, item.key)).items():
        names = join_truncated(item.share.name for item in items)
        subject = f"a rollout of {names}" if activity is Activity.ROLLOUT else names
        yield f"{subject} ({key})"
