"""The result of `qoslint facts` (`schemas/facts.schema.json`): every effective pod."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import TypeAlias

from qoslint.core.findings import FieldRef, Location
from qoslint.core.span import format_field_path
from qoslint.k8s.api.admission_outcome import AdmissionOutcome
from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import (
    EPHEMERAL_STORAGE,
    MEMORY,
    Container,
    FieldPath,
    Pod,
    Resources,
    is_critical_pod,
)
from qoslint.k8s.api.pod_resources import compute_eviction_requests, pod_limits, pod_requests
from qoslint.k8s.kubelet.cgroups import (
    ContainerCgroup,
    PodCgroup,
    compute_container_cgroup,
    compute_pod_cgroup,
)
from qoslint.k8s.kubelet.oom import get_container_oom_score_adjust
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster
from qoslint.model.admission.effective_pod import EffectivePod, EvaluatedWorkload
from qoslint.model.admission.steps import AdmissionStep, describe_admission_order
from qoslint.model.nodes.kubelet import Kubelet, find_configured_threshold
from qoslint.results.common import serialize_quantities

JsonObject: TypeAlias = dict[str, object]

_Locations: TypeAlias = Mapping[FieldRef, Location]


def iter_facts_refs(clusters: Iterable[EvaluatedCluster]) -> Iterator[FieldRef]:
    """Yield the references that `build_facts_document` needs locations for."""
    for cluster in clusters:
        for evaluated in cluster.workloads:
            yield evaluated.workload.object.field_ref(("metadata", "name"))
            if evaluated.effective:
                yield from (step.cause for step in evaluated.effective.steps if step.cause)


def build_facts_document(clusters: Iterable[EvaluatedCluster], locations: _Locations) -> JsonObject:
    """Build the document, with clusters by name and pods by namespace, kind and name."""
    return {
        "schemaVersion": 1,
        "clusters": [
            _serialize_cluster(cluster, locations)
            for cluster in sorted(clusters, key=lambda evaluated: evaluated.cluster.name)
        ],
    }


def _serialize_cluster(cluster: EvaluatedCluster, locations: _Locations) -> JsonObject:
    pods = [_serialize_pod(evaluated, cluster, locations) for evaluated in cluster.workloads]
    return {
        "name": cluster.cluster.name,
        "kubernetes": str(cluster.cluster.features.version),
        "complete": cluster.cluster.complete,
        "nodes": [_serialize_node(kubelet) for kubelet in cluster.kubelets],
        "pods": pods,
    }


def _serialize_node(kubelet: Kubelet) -> JsonObject:
    node, allocatable = kubelet.node, kubelet.resources.allocatable
    return {
        "name": node.name,
        "version": str(node.version),
        "capacity": serialize_quantities(node.capacity),
        "allocatable": serialize_quantities(allocatable.allocatable if allocatable else None),
        "thresholds": [
            {
                "signal": str(threshold.signal),
                "value": find_configured_threshold(threshold, kubelet).text,
                "kind": "hard" if threshold.is_hard else "soft",
            }
            for threshold in kubelet.resources.thresholds or ()
        ],
        "cpuCFSQuotaPeriod": kubelet.cfs_period,
    }


def _serialize_pod(
    evaluated: EvaluatedWorkload, cluster: EvaluatedCluster, locations: _Locations
) -> JsonObject:
    workload = evaluated.workload
    effective = evaluated.effective
    facts: JsonObject = {
        "namespace": evaluated.namespace,
        "kind": workload.object.kind,
        "name": workload.object.name,
        "replicas": workload.replicas,
        "labels": workload.pod_labels,
        "annotations": workload.pod_annotations,
        "target": workload.object.file,
        "tags": list(workload.tags),
        "partial": bool(workload.operator_changes),
        "at": _serialize_location(workload.object.field_ref(("metadata", "name")), locations),
        "admitted": evaluated.admitted,
        "rejections": [
            {"by": str(rejection.stage), "message": rejection.message}
            for rejection in evaluated.rejections
        ],
        "unknowns": list(evaluated.unknowns),
        "qosClass": None,
        "qosClasses": [],
    }
    if effective and effective.admitted is not False:
        classes = [str(qos) for qos in effective.possible_classes]
        facts["qosClasses"] = classes
        facts["qosClass"] = classes[0] if len(classes) == 1 else None
        facts |= serialize_evaluation(effective, cluster)
    if effective and len(effective.outcomes) > 1:
        facts["outcomes"] = [
            serialize_outcome(outcome, effective) for outcome in effective.outcomes
        ]
    facts["trace"] = list(_serialize_trace(effective, locations)) if effective else []
    return facts


def serialize_outcome(outcome: AdmissionOutcome, effective: EffectivePod) -> JsonObject:
    """Serialize one possible admission outcome and the order that produces it."""
    return {
        "admitted": outcome.admitted,
        "qosClass": None if outcome.admitted is False else outcome.qos and str(outcome.qos),
        "when": describe_admission_order(outcome, effective.namespace_scope),
    }


def serialize_evaluation(effective: EffectivePod, cluster: EvaluatedCluster) -> JsonObject:
    """Serialize an admitted pod's priority, resources, cgroup values and OOM scores."""
    pod = effective.pod
    features = cluster.cluster.features
    pod_level = pod.resources or Resources()
    qos = effective.primary_outcome.qos
    return {
        "priority": pod.priority,
        "priorityClassName": pod.priority_class_name or None,
        "preemptionPolicy": pod.preemption_policy,
        "critical": is_critical_pod(pod),
        "overhead": serialize_quantities(pod.overhead),
        "podResources": {
            "requests": serialize_quantities(pod_level.requests),
            "limits": serialize_quantities(pod_level.limits),
        },
        "requests": serialize_quantities(pod_requests(pod, features)),
        "limits": serialize_quantities(pod_limits(pod, features)),
        **dict(_iter_eviction_request_fields(pod, cluster)),
        "cgroup": {
            kubelet.node.name: _serialize_cgroup(
                compute_pod_cgroup(pod, qos, kubelet.features, kubelet.cfs_period)
            )
            for kubelet in cluster.kubelets
            if qos and kubelet.has_pod_cgroups(pod)
        },
        "containers": [
            _serialize_container(container, effective, cluster.kubelets)
            for _, container in pod.containers_with_paths()
        ],
    }


