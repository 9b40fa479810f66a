"""QOS405: a disk-backed emptyDir is unbounded or exceeds the pod's storage limit."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import RuleOptions
from qoslint.analysis.priorities import infer_importance
from qoslint.analysis.volumes import ScratchDisk, find_scratch_disks
from qoslint.core.findings import OBJECT, Problem
from qoslint.k8s.api.pod import EPHEMERAL_STORAGE
from qoslint.k8s.api.pod_resources import pod_limits
from qoslint.k8s.api.quantity import Quantity
from qoslint.model.admission.effective_pod import EvaluatedWorkload


def check_workload(evaluated: EvaluatedWorkload, options: RuleOptions) -> Iterator[Problem]:
    """Report each writable disk emptyDir that has no limit or an unreachable sizeLimit."""
    effective = evaluated.evictable
    if effective is None or not effective.pod.volumes:
        return
    if effective.qos is None or evaluated.workload.operator_changes:
        return
    limit = pod_limits(effective.pod, effective.namespace_scope.scope.features).get(
        EPHEMERAL_STORAGE
    )
    selected = options["pods"] == "all" or infer_importance(evaluated) is not None
    for disk in find_scratch_disks(evaluated):
        size = disk.volume.size_limit
        # Zero means no limit (`eviction_manager.go emptyDirLimitEviction`).
        if size is None or size.sign <= 0:
            message = _describe_unbounded(disk) if limit is None and selected else ""
        else:
            message = _describe_oversized(disk, size, limit)
        if message:
            ref = evaluated.workload.field_ref((*disk.path, "emptyDir", "sizeLimit"))
            yield Problem(ref, message)


def _describe_unbounded(disk: ScratchDisk) -> str:
    return (
        f"Volume {disk.volume.name!r} of {OBJECT} can fill the node's disk: it has no sizeLimit "
        f"and the pod has no {EPHEMERAL_STORAGE} limit."
    )


def _describe_oversized(disk: ScratchDisk, size: Quantity, limit: Quantity | None) -> str:
    """Return a message if the pod is evicted before the volume is full, else ""."""
    if limit is None or limit.nanos >= size.nanos:
        return ""
    return (
        f"Volume {disk.volume.name!r} of {OBJECT} has sizeLimit {size}, but the pod is evicted at "
        f"its {EPHEMERAL_STORAGE} limit of {limit}."
    )
