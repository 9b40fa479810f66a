"""QOS407: a pod that cannot be evicted has no memory limit."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.limits import iter_resource_bounds
from qoslint.plugin import MEMORY, OBJECT, Problem, RelatedField
from qoslint.plugin.workloads import AdmittedWorkload


def check_amounts(workload: AdmittedWorkload) -> Iterator[Problem]:
    """Report the first container without a memory limit in a pod of critical priority.

    Static pods are exempt, because a limit on a node component is risky.
    """
    pod = workload.pod
    if pod.is_static or not pod.is_critical:
        return
    unlimited = [
        (pod.ref(*bounds.path, "limits", MEMORY), bounds.owner)
        for bounds in iter_resource_bounds(pod.effective, MEMORY)
        if bounds.limit is None or bounds.limit.nanos == 0
    ]
    if not unlimited:
        return
    (first_ref, first_owner), *others = unlimited
    score = ", oom_score_adj -997" if pod.is_node_critical and not pod.is_windows else ""
    yield Problem(
        first_ref,
        f"{OBJECT} cannot be evicted (priority {pod.priority}{score}), and {first_owner} has "
        "no memory limit.",
        related=tuple(
            RelatedField(ref, f"{owner} also has no memory limit") for ref, owner in others
        ),
    )
