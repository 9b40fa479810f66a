"""QOS807: a container violates the configured CPU limit policy."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.limits import iter_resource_bounds
from qoslint.plugin import (
    CPU,
    OBJECT,
    Problem,
    QOSClass,
    RuleOptions,
    matches_any_wildcard,
)
from qoslint.plugin.workloads import AdmittedWorkload


def check_amounts(workload: AdmittedWorkload, options: RuleOptions) -> Iterator[Problem]:
    """Report each long-running container that violates the `cpu-limits` option."""
    pod = workload.pod
    policy = options["cpu-limits"]
    if policy == "ignore" or not matches_any_wildcard(pod.namespace, options["namespaces"]):
        return
    may_be_guaranteed = QOSClass.GUARANTEED in workload.possible_classes
    is_forbidden = policy == "forbidden" or (policy == "guaranteed-only" and not may_be_guaranteed)
    for bounds in iter_resource_bounds(pod.effective, CPU):
        path = (*bounds.path, "limits", CPU)
        has_limit = bounds.limit is not None and bounds.limit.nanos != 0
        if is_forbidden and has_limit:
            alternative = ", or make the pod Guaranteed" if policy == "guaranteed-only" else ""
            yield Problem(
                pod.ref(*path),
                f"{OBJECT} violates `cpu-limits: {policy}`: {bounds.owner} has a CPU limit of "
                f"{bounds.limit}.",
                help=f"Remove the CPU limit{alternative}.",
                related=pod.find_defaults(*path),
            )
        elif policy == "required" and not has_limit:
            yield Problem(
                pod.ref(*path),
                f"{OBJECT} violates `cpu-limits: required`: {bounds.owner} has no CPU limit.",
                help="Set a CPU limit well above the measured peak usage.",
            )
