"""The result of `qoslint explain` (`schemas/explain.schema.json`).

Documents contain `FieldRef` values until `resolve_document_refs` replaces them with locations.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from typing import NamedTuple, TypeAlias

from qoslint.analysis.eviction.node_ranking import RankingQuery
from qoslint.analysis.eviction.workload_rank import substitute_workload
from qoslint.core.errors import find_closest_match
from qoslint.core.findings import FieldPart
from qoslint.core.span import FieldPath, format_field_path
from qoslint.k8s.admission.chain import get_admission_warnings
from qoslint.k8s.api.admission_outcome import AdmissionCause, AdmissionOutcome, AdmissionStage
from qoslint.k8s.api.pod import CPU, MEMORY, Container, Pod, Resources, is_node_critical_pod
from qoslint.k8s.api.pod_resources import compute_eviction_requests, pod_requests
from qoslint.k8s.api.qos import QOSClass, find_guaranteed_obstacles, iter_qos_blocks
from qoslint.k8s.api.quantity import Quantity
from qoslint.k8s.kubelet.oom import (
    MemoryScore,
    compute_burstable_score,
    get_container_oom_score_adjust,
)
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster
from qoslint.model.admission.effective_pod import EffectivePod, EvaluatedWorkload
from qoslint.model.admission.rejections import RejectionReason, WorkloadRejection
from qoslint.model.admission.steps import (
    AdmissionStep,
    build_admission_step,
    format_cause,
    locate_cause,
)
from qoslint.model.admission.what_if import (
    WhatIfAssignment,
    admit_with_edits,
    resolve_what_if_edits,
    template_edit_to_json,
)
from qoslint.model.clusters.cluster import list_priority_class_names
from qoslint.model.manifests.workloads import Workload
from qoslint.model.nodes.kubelet import Kubelet
from qoslint.results.common import serialize_quantities
from qoslint.results.facts import serialize_evaluation, serialize_outcome, split_container_path
from qoslint.results.guaranteed import multiply_quantity, serialize_guaranteed_edits
from qoslint.results.workload_rank import serialize_workload_rank

NODE_CRITICAL = "node-critical"


def _serialize_nodes(
    effective: EffectivePod, kubelets: Iterable[Kubelet]
) -> Iterator[dict[str, object]]:
    pod, qos = effective.pod, effective.primary_outcome.qos
    for kubelet in kubelets:
        node = kubelet.node
        scored = kubelet.has_cgroups(pod)
        yield {
            "name": node.name,
            "version": str(node.version),
            "os": node.os,
            "cgroup": node.cgroup,
            "cpuCFSQuotaPeriod": kubelet.cfs_period,
            "memory": node.memory_bytes,
            "mostMemory": node.max_memory_bytes,
            "capacity": serialize_quantities(node.capacity),
            "evictionRequests": serialize_quantities(
                compute_eviction_requests(pod, kubelet.features)
            ),
            "tooSmallFor": [
                name
                for name, quantity in pod_requests(
                    pod, effective.namespace_scope.scope.features
                ).items()
                if name in node.capacity and quantity.nanos > node.capacity[name].nanos
            ],
            "scores": [
                _serialize_oom_score(pod, container, qos, kubelet)
                for _, container in pod.containers_with_paths()
                if scored and qos
            ],
        }


def _serialize_oom_score(
    pod: Pod, container: Container, qos: QOSClass, kubelet: Kubelet
) -> dict[str, object]:
    capacity = kubelet.node.memory_bytes
    fixed = is_node_critical_pod(pod) or qos is not QOSClass.BURSTABLE
    return {
        "container": container.name,
        "type": str(container.type),
        "oomScoreAdj": get_container_oom_score_adjust(
            pod, container, qos, capacity, kubelet.features
        ),
        "oomScoreAdjOfLargest": get_container_oom_score_adjust(
            pod, container, qos, kubelet.node.max_memory_bytes, kubelet.features
        ),
        "because": NODE_CRITICAL if is_node_critical_pod(pod) else str(qos),
        "derivation": None if fixed else _serialize_score_derivation(pod, container, kubelet),
    }


def _serialize_score_derivation(
    pod: Pod, container: Container, kubelet: Kubelet
) -> dict[str, object]:
    steps = compute_burstable_score(pod, container, kubelet.node.memory_bytes, kubelet.features)
    share = steps.share
    return {
        "request": steps.request,
        "podLevel": None if share is None else {**share._asdict(), "share": share.memory},
        "own": _serialize_memory_score(steps.base),
        "least": None if steps.sidecar_cap is None else _serialize_memory_score(steps.sidecar_cap),
    }


def _serialize_memory_score(score: MemoryScore) -> dict[str, object]:
    return {"memory": score.memory, "product": score.product, "score": score.score}


_RESOURCE_LISTS = ("requests", "limits")


def _serialize_rejections(evaluated: EvaluatedWorkload) -> Iterator[dict[str, object]]:
    for rejection in evaluated.rejections:
        yield {
            "by": str(rejection.stage),
            "message": rejection.message,
            "field": format_field_path(rejection.path),
            "at": evaluated.workload.object.field_ref(rejection.path),
            "cause": rejection.cause_name or None,
            "causeAt": rejection.cause,
            "reason": str(rejection.reason),
            "filledIn": [
                {
                    "field": format_field_path(default.path[-2:]),
                    "value": default.after,
                    "by": default.actor,
                    "at": default.cause,
                }
                for default in _iter_rejected_defaults(rejection, evaluated)
            ],
            "suggestion": _suggest_class_name(rejection, evaluated.effective),
        }


def _iter_rejected_defaults(
    rejection: WorkloadRejection, evaluated: EvaluatedWorkload
) -> Iterator[AdmissionStep]:
    """Yield the steps in which other objects defaulted the rejected amounts."""
    effective, path = evaluated.effective, rejection.path
    if effective is None or len(path) < 2 or path[-2] not in _RESOURCE_LISTS:
        return
    # Validation compares a request with its limit; other stages look at one amount.
    keys = _RESOURCE_LISTS if rejection.stage is AdmissionStage.VALIDATION else (path[-2],)
    relevant_paths = {(*path[:-2], key, path[-1]) for key in keys}
    for outcome in _find_rejecting_outcome(rejection, effective):
        last = {
            (*evaluated.workload.spec_path, *outcome.to_authored_path(change.path)): change
            for change in outcome.changes
        }
        for changed_path, change in last.items():
            if changed_path in relevant_paths and change.cause is not None:
                yield build_admission_step(change, effective.namespace_scope, effective.namespace)


def _find_rejecting_outcome(
    rejection: WorkloadRejection, effective: EffectivePod
) -> Iterable[AdmissionOutcome]:
    """Return the first outcome with this rejection, as zero or one item."""
    matching = (
        outcome
        for outcome in effective.outcomes
        for candidate in outcome.rejections
        if f"{candidate.message}{rejection.condition}" == rejection.message
    )
    first = next(matching, None)
    return () if first is None else (first,)


def _suggest_class_name(rejection: WorkloadRejection, effective: EffectivePod | None) -> str | None:
    """Return the closest match for an unknown PriorityClass or RuntimeClass, if any."""
    if effective is None:
        return None
    pod, namespace_scope = effective.authored, effective.namespace_scope
    match rejection.reason:
        case RejectionReason.NO_PRIORITY_CLASS:
            return find_closest_match(
                pod.priority_class_name, list_priority_class_names(namespace_scope)
            )
        case RejectionReason.NO_RUNTIME_CLASS:
            names = (runtime_class.name for runtime_class in namespace_scope.runtime_classes)
            return find_closest_match(pod.runtime_class_name or "", names)
    return None


_LIMIT_RANGE = "LimitRange"
_QUOTA = "ResourceQuota"


def _serialize_stages(effective: EffectivePod) -> Iterator[dict[str, object]]:
    """Serialize the admission changes in order, grouped by the object that caused them."""
    owners = {path: container.name for path, container in effective.pod.containers_with_paths()}
    order = {
        str(item["name"]): position
        for position, item in enumerate(_serialize_limit_ranges(effective))
    }
    for stage, run in groupby(effective.steps, key=lambda step: step.stage):
        by_source: dict[str, list[AdmissionStep]] = {}
        for step in run:
            by_source.setdefault(step.actor, []).append(step)
        # Admission defaults container by container; grouping by LimitRange is equivalent and easier
        # to read.
        for name in sorted(by_source, key=lambda name: order.get(name, 0)):
            changes = []
            for step in by_source[name]:
                container, field = split_container_path(step.path, owners)
                changes.append(
                    {
                        "container": container,
                        "field": format_field_path(field),
                        "before": step.before,
                        "after": step.after,
                        "at": step.cause,
                        "from": _get_limit_range_key(step),
                    }
                )
            yield {"stage": str(stage), "by": name, "changes": changes}


def _get_limit_range_key(step: AdmissionStep) -> str | None:
    """Return the source of a default: `default`, `defaultRequest`, `max` or `min`."""
    if step.stage is not AdmissionStage.LIMIT_RANGER or step.cause is None:
        return None
    return str(step.cause.path[-2])


def _serialize_limit_ranges(effective: EffectivePod) -> Iterator[dict[str, object]]:
    """Serialize the namespace's LimitRanges in the order in which they apply."""
    namespace_scope = effective.namespace_scope
    for index in effective.primary_outcome.limit_range_order:
        items = namespace_scope.scope.limit_ranges[index].limits
        cause = AdmissionCause(index, _LIMIT_RANGE, ("metadata", "name"))
        yield {
            "name": format_cause(cause, namespace_scope, effective.namespace),
            "at": locate_cause(cause, namespace_scope),
            "bounds": any(item.min or item.max or item.max_limit_request_ratio for item in items),
        }


