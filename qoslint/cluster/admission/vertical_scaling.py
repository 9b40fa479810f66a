"""The smallest pod that a VerticalPodAutoscaler can create.

Its recommendations are unknown, but they have a minimum, and it keeps the ratio of limit to request:

    written       request 100Mi   limit 1000Mi
    minAllowed    1Gi
    smallest      request 1Gi     limit 10Gi      whatever `maxAllowed` says

Follows `vertical-pod-autoscaler/pkg/utils/vpa/capping.go getCappedRecommendationForContainer` and
`limit_and_request_scaling.go getProportionalResourceLimit` (v1.7.1). The recommender's own minimum
is a flag of its installation, and is taken to be zero.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EffectivePod, EvaluatedWorkload
from qoslint.cluster.admission.pod_evaluation import evaluate_pod
from qoslint.cluster.manifests.autoscalers import ContainerPolicy, VerticalAutoscaler
from qoslint.cluster.mutation.webhook_configurations import is_autoscaler_webhook
from qoslint.core.findings import FieldRef
from qoslint.core.measurements import UsageResource
from qoslint.k8s.admission.limit_ranges import LIMIT_TYPE_CONTAINER, enforce_limit_ranges
from qoslint.k8s.admission.resource_quotas import enforce_quotas
from qoslint.k8s.api.pod import Container, Pod
from qoslint.k8s.api.qos import QOSClass
from qoslint.k8s.api.quantity import ZERO, Quantity, quantity_from_nanos


class ScaledAmounts(NamedTuple):
    """The least of one resource that a VerticalPodAutoscaler gives a container; 0 if unbounded."""

    autoscaler: VerticalAutoscaler
    index: int
    """The position in the `containers` of the admitted pod."""
    container: Container
    """With the amounts that the autoscaler starts from, which include LimitRange defaults."""
    resource: str
    request: Quantity
    limit: Quantity | None
    """None if the autoscaler leaves the limit alone, or there is none."""

    @property
    def ref(self) -> FieldRef:
        """The `minAllowed` of the resource, which need not exist."""
        policy = self.autoscaler.get_policy(self.container.name)
        return self.autoscaler.object.field_ref(
            (*policy.path, "minAllowed", self.resource) if policy.path else ("spec",)
        )

    @property
    def ratio(self) -> float:
        """The limit as a multiple of the request, for a limit that is scaled."""
        request, limit = _get_written(self.container, self.resource)
        return limit.nanos / (request.nanos or limit.nanos)

    def compute_growth(self, section: str) -> int:
        """Return the billionths by which `requests` or `limits` exceeds the written amount."""
        request, limit = _get_written(self.container, self.resource)
        if section == "requests":
            return self.request.nanos - request.nanos
        return self.limit.nanos - limit.nanos if self.limit else 0


def _get_written(container: Container, resource: str) -> tuple[Quantity, Quantity]:
    resources = container.resources
    return resources.requests.get(resource, ZERO), resources.limits.get(resource, ZERO)


def list_scaled_amounts(evaluated: EvaluatedWorkload) -> list[ScaledAmounts]:
    """Return the amounts that a workload's autoscaler sets; none if they cannot be determined."""
    effective = evaluated.effective
    # Of several autoscalers the oldest wins, which Git does not show.
    if len(evaluated.vertical_scalers) != 1 or effective is None or effective.gaps:
        return []
    (autoscaler,) = evaluated.vertical_scalers
    is_admitted = len(effective.outcomes) == 1 and not effective.primary_outcome.rejections
    # The autoscaler supports neither pod-level resources nor init containers.
    if not is_admitted or not autoscaler.is_usable or effective.pod.resources is not None:
        return []
    injected = {path for path, _ in effective.injected_containers}
    amounts = []
    for index, container in enumerate(effective.pod.containers):
        policy = autoscaler.get_policy(container.name)
        for resource in policy.resources if policy.enabled else ():
            request = _compute_least_request(container, resource, policy, effective)
            written_request, written_limit = _get_written(container, resource)
            if ("containers", index) in injected:  # It may be added after the autoscaler has run.
                request = min(request, written_request, key=_get_nanos)
            limit = None
            if written_limit.nanos and not policy.requests_only:
                limit = _scale(written_limit, request, written_request or written_limit, resource)
            amounts.append(ScaledAmounts(autoscaler, index, container, resource, request, limit))
    return amounts


