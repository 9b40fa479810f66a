"""The result of `qoslint facts` (`schemas/facts.schema.json`): every effective pod."""

from collections.abc import Iterable, Mapping
from typing import Annotated, Literal, NotRequired, TypedDict

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EffectivePod, EvaluatedWorkload
from qoslint.cluster.admission.steps import AdmissionStep, describe_admission_order
from qoslint.cluster.nodes.kubelet import Kubelet, find_configured_threshold
from qoslint.core.span import format_field_path
from qoslint.k8s.api.admission_outcome import AdmissionOutcome
from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import (
    EPHEMERAL_STORAGE,
    MEMORY,
    Container,
    ContainerType,
    FieldPath,
    Pod,
    Resources,
    is_critical_pod,
)
from qoslint.k8s.api.pod_resources import compute_eviction_requests, pod_limits, pod_requests
from qoslint.k8s.kubelet.cgroups import (
    ContainerCgroup,
    MemoryQoS,
    PodCgroup,
    compute_container_cgroup,
    compute_container_memory_qos,
    compute_pod_cgroup,
    compute_pod_memory_qos,
    cpu_shares_to_quadratic_weight,
)
from qoslint.k8s.kubelet.oom import get_container_oom_score_adjust
from qoslint.reports.common.documents import (
    Choices,
    LocationJson,
    QosClassJson,
    QuantitiesJson,
    RejectionJson,
    defer_location,
    serialize_quantities,
    serialize_rejections,
)
from qoslint.source.masking.labels import mask_annotations, mask_labels

CgroupJson = TypedDict(
    "CgroupJson",
    {
        "cpu.shares": int,
        "cpu.weight": int,
        "cpu.weight.quadratic": NotRequired[int],
        "cpu.quota": int,
        "memory.max": int,
        "memory.high": NotRequired[int],
        "memory.min": NotRequired[int],
        "memory.low": NotRequired[int],
        "memory.oom.group": NotRequired[int],
    },
)
"""Cgroup values, with the quota in microseconds and memory in bytes. A limit of 0 is unset."""


class ContainerJson(TypedDict):
    """A container after admission. Scores and cgroups are keyed by node profile."""

    name: str
    type: Annotated[str, Choices(*ContainerType)]
    requests: QuantitiesJson
    limits: QuantitiesJson
    oomScoreAdj: dict[str, int]
    """oom_score_adj by node profile: -1000 to 1000, unless a petabyte request overflows."""
    oomScoreAdjOfLargest: NotRequired[dict[str, int]]
    """oom_score_adj on the largest node of each approximate profile, if any."""
    cgroup: dict[str, CgroupJson]


class ResourcesJson(TypedDict):
    """Requests and limits."""

    requests: QuantitiesJson
    limits: QuantitiesJson


class EvaluationJson(TypedDict):
    """The priority, resources and cgroups of a pod that is not rejected."""

    priority: int | None
    priorityClassName: str | None
    preemptionPolicy: Annotated[str, Choices("PreemptLowerPriority", "Never")] | None
    critical: bool
    """Whether the kubelet never evicts it."""
    overhead: QuantitiesJson
    """Overhead of its RuntimeClass."""
    podResources: ResourcesJson
    """Resources of the pod as a whole."""
    requests: QuantitiesJson
    """Effective values for the pod, including overhead."""
    limits: QuantitiesJson
    """Effective values for the pod, including overhead."""
    evictionRequests: QuantitiesJson | None
    """Memory and ephemeral-storage requests that the kubelet ranks by; None if they differ between
    node profiles.
    """
    evictionRequestsByNode: NotRequired[dict[str, QuantitiesJson]]
    """Eviction requests by node profile. Present only if they differ."""
    cgroup: dict[str, CgroupJson]
    containers: list[ContainerJson]


class OutcomeJson(TypedDict):
    """The result of one admission order, where Kubernetes leaves the order undefined."""

    admitted: bool | None
    qosClass: QosClassJson | None
    when: str
    """The admission order that gives this result."""


class StepJson(TypedDict):
    """A field that admission changed. `container` is None for a field of the pod."""

    by: str
    """Source of the value, such as LimitRange shop/defaults."""
    container: str | None
    """The container, or None for the pod itself."""
    field: str
    before: str | None
    after: str | None
    at: LocationJson | None
    """Location of the field that caused the change, if any."""


