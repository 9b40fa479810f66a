"""QOS403: a high-priority pod can use many times its memory request."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.equal_amounts import describe_equal_amounts
from qoslint.analysis.limits import find_loosest_bounds
from qoslint.plugin import MEMORY, OBJECT, PodView, Problem, RuleOptions


def check_pod(pod: PodView, options: RuleOptions) -> Iterator[Problem]:
    """Report a pod above `max-ratio` at the container that can burst the most."""
    if pod.is_critical or (pod.priority or 0) < options["priority"]:
        return
    request, maximum, ratio = pod.eviction_request(MEMORY), pod.max_memory, options["max-ratio"]
    bounds = find_loosest_bounds(pod.evaluation, MEMORY)
    if request.nanos == 0 or bounds is None:
        return
    if maximum is None:
        usage = "all of the node's memory"
    elif maximum.exceeds(request, times=ratio):
        usage = f"{maximum}, over {ratio.decimal()} times as much"
    else:
        return
    yield Problem(
        pod.ref(*bounds.path, "limits", MEMORY),
        f"{OBJECT} (priority {pod.priority}) requests {request.canonical()} of memory but can use "
        f"{usage}.",
        help=describe_equal_amounts(
            MEMORY, [(bounds.container, bounds.limit)], pod.effective, pod.kubelets
        ),
    )
