"""QOS408: evicted pods are recreated on the node whose kubelet rejects them."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.priorities import SERVING_KINDS
from qoslint.core.findings import OBJECT, Problem
from qoslint.k8s.api.pod import Toleration, is_critical_pod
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
_REJECTION_EXPLANATION = (
    "While a node is short of disk or processes, its kubelet refuses every pod that is not of "
    "critical priority"
)


def check_workload(evaluated: EvaluatedWorkload) -> Iterator[Problem]:
    """Report a nodeName or toleration that sends new pods to a node under pressure.

    Jobs are exempt because backoffLimit ends the loop.
    """
    effective, workload = evaluated.effective, evaluated.workload
    if effective is None or effective.admitted is False or workload.replicas == 0:
        return
    pod, kind = effective.pod, workload.object.kind
    if pod.priority is None or is_critical_pod(pod):
        return
    if kind in SERVING_KINDS and pod.node_name:
        yield Problem(
            evaluated.field_ref(("nodeName",)),
            f"{OBJECT} sets nodeName, which binds its pods to node {pod.node_name} without asking "
            f"the scheduler. {_REJECTION_EXPLANATION}, and the controller makes the next at once: "
            "failed pods pile up until the pressure ends.",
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
                f"{OBJECT} tolerates {_describe_toleration(toleration, tolerated[0])}, so that "
                "the scheduler may put its pods on a node that has just evicted them. "
                f"{_REJECTION_EXPLANATION}, whatever it tolerates, and the controller makes the "
                "next at once.",
            )
            return
        if tolerated and kind == DAEMON_SET and toleration.key:
            yield Problem(
                ref,
                f"{OBJECT} tolerates {toleration.key}, as all DaemonSets do without asking. "
                f"{_REJECTION_EXPLANATION}, whatever it tolerates: the pod is evicted, made again "
                "and refused until the pressure ends.",
            )
            return


def _describe_toleration(toleration: Toleration, key: str) -> str:
    return f"the taint {toleration.key}" if toleration.key else f"every taint, {key} too"
