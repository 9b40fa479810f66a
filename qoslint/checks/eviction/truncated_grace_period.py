"""QOS409: eviction cuts a pod's termination grace period short."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from qoslint.analysis.priorities import Importance, infer_importance
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.nodes.kubelet import Kubelet
from qoslint.cluster.nodes.profile import NodeProfile
from qoslint.config.rule_pages import RuleOptions
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import OBJECT, BuiltinProblem, Problem, Severity
from qoslint.core.text import join_truncated

_FIELD = "terminationGracePeriodSeconds"
_KUBELET_FIELDS = ("evictionSoft", "evictionMaxPodGracePeriod")


class _AllowedGrace(NamedTuple):
    """The longest grace period of an eviction on a node, and the phrase that explains it."""

    node: NodeProfile
    seconds: int
    reason: str


def check_cluster(cluster: EvaluatedCluster, options: RuleOptions) -> Iterator[Problem]:
    """Report each workload with a longer grace period than its nodes allow on eviction."""
    candidates = [
        evaluated
        for evaluated in cluster.workloads
        if _get_requested_grace(evaluated) > options["grace-period"]
    ]
    if not cluster.kubelets or not candidates:
        return
    # Imported here, because most runs have returned by now.
    from qoslint.analysis.expectations.context import PlacementContext

    placement = PlacementContext(cluster)
    allowed_graces = [_get_max_eviction_grace(kubelet) for kubelet in cluster.kubelets]
    for evaluated in candidates:
        importance, requested = infer_importance(evaluated), _get_requested_grace(evaluated)
        if evaluated not in placement.known or not (importance or options["pods"] == "all"):
            continue
        too_short = []
        for index, allowed in enumerate(allowed_graces):
            if allowed and allowed.seconds < requested and evaluated in placement.pods_on(index):
                too_short.append(allowed)
        if too_short:
            yield _report_truncation(evaluated, too_short, importance)


def _report_truncation(
    evaluated: EvaluatedWorkload, allowed: Sequence[_AllowedGrace], importance: Importance | None
) -> Problem:
    clauses = []
    for reason, alike in group_by(allowed, lambda item: item.reason).items():
        clauses.append(f"{reason} on {join_truncated([item.node.name for item in alike])}")
    importance_label = importance.label if importance else ""
    return BuiltinProblem(
        evaluated.field_ref((_FIELD,)),
        f"{OBJECT}{importance_label} has a {_get_requested_grace(evaluated)}s grace period, but "
        f"eviction allows {'; '.join(clauses)}.",
        severity=None if importance and importance.strong else Severity.NOTE,
        object_label=evaluated.label,
        is_from_preset=all(item.node.is_left_to_preset(_KUBELET_FIELDS) for item in allowed),
    )


def _get_requested_grace(evaluated: EvaluatedWorkload) -> int:
    """Return the grace period in seconds, or 0 if the pod cannot be evicted."""
    effective = evaluated.evictable
    if effective is None:
        return 0
    return effective.pod.termination_grace_period_seconds or 0


def _get_max_eviction_grace(kubelet: Kubelet) -> _AllowedGrace | None:
    """Return the longest grace period of an eviction, or None if the kubelet never evicts."""
    thresholds = kubelet.resources.thresholds
    if not thresholds:
        return None
    if all(threshold.is_hard for threshold in thresholds):
        return _AllowedGrace(kubelet.node, 1, "1s (only hard thresholds)")
    configured = kubelet.configuration.eviction_max_pod_grace_period
    seconds = max(1, configured)
    reason = f"at most {seconds}s (evictionMaxPodGracePeriod {configured})"
    return _AllowedGrace(kubelet.node, seconds, reason)
