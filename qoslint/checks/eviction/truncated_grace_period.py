"""QOS409: eviction cuts a pod's termination grace period short."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.priorities import infer_importance
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.nodes.kubelet import Kubelet
from qoslint.config.rule_pages import RuleOptions
from qoslint.core.findings import OBJECT, Problem, Severity
from qoslint.core.text import join_truncated

_FIELD = "terminationGracePeriodSeconds"
_KUBELET_FIELDS = ("evictionSoft", "evictionMaxPodGracePeriod")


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
        nodes_by_reason: dict[str, list[str]] = {}
        has_own_setting = False
        for index, (seconds, reason) in enumerate(allowed_graces):
            if (
                seconds is not None
                and seconds < requested
                and evaluated in placement.pods_on(index)
            ):
                node = cluster.kubelets[index].node
                nodes_by_reason.setdefault(reason, []).append(node.name)
                has_own_setting |= not node.is_left_to_preset(_KUBELET_FIELDS)
        if nodes_by_reason:
            is_warning = has_own_setting and importance is not None and importance.strong
            nodes = "; ".join(
                f"{reason} on {join_truncated(names)}" for reason, names in nodes_by_reason.items()
            )
            importance_label = importance.label if importance else ""
            yield Problem(
                evaluated.field_ref((_FIELD,)),
                f"{OBJECT}{importance_label} has a {requested}s grace "
                f"period, but eviction allows {nodes}.",
                severity=None if is_warning else Severity.NOTE,
                object_label=evaluated.label,
            )


def _get_requested_grace(evaluated: EvaluatedWorkload) -> int:
    """Return the grace period in seconds, or 0 if the pod cannot be evicted."""
    effective = evaluated.evictable
    if effective is None:
        return 0
    return effective.pod.termination_grace_period_seconds or 0


def _get_max_eviction_grace(kubelet: Kubelet) -> tuple[int | None, str]:
    """Return (maximum seconds, explanation), or (None, "") if the kubelet never evicts."""
    thresholds = kubelet.resources.thresholds
    if not thresholds:
        return None, ""
    if all(threshold.is_hard for threshold in thresholds):
        return 1, "1s (only hard thresholds)"
    configured = kubelet.configuration.eviction_max_pod_grace_period
    max_seconds = max(1, configured)
    return max_seconds, f"at most {max_seconds}s (evictionMaxPodGracePeriod {configured})"
