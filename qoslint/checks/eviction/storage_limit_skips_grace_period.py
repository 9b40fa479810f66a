"""QOS406: exceeding a storage limit evicts a pod without its grace period."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.volumes import find_scratch_disks
from qoslint.plugin import (
    EPHEMERAL_STORAGE,
    OBJECT,
    FieldRef,
    PodView,
    Problem,
    RuleOptions,
    WorkloadView,
)


def check_workload(workload: WorkloadView, options: RuleOptions) -> Iterator[Problem]:
    """Report the first storage limit of a StatefulSet or a pod with a long grace period."""
    pod = workload.evictable_pod
    if pod is None:
        return
    grace = pod.effective.pod.termination_grace_period_seconds or 0
    if grace > options["grace-period"]:
        skipped = f"its {grace}s grace period"
    elif workload.kind == "StatefulSet":
        skipped = "its grace period"
    else:
        return
    for ref, limit in _iter_storage_limits(workload, pod):
        yield Problem(ref, f"{OBJECT} gets 1s to stop instead of {skipped} if it exceeds {limit}.")
        return


def _iter_storage_limits(workload: WorkloadView, pod: PodView) -> Iterator[tuple[FieldRef, str]]:
    """Yield the field and description of each local storage limit."""
    for disk in find_scratch_disks(workload.evaluated):
        size = disk.volume.size_limit
        if size is not None and size.sign > 0:
            ref = pod.ref(*disk.path, "emptyDir", "sizeLimit")
            yield ref, f"the sizeLimit {size} of volume {disk.volume.name!r}"
    for container in pod.containers:
        limit = container.limits.get(EPHEMERAL_STORAGE)
        if limit is not None:
            ref = container.ref("resources", "limits", EPHEMERAL_STORAGE)
            yield ref, f"the {EPHEMERAL_STORAGE} limit {limit} of container {container.name!r}"
