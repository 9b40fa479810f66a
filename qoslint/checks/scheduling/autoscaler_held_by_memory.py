"""QOS812: memory usage holds a horizontal autoscaler at its maximum.

The controller multiplies the replicas by `usage / target`, unless that ratio is within its
tolerance of 1 (`pkg/controller/podautoscaler/replica_calculator.go GetResourceReplicas`, v1.34).
Four pods at 92% of their requests, with a target of 75%, ask for ceil(4 * 92 / 75) = 5 pods.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterable, Iterator

from qoslint.cluster.admission.pod_names import POD_KIND
from qoslint.cluster.manifests.autoscalers import DEFAULT_TOLERANCE, HorizontalAutoscaler
from qoslint.core.measurements import MeasuredUsage
from qoslint.k8s.api.pod import ContainerType, Pod
from qoslint.k8s.api.utilization import UtilizationTarget
from qoslint.plugin import MEMORY, OBJECT, Problem, RelatedField
from qoslint.usage.guards import OOM_RISK_PERCENT
from qoslint.usage.measurements import SANDBOX_CONTAINER
from qoslint.usage.sizing import MeasuredRequest, get_amount


def check_usage(measured: MeasuredRequest) -> Iterator[Problem]:
    """Report each memory target that the pods exceed at the maximum, or at all times."""
    # A VerticalPodAutoscaler replaces the requests that are in Git.
    is_resized = any(item.resource == MEMORY for item in measured.evaluated.scaled)
    if measured.resource != MEMORY or is_resized:
        return
    for scaler in measured.evaluated.scalers:
        # With a fixed number of replicas, the autoscaler has nothing to decide.
        if (maximum := scaler.max_replicas or 0) > max(scaler.min_replicas, 1):
            for target in scaler.targets:
                if target.resource == MEMORY:
                    yield from _check_target(measured, scaler, target, maximum)


def _check_target(
    measured: MeasuredRequest, scaler: HorizontalAutoscaler, target: UtilizationTarget, maximum: int
) -> Iterator[Problem]:
    effective = measured.evaluated.effective
    assert effective is not None, "only a known pod is measured"
    pod, features = effective.pod, effective.features
    blocks = target.list_counted_blocks(pod, features)
    requests = [get_amount(block.resources.requests, measured.resource) for block in blocks]
    if not blocks or (effective.has_unknown_containers and not target.container):
        return
    largest = blocks[requests.index(max(requests))].container
    if largest and measured.container not in (None, largest.name):
        return  # The container with the largest request stands for the pod.
    used, evidence = _find_sustained_usage(measured.usages, target, pod, maximum)

    if target.average_bytes:
        current, wanted, request = used, target.average_bytes, 0
        level, goal = measured.format_amount(used), measured.format_amount(wanted)
    elif target.percent and not target.find_missing_requests(pod, features):
        request = sum(requests)
        current, wanted = used * 100 // request, target.percent
        level, goal = f"{current}% of the request", f"{wanted}%"
    else:
        return
    up, down = scaler.tolerances
    if not features.since(35):  # The API server drops both, unless a feature gate is set.
        up, down = max(up, DEFAULT_TOLERANCE), max(down, DEFAULT_TOLERANCE)
    if current / wanted <= 1 + up:
        return

    # The ratio at which the controller removes a pod.
    ratio = max(min(1 - 1 / maximum, 0.99 - down), 0.01)
    # The bytes per pod that the target must stand for.
    needed = used / ratio if request else measured.resource.round_up(math.ceil(used / ratio))
    limits = [get_amount(block.resources.limits, measured.resource) for block in blocks]
    # The autoscaler must be able to add a pod before the running pods risk an OOM kill.
    least_limit = math.ceil(needed * (1 + up) * 100 / OOM_RISK_PERCENT)
    shortage = max(least_limit - sum(limits), 0) if all(limits) else 0
    if request:
        advice = _suggest_utilization_fixes(measured, target.percent, request, needed, shortage)
    else:
        advice = _suggest_average_fixes(measured, needed, shortage)
    yield Problem(
        measured.ref("requests") if request else measured.evaluated.workload.field_ref(),
        f"Memory holds the {scaler.object.kind} of {OBJECT} at its maximum of {maximum} pods: "
        f"{evidence} {level}, above the target of {goal}.",
        (RelatedField(scaler.object.field_ref(target.path), "memory target"),),
        help=advice,
    )


def _find_sustained_usage(
    usages: Iterable[MeasuredUsage], target: UtilizationTarget, pod: Pod, maximum: int
) -> tuple[int, str]:
    """Return the bytes that the average pod certainly uses, or 0, and a phrase for the evidence."""
    by_file: dict[object, dict[str, list[MeasuredUsage]]] = defaultdict(lambda: defaultdict(list))
    for usage in usages:
        if usage.resource == target.resource and not usage.may_be_peak:
            by_file[usage.ref.object][usage.name].append(usage)
    found = [(0, "")]
    for pods in by_file.values():
        minimums = [_sum_minimums(own, target, pod) for own in pods.values()]
        items = [usage for own in pods.values() for usage in own]
        if any(usage.has_history or usage.hi is None for usage in items):
            # It is unknown which pods ran together, but no average is below the minimum.
            found.append((min(minimums), "they never use less than"))
        elif len(pods) >= maximum and all(usage.kind == POD_KIND for usage in items):
            found.append((sum(minimums) // len(pods), "they average"))
    return max(found)


def _sum_minimums(usages: Iterable[MeasuredUsage], target: UtilizationTarget, pod: Pod) -> int:
    """Return the minimum bytes of a target's containers in one pod. Unmeasured counts as 0."""
    lowest: dict[str | None, int] = {}
    for usage in usages:  # A restarted container has several series.
        lowest[usage.container] = min(usage.lo, lowest.get(usage.container, usage.lo))
    types = {item.name: item.type for _, item in pod.containers_with_paths()}
    running = [name for name in types if types[name] is not ContainerType.INIT]
    if target.container and running != [target.container]:
        return lowest.get(target.container, 0)
    if not target.container and lowest.keys() - {None, SANDBOX_CONTAINER, *types}:
        return 0  # The request of a sidecar that is not in Git counts too.
    return sum(lowest.get(name, 0) for name in running) or lowest.get(None, 0)