def _iter_eviction_request_fields(
    pod: Pod, cluster: EvaluatedCluster
) -> Iterator[tuple[str, object]]:
    """Yield the requests that kubelets rank by, per node if their versions disagree.

    Without nodes, the cluster's version applies.
    """
    versions = {kubelet.node.name: kubelet.features for kubelet in cluster.kubelets}
    by_node = {name: _serialize_eviction_requests(pod, value) for name, value in versions.items()}
    distinct = list(by_node.values()) or [
        _serialize_eviction_requests(pod, cluster.cluster.features)
    ]
    agreed = all(value == distinct[0] for value in distinct)
    yield "evictionRequests", distinct[0] if agreed else None
    if not agreed:
        yield "evictionRequestsByNode", by_node


def _serialize_eviction_requests(pod: Pod, features: Features) -> dict[str, str]:
    amounts = compute_eviction_requests(pod, features)
    return {name: amounts[name].canonical() for name in (MEMORY, EPHEMERAL_STORAGE)}


def _serialize_container(
    container: Container, effective: EffectivePod, kubelets: tuple[Kubelet, ...]
) -> JsonObject:
    pod = effective.pod
    qos = effective.primary_outcome.qos
    linux = [kubelet for kubelet in kubelets if qos and kubelet.has_cgroups(pod)]
    largest = {
        kubelet.node.name: get_container_oom_score_adjust(
            pod, container, qos, kubelet.node.max_memory_bytes, kubelet.features
        )
        for kubelet in linux
        if qos and kubelet.node.approximate
    }
    return {
        "name": container.name,
        "type": str(container.type),
        "requests": serialize_quantities(container.resources.requests),
        "limits": serialize_quantities(container.resources.limits),
        "oomScoreAdj": {
            kubelet.node.name: get_container_oom_score_adjust(
                pod, container, qos, kubelet.node.memory_bytes, kubelet.features
            )
            for kubelet in linux
            if qos
        },
        **({"oomScoreAdjOfLargest": largest} if largest else {}),
        "cgroup": {
            kubelet.node.name: _serialize_cgroup(
                compute_container_cgroup(pod, container, kubelet.features, kubelet.cfs_period)
            )
            for kubelet in linux
        },
    }


def _serialize_cgroup(values: ContainerCgroup | PodCgroup) -> JsonObject:
    return {
        "cpu.shares": values.cpu_shares,
        "cpu.weight": values.cpu_weight,
        "cpu.quota": values.cpu_quota,
        "memory.max": values.memory_max,
    }


def _serialize_trace(effective: EffectivePod, locations: _Locations) -> Iterator[JsonObject]:
    owners = {path: container.name for path, container in effective.pod.containers_with_paths()}
    for step in effective.steps:
        yield _serialize_step(step, owners, locations)


def _serialize_step(
    step: AdmissionStep, owners: Mapping[FieldPath, str], locations: _Locations
) -> JsonObject:
    container, field = split_container_path(step.path, owners)
    return {
        "by": step.actor,
        "container": container,
        "field": format_field_path(field),
        "before": step.before,
        "after": step.after,
        "at": _serialize_location(step.cause, locations) if step.cause else None,
    }


def split_container_path(
    path: FieldPath, owners: Mapping[FieldPath, str]
) -> tuple[str | None, FieldPath]:
    """Split a path into a container name or None, and a field such as `limits.memory`."""
    if path[:2] not in owners:
        return None, path
    rest = path[2:]
    return owners[path[:2]], rest[1:] if rest[:1] == ("resources",) else rest


def _serialize_location(ref: FieldRef, locations: _Locations) -> JsonObject:
    location = locations[ref]
    start = location.span.start
    return {"file": location.file, "line": start.line, "column": start.column}
