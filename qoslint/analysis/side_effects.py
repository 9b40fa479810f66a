"""The harm that new requests and limits would do, found by comparing two admission results."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import TypeAlias

from qoslint.analysis.quotas import QuotaLoad, QuotaShortfall, compute_quota_loads
from qoslint.analysis.scheduling import UnschedulableWorkload, find_unschedulable
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster, include_context
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.rejections import WorkloadRejection
from qoslint.core.fields import get_field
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

    load: QuotaLoad
    shortfall: QuotaShortfall
    blocked: EvaluatedWorkload | None = None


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
            for load in compute_quota_loads(include_context(cluster)):
                name = cluster.cluster.name, cluster.cluster.qualified_name(load.object)
                for shortfall in load.find_shortfalls():
                    excesses[*name, shortfall.key] = _QuotaExcess(load, shortfall)
                for share, shortfall, _ in (
                    *load.find_blocked_scaling(),
                    *load.find_blocked_rollouts(),
                ):
                    blocked = share.evaluated
                    excesses[*name, shortfall.key, blocked.label] = _QuotaExcess(
                        load, shortfall, blocked
                    )
        return excesses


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
        shortfall = excess.shortfall
        purpose = f" to roll out or scale {excess.blocked.label}" if excess.blocked else ""
        reason = (
            f"ResourceQuota {identity[1]} would need {shortfall.needed_text} {shortfall.key}"
            f"{purpose} ({shortfall.hard_text} allowed)"
        )
        growth = _measure_growth(excess, before, after)
        missing = shortfall.needed - shortfall.hard
        for key in sorted(growth, key=lambda key: (key not in effects, -growth[key])):
            if missing > 0 and growth[key] > 0:
                effects.setdefault(key, reason)
                missing -= growth[key]
    return effects


def _measure_growth(
    excess: _QuotaExcess, before: ClusterSizes, after: ClusterSizes
) -> dict[WorkloadKey, int]:
    """Return how many billionths each workload has added to the need for a quota."""
    name, shares = excess.shortfall.key, excess.load.shares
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
        pods = share.count + (extra // per_pod if share.evaluated is excess.blocked else 0)
        growth[key] = pods * (per_pod - old_per_pod)
    return growth
