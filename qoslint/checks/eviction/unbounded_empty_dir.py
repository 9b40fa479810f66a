"""QOS405: a disk-backed emptyDir is unbounded or exceeds the pod's storage limit."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.priorities import infer_importance
from qoslint.analysis.volumes import find_scratch_disks
from qoslint.core.results.findings import BuiltinProblem
from qoslint.plugin import EPHEMERAL_STORAGE, OBJECT, Problem, RuleOptions, Severity
from qoslint.plugin.workloads import AdmittedWorkload


def check_class(workload: AdmittedWorkload, options: RuleOptions) -> Iterator[Problem]:
    """Report each writable disk emptyDir that has no limit or an unreachable sizeLimit."""
    pod = workload.evictable_pod
    if pod is None or not (disks := find_scratch_disks(workload.evaluated)):
        return
    limit = pod.limit(EPHEMERAL_STORAGE)
    is_selected = options["pods"] == "all" or infer_importance(workload.evaluated) is not None
    for disk in disks:
        size = disk.volume.size_limit
        ref = pod.ref(*disk.path, "emptyDir", "sizeLimit")
        volume = f"Volume {disk.volume.name!r} of {OBJECT}"
        # Zero means no limit (`eviction_manager.go emptyDirLimitEviction`).
        if size is None or size.sign <= 0:
            if limit is None and is_selected:
                yield BuiltinProblem(
                    ref,
                    f"{volume} can fill the node's disk: it has no sizeLimit and the pod has no "
                    f"{EPHEMERAL_STORAGE} limit.",
                    severity=Severity.NOTE,
                    is_pedantic=True,
                )
        elif limit is not None and size.exceeds(limit):
            yield BuiltinProblem(
                ref,
                f"{volume} has sizeLimit {size}, but the pod is evicted at its "
                f"{EPHEMERAL_STORAGE} limit of {limit}.",
                heading="These volumes cannot reach their sizeLimit, because the pod is evicted "
                f"at its lower {EPHEMERAL_STORAGE} limit.",
                entry_text=f"volume {disk.volume.name!r} of {OBJECT}",
                related=pod.find_defaults(*disk.writer, "resources", "limits", EPHEMERAL_STORAGE),
                help=f"Raise limits.{EPHEMERAL_STORAGE} above {size}, leaving room for logs, or "
                f"lower sizeLimit below {limit}. Set a request too: it defaults to the limit.",
            )