def _serialize_quotas(effective: EffectivePod) -> Iterator[dict[str, object]]:
    for index in range(len(effective.namespace_scope.quotas)):
        cause = AdmissionCause(index, _QUOTA, ("metadata", "name"))
        yield {
            "name": format_cause(cause, effective.namespace_scope, effective.namespace),
            "at": locate_cause(cause, effective.namespace_scope),
        }


JsonObject: TypeAlias = dict[str, object]

SCHEMA_VERSION = 1
"""Incremented on incompatible changes."""


class NodeRankQuery(NamedTuple):
    """A node profile name and the parameters for ranking its pods."""

    name: str
    query: RankingQuery


def build_explain_document(
    matches: Sequence[tuple[EvaluatedWorkload, EvaluatedCluster]],
    assignments: Sequence[WhatIfAssignment],
    node: NodeRankQuery | None = None,
) -> JsonObject:
    """Build the derivation of each matching pod template.

    `assignments` add a what-if result, and `node` adds eviction ranks.

    Raises:
        UsageError: An assignment does not apply to the manifest.
    """
    pods = [_serialize_pod(evaluated, cluster, assignments, node) for evaluated, cluster in matches]
    return {"schemaVersion": SCHEMA_VERSION, "pods": pods}


def _serialize_pod(
    evaluated: EvaluatedWorkload,
    cluster: EvaluatedCluster,
    assignments: Sequence[WhatIfAssignment],
    node: NodeRankQuery | None,
) -> JsonObject:
    workload, effective, created = (
        evaluated.workload,
        evaluated.effective,
        _get_created_pod(evaluated),
    )
    return {
        "cluster": cluster.cluster.name,
        "kubernetes": str(cluster.cluster.features.version),
        "complete": cluster.cluster.complete,
        "namespace": evaluated.namespace,
        "kind": workload.object.kind,
        "name": workload.object.name,
        "builtIn": not workload.is_custom,
        "field": format_field_path(workload.spec_path),
        "replicas": workload.replicas,
        "tags": list(workload.tags),
        "partial": workload.operator_changes or None,
        "at": workload.object.field_ref(("metadata", "name")),
        "authored": _serialize_authored(workload, effective) if effective else None,
        "limitRanges": list(_serialize_limit_ranges(effective)) if effective else [],
        "quotas": list(_serialize_quotas(effective)) if effective else [],
        "stages": list(_serialize_stages(effective)) if effective else [],
        "result": _serialize_result(evaluated, cluster),
        "requestsByReplicas": _serialize_total_requests(workload, created) if created else None,
        "refusals": list(_serialize_rejections(evaluated)),
        "qos": _serialize_qos(effective) if effective else None,
        "nodes": list(_serialize_nodes(created, cluster.kubelets)) if created else [],
        "guaranteed": serialize_guaranteed_edits(evaluated, created, cluster.cluster)
        if created
        else None,
        "standing": serialize_workload_rank(evaluated, cluster, *node) if node else None,
        "whatIf": _serialize_what_if(evaluated, cluster, assignments, node)
        if assignments
        else None,
    }


