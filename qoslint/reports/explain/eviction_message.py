"""The explanation of evictions and OOM kills (`schemas/evicted.schema.json`).

Each kind of incident has a document of its own, which `kind` identifies. Text with one incident
gives that document. Text with several, such as a list of events, gives the kind `several`:

    {"kind": "several", "events": [{"pod": "shop/web-0", "explanation": {"kind": "nodeLow", ...}}]}
"""

from collections.abc import Sequence
from typing import Annotated, Literal, TypeAlias, TypedDict

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EffectivePod, EvaluatedWorkload
from qoslint.eviction.causes import (
    EvictionCause,
    infer_causes,
    infer_causes_for_pod,
    list_empty_dirs,
)
from qoslint.eviction.incidents import Incident
from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import EPHEMERAL_STORAGE, MEMORY, is_critical_pod
from qoslint.k8s.api.pod_resources import compute_eviction_requests, pod_limits
from qoslint.k8s.api.quantity import ZERO, Quantity, quantity_from_nanos
from qoslint.k8s.eviction.messages import (
    NodeConditionMessage,
    NodeLowMessage,
    OutOfResourceMessage,
    ReportedUsage,
    StorageLimitKind,
    StorageLimitMessage,
)
from qoslint.k8s.eviction.node_logs import (
    CriticalPreemption,
    Disruption,
    KilledProcess,
    KillScope,
    OomKillLog,
    RankingLog,
)
from qoslint.k8s.kubelet.cgroups import get_container_limit
from qoslint.k8s.kubelet.oom import infer_qos_class
from qoslint.k8s.kubelet.thresholds import Signal, StarvedResource, signal_to_resource
from qoslint.reports.common.documents import Choices, LocationJson, QosClassJson, defer_location
from qoslint.reports.facts.document import EvaluationJson, get_created_pod, serialize_evaluation


class UsageJson(TypedDict):
    """The usage that a message reports for a container or the whole pod."""

    podLevel: bool
    """Whether this is the usage of the whole pod."""
    name: str
    usage: str
    request: str
    overage: str
    """Usage minus request."""


class ComparedContainerJson(TypedDict):
    """The manifest's request for a container that the message names."""

    name: str
    present: bool
    """Whether the pod has this container."""
    request: str | None


class ComparedPodJson(TypedDict):
    """The manifest's priority and requests, and how far the reported usage exceeds them."""

    priority: int | None
    critical: bool
    request: str | None
    """Request that the kubelet ranks by; None for inodes and PIDs."""
    overage: str | None
    """Reported usage minus request; None unless positive."""
    containers: list[ComparedContainerJson]
    """Containers named in the message."""
    emptyDirs: list[str]
    """Volumes that count toward the pod's usage of the resource."""


class WorkloadIdJson(TypedDict):
    """A workload in one cluster."""

    cluster: str
    standalone: bool
    """Whether `cluster` is a variant of targets that are in no cluster."""
    namespace: str
    kind: str
    name: str
    at: LocationJson


class ComparedWorkloadJson(WorkloadIdJson):
    """A workload compared with an eviction. `pod` is None if it is rejected or unknown."""

    pod: ComparedPodJson | None
    """Values from the manifest; None if the pod is rejected or unknown."""


class KilledWorkloadJson(WorkloadIdJson):
    """A workload compared with an OOM kill. `pod` is None if it is rejected or unknown."""

    pod: EvaluationJson | None
    """Values from the manifest; None if the pod is rejected or unknown."""


class LimitedWorkloadJson(WorkloadIdJson):
    """A workload with its present value of a storage limit; None if it has no such limit."""

    limit: str | None
    """The same limit in the manifest, or None."""


class NodeLowDocument(TypedDict):
    """An eviction caused by node pressure."""

    schemaVersion: Literal[1]
    kind: Literal["nodeLow"]
    resource: Annotated[str, Choices(*StarvedResource)]
    signals: list[str]
    """Signals that can cause this message."""
    threshold: str | None
    """None if the message omits it."""
    available: str | None
    shortfall: str | None
    """Threshold minus available."""
    usages: list[UsageJson]
    """Usage of containers over their requests and, since v1.34, of a pod with a pod-level request.
    """
    truncated: bool
    """Whether the message is incomplete."""
    causes: list[Annotated[str, Choices(*EvictionCause)]]
    """The possible reasons why this pod was chosen, the most likely first. noStats: no container
    was running. volumes and unlistedContainers: usage that the message omits took the pod over its
    request.
    """
    workloads: list[ComparedWorkloadJson]
    """The compared workload in each of its clusters."""


