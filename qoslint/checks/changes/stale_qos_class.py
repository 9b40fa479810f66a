"""QOS006: running pods keep their old QoS class until they are replaced."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.diff.records import WorkloadChange, WorkloadChangeType
from qoslint.core.findings import OBJECT, Problem

_RESTARTABLE_KINDS = {
    "Deployment": "deployment",
    "StatefulSet": "statefulset",
    "DaemonSet": "daemonset",
}


def check_change(change: WorkloadChange) -> Iterator[Problem]:
    """Report a QoS class change that triggers no rollout."""
    difference, resize = change.find_difference("qosClass"), change.resize
    if (
        change.after is None
        or change.change_type is not WorkloadChangeType.RETAINED
        or resize is None
        or resize.rollout
    ):
        return
    if (
        difference is None
        or not isinstance(difference.before, str)
        or not isinstance(difference.after, str)
    ):
        return
    obj = change.after.workload.object
    kind = _RESTARTABLE_KINDS.get(obj.kind)
    command = f"kubectl -n {change.after.namespace} rollout restart {kind}/{obj.name}"
    remedy = f"`{command}` replaces them" if kind else "delete them, so that they are made anew"
    yield Problem(
        change.after.workload.field_ref(),
        f"Pods of {OBJECT} that run already stay {difference.before}: a class is given at "
        f"creation, and no resize in place changes it. For {difference.after} pods, {remedy}.",
    )