def _get_created_pod(evaluated: EvaluatedWorkload) -> EffectivePod | None:
    """Return the effective pod unless it is unknown or certain to be rejected."""
    effective = evaluated.effective
    return effective if effective and effective.admitted is not False else None


def _serialize_authored(workload: Workload, effective: EffectivePod) -> JsonObject:
    pod, features = effective.authored, effective.namespace_scope.scope.features
    class_names = {
        "priorityClassName": pod.priority_class_name or None,
        "runtimeClassName": pod.runtime_class_name,
    }
    return {
        "containers": [
            {
                "name": container.name,
                "type": str(container.type),
                "at": workload.field_ref(path, FieldPart.KEY),
                "fields": list(
                    _serialize_resources(container.resources, (*path, "resources"), workload)
                ),
            }
            for path, container in pod.containers_with_paths()
        ],
        "fields": [
            _serialize_field((key,), value, workload)
            for key, value in class_names.items()
            if value is not None
        ]
        + list(_serialize_pod_resources(pod, workload)),
        "podResourcesIgnored": pod.resources is not None
        and not features.is_enabled("PodLevelResources"),
    }


def _serialize_pod_resources(pod: Pod, workload: Workload) -> Iterator[JsonObject]:
    if pod.resources is None:
        return
    if not (pod.resources.requests or pod.resources.limits):
        yield _serialize_field(("resources",), "{}", workload)
    for item in _serialize_resources(pod.resources, ("resources",), workload):
        yield {**item, "field": f"resources.{item['field']}"}