class PodFacts(TypedDict):
    """A pod template and its admission result."""

    namespace: str
    kind: str
    """Kind of the workload."""
    name: str
    """Name of the workload."""
    replicas: int | None
    """Number of replicas; None if unknown."""
    labels: dict[str, str]
    """Labels of the pod. A value that may be a password is `***`."""
    annotations: dict[str, str]
    """Annotations of the pod. A value is `***` unless it is an amount, a Boolean or a name."""
    target: str
    """The file or directory that produced the workload."""
    tags: list[str]
    """Workload tags, such as hook."""
    partial: bool
    """Whether an operator completes the pod and may add containers."""
    role: str | None
    """The role among the pods that an operator creates for the object, if there are several."""
    at: LocationJson
    """Location of the workload's name."""
    admitted: bool | None
    """Whether the API server admits the pod; None if unknown."""
    rejections: list[RejectionJson]
    """Rejections, with the API server's messages."""
    unknowns: list[str]
    """Missing inputs that affect the result."""
    qosClass: QosClassJson | None
    """QoS class; None if the pod is rejected or the class is uncertain."""
    qosClasses: list[QosClassJson]
    """The possible classes."""
    outcomes: NotRequired[list[OutcomeJson]]
    """Possible results, if they depend on an admission order that Kubernetes leaves undefined."""
    trace: list[StepJson]
    """Changes made during admission, in order."""


class EvaluatedPodFacts(PodFacts, EvaluationJson):
    """The facts of a pod whose spec is known and not rejected."""


class ThresholdFacts(TypedDict):
    """An eviction threshold as configured."""

    signal: str
    value: str
    """A quantity or a percentage."""
    kind: Annotated[str, Choices("hard", "soft")]


class NodeFacts(TypedDict):
    """A node profile."""

    name: str
    version: str
    """Kubernetes minor version of the kubelet."""
    capacity: QuantitiesJson
    allocatable: QuantitiesJson
    """Capacity available to pods."""
    thresholds: list[ThresholdFacts]
    """Eviction thresholds, including derived ones. Hard thresholds come first."""
    cpuCFSQuotaPeriod: int | None
    """CFS period in microseconds; None if cpuCFSQuota is false."""


class ClusterFacts(TypedDict):
    """A cluster with its node profiles and pods."""

    name: str
    kubernetes: str
    """Kubernetes minor version of the API server."""
    complete: bool
    """Whether the repository contains all of the cluster's LimitRanges, PriorityClasses and
    RuntimeClasses.
    """
    nodes: list[NodeFacts]
    """Node profiles, in configuration order."""
    pods: list[PodFacts | EvaluatedPodFacts]
    """Sorted by namespace, kind and name."""


class FactsDocument(TypedDict):
    """The result of `qoslint facts`."""

    schemaVersion: Literal[1]
    clusters: list[ClusterFacts]
    """Sorted by name."""


def build_facts_document(clusters: Iterable[EvaluatedCluster]) -> FactsDocument:
    """Build the document with deferred locations. Pods are sorted by namespace, kind and name."""
    return {
        "schemaVersion": 1,
        "clusters": [
            _serialize_cluster(cluster)
            for cluster in sorted(clusters, key=lambda evaluated: evaluated.cluster.name)
        ],
    }


def _serialize_cluster(cluster: EvaluatedCluster) -> ClusterFacts:
    pods = [_serialize_pod(evaluated, cluster) for evaluated in cluster.workloads]
    return {
        "name": cluster.cluster.name,
        "kubernetes": str(cluster.cluster.features.version),
        "complete": cluster.cluster.complete,
        "nodes": [_serialize_node(kubelet) for kubelet in cluster.kubelets],
        "pods": pods,
    }


def _serialize_node(kubelet: Kubelet) -> NodeFacts:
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


def _serialize_pod(evaluated: EvaluatedWorkload, cluster: EvaluatedCluster) -> PodFacts:
    workload, effective = evaluated.workload, evaluated.effective
    created = get_created_pod(evaluated)
    classes = [str(qos) for qos in created.possible_classes] if created else []
    facts: PodFacts = {
        "namespace": evaluated.namespace,
        "kind": workload.object.kind,
        "name": workload.object.name,
        "role": workload.role or None,
        "replicas": workload.replicas,
        "labels": mask_labels(workload.pod_labels),
        "annotations": mask_annotations(workload.pod_annotations),
        "target": workload.object.file,
        "tags": list(workload.tags),
        "partial": bool(workload.operator_changes),
        "at": defer_location(workload.object.field_ref(("metadata", "name"))),
        "admitted": evaluated.admitted,
        "rejections": serialize_rejections(evaluated.rejections),
        "unknowns": list(evaluated.unknowns),
        "qosClass": classes[0] if len(classes) == 1 else None,
        "qosClasses": classes,
        "trace": _serialize_trace(effective) if effective else [],
    }
    if effective and len(effective.outcomes) > 1:
        facts["outcomes"] = [
            serialize_outcome(outcome, effective) for outcome in effective.outcomes
        ]
    return (
        EvaluatedPodFacts(**facts, **serialize_evaluation(created, cluster)) if created else facts
    )


def get_created_pod(evaluated: EvaluatedWorkload) -> EffectivePod | None:
    """Return the effective pod unless it is unknown or certain to be rejected."""
    effective = evaluated.effective
    return effective if effective and effective.admitted is not False else None


