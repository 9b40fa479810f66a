"""The least that a VerticalPodAutoscaler gives each container.

Its recommendations are unknown, but they have a minimum, and it keeps the limit in proportion:

    written       request 100Mi   limit 1000Mi
    minAllowed    1Gi
    least         request 1Gi     limit 10Gi      `maxAllowed` caps only the request

Follows `vertical-pod-autoscaler/pkg/utils/vpa/capping.go getCappedRecommendationForContainer` and
`limit_and_request_scaling.go getProportionalResourceLimit` (v1.7.1). The recommender's own minimum
is a flag of its installation, and is taken to be zero.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from operator import attrgetter

from qoslint.cluster.admission.effective_pod import EffectivePod
from qoslint.cluster.manifests.autoscalers import ContainerPolicy, ScaledAmounts, VerticalAutoscaler
from qoslint.core.measurements import UsageResource
from qoslint.k8s.admission.limit_ranges import LIMIT_TYPE_CONTAINER
from qoslint.k8s.api.pod import MEMORY, Pod, ResourceList
from qoslint.k8s.api.quantity import ZERO, Quantity, quantity_from_nanos

_BY_SIZE = attrgetter("nanos")


def iter_scaled_amounts(
    autoscalers: Sequence[VerticalAutoscaler], effective: EffectivePod
) -> Iterator[ScaledAmounts]:
    """Yield the amounts that a pod's autoscaler sets; none if they cannot be determined."""
    # Of several autoscalers the oldest wins, which Git does not show.
    if len(autoscalers) != 1 or not autoscalers[0].is_usable:
        return
    is_admitted = len(effective.outcomes) == 1 and not effective.primary_outcome.rejections
    # The autoscaler supports neither pod-level resources nor init containers.
    if not is_admitted or effective.gaps or any(effective.pod.resources or ()):
        return
    injected = {path for path, _ in effective.injected_containers}
    for index, container in enumerate(effective.pod.containers):
        policy = autoscalers[0].get_policy(container.name)
        if not policy.enabled:
            continue
        for resource in policy.resources:
            old_request = container.resources.requests.get(resource, ZERO)
            old_limit = container.resources.limits.get(resource, ZERO)
            request, limit = _find_least_request(resource, policy, effective), None
            if ("containers", index) in injected:  # It may be added after the autoscaler has run.
                request = min(request, old_request, key=_BY_SIZE)
            if old_limit.nanos and policy.requests_only:
                request = min(request, old_limit, key=_BY_SIZE)
            elif old_limit.nanos:
                nanos = old_limit.nanos * request.nanos // (old_request.nanos or old_limit.nanos)
                unit = UsageResource(resource).unit_nanos
                limit = quantity_from_nanos(nanos // unit * unit, old_limit.format)
            yield ScaledAmounts(
                autoscalers[0], container.name, resource, old_request, old_limit, request, limit
            )


def _find_least_request(resource: str, policy: ContainerPolicy, pod: EffectivePod) -> Quantity:
    """The policy is applied after LimitRanges, so their maximum does not cap `minAllowed`."""
    minimums = [ZERO, dict(policy.min_allowed).get(resource, ZERO)]
    for limit_range in pod.namespace_scope.scope.limit_ranges:
        for item in limit_range.limits:
            if item.type == LIMIT_TYPE_CONTAINER:
                minimums.append(item.min.get(resource, ZERO))
    least, maximum = max(minimums, key=_BY_SIZE), dict(policy.max_allowed).get(resource, ZERO)
    return min(least, maximum, key=_BY_SIZE) if maximum.nanos > 0 else least


def list_unpaired_requests(scaled: Sequence[ScaledAmounts]) -> list[ScaledAmounts]:
    """Return the memory requests that an autoscaler rewrites without their limits."""
    return [
        item
        for item in scaled
        if item.resource == MEMORY and item.autoscaler.get_policy(item.container).requests_only
    ]


def apply_least_requests(pod: Pod, scaled: Sequence[ScaledAmounts]) -> Pod:
    """Return the pod with the smallest memory requests that a `RequestsOnly` policy may set.

    Other policies scale the limit too, which does not change whether a pod can exceed its request.
    """
    least = {item.container: item.request for item in list_unpaired_requests(scaled)}
    if not least:
        return pod
    containers = []
    for container in pod.containers:
        resources = container.resources
        if container.name in least:
            requests = ResourceList({**resources.requests, MEMORY: least[container.name]})
            resources = resources._replace(requests=requests)
        containers.append(container._replace(resources=resources))
    return pod._replace(containers=tuple(containers))


def list_exposing_requests(scaled: Sequence[ScaledAmounts]) -> list[ScaledAmounts]:
    """Return the memory requests that an autoscaler may set below what the container can use."""
    return [
        item
        for item in list_unpaired_requests(scaled)
        if not item.old_limit.nanos or item.request.nanos < item.old_limit.nanos
    ]


def describe_needed_minimum(scaled: ScaledAmounts) -> str:
    """Describe the policy that keeps a memory request at its limit, as the object of "set"."""
    autoscaler, limit = scaled.autoscaler, scaled.old_limit
    maximum = dict(autoscaler.get_policy(scaled.container).max_allowed).get(MEMORY)
    fields = "minAllowed.memory"
    if maximum is not None and maximum.nanos < limit.nanos:
        fields += " and maxAllowed.memory"
    amount = str(limit) if limit.nanos else "the memory limit"
    return (
        f"{fields} to {amount} for container {scaled.container!r} in "
        f"{autoscaler.object.kind} {autoscaler.object.name}"
    )
