"""QOS408: evicted pods are recreated on the node whose kubelet rejects them."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.k8s.api.scheduling import NO_SCHEDULE, Taint, tolerates_taint
from qoslint.plugin import OBJECT, PodView, Problem, WorkloadView

_PRESSURE_TAINTS = ("node.kubernetes.io/disk-pressure", "node.kubernetes.io/pid-pressure")
_LOOP = "under disk or PID pressure its pods are rejected and recreated in a loop"


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    """Report a nodeName or toleration that sends new pods to a node under pressure.

    Jobs are exempt because backoffLimit ends the loop.
    """
    pod = workload.evictable_pod
    if pod is None or pod.priority is None or workload.replicas == 0:
        return
    if workload.is_serving and (node_name := pod.effective.pod.node_name):
        yield Problem(
            pod.ref("nodeName"),
            f"{OBJECT} sets nodeName {node_name}: {_LOOP}.",
            help="Replace nodeName with a nodeSelector or node affinity.",
        )
        return
    for index, key, taint in _match_tolerations(pod):
        if workload.is_serving:
            yield Problem(
                pod.ref("tolerations", index),
                f"{OBJECT} tolerates {key or 'every taint'}: {_LOOP}.",
                help=f"Remove or narrow the toleration so that it does not match {taint}.",
            )
            return
        if workload.kind == "DaemonSet" and key:
            yield Problem(
                pod.ref("tolerations", index),
                f"{OBJECT} tolerates {key}, but the kubelet still evicts and rejects "
                "its pods under pressure.",
                help="Remove the toleration. Use system-node-critical if the pods must keep "
                "running; outside kube-system, that can need a ResourceQuota (QOS306).",
            )
            return


def _match_tolerations(pod: PodView) -> Iterator[tuple[int, str, str]]:
    """Yield the index and key of each toleration of a pressure taint, and that taint."""
    for index, toleration in enumerate(pod.effective.authored.tolerations):
        for taint in _PRESSURE_TAINTS:
            if tolerates_taint(toleration, Taint(taint, NO_SCHEDULE)):
                yield index, toleration.key, taint