class AboveLimitDocument(TypedDict):
    """An eviction for exceeding a local storage limit."""

    schemaVersion: Literal[1]
    kind: Literal["aboveLimit"]
    limitType: Annotated[str, Choices(*StorageLimitKind)]
    name: str | None
    """Name of the volume or container."""
    limit: str
    workloads: list[LimitedWorkloadJson]
    """The compared workload in each of its clusters."""


class NotAdmittedDocument(TypedDict):
    """A rejection by the kubelet of a node under pressure."""

    schemaVersion: Literal[1]
    kind: Literal["notAdmitted"]
    conditions: list[str]


class OutOfResourceDocument(TypedDict):
    """A rejection by the kubelet for lack of room. Amounts are bytes, millicores or counts."""

    schemaVersion: Literal[1]
    kind: Literal["outOfResource"]
    resource: Annotated[str, Choices(*StarvedResource)]
    requested: int
    used: int
    """The requests of the other pods."""
    allocatable: int


class KilledProcessJson(TypedDict):
    """A process that the OOM killer chose. `rss` is in bytes."""

    scope: Annotated[str, Choices(*KillScope)]
    """What ran out of memory. system is a cgroup outside pods, and cgroup one that the text does
    not name.
    """
    pid: int | None
    name: str | None
    rss: int | None
    oomScoreAdj: int | None
    qosClass: QosClassJson | None


class OomKillDocument(TypedDict):
    """Kills by the kernel. A bare OOMKilled status has no processes."""

    schemaVersion: Literal[1]
    kind: Literal["oomKill"]
    processes: list[KilledProcessJson]
    hasLimit: bool | None
    """Whether the compared workload has any memory limit; None without one to compare."""
    workloads: list[KilledWorkloadJson]
    """The compared workload in each of its clusters."""


class PreemptedDocument(TypedDict):
    """A preemption by the kubelet in favor of a critical pod."""

    schemaVersion: Literal[1]
    kind: Literal["preempted"]


class RankedDocument(TypedDict):
    """The eviction order from a kubelet log."""

    schemaVersion: Literal[1]
    kind: Literal["ranked"]
    pods: list[str]


class DisruptedDocument(TypedDict):
    """A pod that has ended without an eviction message."""

    schemaVersion: Literal[1]
    kind: Literal["disrupted"]
    reason: Annotated[str, Choices(*Disruption)]
    """The reason of the DisruptionTarget condition, or the autoscaler that an event names.
    Unspecified if the text omits it, and Completed if the pod only shows as Succeeded.
    """


IncidentDocument: TypeAlias = (
    NodeLowDocument
    | AboveLimitDocument
    | NotAdmittedDocument
    | OutOfResourceDocument
    | OomKillDocument
    | PreemptedDocument
    | RankedDocument
    | DisruptedDocument
)


class EventJson(TypedDict):
    """One of several incidents. `pod` is None if the text does not name it."""

    pod: str | None
    """namespace/name or name; None if the text does not name the pod."""
    explanation: IncidentDocument


class SeveralDocument(TypedDict):
    """Several incidents, in the order in which the text mentions their pods."""

    schemaVersion: Literal[1]
    kind: Literal["several"]
    events: list[EventJson]


EvictedDocument: TypeAlias = IncidentDocument | SeveralDocument
_Matches: TypeAlias = Sequence[tuple[EvaluatedWorkload, EvaluatedCluster]]


def build_evicted_document(
    incidents: Sequence[Incident], matches: _Matches = ()
) -> EvictedDocument:
    """Build the document for one or more incidents, compared with each matching workload."""
    if len(incidents) == 1:
        return _serialize_incident(incidents[0], matches)
    events: list[EventJson] = []
    for incident in incidents:
        pod = None if incident.pod is None else str(incident.pod)
        events.append({"pod": pod, "explanation": _serialize_incident(incident, matches)})
    return {"schemaVersion": 1, "kind": "several", "events": events}