def _suggest_average_fixes(measured: MeasuredRequest, needed: float, shortage: int) -> str:
    """Return the advice for an `averageValue` target. `needed` and `shortage` are bytes per pod."""
    fixes = f"the target to {_format_rounded(measured, needed)}"
    if shortage:
        fields = "request and limit" if measured.request == measured.limit else "limit"
        limit = _format_rounded(measured, measured.limit + shortage)
        fixes += f" and the memory {fields} of {_name_owner(measured)} to {limit}"
    return f"To let it scale down, raise {fixes}, or drop the memory metric."


def _suggest_utilization_fixes(
    measured: MeasuredRequest, percent: int, request: int, needed: float, shortage: int
) -> str:
    """Return the advice for a target of `percent` of `request`. Amounts are bytes per pod."""
    total = needed * 100 / percent
    new_request = total - request + measured.request if measured.container else total
    new_limit = measured.limit + shortage
    is_limit_equal = measured.request == measured.limit
    change = f"of {_name_owner(measured)} to {_format_rounded(measured, new_request)}"
    if 0 < measured.limit < new_request and (new_request >= new_limit or is_limit_equal):
        fixes = f"request and limit {change}"
    elif shortage and not is_limit_equal:
        fixes = f"request {change} and its limit to {_format_rounded(measured, new_limit)}"
    else:
        fixes = f"request {change}"
    if shortage:
        return (
            f"To let it scale down, raise the memory {fixes}, or drop the memory metric. Do not "
            "just raise the target: the pods could reach their limit before it scales up."
        )
    return (
        f"To let it scale down, raise the memory {fixes}, raise the target to "
        f"{math.ceil(needed * 100 / request)}%, or drop the memory metric."
    )


def _name_owner(measured: MeasuredRequest) -> str:
    return repr(measured.container) if measured.container else "the pod"


def _format_rounded(measured: MeasuredRequest, amount: float) -> str:
    return measured.format_amount(measured.resource.round_up(math.ceil(amount)))
