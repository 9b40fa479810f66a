"""Changes in the number of pods. Reports show them, but the rules about changes do not get them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.pod_counts import count_pods
from qoslint.core.span import get_at_path
from qoslint.diff.matching import pair_clusters, pair_workloads
from qoslint.diff.properties import REPLICAS
from qoslint.diff.records import (
    Comparison,
    PropertyChange,
    RevisionRef,
    RevisionSide,
    WorkloadChange,
    WorkloadChangeType,
)

_REPLICAS_PATH = ("spec", "replicas")


def describe_replicas(evaluated: EvaluatedWorkload) -> int | str | None:
    """Return the number of pods, an autoscaler's range such as `2..8`, or None if unknown."""
    pods = count_pods(evaluated)
    if any(scaler.max_replicas is None for scaler in pods.scalers):
        return f"{pods.minimum} or more"
    return f"{pods.minimum}..{pods.maximum}" if pods.maximum > pods.minimum else pods.known_minimum


def diff_replicas(change: WorkloadChange) -> PropertyChange | None:
    """Return the change in the number of pods of a workload that both revisions have."""
    before, after = change.before, change.after
    if before is None or after is None:
        return None
    difference = PropertyChange(REPLICAS, describe_replicas(before), describe_replicas(after))
    if (before.effective is None) != (after.effective is None):
        # The autoscalers of a pod that is rejected or unknown are not looked up.
        difference = PropertyChange(REPLICAS, count_pods(before).stated, count_pods(after).stated)
    return None if difference.before == difference.after else difference


def iter_rescaled_workloads(
    base: Sequence[EvaluatedCluster], head: Sequence[EvaluatedCluster], comparison: Comparison
) -> Iterator[WorkloadChange]:
    """Yield the workloads that the comparison lacks, because only their replicas differ."""
    changed = {change.after for change in comparison.workloads}
    for clusters in pair_clusters(base, head):
        for before, after, change_type in pair_workloads(clusters):
            # A renamed or moved workload that the comparison lacks could not be compared.
            if change_type is not WorkloadChangeType.RETAINED or after in changed:
                continue
            change = WorkloadChange(change_type, before, after)
            if diff_replicas(change):
                yield change


def find_replica_edit(change: WorkloadChange) -> RevisionRef | None:
    """Return the `replicas` or the autoscaler that changes the number of pods, if there is one."""
    if not (change.before and change.after and diff_replicas(change)):
        return None
    old, new = count_pods(change.before), count_pods(change.after)
    if new.scalers and (old.scalers or old.stated == new.stated):
        scaler = new.scalers[0]
        path = scaler.max_path if old.minimum == new.minimum else scaler.min_path
        return RevisionRef(RevisionSide.HEAD, scaler.object.field_ref(path))
    if old.scalers and old.stated == new.stated:
        return RevisionRef(RevisionSide.BASE, old.scalers[0].object.field_ref(("metadata", "name")))
    for side, evaluated in ((RevisionSide.HEAD, change.after), (RevisionSide.BASE, change.before)):
        controller = evaluated.workload.controller
        if old.stated != new.stated and get_at_path(controller.data, _REPLICAS_PATH) is not None:
            return RevisionRef(side, controller.field_ref(_REPLICAS_PATH))
    return None
