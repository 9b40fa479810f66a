"""The `pods` document: one row per pod template (`schemas/pods.schema.json`)."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Annotated, Literal, TypedDict

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.pod_evaluation import PodEvaluation
from qoslint.cluster.admission.pod_names import build_pod_owner
from qoslint.cluster.admission.summary import REJECTED, UNKNOWN, explain_status, get_pod_status
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.manifests.selectors import LabelRequirements, matches_labels
from qoslint.cluster.nodes.placement import explain_node_mismatch
from qoslint.cluster.nodes.profile import OS_LABEL
from qoslint.core.measurements import UsageResource
from qoslint.k8s.api.pod import CPU, MEMORY, ContainerType, is_node_critical_pod
from qoslint.k8s.api.pod_resources import pod_limits, pod_requests
from qoslint.k8s.api.qos import QOSClass
from qoslint.k8s.kubelet.oom import BEST_EFFORT_OOM_SCORE_ADJ, GUARANTEED_OOM_SCORE_ADJ
from qoslint.reports.common.documents import Choices
from qoslint.reports.usage import format_memory_peak
from qoslint.source.files.remote import is_mounted
from qoslint.usage.measurements import ClusterMeasurements

QOS_VALUES = ("Guaranteed", "Burstable", "BestEffort", "Rejected", "Unknown")
_STATUS_NAMES = {REJECTED: "Rejected", UNKNOWN: "Unknown"}


class PodRow(TypedDict):
    """A pod template after admission. Values that cannot be determined are None."""

    cluster: str
    namespace: str
    kind: str
    name: str
    """The object's name, followed by `:role` if an operator creates several kinds of pod."""
    qos: Annotated[str, Choices(*QOS_VALUES)]
    reason: str
    """A short explanation of `qos`."""
    priority: int | None
    priorityClassName: str | None
    minOomScoreAdj: int | None
    """The range is over the long-running containers and the node profiles that match the pod."""
    maxOomScoreAdj: int | None
    replicas: int | None
    cpuRequest: str | None
    """The request of the whole pod, including overhead."""
    memoryRequest: str | None
    memoryLimit: str | None
    """None if a long-running container has no limit."""
    memoryPeak: str | None
    """The measured peak of the pod, or the sum of its containers' peaks."""
    file: str
    """The workload's manifest if it is known, or else the file that declares its target."""
    target: str
    """The chart release or kustomization that renders it, or else its file."""
    standalone: bool
    """Whether `cluster` names a variant of targets that are in no cluster."""


class PodsDocument(TypedDict):
    """Pod templates, sorted by cluster, namespace, kind and name."""

    schemaVersion: Literal[1]
    pods: list[PodRow]


def iter_pod_rows(
    clusters: Iterable[EvaluatedCluster],
    selector: LabelRequirements,
    get_usage: Callable[[EvaluatedCluster], ClusterMeasurements],
) -> Iterator[PodRow]:
    """Yield a row for each pod template whose labels match `selector`."""
    for cluster in sorted(clusters, key=lambda item: item.cluster.name):
        evaluations = {evaluation.effective: evaluation for evaluation, _ in cluster.evaluations}
        for evaluated in cluster.modeled_workloads:
            if matches_labels(selector, evaluated.workload.pod_labels):
                yield _build_row(
                    cluster,
                    evaluated,
                    evaluations.get(evaluated.effective) if evaluated.effective else None,
                    get_usage(cluster),
                )


