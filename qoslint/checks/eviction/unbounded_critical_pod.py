"""QOS407: a pod that cannot be evicted has no memory limit."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.limits import ResourceBounds, iter_resource_bounds
from qoslint.core.findings import HERE, OBJECT, FieldRef, Problem, RelatedField
from qoslint.k8s.api.pod import MEMORY, SYSTEM_CRITICAL_PRIORITY, FieldPath, is_node_critical_pod
from qoslint.k8s.kubelet.oom import GUARANTEED_OOM_SCORE_ADJ
from qoslint.model.admission.pod_evaluation import PodEvaluation


def check_pod(evaluation: PodEvaluation) -> Iterator[Problem]:
    """Report the first container without a memory limit in a pod of critical priority.

    Static pods are exempt: they run node components, which are risky to limit.
    """
    pod = evaluation.effective.pod
    if pod.static or pod.mirror or (pod.priority or 0) < SYSTEM_CRITICAL_PRIORITY:
        return
    unlimited = [
        bound
        for bound in iter_resource_bounds(evaluation, MEMORY)
        if bound.limit is None or bound.limit.nanos == 0
    ]
    if not unlimited:
        return
    first, *others = unlimited
    oom_clause = ""
    if is_node_critical_pod(pod) and pod.os != "windows":
        oom_clause = f", oom_score_adj {GUARANTEED_OOM_SCORE_ADJ}"
    yield Problem(
        FieldRef(HERE, _get_limit_path(first)),
        f"{OBJECT} cannot be evicted (priority {pod.priority}{oom_clause}), and {first.owner} has "
        "no memory limit.",
        related=tuple(
            RelatedField(
                FieldRef(HERE, _get_limit_path(bound)), f"{bound.owner} also has no memory limit"
            )
            for bound in others
        ),
    )


def _get_limit_path(bound: ResourceBounds) -> FieldPath:
    return (*bound.path, "limits", MEMORY)
