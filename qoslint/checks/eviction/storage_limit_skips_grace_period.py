"""QOS406: exceeding a storage limit evicts a pod without its grace period."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import RuleOptions
from qoslint.analysis.volumes import find_scratch_disks
from qoslint.core.findings import OBJECT, Problem
from qoslint.k8s.api.pod import EPHEMERAL_STORAGE, FieldPath
from qoslint.model.admission.effective_pod import EvaluatedWorkload


def check_workload(evaluated: EvaluatedWorkload, options: RuleOptions) -> Iterator[Problem]:
    """Report the first storage limit of a StatefulSet or a pod with a long grace period."""
    effective = evaluated.evictable
    if effective is None:
        return
    grace = effective.pod.termination_grace_period_seconds or 0
    if grace > options["grace-period"]:
        skipped = f"its {grace}s grace period"
    elif evaluated.workload.object.kind == "StatefulSet":
        skipped = "its grace period"
    else:
        return
    for path, limit in _iter_storage_limits(evaluated):
        yield Problem(
            evaluated.field_ref(path),
            f"{OBJECT} gets 1s to stop instead of {skipped} if it exceeds {limit}.",
        )
        return


def _iter_storage_limits(evaluated: EvaluatedWorkload) -> Iterator[tuple[FieldPath, str]]:
    """Yield the path and description of each local storage limit."""
    for disk in find_scratch_disks(evaluated):
        size = disk.volume.size_limit
        if size is not None and size.sign > 0:
            path = (*disk.path, "emptyDir", "sizeLimit")
            yield path, f"the sizeLimit {size} of volume {disk.volume.name!r}"
    pod = evaluated.effective.pod if evaluated.effective else None
    for path, container in pod.containers_with_paths() if pod else ():
        limit = container.resources.limits.get(EPHEMERAL_STORAGE)
        if limit is not None:
            field = (*path, "resources", "limits", EPHEMERAL_STORAGE)
            yield field, f"the {EPHEMERAL_STORAGE} limit {limit} of container {container.name!r}"
