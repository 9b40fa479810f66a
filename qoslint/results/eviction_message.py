"""The explanation of a kubelet eviction message (`schemas/evicted.schema.json`)."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TypeAlias

from qoslint.core.errors import UsageError
from qoslint.k8s.api.pod import is_critical_pod
from qoslint.k8s.api.pod_resources import compute_eviction_requests
from qoslint.k8s.api.quantity import Quantity, quantity_from_nanos
from qoslint.k8s.eviction.messages import (
    EvictionMessage,
    EvictionMessageError,
    NodeConditionMessage,
    NodeLowMessage,
    ReportedUsage,
    StorageLimitMessage,
    parse_eviction_message,
)
from qoslint.k8s.kubelet.thresholds import Signal, signal_to_resource
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster
from qoslint.model.admission.effective_pod import EffectivePod, EvaluatedWorkload

JsonObject: TypeAlias = dict[str, object]


def parse_eviction_argument(text: str) -> EvictionMessage:
    """Parse a user-supplied eviction message; raise UsageError if it is not one."""
    try:
        return parse_eviction_message(text)
    except EvictionMessageError as error:
        raise UsageError(f"this is no message of an eviction that can be read: {error}") from error


def build_evicted_document(
    eviction: EvictionMessage, matches: Sequence[tuple[EvaluatedWorkload, EvaluatedCluster]] = ()
) -> JsonObject:
    """Build the document for an eviction, compared with each matching workload.

    Raises:
        UsageError: There are matches, but the message has no request to compare.
    """
    match eviction:
        case NodeLowMessage():
            compared = [
                _serialize_workload(eviction, evaluated, cluster) for evaluated, cluster in matches
            ]
            return {"schemaVersion": 1, **_serialize_node_pressure(eviction), "workloads": compared}
        case _ if matches:
            raise UsageError("this message names no request, so no workload is compared with it")
        case StorageLimitMessage(limited, name, limit):
            details: JsonObject = {"limited": str(limited), "name": name, "limit": str(limit)}
            return {"schemaVersion": 1, "kind": "aboveLimit", **details}
        case NodeConditionMessage(conditions):
            return {"schemaVersion": 1, "kind": "notAdmitted", "conditions": list(conditions)}


def _serialize_node_pressure(eviction: NodeLowMessage) -> JsonObject:
    missing = None
    if eviction.threshold is not None and eviction.available is not None:
        missing = _format_difference(eviction.threshold, eviction.available)
    return {
        "kind": "nodeLow",
        "resource": str(eviction.resource),
        "signals": [
            str(entry) for entry in Signal if signal_to_resource(entry) is eviction.resource
        ],
        "threshold": eviction.threshold and str(eviction.threshold),
        "available": eviction.available and str(eviction.available),
        "missing": missing,
        "usages": [_serialize_usage(entry) for entry in eviction.usages],
        "cut": eviction.truncated,
    }


def _serialize_usage(usage: ReportedUsage) -> JsonObject:
    return {
        "ofPod": usage.is_pod_level,
        "name": usage.name,
        "usage": str(usage.usage),
        "request": str(usage.request),
        "overage": _format_difference(usage.usage, usage.request),
    }


def _format_difference(left: Quantity, right: Quantity) -> str:
    return quantity_from_nanos(left.nanos - right.nanos, left.format).canonical()


def _serialize_workload(
    eviction: NodeLowMessage, evaluated: EvaluatedWorkload, cluster: EvaluatedCluster
) -> JsonObject:
    obj, effective = evaluated.workload.object, evaluated.effective
    created = effective if effective and effective.admitted is not False else None
    return {
        "cluster": cluster.cluster.name,
        "namespace": evaluated.namespace,
        "kind": obj.kind,
        "name": obj.name,
        "at": obj.field_ref(("metadata", "name")),
        "pod": created and _compare_with_pod(eviction, created),
    }


def _compare_with_pod(eviction: NodeLowMessage, effective: EffectivePod) -> JsonObject:
    pod, resource = effective.pod, str(eviction.resource)
    containers = {
        container.name: container for container in (*pod.init_containers, *pod.containers)
    }
    known = [
        container
        for container in eviction.usages
        if container.is_pod_level or container.name in containers
    ]
    request = compute_eviction_requests(pod, effective.namespace_scope.scope.features).get(resource)
    return {
        "priority": pod.priority,
        "critical": is_critical_pod(pod),
        "request": request and request.canonical(),
        "above": request and _format_overage(known, request),
        "containers": [
            {
                "name": container.name,
                "there": container.name in containers,
                "request": _format_request(
                    containers[container.name].resources.requests.get(resource)
                )
                if container.name in containers
                else None,
            }
            for container in eviction.usages
            if not container.is_pod_level
        ],
    }


def _format_request(quantity: Quantity | None) -> str:
    return "0" if quantity is None else quantity.canonical()


def _format_overage(usages: Iterable[ReportedUsage], request: Quantity) -> str | None:
    """Return how far the reported usages exceed `request`, or None if they do not."""
    of_pod = [usage.usage for usage in usages if usage.is_pod_level]
    used = of_pod or [usage.usage for usage in usages]
    above = sum(usage.nanos for usage in used) - request.nanos
    return Quantity(above, used[0].format).canonical() if above > 0 else None
