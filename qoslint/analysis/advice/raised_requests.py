"""The room on the declared nodes for making several pods Guaranteed.

A user who gets the same advice for three pods follows it for all three. So the pods are edited
together, and the edited cluster gets the computations of QOS801 and QOS815.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from qoslint.analysis.advice.guaranteed_edits import plan_guaranteed_edits
from qoslint.analysis.scheduling import find_unschedulable
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster, replace_workload
from qoslint.cluster.admission.effective_pod import EffectivePod, EvaluatedWorkload
from qoslint.cluster.admission.what_if import admit_with_edits
from qoslint.cluster.admission.wording import format_resource_name
from qoslint.cluster.nodes.placement import DAEMON_SET
from qoslint.k8s.api.pod_resources import aggregate_container_requests
from qoslint.k8s.api.quantity import ZERO


class MissingRoom(NamedTuple):
    """Why the nodes do not hold the larger requests of a pod."""

    reason: str
    """A clause with the figures."""
    is_rollout: bool = False
    """Whether only the surge pods of a rollout lack the room."""


class _RaisedPod(NamedTuple):
    original: EffectivePod
    resources: frozenset[str]
    is_daemon: bool


def find_missing_room(
    whole: EvaluatedCluster, workloads: Iterable[EvaluatedWorkload]
) -> Mapping[EffectivePod, MissingRoom]:
    """Return the pods that lack room once all `workloads` request as much as their limits.

    A missing limit has no known amount, so its request stays as it is.
    """
    edited, raised = whole, {}
    for evaluated in workloads:
        assert evaluated.effective is not None
        edits, placeholders = plan_guaranteed_edits(evaluated.effective, ())
        if known := [edit for edit in edits if edit.path not in placeholders]:
            after = admit_with_edits(evaluated.workload, known, whole.cluster)
            edited = replace_workload(evaluated, after, edited)
            resources = frozenset(str(edit.path[-1]) for edit in known)
            is_daemon = evaluated.workload.object.kind == DAEMON_SET
            raised[after.label] = _RaisedPod(evaluated.effective, resources, is_daemon)
    if not raised:
        return {}
    found = [*_iter_oversized(whole, edited, raised), *_iter_crowded(whole, edited, raised)]
    return {pod.original: room for pod, room in reversed(found)}  # The first reason counts.


def explain_crowding(whole: EvaluatedCluster, edited: EvaluatedCluster) -> str:
    """Return a clause on why the nodes do not hold the higher requests of `edited`, or "".

    `edited` has the workloads of `whole`, in the same order.
    """
    raised = {}
    for before, after in zip(whole.workloads, edited.workloads, strict=True):
        if after is not before and before.effective and after.effective:
            old = aggregate_container_requests(before.effective.pod)
            new = aggregate_container_requests(after.effective.pod)
            if resources := frozenset(key for key in new if new[key].exceeds(old.get(key, ZERO))):
                is_daemon = before.workload.object.kind == DAEMON_SET
                raised[after.label] = _RaisedPod(before.effective, resources, is_daemon)
    return next((room.reason for _, room in _iter_crowded(whole, edited, raised)), "")


def _iter_oversized(
    whole: EvaluatedCluster, edited: EvaluatedCluster, raised: Mapping[str, _RaisedPod]
) -> Iterator[tuple[_RaisedPod, MissingRoom]]:
    """Yield the pods that fit on no node, and the DaemonSets beside which another pod does not."""
    oversized = [item for item in find_unschedulable(edited) if item.shortages]
    if not oversized:
        return
    known = {item.member.evaluated.label for item in find_unschedulable(whole)}
    for item in oversized:
        label, shortage = item.member.evaluated.label, item.shortages[0]
        resource = shortage.excess.resource
        room = MissingRoom(
            f"{label}, with {shortage.request_text} of {format_resource_name(resource)}, "
            f"would not fit on node {shortage.kubelet.node.name}"
        )
        is_displaced = label not in known and shortage.daemon_count > 0
        for name, pod in raised.items():
            if resource in pod.resources and (name == label or (is_displaced and pod.is_daemon)):
                yield pod, room


def _iter_crowded(
    whole: EvaluatedCluster, edited: EvaluatedCluster, raised: Mapping[str, _RaisedPod]
) -> Iterator[tuple[_RaisedPod, MissingRoom]]:
    """Yield the pods that add to an excess, and then those that take the room of a rollout."""
    if not (raised and any(kubelet.node.bound for kubelet in whole.kubelets)):
        return
    # Imported here, because only nodes with a count need the sums.
    from qoslint.analysis.budgets.node_problems import describe_excess
    from qoslint.analysis.budgets.nodes import compute_node_loads

    loads = compute_node_loads(edited)
    for load in loads.excesses.values():
        reason = f"the pods on {load.budget.label} could not all run: {describe_excess(load)}"
        for share in load.shares:
            pod = raised.get(share.label)
            if pod and not pod.resources.isdisjoint(load.list_scarce_keys(share)):
                yield pod, MissingRoom(reason)

    known = {item.share.label for _, item in compute_node_loads(whole).stalled_updates}
    for load, blocked in loads.stalled_updates:
        if blocked.share.label not in known:
            reason = f"a rollout of {blocked.share.label} would stall on {load.budget.label}"
            for share in load.shares:
                if share.label in raised:
                    yield raised[share.label], MissingRoom(reason, is_rollout=True)
