"""The number of pods that a workload has.

With `replicas: 5` and an autoscaler from 2 to 8, the stated count is 5, the minimum 2 and the
maximum 8. Every total of requests uses the minimum, which is a lower bound.
"""

from __future__ import annotations

from collections.abc import Sequence
from operator import attrgetter
from typing import NamedTuple

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.manifests.autoscalers import HorizontalAutoscaler
from qoslint.cluster.manifests.workloads import Workload
from qoslint.cluster.nodes.kubelet import Kubelet
from qoslint.cluster.nodes.placement import DAEMON_SET, explain_node_mismatch, is_match_assumed
from qoslint.core.results.findings import FieldRef
from qoslint.core.span import FieldPath, get_at_path
from qoslint.k8s.api.pod import Pod
from qoslint.k8s.gocompat.integers import MAX_INT32

_COMPLETIONS: dict[str, FieldPath] = {
    "Job": ("spec", "completions"),
    "CronJob": ("spec", "jobTemplate", "spec", "completions"),
}


class PodCount(NamedTuple):
    """How many pods a workload runs at once. If that is unknown, the bounds are 0."""

    stated: int | None
    """The replicas or parallelism. None for a DaemonSet, a placeholder or an invalid number."""
    minimum: int = 0
    maximum: int = 0
    scalers: tuple[HorizontalAutoscaler, ...] = ()
    """The autoscalers that give the bounds."""

    @property
    def known_minimum(self) -> int | None:
        """The minimum, or None if the workload does not state how many pods it has."""
        return None if self.stated is None else self.minimum


def count_pods(evaluated: EvaluatedWorkload) -> PodCount:
    """Return the number of pods that run, also if KEDA is paused or starts them from zero."""
    pods = count_stated_pods(evaluated)
    scalers = tuple(scaler.apply_pause() for scaler in evaluated.scalers)
    is_started = pods.stated == 0 and scalers and all(scaler.starts_pods for scaler in scalers)
    return _scale_count(pods.stated, scalers) if pods.scalers or is_started else pods


def count_stated_pods(evaluated: EvaluatedWorkload) -> PodCount:
    """Return the count that a workload and the ranges of its autoscalers state."""
    obj, stated = evaluated.workload.object, evaluated.workload.replicas
    if stated is None or stated > MAX_INT32:  # The API server rejects a higher number.
        return PodCount(None)
    if stated and (scalers := evaluated.scalers):  # Zero replicas disable autoscaling.
        return _scale_count(stated, scalers)
    # `pkg/controller/job/job_controller.go manageJob`
    completions = obj.kind in _COMPLETIONS and get_at_path(obj.data, _COMPLETIONS[obj.kind])
    pods = max(0, min(stated, completions)) if type(completions) is int else stated
    return PodCount(stated, pods, pods)


def _scale_count(stated: int | None, scalers: tuple[HorizontalAutoscaler, ...]) -> PodCount:
    minimum = min(scaler.min_replicas for scaler in scalers)
    maximum = max(minimum, *(scaler.max_replicas or 0 for scaler in scalers))
    return PodCount(stated, minimum, maximum, scalers)


def locate_minimum(workload: Workload, pods: PodCount) -> FieldRef:
    """Return the field that sets, or would set, the minimum number of pods."""
    if scaler := min(pods.scalers, key=attrgetter("min_replicas"), default=None):
        return scaler.object.field_ref(scaler.min_path)
    path = workload.built and workload.built.replicas_path
    return workload.controller.field_ref(path or ("spec", "replicas"))


def count_cluster_pods(evaluated: EvaluatedWorkload, kubelets: Sequence[Kubelet]) -> PodCount:
    """Like `count_pods`, but with a pod of a DaemonSet for each node that certainly runs one."""
    if evaluated.workload.object.kind != DAEMON_SET or evaluated.effective is None:
        return count_pods(evaluated)
    nodes = _count_nodes(evaluated.effective.pod, kubelets)
    return PodCount(None, nodes, nodes)


def _count_nodes(pod: Pod, kubelets: Sequence[Kubelet]) -> int:
    if not kubelets:
        # Without node profiles, only a DaemonSet for all Linux nodes certainly has a pod.
        keys = {key for key, value in pod.node_selector if value != "linux"}
        return 0 if keys or pod.required_node_affinity is not None else 1
    counts = []
    for node in (kubelet.node for kubelet in kubelets):
        if not explain_node_mismatch(node, pod, DAEMON_SET) and not is_match_assumed(node, pod):
            counts.append(node.count)
    # A pool of unknown size may be scaled to zero, but at least one node is assumed.
    return max(sum(filter(None, counts)), int(None in counts))