def _compute_least_request(
    container: Container, resource: str, policy: ContainerPolicy, effective: EffectivePod
) -> Quantity:
    """Raise a recommendation of zero. The policy comes after LimitRanges, and so overrides them."""
    bounds = [ZERO, dict(policy.min_allowed).get(resource, ZERO)]
    for limit_range in effective.namespace_scope.scope.limit_ranges:
        for item in limit_range.limits:
            if item.type == LIMIT_TYPE_CONTAINER:
                bounds.append(item.min.get(resource, ZERO))
    caps = [dict(policy.max_allowed).get(resource, ZERO)]
    if policy.requests_only:
        caps.append(container.resources.limits.get(resource, ZERO))
    return min((max(bounds, key=_get_nanos), *(cap for cap in caps if cap.nanos)), key=_get_nanos)


def _get_nanos(quantity: Quantity) -> int:
    return quantity.nanos


def _scale(limit: Quantity, new: Quantity, old: Quantity, resource: str) -> Quantity:
    """Return `limit * new / old`, rounded down to bytes or millicores."""
    unit = UsageResource(resource).unit_nanos
    scaled = limit.nanos * new.nanos // (old.nanos or limit.nanos)
    return quantity_from_nanos(scaled // unit * unit, limit.format)


def shrink_cluster(cluster: EvaluatedCluster) -> EvaluatedCluster:
    """Return the cluster with the smallest pod of each workload that an autoscaler sizes."""
    replaced = {
        item: _admit_smallest_pod(item, amounts)
        for item in cluster.workloads
        if item.vertical_scalers and (amounts := list_scaled_amounts(item))
    }
    if not replaced:
        return cluster
    evaluations = []
    for evaluation, workloads in cluster.evaluations:
        if kept := tuple(item for item in workloads if item not in replaced):
            evaluations.append((evaluation, kept))
    for item in replaced.values():
        if smallest := item.effective and evaluate_pod(item.effective, cluster.kubelets):
            evaluations.append((smallest, (item,)))
    workloads = tuple(replaced.get(item, item) for item in cluster.workloads)
    return replace(cluster, workloads=workloads, evaluations=tuple(evaluations))


def _admit_smallest_pod(
    evaluated: EvaluatedWorkload, amounts: Sequence[ScaledAmounts]
) -> EvaluatedWorkload:
    effective = evaluated.effective
    assert effective is not None, "only a known pod has scaled amounts"
    pod, scope = _resize_pod(effective.pod, amounts), effective.namespace_scope.scope
    qos = QOSClass.GUARANTEED
    if effective.primary_outcome.qos is not qos:
        qos = QOSClass.BURSTABLE  # Every recommendation is above zero.
    # A larger pod may satisfy a minimum or a ratio, but never a maximum.
    rejections = [
        item
        for item in enforce_limit_ranges(pod, scope.limit_ranges, scope.features)
        if item.cause and item.cause.path[-2] == "max"
    ]
    rejections += enforce_quotas(pod, qos, scope.quotas, scope.features)
    outcome = effective.primary_outcome._replace(pod=pod, qos=qos, rejections=tuple(rejections))
    unknown = (item for item in effective.injection.unknown if not is_autoscaler_webhook(item.mutator))
    injection = effective.injection._replace(unknown=tuple(unknown))
    smallest = replace(effective, outcomes=(outcome,), primary_outcome=outcome, injection=injection)
    return replace(evaluated, effective=smallest, scaled=tuple(amounts))


def _resize_pod(pod: Pod, amounts: Sequence[ScaledAmounts]) -> Pod:
    containers = list(pod.containers)
    for item in amounts:
        old = containers[item.index].resources
        new = old._replace(
            requests=old.requests.with_items({item.resource: item.request}),
            limits=old.limits.with_items({item.resource: item.limit} if item.limit else {}),
        )
        containers[item.index] = containers[item.index]._replace(resources=new)
    return pod._replace(containers=tuple(containers))
