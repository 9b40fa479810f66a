"""The harm that new requests and limits would do, found by comparing two admission results."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import TypeAlias

from qoslint.analysis.budgets.amounts import format_limit, format_total
from qoslint.analysis.budgets.loads import Load, PodShare, Share, Shortfall
from qoslint.analysis.budgets.quotas import index_quotas, iter_quota_loads
from qoslint.analysis.scheduling import UnschedulableWorkload, find_unschedulable
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.rejections import WorkloadRejection
from qoslint.core.fields import get_field
from qoslint.k8s.admission.object_counts import POD_KIND
from qoslint.k8s.admission.resource_quotas import compute_quota_usage
from qoslint.k8s.api.admission_outcome import RejectionReason
from qoslint.k8s.api.pod import Resources
from qoslint.k8s.api.quantity import ZERO
from qoslint.usage.guards import CNPG_MEMORY_REQUEST, explain_refused_request
from qoslint.usage.sizing import index_resources

WorkloadKey: TypeAlias = tuple[str, str, int]
"""The cluster, label and ordinal of a workload, none of which an edit of resources changes."""

_LIMIT_RANGE_REASONS = (
    RejectionReason.LIMIT_RANGE,
    RejectionReason.POD_LIMIT_RANGE,
    RejectionReason.REQUEST_ABOVE_DEFAULT_LIMIT,
)


@dataclass(frozen=True)
class _QuotaExcess:
    """A quota that is too small for all its pods, or for the extra pods of one workload."""

    shares: Sequence[Share]
    shortfall: Shortfall
    blocked: Share | None = None
    purpose: str = ""
    """What the extra pods are for, as a phrase that starts with a space."""


class ClusterSizes:
    """The admitted workloads before or after an edit, in a form that can be compared."""

    def __init__(self, clusters: Sequence[EvaluatedCluster]) -> None:
        """Index the workloads."""
        self.clusters = clusters
        self.workloads: dict[WorkloadKey, EvaluatedWorkload] = {}
        counts: Counter[tuple[str, str]] = Counter()
        for cluster in clusters:
            for evaluated in cluster.workloads:
                name = evaluated.cluster, evaluated.label
                self.workloads[*name, counts[name]] = evaluated
                counts[name] += 1
        self.keys = {evaluated: key for key, evaluated in self.workloads.items()}

    def get_resources(self, key: WorkloadKey) -> Mapping[str | None, Resources]:
        """Return a workload's resources by container; nothing if its pod is unknown."""
        evaluated = self.workloads.get(key)
        return index_resources(evaluated.effective.pod) if evaluated and evaluated.effective else {}

    def explain_absence(self, old: EvaluatedWorkload) -> str:
        """Return a clause about a workload that existed only before the edit."""
        return f"{old.label} would no longer render"

    @cached_property
    def unschedulable(self) -> dict[WorkloadKey, UnschedulableWorkload]:
        """The workloads that are too large for their nodes, whether selected or not."""
        found = {}
        for cluster in self.clusters:
            for item in find_unschedulable(cluster.whole or cluster):
                evaluated = item.member.evaluated
                if item.shortages:
                    found[self.keys.get(evaluated, (evaluated.cluster, evaluated.label, 0))] = item
        return found

    @cached_property
    def quota_excesses(self) -> dict[tuple[str, ...], _QuotaExcess]:
        """The exceeded quotas, by cluster, name, quota key and blocked workload."""
        excesses: dict[tuple[str, ...], _QuotaExcess] = {}
        for cluster in self.clusters:
            loads = iter_quota_loads(cluster, index_quotas(cluster))
            for load in (item for item in loads if item.kind == POD_KIND):
                for excess in _iter_excesses(load):
                    blocked = excess.blocked.label if excess.blocked else ""
                    name = cluster.cluster.name, load.budget.label
                    excesses[*name, excess.shortfall.key, blocked] = excess
        return excesses


def _iter_excesses(load: Load) -> Iterator[_QuotaExcess]:
    """Yield all that QOS803 could report about pods. The Jobs count, to be on the safe side."""
    with_jobs = load.with_jobs()
    shares = with_jobs.demand.shares
    yield from (_QuotaExcess(shares, shortfall) for shortfall in with_jobs.shortfalls)
    for share, shortfall, _ in (
        *with_jobs.find_blocked_scaling(),
        *with_jobs.find_blocked_rollouts(),
    ):
        yield _QuotaExcess(shares, shortfall, share, f" to roll out or scale {share.label}")
    for share, shortfall, _ in load.find_blocked_recurring():
        yield _QuotaExcess((*load.demand.shares, share), shortfall, share, f" to run {share.label}")


