"""The changed quotas in words, for `qoslint diff` and for the summary of a change."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from qoslint.analysis.budgets.claims import ClaimOmission
from qoslint.analysis.budgets.room import Activity, BlockedActivity
from qoslint.core.grouping import group_by
from qoslint.core.results.report import QuotaSummary
from qoslint.core.text import join_truncated
from qoslint.diff.quotas import KeyChange, QuotaChange
from qoslint.reports.common.needs import describe_change
from qoslint.reports.common.quotas import (
    CREATED_OBJECTS,
    OMISSION_LABELS,
    UNKNOWN_CLASS,
    select_object_keys,
    serialize_quota_key,
)
from qoslint.reports.diff.document import QuotaChangeJson, QuotaKeyChangeJson

_KEPT_CLAIMS = "Existing claims keep their size until they are deleted, so less may be left."


def summarize_quota_changes(changes: Iterable[QuotaChange]) -> list[QuotaSummary]:
    """Word the changes for the summary of a pull request."""
    return [summary for summary, _ in _join_clusters(changes)]


def serialize_quota_changes(changes: Iterable[QuotaChange]) -> list[QuotaChangeJson]:
    """Return the `quotas` of the document of `qoslint diff`."""
    return [
        {
            "name": summary.label,
            "clusters": list(summary.clusters),
            "keys": list(map(_serialize_key, change.keys)),
            "changedBy": list(change.movers),
            "losesRoom": [item.share.name for item in change.blocked],
            "regainsRoom": [item.share.name for item in change.unblocked],
            "notCounted": change.after.use.omissions if change.after else {},
            "summary": list(summary.lines),
        }
        for summary, change in _join_clusters(changes)
    ]


def _serialize_key(change: KeyChange) -> QuotaKeyChangeJson:
    return {
        "key": change.key,
        "before": serialize_quota_key(change.before) if change.before else None,
        "after": serialize_quota_key(change.after) if change.after else None,
    }


def _join_clusters(changes: Iterable[QuotaChange]) -> Iterator[tuple[QuotaSummary, QuotaChange]]:
    """Yield one summary, and one of the changes, for all clusters in which they read the same."""
    groups = group_by(changes, lambda item: (item.latest.label, tuple(_describe_quota(item))))
    for (label, lines), alike in groups.items():
        clusters = tuple(item.latest.cluster.name for item in alike)
        yield QuotaSummary(label=label, clusters=clusters, lines=lines), alike[0]


def _describe_quota(change: QuotaChange) -> Iterator[str]:
    if change.after:
        for reason, names in change.after.use.omissions.items():
            listed = join_truncated(names, len(names))
            if reason == ClaimOmission.UNKNOWN_CLASS:
                yield f"{UNKNOWN_CLASS}: {listed}"
            else:
                yield f"Not counted: {OMISSION_LABELS[reason]}: {listed}"
    if select_object_keys(item.key for item in change.keys if item.after and item.after.need):
        yield CREATED_OBJECTS
    if change.frees_claims:
        yield _KEPT_CLAIMS
    for item in change.keys:
        yield f"{item.key}: {describe_change(item.before, item.after)}"
    yield from (f"No room is left for {text}" for text in _name_activities(change.blocked))
    yield from (f"There is room again for {text}" for text in _name_activities(change.unblocked))
    if change.movers:
        yield f"Changed by {join_truncated(change.movers)}"


def _name_activities(blocked: Sequence[BlockedActivity]) -> Iterator[str]:
    for (activity, key), items in group_by(blocked, lambda item: (item.activity, item.key)).items():
        names = join_truncated(item.share.name for item in items)
        subject = f"a rollout of {names}" if activity is Activity.ROLLOUT else names
        yield f"{subject} ({key})"