def serialize_outcome(outcome: AdmissionOutcome, effective: EffectivePod) -> OutcomeJson:
    """Serialize one possible admission outcome and the order that produces it."""
    return {
        "admitted": outcome.admitted,
        "qosClass": None if outcome.admitted is False else outcome.qos and str(outcome.qos),
        "when": describe_admission_order(outcome, effective.namespace_scope),
    }


def serialize_evaluation(effective: EffectivePod, cluster: EvaluatedCluster) -> EvaluationJson:
    """Serialize an admitted pod's priority, resources, cgroup values and OOM scores."""
    pod = effective.pod
    features = cluster.cluster.features
    pod_level = pod.resources or Resources()
    qos = effective.primary_outcome.qos
    # Kubelets of different versions can rank by different requests.
    by_node = {
        kubelet.node.name: _serialize_eviction_requests(pod, kubelet.features)
        for kubelet in cluster.kubelets
    }
    eviction_requests = next(iter(by_node.values()), None) or _serialize_eviction_requests(
        pod, features
    )
    cgroups = {}
    for kubelet in cluster.kubelets:
        if not qos or not kubelet.has_pod_cgroups(pod):
            continue
        cgroup = compute_pod_cgroup(pod, qos, kubelet.features, kubelet.cfs_period)
        memory_qos = MemoryQoS()
        if config := kubelet.memory_qos:
            memory_qos = compute_pod_memory_qos(pod, qos, config, kubelet.features)
        cgroups[kubelet.node.name] = _serialize_cgroup(cgroup, memory_qos)
    evaluation: EvaluationJson = {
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
        "evictionRequests": eviction_requests,
        "cgroup": cgroups,
        "containers": [
            _serialize_container(container, effective, cluster.kubelets)
            for _, container in pod.containers_with_paths()
        ],
    }
    if any(requests != eviction_requests for requests in by_node.values()):
        evaluation["evictionRequests"] = None
        evaluation["evictionRequestsByNode"] = by_node
    return evaluation


def _serialize_eviction_requests(pod: Pod, features: Features) -> dict[str, str]:
    amounts = compute_eviction_requests(pod, features)
    return {name: amounts[name].canonical() for name in (MEMORY, EPHEMERAL_STORAGE)}


def _serialize_container(
    container: Container, effective: EffectivePod, kubelets: tuple[Kubelet, ...]
) -> ContainerJson:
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
    result: ContainerJson = {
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
        "cgroup": {
            kubelet.node.name: _serialize_container_cgroup(container, effective, kubelet)
            for kubelet in linux
        },
    }
    if largest:
        result["oomScoreAdjOfLargest"] = largest
    return result


def _serialize_container_cgroup(
    container: Container, effective: EffectivePod, kubelet: Kubelet
) -> CgroupJson:
    pod, qos = effective.pod, effective.primary_outcome.qos
    values = compute_container_cgroup(pod, container, kubelet.features, kubelet.cfs_period)
    memory_qos = MemoryQoS()
    if qos and (config := kubelet.memory_qos):
        memory_qos = compute_container_memory_qos(pod, container, qos, config, kubelet.features)
    cgroup = _serialize_cgroup(values, memory_qos)
    if kubelet.node.cgroup == "v2":
        cgroup["cpu.weight.quadratic"] = cpu_shares_to_quadratic_weight(values.cpu_shares)
        cgroup["memory.oom.group"] = int(kubelet.kills_whole_container)
    return cgroup


def _serialize_cgroup(values: ContainerCgroup | PodCgroup, memory_qos: MemoryQoS) -> CgroupJson:
    cgroup: CgroupJson = {
        "cpu.shares": values.cpu_shares,
        "cpu.weight": values.cpu_weight,
        "cpu.quota": values.cpu_quota,
        "memory.max": values.memory_max,
    }
    if memory_qos.high:
        cgroup["memory.high"] = memory_qos.high
    if memory_qos.min:
        cgroup["memory.min"] = memory_qos.min
    if memory_qos.low:
        cgroup["memory.low"] = memory_qos.low
    return cgroup


def _serialize_trace(effective: EffectivePod) -> list[StepJson]:
    owners = {path: container.name for path, container in effective.pod.containers_with_paths()}
    return [_serialize_step(step, owners) for step in effective.steps]


def _serialize_step(step: AdmissionStep, owners: Mapping[FieldPath, str]) -> StepJson:
    container, field = split_container_path(step.path, owners)
    return {
        "by": step.actor,
        "container": container,
        "field": format_field_path(field),
        "before": step.before,
        "after": step.after,
        "at": defer_location(step.cause) if step.cause else None,
    }


def split_container_path(
    path: FieldPath, owners: Mapping[FieldPath, str]
) -> tuple[str | None, FieldPath]:
    """Split a path into a container name or None, and a field such as `limits.memory`."""
    if path[:2] not in owners:
        return None, path
    rest = path[2:]
    return owners[path[:2]], rest[1:] if rest[:1] == ("resources",) else rest