def find_side_effects(
    before: ClusterSizes, after: ClusterSizes, breaches: Mapping[WorkloadKey, str]
) -> dict[WorkloadKey, str]:
    """Return a clause for each workload that is worse off, or is in `breaches` with one."""
    effects = {}
    for key, old in before.workloads.items():
        new = after.workloads.get(key)
        if new is None:
            effects[key] = after.explain_absence(old)
        elif rejection := _find_new_rejection(old, new):
            judge = rejection.cause_name or "the API server"
            effects[key] = f"{judge} would reject {old.label}: {rejection.message}"
        elif refusal := _explain_new_refusal(old, new):
            effects[key] = f"{refusal} for {old.label}"
        elif key in breaches:
            effects[key] = breaches[key]
    for key, unschedulable in after.unschedulable.items():
        if key not in before.unschedulable:
            shortage = unschedulable.shortages[0]
            effects[key] = (
                f"{unschedulable.member.evaluated.label}, with {shortage.request_text} of "
                f"{shortage.excess.resource}, would not fit on node {shortage.kubelet.node.name}"
            )
    # Quotas are shared, so they are judged only once nothing else is wrong.
    return effects or _blame_quota_excesses(before, after)


def _explain_new_refusal(old: EvaluatedWorkload, new: EvaluatedWorkload) -> str:
    before = get_field(old.workload.object.data, *CNPG_MEMORY_REQUEST)
    after = get_field(new.workload.object.data, *CNPG_MEMORY_REQUEST)
    return "" if after == before else explain_refused_request(new.workload.object, after)


def _find_new_rejection(old: EvaluatedWorkload, new: EvaluatedWorkload) -> WorkloadRejection | None:
    """Return a rejection that the edit causes, or None.

    If the pod was rejected before, only another conflict with a LimitRange counts. Any other
    rejection is a further mistake in the manifest, which the first one hid.
    """
    known = {(item.reason, item.path, item.cause) for item in old.rejections}
    for item in new.rejections:
        is_new = (item.reason, item.path, item.cause) not in known
        if not known or (is_new and item.reason in _LIMIT_RANGE_REASONS):
            return item
    return None


def _blame_quota_excesses(before: ClusterSizes, after: ClusterSizes) -> dict[WorkloadKey, str]:
    """Blame the workloads that grew most, until the growth of the others fits."""
    effects: dict[WorkloadKey, str] = {}
    for identity, excess in after.quota_excesses.items():
        if excess.blocked and identity in before.quota_excesses:
            continue
        resource, limit, needed = excess.shortfall
        reason = (
            f"{identity[1]} would need {format_total(needed, resource)} {resource}"
            f"{excess.purpose} ({format_limit(limit, resource)} allowed)"
        )
        growth = _measure_growth(excess, before, after)
        missing = excess.shortfall.excess
        for key in sorted(growth, key=lambda key: (key not in effects, -growth[key])):
            if missing > 0 and growth[key] > 0:
                effects.setdefault(key, reason)
                missing -= growth[key]
    return effects


def _measure_growth(
    excess: _QuotaExcess, before: ClusterSizes, after: ClusterSizes
) -> dict[WorkloadKey, int]:
    """Return how many billionths each workload has added to the need for a quota."""
    name, shares = excess.shortfall.key, [i for i in excess.shares if isinstance(i, PodShare)]
    extra = excess.shortfall.needed - sum(share.compute_usage(name) for share in shares)
    growth = {}
    for share in shares:
        key, per_pod = after.keys.get(share.evaluated), share.usage.get(name, ZERO).nanos
        if key is None or key not in before.workloads:
            continue
        old, old_per_pod = before.workloads[key].effective, 0
        if old and old.admitted is not False:
            old_usage = compute_quota_usage(old.pod, old.namespace_scope.scope.features)
            old_per_pod = old_usage.get(name, ZERO).nanos
        pods = share.count + (extra // per_pod if share is excess.blocked else 0)
        growth[key] = pods * (per_pod - old_per_pod)
    return growth
