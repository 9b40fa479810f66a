"""The explanation of an eviction message or OOM kill (`schemas/evicted.schema.json`)."""

from collections.abc import Iterable, Sequence
from typing import Literal, TypeAlias, TypedDict

from qoslint.core.errors import UsageError
from qoslint.k8s.api.pod import is_critical_pod
from qoslint.k8s.api.pod_resources import compute_eviction_requests
from qoslint.k8s.api.quantity import Quantity, quantity_from_nanos
from qoslint.k8s.eviction.messages import (
    EvictionMessage,
    EvictionMessageError,
    NodeConditionMessage,
    NodeLowMessage,
    NoEvictionMessageError,
    ReportedUsage,
    StorageLimitMessage,
    parse_eviction_message,
)
from qoslint.k8s.eviction.node_logs import (
    CriticalPreemption,
    NodeLogMessage,
    OomKillLog,
    RankingLog,
    find_node_log_message,
)
from qoslint.k8s.kubelet.oom import infer_qos_class
from qoslint.k8s.kubelet.thresholds import Signal, signal_to_resource
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster
from qoslint.model.admission.effective_pod import EffectivePod, EvaluatedWorkload
from qoslint.results.common import (
    LocationJson,
    defer_location,
)
from qoslint.results.facts import EvaluationJson, get_created_pod, serialize_evaluation


class UsageJson(TypedDict):
    """The usage that a message reports for a container or the whole pod."""

    podLevel: bool
    name: str
    usage: str
    request: str
    overage: str


class ComparedContainerJson(TypedDict):
    """The manifest's request for a container that the message names."""

    name: str
    present: bool
    request: str | None


class ComparedPodJson(TypedDict):
    """The manifest's priority and requests, and how far the reported usage exceeds them."""

    priority: int | None
    critical: bool
    request: str | None
    overage: str | None
    containers: list[ComparedContainerJson]


class WorkloadIdJson(TypedDict):
    """A workload in one cluster."""

    cluster: str
    namespace: str
    kind: str
    name: str
    at: LocationJson


class ComparedWorkloadJson(WorkloadIdJson):
    """A workload compared with an eviction. `pod` is None if it is rejected or unknown."""

    pod: ComparedPodJson | None


class KilledWorkloadJson(WorkloadIdJson):
    """A workload compared with an OOM kill. `pod` is None if it is rejected or unknown."""

    pod: EvaluationJson | None


class NodeLowDocument(TypedDict):
    """An eviction caused by node pressure."""

    schemaVersion: int
    kind: Literal["nodeLow"]
    resource: str
    signals: list[str]
    threshold: str | None
    available: str | None
    shortfall: str | None
    usages: list[UsageJson]
    truncated: bool
    workloads: list[ComparedWorkloadJson]


class AboveLimitDocument(TypedDict):
    """An eviction for exceeding a local storage limit."""

    schemaVersion: int
    kind: Literal["aboveLimit"]
    limitType: str
    name: str | None
    limit: str


class NotAdmittedDocument(TypedDict):
    """A rejection by the kubelet of a node under pressure."""

    schemaVersion: int
    kind: Literal["notAdmitted"]
    conditions: list[str]


class KilledProcessJson(TypedDict):
    """A process that the OOM killer chose. `rss` is in bytes."""

    scope: str
    pid: int
    name: str
    rss: int | None
    oomScoreAdj: int | None
    qosClass: str | None


class OomKillDocument(TypedDict):
    """Kills by the kernel. A bare OOMKilled status has no processes."""

    schemaVersion: int
    kind: Literal["oomKill"]
    processes: list[KilledProcessJson]
    workloads: list[KilledWorkloadJson]


class PreemptedDocument(TypedDict):
    """A preemption by the kubelet in favor of a critical pod."""

    schemaVersion: int
    kind: Literal["preempted"]


class RankedDocument(TypedDict):
    """The eviction order from a kubelet log."""

    schemaVersion: int
    kind: Literal["ranked"]
    pods: list[str]


