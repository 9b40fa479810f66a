"""The workloads that a change adds or leaves behind, and that Argo CD or Flux will not deploy.

qoslint checks a directory that no kustomization lists on its own, so a comparison finds its pods
as added, even if the change only takes the directory off the list. A reviewer must not read that as
a deployment.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.diff.coverage import CoverageLoss
from qoslint.diff.records import WorkloadChange, WorkloadChangeType
from qoslint.project.state import ProjectState


def mark_undeployed(
    changes: Sequence[WorkloadChange],
    losses: Iterable[CoverageLoss],
    base: ProjectState,
    head: ProjectState,
) -> list[WorkloadChange]:
    """Give the changes their `undeployed_reason`. What is taken off a list is only removed."""
    left_behind = {
        (loss.old_cluster, loss.before): loss.evaluated
        for loss in losses
        if loss.entry_point and loss.evaluated
    }
    new = [item.after for item in changes if item.change_type is not WorkloadChangeType.RETAINED]
    reasons = _find_reasons({*filter(None, new), *left_behind.values()}, head)

    marked, replaced = [], set[EvaluatedWorkload]()
    for cluster in base.clusters:
        for before in cluster.workloads:
            after = left_behind.get((before.cluster, before.workload.object))
            if after and after in reasons:
                removal = WorkloadChange(WorkloadChangeType.REMOVED, before, None)
                marked.append(replace(removal, undeployed_reason=reasons[after]))
                replaced.update((before, after))
    for change in changes:
        if change.subject not in replaced:
            marked.append(replace(change, undeployed_reason=reasons.get(change.subject, "")))
    return marked


def _find_reasons(
    workloads: Iterable[EvaluatedWorkload], state: ProjectState
) -> Mapping[EvaluatedWorkload, str]:
    graph = state.discovery.plan.graph
    unreached = [item for item in workloads if graph.is_unreached(item.workload.object.route)]
    if not unreached:
        return {}
    # Few changes need these.
    from qoslint.project.placement.reasons import PlacementReasons
    from qoslint.reports.placement.text import describe_undeployed

    placements = PlacementReasons(state)
    clusters = {item.cluster.name: item.cluster for item in state.all_clusters}
    reasons = {}
    for item in unreached:
        placement = placements.describe_object(item.workload.object, clusters[item.cluster])
        if reason := describe_undeployed(placement):
            reasons[item] = reason
    return reasons
