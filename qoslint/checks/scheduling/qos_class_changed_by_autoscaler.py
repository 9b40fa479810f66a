"""QOS806: a VerticalPodAutoscaler changes the QoS class of its pods."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import TypeAlias

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster, include_context
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.pod_evaluation import PodEvaluation
from qoslint.cluster.manifests.autoscalers import (
    VPA_GROUP,
    VPA_IN_PLACE,
    VPA_KIND,
    ContainerPolicy,
    VerticalAutoscaler,
    parse_vertical_autoscaler,
)
from qoslint.core.findings import OBJECT, Problem, RelatedField, Severity
from qoslint.k8s.api.pod import Container, ContainerType
from qoslint.k8s.api.qos import QOSClass

_WorkloadIndex: TypeAlias = Mapping[
    tuple[str, str, str], list[tuple[PodEvaluation, EvaluatedWorkload]]
]


def check_context(cluster: EvaluatedCluster) -> Iterator[Problem]:
    """Report maxAllowed below minAllowed, and each workload whose QoS class changes."""
    autoscalers = [
        obj for obj in cluster.cluster.objects if (obj.group, obj.kind) == (VPA_GROUP, VPA_KIND)
    ]
    namespaces = frozenset(map(cluster.cluster.resolve_namespace, autoscalers))
    pods = _index_workloads(include_context(cluster, namespaces)) if autoscalers else {}
    for obj in autoscalers:
        autoscaler = parse_vertical_autoscaler(obj)
        about = f"{VPA_KIND} {cluster.cluster.qualified_name(obj)}"
        group, kind, name = autoscaler.target
        problems = list(_check_bounds(autoscaler))
        for evaluation, evaluated in pods.get(
            (cluster.cluster.resolve_namespace(obj), kind, name), ()
        ):
            workload = evaluated.workload.object
            if not autoscaler.updates_pods or group not in ("", workload.group):
                continue
            if cluster.cluster.is_applied_with(obj, workload):
                problems.extend(_check_qos_change(autoscaler, evaluation, evaluated))
        for problem in problems:
            yield replace(problem, object_label=about)


def _index_workloads(cluster: EvaluatedCluster) -> _WorkloadIndex:
    index: dict[tuple[str, str, str], list[tuple[PodEvaluation, EvaluatedWorkload]]] = {}
    for evaluation, workloads in cluster.evaluations:
        for evaluated in workloads:
            obj = evaluated.workload.object
            index.setdefault((evaluated.namespace, obj.kind, obj.name), []).append(
                (evaluation, evaluated)
            )
    return index


def _check_bounds(autoscaler: VerticalAutoscaler) -> Iterator[Problem]:
    for policy in autoscaler.policies:
        for name, minimum, maximum in policy.iter_inverted_bounds():
            yield Problem(
                autoscaler.object.field_ref((*policy.path, "maxAllowed", name)),
                f"The VPA webhook rejects {OBJECT}: maxAllowed.{name} {maximum} is below "
                f"minAllowed.{name} {minimum}.",
                severity=Severity.ERROR,
                help="Raise maxAllowed or lower minAllowed.",
            )


def _check_qos_change(
    autoscaler: VerticalAutoscaler, evaluation: PodEvaluation, evaluated: EvaluatedWorkload
) -> Iterator[Problem]:
    # The autoscaler supports neither pod-level resources nor init containers.
    if evaluation.uses_pod_level_resources:
        return
    policies = [
        (container, autoscaler.get_policy(container.name))
        for _, container in evaluation.effective.pod.containers_with_paths()
        if container.type is ContainerType.CONTAINER
    ]
    resized = [
        (container, policy) for container, policy in policies if policy.enabled and policy.resources
    ]
    related = (RelatedField(evaluated.workload.field_ref(), evaluated.label),)
    if evaluation.qos is QOSClass.BEST_EFFORT and resized:
        yield Problem(
            autoscaler.object.field_ref(("spec", "targetRef")),
            f"{OBJECT} makes {evaluated.label} Burstable instead of BestEffort by adding "
            f"requests.{_describe_in_place_fallback(autoscaler)}",
            related,
            Severity.NOTE,
            help="Set CPU and memory requests in the pod template.",
        )
    for container, policy in resized:
        if evaluation.qos is QOSClass.GUARANTEED and _can_request_below_limit(container, policy):
            yield Problem(
                autoscaler.object.field_ref((*policy.path, "controlledValues")),
                f"{OBJECT} makes {evaluated.label} Burstable instead of Guaranteed by changing "
                "only the requests of container "
                f"{container.name!r}.{_describe_in_place_fallback(autoscaler)}",
                related,
            )
            return


def _can_request_below_limit(container: Container, policy: ContainerPolicy) -> bool:
    """Return whether the autoscaler can lower a request without lowering its limit."""
    min_allowed, limits = dict(policy.min_allowed), container.resources.limits
    return policy.requests_only and any(
        name not in min_allowed or min_allowed[name].nanos < limits[name].nanos
        for name in policy.resources
    )


def _describe_in_place_fallback(autoscaler: VerticalAutoscaler) -> str:
    return " Pods are evicted, not resized in place." if autoscaler.mode == VPA_IN_PLACE else ""