def _serialize_incident(incident: Incident, matches: _Matches) -> IncidentDocument:
    message = incident.message
    match message:
        case NodeLowMessage():
            return _serialize_node_pressure(message, incident.was_crash_looping, matches)
        case OomKillLog():
            return _serialize_oom_kill(message, matches)
        case StorageLimitMessage():
            return _serialize_storage_limit(message, matches)
        case NodeConditionMessage(conditions):
            return {"schemaVersion": 1, "kind": "notAdmitted", "conditions": list(conditions)}
        case OutOfResourceMessage():
            return {
                "schemaVersion": 1,
                "kind": "outOfResource",
                "resource": message.resource,
                "requested": message.requested,
                "used": message.used,
                "allocatable": message.allocatable,
            }
        case RankingLog(pods):
            return {"schemaVersion": 1, "kind": "ranked", "pods": list(pods)}
        case CriticalPreemption():
            return {"schemaVersion": 1, "kind": "preempted"}
        case Disruption():
            return {"schemaVersion": 1, "kind": "disrupted", "reason": str(message)}


def _list_created_pods(matches: _Matches) -> list[EffectivePod]:
    pods = (get_created_pod(evaluated) for evaluated, _ in matches)
    return [pod for pod in pods if pod is not None]


def _get_features(effective: EffectivePod) -> Features:
    return effective.namespace_scope.scope.features


def _serialize_oom_kill(log: OomKillLog, matches: _Matches) -> OomKillDocument:
    workloads: list[KilledWorkloadJson] = []
    for evaluated, cluster in matches:
        pod = get_created_pod(evaluated)
        evaluation = serialize_evaluation(pod, cluster) if pod else None
        workloads.append({**_identify_workload(evaluated, cluster), "pod": evaluation})
    pods = _list_created_pods(matches)
    return {
        "schemaVersion": 1,
        "kind": "oomKill",
        "processes": [_serialize_process(process) for process in log.processes],
        "hasLimit": any(map(_has_memory_limit, pods)) if pods else None,
        "workloads": workloads,
    }


def _has_memory_limit(effective: EffectivePod) -> bool:
    pod, features = effective.pod, _get_features(effective)
    containers = (*pod.init_containers, *pod.containers)
    return any(get_container_limit(pod, item, MEMORY, features).nanos for item in containers)


def _serialize_process(process: KilledProcess) -> KilledProcessJson:
    qos = None if process.oom_score_adj is None else infer_qos_class(process.oom_score_adj)
    return {
        "scope": str(process.scope),
        "pid": process.pid,
        "name": process.name,
        "rss": process.rss,
        "oomScoreAdj": process.oom_score_adj,
        "qosClass": str(qos) if qos else None,
    }


def _serialize_storage_limit(message: StorageLimitMessage, matches: _Matches) -> AboveLimitDocument:
    workloads: list[LimitedWorkloadJson] = []
    for evaluated, cluster in matches:
        pod = get_created_pod(evaluated)
        limit = _find_storage_limit(message, pod) if pod else None
        text = None if limit is None else limit.canonical()
        workloads.append({**_identify_workload(evaluated, cluster), "limit": text})
    return {
        "schemaVersion": 1,
        "kind": "aboveLimit",
        "limitType": str(message.kind),
        "name": message.name,
        "limit": str(message.limit),
        "workloads": workloads,
    }


def _find_storage_limit(message: StorageLimitMessage, effective: EffectivePod) -> Quantity | None:
    """Return the manifest's value of the limit that the message names."""
    pod = effective.pod
    if message.kind is StorageLimitKind.POD:
        return pod_limits(pod, _get_features(effective)).get(EPHEMERAL_STORAGE)
    if message.kind is StorageLimitKind.EMPTY_DIR:
        return next((item.size_limit for item in pod.volumes if item.name == message.name), None)
    for _, container in pod.containers_with_paths():
        if container.name == message.name:
            return container.resources.limits.get(EPHEMERAL_STORAGE)
    return None