def _build_row(
    cluster: EvaluatedCluster,
    evaluated: EvaluatedWorkload,
    evaluation: PodEvaluation | None,
    usage: ClusterMeasurements,
) -> PodRow:
    obj, status = evaluated.workload.object, get_pod_status(evaluated)
    if status in _STATUS_NAMES:
        evaluation = None
    pod = evaluated.effective.pod if evaluated.effective and status != REJECTED else None
    scores = list(_iter_scores(evaluation, obj.kind)) if evaluation else []
    reason = _explain_class(evaluation) if evaluation else _explain_unknown(evaluated)
    requests = dict(pod_requests(pod, evaluation.features)) if pod and evaluation else {}
    return {
        "cluster": evaluated.cluster,
        "namespace": evaluated.namespace,
        "kind": obj.kind,
        "name": evaluated.workload.name,
        "qos": _STATUS_NAMES.get(status, status),
        "reason": f"Helm test: {reason}" if "test" in evaluated.workload.tags else reason,
        "priority": pod.priority if pod else None,
        "priorityClassName": (pod.priority_class_name or None) if pod else None,
        "minOomScoreAdj": min(scores, default=None),
        "maxOomScoreAdj": max(scores, default=None),
        "replicas": evaluated.workload.replicas,
        "cpuRequest": str(requests[CPU]) if CPU in requests else None,
        "memoryRequest": str(requests[MEMORY]) if MEMORY in requests else None,
        "memoryLimit": _format_memory_limit(evaluation) if evaluation else None,
        "memoryPeak": format_memory_peak(
            usage.pods.get((build_pod_owner(evaluated), UsageResource.MEMORY))
        ),
        "file": _find_defining_file(obj),
        "target": obj.target.name or obj.file,
        "standalone": cluster.cluster.variant is not None,
    }


def _format_memory_limit(evaluation: PodEvaluation) -> str | None:
    pod = evaluation.effective.pod
    if pod.resources is None or MEMORY not in pod.resources.limits:
        for _, container in pod.containers_with_paths():
            if (
                container.type is not ContainerType.INIT
                and MEMORY not in container.resources.limits
            ):
                return None
    total = pod_limits(pod, evaluation.features).get(MEMORY)
    return None if total is None else str(total)


def _iter_scores(evaluation: PodEvaluation, kind: str) -> Iterator[int]:
    pod = evaluation.effective.pod
    if "windows" in (pod.os, dict(pod.node_selector).get(OS_LABEL)):
        return
    # These scores do not depend on the node (`GetContainerOOMScoreAdjust`).
    if evaluation.qos is QOSClass.GUARANTEED or is_node_critical_pod(pod):
        yield GUARANTEED_OOM_SCORE_ADJ
    elif evaluation.qos is QOSClass.BEST_EFFORT:
        yield BEST_EFFORT_OOM_SCORE_ADJ
    for kubelet, scores in zip(evaluation.kubelets, evaluation.scores, strict=True):
        if explain_node_mismatch(kubelet.node, pod, kind) is None:
            for (_, container), score in zip(pod.containers_with_paths(), scores, strict=False):
                if container.type is not ContainerType.INIT:
                    yield score


def _explain_class(evaluation: PodEvaluation) -> str:
    if evaluation.qos is QOSClass.BEST_EFFORT:
        return "no requests or limits"
    if not evaluation.obstacles:
        return "requests = limits"
    first = evaluation.obstacles[0]
    unlimited: list[str] = []
    unequal: list[str] = []
    for obstacle in evaluation.obstacles:
        if obstacle.path == first.path:
            has_limit = obstacle.limit is not None and obstacle.limit.nanos
            (unequal if has_limit else unlimited).append(obstacle.resource)
    problems = [f"no {name} limit" for name in unlimited]
    problems += [f"{name} request < limit" for name in unequal]
    if len(unlimited) > 1 or len(unequal) > 1:
        problems = ["no limits" if unlimited else "requests < limits"]
    reason = ", ".join(problems)
    if first.container is None:
        return f"pod level: {reason}"
    if len(list(evaluation.effective.pod.containers_with_paths())) == 1:
        return reason
    others = len({obstacle.path for obstacle in evaluation.obstacles}) - 1
    more = f" and {others} more" if others else ""
    return f"{reason} ({first.container.name}{more})"


def _explain_unknown(evaluated: EvaluatedWorkload) -> str:
    effective, reason = evaluated.effective, explain_status(evaluated)
    if effective and effective.gaps and 1 < len(effective.possible_classes) < len(QOSClass):
        return f"{' or '.join(effective.possible_classes)}: {evaluated.workload.operator_changes}"
    unknown = evaluated.workload.unknown_pods
    return unknown.reason if unknown and not evaluated.rejections else reason


def _find_defining_file(obj: KubeObject) -> str:
    rendered = obj.document.source.rendered
    # The name of a template, or of a remote manifest, is not a path in the repository.
    is_input = rendered is not None and obj.origin_file in rendered.inputs
    return obj.origin_file if is_input and not is_mounted(obj.origin_file) else obj.file
