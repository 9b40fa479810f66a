"""QOS403: a high-priority pod can use many times its memory request."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import RuleOptions
from qoslint.analysis.eviction.usage import compute_max_memory
from qoslint.analysis.limits import find_loosest_bounds
from qoslint.core.findings import HERE, OBJECT, FieldRef, Problem
from qoslint.k8s.api.pod import MEMORY, is_critical_pod
from qoslint.k8s.api.pod_resources import compute_eviction_requests
from qoslint.k8s.api.quantity import NANOS_PER_UNIT
from qoslint.k8s.eviction.ranking import usage_to_quantity
from qoslint.k8s.kubelet.thresholds import Signal
from qoslint.model.admission.pod_evaluation import PodEvaluation
from qoslint.model.admission.wording import format_decimal


def check_pod(evaluation: PodEvaluation, options: RuleOptions) -> Iterator[Problem]:
    """Report a pod above `max-ratio` at the container that can burst the most."""
    pod, features = evaluation.effective.pod, evaluation.features
    if is_critical_pod(pod) or (pod.priority or 0) < options["priority"]:
        return
    request, max_bytes = (
        compute_eviction_requests(pod, features)[MEMORY],
        compute_max_memory(pod, features),
    )
    # max_bytes / request <= ratio, in exact integer arithmetic.
    within_ratio = (
        max_bytes is not None
        and max_bytes * NANOS_PER_UNIT * NANOS_PER_UNIT
        <= request.nanos * options["max-ratio"].nanos
    )
    bound = find_loosest_bounds(evaluation, MEMORY)
    if request.nanos == 0 or within_ratio or bound is None:
        return
    usage = "all of the node's memory"
    if max_bytes is not None:
        times = format_decimal(options["max-ratio"])
        usage = f"{usage_to_quantity(Signal.MEMORY, max_bytes)}, over {times} times as much"
    yield Problem(
        FieldRef(HERE, (*bound.path, "limits", MEMORY)),
        f"{OBJECT} (priority {pod.priority}) requests {request.canonical()} of memory but can use "
        f"{usage}.",
        help=f"Set the memory request and limit of {bound.owner} closer together.",
    )