def _serialize_node_pressure(
    eviction: NodeLowMessage, was_crash_looping: bool, matches: _Matches
) -> NodeLowDocument:
    shortfall = None
    if eviction.threshold is not None and eviction.available is not None:
        shortfall = _format_difference(eviction.threshold, eviction.available)
    workloads: list[ComparedWorkloadJson] = []
    for evaluated, cluster in matches:
        pod = get_created_pod(evaluated)
        comparison = _compare_with_pod(eviction, pod) if pod else None
        workloads.append({**_identify_workload(evaluated, cluster), "pod": comparison})
    causes = _infer_common_causes(eviction, _list_created_pods(matches))
    if was_crash_looping and EvictionCause.NO_STATS in causes:
        causes = [EvictionCause.NO_STATS]
    signals = [signal for signal in Signal if signal_to_resource(signal) is eviction.resource]
    return {
        "schemaVersion": 1,
        "kind": "nodeLow",
        "resource": str(eviction.resource),
        "signals": [str(signal) for signal in signals],
        "threshold": None if eviction.threshold is None else str(eviction.threshold),
        "available": None if eviction.available is None else str(eviction.available),
        "shortfall": shortfall,
        "usages": [_serialize_usage(usage) for usage in eviction.usages],
        "truncated": eviction.truncated,
        "causes": [str(cause) for cause in causes],
        "workloads": workloads,
    }


def _infer_common_causes(
    eviction: NodeLowMessage, pods: Sequence[EffectivePod]
) -> list[EvictionCause]:
    """Use the manifests only if they agree, since the message does not name its cluster."""
    results = [infer_causes_for_pod(eviction, item.pod, _get_features(item)) for item in pods]
    if results and all(causes == results[0] for causes in results):
        return results[0]
    return infer_causes(eviction)


def _serialize_usage(usage: ReportedUsage) -> UsageJson:
    return {
        "podLevel": usage.is_pod_level,
        "name": usage.name,
        "usage": str(usage.usage),
        "request": str(usage.request),
        "overage": _format_difference(usage.usage, usage.request),
    }


def _format_difference(left: Quantity, right: Quantity) -> str:
    return quantity_from_nanos(left.nanos - right.nanos, left.format).canonical()


def _identify_workload(evaluated: EvaluatedWorkload, cluster: EvaluatedCluster) -> WorkloadIdJson:
    obj = evaluated.workload.object
    return {
        "cluster": cluster.cluster.name,
        "standalone": cluster.cluster.variant is not None,
        "namespace": evaluated.namespace,
        "kind": obj.kind,
        "name": obj.name,
        "at": defer_location(obj.field_ref(("metadata", "name"))),
    }


def _compare_with_pod(eviction: NodeLowMessage, effective: EffectivePod) -> ComparedPodJson:
    pod, resource = effective.pod, str(eviction.resource)
    requests = {
        container.name: container.resources.requests.get(resource, ZERO).canonical()
        for _, container in pod.containers_with_paths()
    }
    containers: list[ComparedContainerJson] = [
        {"name": usage.name, "present": usage.name in requests, "request": requests.get(usage.name)}
        for usage in eviction.usages
        if not usage.is_pod_level
    ]
    request = compute_eviction_requests(pod, _get_features(effective)).get(resource)
    # The usage of the whole pod, if it is reported, already includes that of its containers.
    counted = [usage for usage in eviction.usages if usage.is_pod_level]
    counted = counted or [usage for usage in eviction.usages if usage.name in requests]
    return {
        "priority": pod.priority,
        "critical": is_critical_pod(pod),
        "request": None if request is None else request.canonical(),
        "overage": None if request is None else _format_overage(counted, request),
        "containers": containers,
        "emptyDirs": [volume.name for volume in list_empty_dirs(pod, eviction.resource)],
    }


def _format_overage(usages: Sequence[ReportedUsage], request: Quantity) -> str | None:
    """Return how far the sum of the usages exceeds `request`, or None if it does not."""
    above = sum(usage.usage.nanos for usage in usages) - request.nanos
    return Quantity(above, usages[0].usage.format).canonical() if above > 0 else None