EvictedDocument: TypeAlias = (
    NodeLowDocument
    | AboveLimitDocument
    | NotAdmittedDocument
    | OomKillDocument
    | PreemptedDocument
    | RankedDocument
)
_Matches: TypeAlias = Sequence[tuple[EvaluatedWorkload, EvaluatedCluster]]


def parse_eviction_argument(text: str) -> EvictionMessage | NodeLogMessage:
    """Parse a pod status or a node log excerpt; raise UsageError if it is neither."""
    try:
        return parse_eviction_message(text)
    except EvictionMessageError as error:
        if isinstance(error, NoEvictionMessageError) and (found := find_node_log_message(text)):
            return found
        raise UsageError(f"cannot parse --evicted: {error}") from error


def build_evicted_document(
    eviction: EvictionMessage | NodeLogMessage, matches: _Matches = ()
) -> EvictedDocument:
    """Build the document for a message, compared with each matching workload.

    Raises:
        UsageError: There are matches, but the message has nothing to compare them with.
    """
    match eviction:
        case NodeLowMessage():
            return _serialize_node_pressure(eviction, matches)
        case OomKillLog():
            return _serialize_oom_kill(eviction, matches)
        case _ if matches:
            raise UsageError("this message has no usage to compare with a workload; omit WORKLOAD")
        case StorageLimitMessage(kind, name, limit):
            return {
                "schemaVersion": 1,
                "kind": "aboveLimit",
                "limitType": str(kind),
                "name": name,
                "limit": str(limit),
            }
        case NodeConditionMessage(conditions):
            return {"schemaVersion": 1, "kind": "notAdmitted", "conditions": list(conditions)}
        case RankingLog(pods):
            return {"schemaVersion": 1, "kind": "ranked", "pods": list(pods)}
        case CriticalPreemption():
            return {"schemaVersion": 1, "kind": "preempted"}


def _serialize_oom_kill(log: OomKillLog, matches: _Matches) -> OomKillDocument:
    return {
        "schemaVersion": 1,
        "kind": "oomKill",
        "processes": [
            {
                "scope": "cgroup" if process.is_cgroup_limit else "node",
                "pid": process.pid,
                "name": process.name,
                "rss": process.rss,
                "oomScoreAdj": process.oom_score_adj,
                "qosClass": str(qos)
                if (qos := infer_qos_class(process.oom_score_adj or 0))
                else None,
            }
            for process in log.processes
        ],
        "workloads": [
            {
                **_identify_workload(evaluated, cluster),
                "pod": serialize_evaluation(pod, cluster)
                if (pod := get_created_pod(evaluated))
                else None,
            }
            for evaluated, cluster in matches
        ],
    }


def _serialize_node_pressure(eviction: NodeLowMessage, matches: _Matches) -> NodeLowDocument:
    shortfall = None
    if eviction.threshold is not None and eviction.available is not None:
        shortfall = _format_difference(eviction.threshold, eviction.available)
    return {
        "schemaVersion": 1,
        "kind": "nodeLow",
        "resource": str(eviction.resource),
        "signals": [
            str(entry) for entry in Signal if signal_to_resource(entry) is eviction.resource
        ],
        "threshold": None if eviction.threshold is None else str(eviction.threshold),
        "available": None if eviction.available is None else str(eviction.available),
        "shortfall": shortfall,
        "usages": [_serialize_usage(entry) for entry in eviction.usages],
        "truncated": eviction.truncated,
        "workloads": [
            {
                **_identify_workload(evaluated, cluster),
                "pod": _compare_with_pod(eviction, pod)
                if (pod := get_created_pod(evaluated))
                else None,
            }
            for evaluated, cluster in matches
        ],
    }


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
        "namespace": evaluated.namespace,
        "kind": obj.kind,
        "name": obj.name,
        "at": defer_location(obj.field_ref(("metadata", "name"))),
    }


def _compare_with_pod(eviction: NodeLowMessage, effective: EffectivePod) -> ComparedPodJson:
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
        "request": None if request is None else request.canonical(),
        "overage": None if request is None else _format_overage(known, request),
        "containers": [
            {
                "name": container.name,
                "present": container.name in containers,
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