def _serialize_resources(
    resources: Resources, path: FieldPath, workload: Workload
) -> Iterator[JsonObject]:
    for key, amounts in (("requests", resources.requests), ("limits", resources.limits)):
        for name, quantity in amounts.items():
            ref = workload.field_ref((*path, key, name))
            yield {"field": format_field_path((key, name)), "value": str(quantity), "at": ref}


def _serialize_field(path: FieldPath, value: str, workload: Workload) -> JsonObject:
    return {"field": format_field_path(path), "value": value, "at": workload.field_ref(path)}


def _serialize_result(evaluated: EvaluatedWorkload, cluster: EvaluatedCluster) -> JsonObject:
    effective, created = evaluated.effective, _get_created_pod(evaluated)
    classes = [str(qos) for qos in created.possible_classes] if created else []
    return {
        "admitted": evaluated.admitted,
        "rejections": [
            {"by": str(rejection.stage), "message": rejection.message}
            for rejection in evaluated.rejections
        ],
        "unknowns": list(evaluated.unknowns),
        "warnings": list(_iter_warning_messages(created)) if created else [],
        "qosClass": classes[0] if len(classes) == 1 else None,
        "qosClasses": classes,
        "outcomes": [serialize_outcome(outcome, effective) for outcome in effective.outcomes]
        if effective and len(effective.outcomes) > 1
        else [],
        "verdict": serialize_evaluation(created, cluster) if created else None,
    }


def _iter_warning_messages(created: EffectivePod) -> Iterator[str]:
    return (warning.message for warning in get_admission_warnings(created.primary_outcome))


def _serialize_total_requests(workload: Workload, effective: EffectivePod) -> dict[str, str] | None:
    """Serialize the requests of all replicas; None if their number is unknown."""
    if workload.replicas is None:
        return None
    requests = pod_requests(effective.pod, effective.namespace_scope.scope.features)
    return {
        name: multiply_quantity(quantity, workload.replicas).canonical()
        for name, quantity in requests.items()
    }


def _serialize_qos(effective: EffectivePod) -> JsonObject:
    """Serialize the requests and limits that determine the QoS class."""
    pod, features = effective.pod, effective.namespace_scope.scope.features
    blocks = tuple(iter_qos_blocks(pod, features))
    unequal = {(entry.path, entry.resource) for entry in find_guaranteed_obstacles(pod, features)}
    return {
        "decidedBy": "pod" if any(entry.container is None for entry in blocks) else "containers",
        "resources": [
            {
                "container": None if container is None else container.name,
                "resource": resource,
                "request": _format_quantity(block.requests.get(resource)),
                "limit": _format_quantity(block.limits.get(resource)),
                "equal": (path, resource) not in unequal,
            }
            for path, container, block in blocks
            for resource in (CPU, MEMORY)
        ],
    }


def _format_quantity(quantity: Quantity | None) -> str | None:
    return None if quantity is None else quantity.canonical()


def _serialize_what_if(
    evaluated: EvaluatedWorkload,
    cluster: EvaluatedCluster,
    assignments: Sequence[WhatIfAssignment],
    node: NodeRankQuery | None,
) -> JsonObject:
    """Serialize the result of admission with `assignments` applied to the template."""
    edits = tuple(resolve_what_if_edits(assignments, evaluated))
    after = admit_with_edits(evaluated.workload, edits, cluster.cluster)
    return {
        "changes": [template_edit_to_json(edit, evaluated.workload) for edit in edits],
        "result": _serialize_result(after, cluster),
        "refusals": list(_serialize_rejections(after)),
        "cgroups": {kubelet.node.name: kubelet.node.cgroup for kubelet in cluster.kubelets},
        "standing": _serialize_edited_rank(evaluated, after, cluster, node) if node else None,
    }


def _serialize_edited_rank(
    evaluated: EvaluatedWorkload,
    after: EvaluatedWorkload,
    cluster: EvaluatedCluster,
    node: NodeRankQuery,
) -> JsonObject:
    changed, query = substitute_workload(evaluated, after, cluster, node.query)
    return serialize_workload_rank(after, changed, node.name, query)
