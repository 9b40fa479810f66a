"""QOS803: a ResourceQuota is too small for the pods of its namespace."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.quotas import (
    BlockedWorkload,
    QuotaLoad,
    QuotaShare,
    QuotaShortfall,
    compute_quota_loads,
    format_quota_amount,
)
from qoslint.core.findings import OBJECT, Problem, RelatedField
from qoslint.core.text import format_count, join_truncated, join_with_and
from qoslint.k8s.kubelet.allocatable import PODS
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster


def check_cluster(cluster: EvaluatedCluster) -> Iterator[Problem]:
    """Report an exceeded quota or, otherwise, each scale-up or rollout that it blocks."""
    checked = frozenset(cluster.cluster.objects)
    for load in compute_quota_loads(cluster):
        name = f"ResourceQuota {cluster.cluster.qualified_name(load.object)}"
        if shortfalls := tuple(load.find_shortfalls()):
            yield _report_exceeded_quota(load, name, shortfalls, load.object in checked)
            continue
        for blocked in load.find_blocked_scaling():
            yield _report_blocked_scaling(load, name, blocked, cluster)
        for blocked in load.find_blocked_rollouts():
            yield _report_stalled_rollout(load, name, blocked)


def _report_exceeded_quota(
    load: QuotaLoad, name: str, shortfalls: tuple[QuotaShortfall, ...], checked: bool
) -> Problem:
    first = shortfalls[0]
    totals = join_with_and(
        f"{_format_amount(shortfall.needed_text, shortfall.key)} where {shortfall.hard_text} are "
        "allowed"
        for shortfall in shortfalls
    )
    shares = sorted(load.shares, key=lambda share: -share.compute_usage(first.key))
    breakdown = [
        _describe_share(share, first.key) for share in shares if share.compute_usage(first.key)
    ]
    largest = shares[0].evaluated
    ref = largest.workload.object.field_ref(("spec",))
    if checked:
        ref = load.object.field_ref(("spec", "hard", first.key))
    return Problem(
        ref,
        f"{name} has no room for its pods: together they need {totals}. That is "
        f"{join_truncated(breakdown, len(breakdown))}; the API server refuses those that come "
        "last.",
        () if not checked else (RelatedField(largest.workload.field_ref(), largest.label),),
        object_label=name if checked else largest.label,
    )


def _describe_share(share: QuotaShare, key: str) -> str:
    per_pod = format_quota_amount(share.usage[key].nanos, key)
    return f"{share.pods} times {per_pod} for {share.evaluated.label}"


def _report_blocked_scaling(
    load: QuotaLoad, name: str, blocked: BlockedWorkload, cluster: EvaluatedCluster
) -> Problem:
    share = blocked.share
    (scaler,) = share.scalers
    evaluated, obj = share.evaluated, scaler.object
    is_checked = obj.is_under(cluster.cluster.checked_paths)
    label = f"{obj.kind} {cluster.cluster.qualified_name(obj)}"
    ref = (
        obj.field_ref(scaler.max_path)
        if is_checked
        else evaluated.workload.object.field_ref(("spec",))
    )
    return Problem(
        ref,
        f"{label} may ask for {format_count(scaler.max_replicas or 0, 'pod')} of "
        f"{evaluated.label}, and {name} has room for {blocked.max_pods}: "
        f"{_describe_shortfall(blocked)}. The API server refuses the others.",
        (_build_quota_related(load, name, blocked),),
        object_label=label if is_checked else evaluated.label,
    )


def _report_stalled_rollout(load: QuotaLoad, name: str, blocked: BlockedWorkload) -> Problem:
    share = blocked.share
    return Problem(
        share.evaluated.workload.object.field_ref(("spec", "replicas")),
        f"A rollout of {OBJECT} stalls: none of its {format_count(share.pods, 'pod')} may be "
        f"missing, so a new one must run beside them, and {name} has no room for it: "
        f"{_describe_shortfall(blocked)}.",
        (_build_quota_related(load, name, blocked),),
        object_label=share.evaluated.label,
    )


def _describe_shortfall(blocked: BlockedWorkload) -> str:
    shortfall = blocked.shortfall
    return (
        f"it allows {_format_amount(shortfall.hard_text, shortfall.key)}, and "
        f"{shortfall.needed_text} would be needed"
    )


def _format_amount(amount: str, key: str) -> str:
    return f"{amount} {key}" if key == PODS else f"{amount} of {key}"


def _build_quota_related(load: QuotaLoad, name: str, blocked: BlockedWorkload) -> RelatedField:
    return RelatedField(load.object.field_ref(("spec", "hard", blocked.shortfall.key)), name)
