"""QOS808: a container violates the configured memory limit policy."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.limits import iter_resource_bounds
from qoslint.k8s.api.quantity import ZERO
from qoslint.plugin import MEMORY, OBJECT, Problem, Quantity, RuleOptions, matches_any_wildcard
from qoslint.plugin.workloads import AdmittedWorkload


def check_amounts(workload: AdmittedWorkload, options: RuleOptions) -> Iterator[Problem]:
    """Report each long-running container that violates the `memory-limits` option."""
    pod = workload.pod
    if not matches_any_wildcard(pod.namespace, options["namespaces"]):
        return
    policy = options["memory-limits"]
    for bounds in iter_resource_bounds(pod.effective, MEMORY):
        if violation := _describe_violation(bounds.request or ZERO, bounds.limit, options):
            path = (*bounds.path, "limits", MEMORY)
            yield Problem(
                pod.ref(*path),
                f"{OBJECT} violates `memory-limits: {policy}`: {bounds.owner} has {violation}.",
                related=pod.find_defaults(*path),
            )


def _describe_violation(request: Quantity, limit: Quantity | None, options: RuleOptions) -> str:
    """Describe how the container violates the policy; empty for no violation."""
    policy, max_ratio = options["memory-limits"], options["max-ratio"]
    if limit is None or limit.nanos == 0:
        return "no memory limit"
    if policy == "equal" and limit.nanos != request.nanos:
        return f"a memory limit of {limit} for a request of {request}"
    if policy == "ratio" and limit.exceeds(request, times=max_ratio):
        times = max_ratio.decimal()
        return f"a memory limit of {limit}, more than {times} times its request of {request}"
    return ""
