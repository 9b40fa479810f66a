"""QOS404: a pod writes to the node's disk without requesting ephemeral storage."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.priorities import infer_importance
from qoslint.analysis.volumes import find_scratch_disks
from qoslint.plugin import (
    EPHEMERAL_STORAGE,
    OBJECT,
    PodView,
    Problem,
    RelatedField,
    RuleOptions,
    Severity,
    join_truncated,
)
from qoslint.plugin.workloads import AdmittedWorkload


def check_class(workload: AdmittedWorkload, options: RuleOptions) -> Iterator[Problem]:
    """Report an evictable pod that writes to a disk emptyDir without a storage request."""
    pod = workload.evictable_pod
    if pod is None or not (disks := find_scratch_disks(workload.evaluated)):
        return
    importance = infer_importance(workload.evaluated)
    if importance is None and options["pods"] != "all":
        return
    if pod.eviction_request(EPHEMERAL_STORAGE).nanos:
        return
    names = join_truncated(repr(disk.volume.name) for disk in disks)
    importance_label = importance.label if importance else ""
    yield Problem(
        workload.spec_ref(*disks[0].writer, "resources", "requests", EPHEMERAL_STORAGE),
        f"{OBJECT}{importance_label} writes to emptyDir {names} but "
        f"{_describe_missing_request(pod)}, so it is among the first evicted under disk pressure.",
        related=tuple(RelatedField(pod.ref(*disk.path), "disk-backed volume") for disk in disks),
        severity=Severity.WARNING if importance and importance.strong else None,
    )


def _describe_missing_request(pod: PodView) -> str:
    request = pod.sum_container_requests(EPHEMERAL_STORAGE)
    if request.nanos:
        return f"pod-level resources hide its {request} {EPHEMERAL_STORAGE} request"
    return f"requests no {EPHEMERAL_STORAGE}"
