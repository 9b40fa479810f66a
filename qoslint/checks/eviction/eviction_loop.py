"""QOS408: evicted pods are recreated on the node whose kubelet rejects them."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.priorities import SERVING_KINDS
from qoslint.core.findings import OBJECT, Problem
from qoslint.k8s.api.scheduling import (
    DISK_PRESSURE_TAINT,
    NO_SCHEDULE,
    PID_PRESSURE_TAINT,
    Taint,
    tolerates_taint,
)
from qoslint.model.admission.effective_pod import EvaluatedWorkload
from qoslint.model.nodes.placement import DAEMON_SET

_PRESSURE_TAINTS = (DISK_PRESSURE_TAINT, PID_PRESSURE_TAINT)
_LOOP = "under disk or PID pressure its pods are rejected and recreated in a loop"


def check_workload(evaluated: EvaluatedWorkload) -> Iterator[Problem]:
    """Report a nodeName or toleration that sends new pods to a node under pressure.

    Jobs are exempt because backoffLimit ends the loop.
    """
    effective, workload = evaluated.evictable, evaluated.workload
    if effective is None or workload.replicas == 0:
        return
    pod, kind = effective.pod, workload.object.kind
    if pod.priority is None:
        return
    if kind in SERVING_KINDS and pod.node_name:
        yield Problem(
            evaluated.field_ref(("nodeName",)),
            f"{OBJECT} sets nodeName {pod.node_name}: {_LOOP}.",
            help="Replace nodeName with a nodeSelector or node affinity.",
        )
        return
    for index, toleration in enumerate(effective.authored.tolerations):
        tolerated = [
            key for key in _PRESSURE_TAINTS if tolerates_taint(toleration, Taint(key, NO_SCHEDULE))
        ]
        ref = evaluated.workload.field_ref(("tolerations", index))
        if tolerated and kind in SERVING_KINDS:
            yield Problem(
                ref,
                f"{OBJECT} tolerates {toleration.key or 'every taint'}: {_LOOP}.",
                help=f"Remove or narrow the toleration so that it does not match {tolerated[0]}.",
            )
            return
        if tolerated and kind == DAEMON_SET and toleration.key:
            yield Problem(
                ref,
                f"{OBJECT} tolerates {toleration.key}, but the kubelet still evicts and rejects "
                "its pods under pressure.",
                help="Remove the toleration. Use system-node-critical if the pods must keep "
                "running.",
            )
            return
