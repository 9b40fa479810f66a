"""Decoding of pod specs and of the built-in workload kinds.

Mirrors `staging/src/k8s.io/api/{core,apps,batch}/v1/types.go`. Workload fields get the API server's
defaults. Fields that are not modeled are ignored and never cause a rejection.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from types import MappingProxyType
from typing import NamedTuple

from qoslint.k8s.api.decoding import (
    DecodeError,
    decode_bool,
    decode_int32,
    decode_int64,
    decode_list,
    decode_mapping,
    decode_optional_mapping,
    decode_optional_string,
    decode_quantity,
    decode_resource_list,
    decode_string,
    decode_string_map,
    decode_strings,
    enumerate_items,
)
from qoslint.k8s.api.metadata import (
    MIRROR_ANNOTATION,
    LabelSelector,
    ObjectMeta,
    decode_label_selector,
    decode_object_meta,
)
from qoslint.k8s.api.pod import (
    Container,
    ContainerType,
    FieldPath,
    NodeSelectorRequirement,
    NodeSelectorTerm,
    Pod,
    ResizePolicy,
    ResourceClaim,
    ResourceList,
    Resources,
    Toleration,
    Volume,
)

_REQUIRED_AFFINITY = "requiredDuringSchedulingIgnoredDuringExecution"
_PREFERRED_AFFINITY = "preferredDuringSchedulingIgnoredDuringExecution"
_NO_ANNOTATIONS: Mapping[str, str] = MappingProxyType({})


def decode_pod_spec(spec: object, annotations: Mapping[str, str] = _NO_ANNOTATIONS) -> Pod:
    """Decode a PodSpec without defaulting its resources.

    Only the mirror pod annotation in `annotations` has an effect.

    Raises:
        DecodeError: A value is invalid. Its path is relative to the spec.
    """
    data = decode_mapping(spec, ())
    affinity = decode_mapping(data.get("affinity"), ("affinity",))
    return Pod(
        containers=decode_list(data, "containers", _decode_container),
        init_containers=decode_list(data, "initContainers", _decode_container),
        ephemeral_containers=_decode_names(data, "ephemeralContainers"),
        resources=_decode_pod_resources(data),
        overhead=_decode_overhead(data),
        priority_class_name=decode_string(data, "priorityClassName"),
        priority=decode_int32(data, "priority"),
        preemption_policy=decode_optional_string(data, "preemptionPolicy"),
        runtime_class_name=decode_optional_string(data, "runtimeClassName"),
        restart_policy=decode_string(data, "restartPolicy") or "Always",
        node_selector=tuple(sorted(decode_string_map(data, "nodeSelector").items())),
        tolerations=decode_tolerations(data, ()),
        required_node_affinity=_decode_required_node_affinity(affinity),
        cross_namespace_affinity=any(list(_iter_cross_namespace_flags(affinity))),
        volumes=decode_list(data, "volumes", _decode_volume),
        resource_claims=_decode_names(data, "resourceClaims"),
        os=_decode_os(data),
        termination_grace_period_seconds=decode_int64(data, "terminationGracePeriodSeconds"),
        active_deadline_seconds=decode_int64(data, "activeDeadlineSeconds"),
        node_name=decode_string(data, "nodeName"),
        mirror=MIRROR_ANNOTATION in annotations,
    )


def decode_tolerations(data: Mapping[str, object], path: FieldPath) -> tuple[Toleration, ...]:
    """Decode the `tolerations` of the object at `path`, or raise DecodeError."""
    return decode_list(data, "tolerations", _decode_toleration, path)


def _decode_container(value: object, path: FieldPath) -> Container:
    data = decode_mapping(value, path)
    restart_policy = decode_optional_string(data, "restartPolicy", path)
    is_init = path[0] == "initContainers"
    init_type = ContainerType.SIDECAR if restart_policy == "Always" else ContainerType.INIT
    return Container(
        name=decode_string(data, "name", path),
        type=init_type if is_init else ContainerType.CONTAINER,
        resources=_decode_resources(data.get("resources"), (*path, "resources")),
        image=decode_string(data, "image", path),
        restart_policy=restart_policy,
        resize_policy=decode_list(data, "resizePolicy", _decode_resize_policy, path),
        protocols=decode_list(data, "ports", _decode_protocol, path),
    )


def _decode_overhead(data: Mapping[str, object]) -> ResourceList | None:
    return None if data.get("overhead") is None else decode_resource_list(data, "overhead")


def _decode_resources(value: object, path: FieldPath) -> Resources:
    if value is None:
        return Resources()
    data = decode_mapping(value, path)
    return Resources(
        requests=decode_resource_list(data, "requests", path),
        limits=decode_resource_list(data, "limits", path),
        claims=decode_list(data, "claims", _decode_claim, path),
    )


def _decode_pod_resources(data: Mapping[str, object]) -> Resources | None:
    value = data.get("resources")
    return None if value is None else _decode_resources(value, ("resources",))


def _decode_claim(value: object, path: FieldPath) -> ResourceClaim:
    data = decode_mapping(value, path)
    name = decode_string(data, "name", path)
    return ResourceClaim(name, decode_string(data, "request", path))


def _decode_resize_policy(value: object, path: FieldPath) -> ResizePolicy:
    data = decode_mapping(value, path)
    return ResizePolicy(
        decode_string(data, "resourceName", path),
        decode_string(data, "restartPolicy", path),
    )


def _decode_protocol(value: object, path: FieldPath) -> str:
    return decode_string(decode_mapping(value, path), "protocol", path)


def _decode_names(data: Mapping[str, object], key: str) -> tuple[str, ...]:
    return decode_list(data, key, _decode_name)


def _decode_name(value: object, path: FieldPath) -> str:
    return decode_string(decode_mapping(value, path), "name", path)


def _decode_os(data: Mapping[str, object]) -> str | None:
    os = decode_optional_mapping(data.get("os"), ("os",))
    return None if os is None else decode_string(os, "name", ("os",))


def _decode_toleration(value: object, path: FieldPath) -> Toleration:
    data = decode_mapping(value, path)
    return Toleration(
        key=decode_string(data, "key", path),
        operator=decode_string(data, "operator", path),
        value=decode_string(data, "value", path),
        effect=decode_string(data, "effect", path),
        toleration_seconds=decode_int64(data, "tolerationSeconds", path),
    )


def _decode_volume(value: object, path: FieldPath) -> Volume:
    data = decode_mapping(value, path)
    name = decode_string(data, "name", path)
    source = next((key for key, item in data.items() if key != "name" and item is not None), "")
    if source != "emptyDir":
        return Volume(name, source)
    child_path = (*path, "emptyDir")
    empty_dir = decode_mapping(data["emptyDir"], child_path)
    limit = empty_dir.get("sizeLimit")
    return Volume(
        name,
        source,
        medium=decode_string(empty_dir, "medium", child_path),
        size_limit=None if limit is None else decode_quantity(empty_dir, "sizeLimit", child_path),
    )


def _decode_required_node_affinity(
    affinity: Mapping[str, object],
) -> tuple[NodeSelectorTerm, ...] | None:
    if not affinity:
        return None
    path: FieldPath = ("affinity", "nodeAffinity")
    node_affinity = decode_mapping(affinity.get("nodeAffinity"), path)
    required = node_affinity.get(_REQUIRED_AFFINITY)
    return decode_node_selector_terms(required, (*path, _REQUIRED_AFFINITY))


def decode_node_selector_terms(
    value: object, path: FieldPath
) -> tuple[NodeSelectorTerm, ...] | None:
    """Decode the NodeSelector at `path`, or raise DecodeError; null gives None."""
    required = decode_optional_mapping(value, path)
    if required is None:
        return None
    return decode_list(required, "nodeSelectorTerms", _decode_node_selector_term, path)


def _decode_node_selector_term(value: object, path: FieldPath) -> NodeSelectorTerm:
    data = decode_mapping(value, path)
    return NodeSelectorTerm(
        decode_list(data, "matchExpressions", _decode_node_requirement, path),
        decode_list(data, "matchFields", _decode_node_requirement, path),
    )


def _decode_node_requirement(value: object, path: FieldPath) -> NodeSelectorRequirement:
    data = decode_mapping(value, path)
    return NodeSelectorRequirement(
        decode_string(data, "key", path),
        decode_string(data, "operator", path),
        decode_strings(data, "values", path),
    )


def _iter_cross_namespace_flags(affinity: Mapping[str, object]) -> Iterator[bool]:
    """Yield, for each pod (anti-)affinity term, whether it selects other namespaces.

    `pkg/quota/v1/evaluator/core/pods.go usesCrossNamespacePodAffinity`.
    """
    if not affinity:
        return
    for kind in ("podAffinity", "podAntiAffinity"):
        path: FieldPath = ("affinity", kind)
        data = decode_mapping(affinity.get(kind), path)
        for child_path, item in enumerate_items(data, _REQUIRED_AFFINITY, path):
            yield _is_cross_namespace_term(decode_mapping(item, child_path))
        for child_path, item in enumerate_items(data, _PREFERRED_AFFINITY, path):
            term_path = (*child_path, "podAffinityTerm")
            yield _is_cross_namespace_term(
                decode_mapping(decode_mapping(item, child_path).get("podAffinityTerm"), term_path)
            )


def _is_cross_namespace_term(term: Mapping[str, object]) -> bool:
    return bool(term.get("namespaces")) or term.get("namespaceSelector") is not None


TEMPLATE_PATH: FieldPath = ("spec", "template")


class PodTemplate(NamedTuple):
    """A pod template as authored, and its path in the object."""

    metadata: ObjectMeta
    spec: Pod
    path: FieldPath


class Controller(NamedTuple):
    """A Deployment, ReplicaSet, StatefulSet, DaemonSet or ReplicationController.

    `counts` are the integers of its spec that must not be negative, by field name; `None` is
    absent. `strategy` is the type of its (update) strategy.
    """

    kind: str
    metadata: ObjectMeta
    selector: LabelSelector | None
    template: PodTemplate | None
    """None only for a ReplicationController without `template`."""
    counts: Mapping[str, int | None]
    strategy: str
    has_rolling_update: bool
    pod_management_policy: str = ""


class Job(NamedTuple):
    """A Job, or the job template of a CronJob; `counts` as for a Controller."""

    metadata: ObjectMeta
    selector: LabelSelector | None
    manual_selector: bool | None
    template: PodTemplate
    counts: Mapping[str, int | None]
    completion_mode: str
    has_pod_failure_policy: bool


class CronJob(NamedTuple):
    """A CronJob; `counts` as for a Controller."""

    metadata: ObjectMeta
    schedule: str
    time_zone: str | None
    concurrency_policy: str
    job: Job
    counts: Mapping[str, int | None]


class BarePod(NamedTuple):
    """A Pod object, or a PodTemplate object with its template."""

    metadata: ObjectMeta
    spec: Pod
    template: PodTemplate | None = None


WorkloadObject = Controller | Job | CronJob | BarePod

_CONTROLLER_COUNTS = {
    ("apps/v1", "Deployment"): (
        "replicas",
        "minReadySeconds",
        "revisionHistoryLimit",
        "progressDeadlineSeconds",
    ),
    ("apps/v1", "ReplicaSet"): ("replicas", "minReadySeconds"),
    ("apps/v1", "StatefulSet"): ("replicas", "minReadySeconds"),
    ("apps/v1", "DaemonSet"): ("minReadySeconds", "revisionHistoryLimit"),
    ("v1", "ReplicationController"): ("replicas", "minReadySeconds"),
}
"""The integer fields that are validated, by API version and kind."""

_JOB_COUNTS = (
    "parallelism",
    "completions",
    "backoffLimit",
    "ttlSecondsAfterFinished",
)
_CRON_JOB_COUNTS = ("successfulJobsHistoryLimit", "failedJobsHistoryLimit")


def get_pod_template(workload: WorkloadObject) -> PodTemplate | None:
    """Return the workload's pod template, or None if it has none, like a Pod."""
    return workload.job.template if isinstance(workload, CronJob) else workload.template


def decode_workload(data: object) -> WorkloadObject | None:
    """Decode a workload object; return None if it is not a built-in workload kind.

    Raises:
        DecodeError: A value is invalid. Its path is relative to the object's root.
    """
    root = decode_mapping(data, ())
    key = (decode_string(root, "apiVersion"), decode_string(root, "kind"))
    match key:
        case ("v1", "Pod"):
            return _decode_pod(root)
        case ("v1", "PodTemplate"):
            metadata = decode_object_meta(root.get("metadata"), ("metadata",))
            template = _decode_template(root.get("template"), ("template",))
            return BarePod(metadata, template.spec, template)
        case ("batch/v1", "Job"):
            return _decode_job(root, ())
        case ("batch/v1", "CronJob"):
            return _decode_cron_job(root)
    return _decode_controller(root, key) if key in _CONTROLLER_COUNTS else None


def _decode_pod(root: Mapping[str, object]) -> BarePod:
    metadata = decode_object_meta(root.get("metadata"), ("metadata",))
    return BarePod(metadata, _decode_spec(root.get("spec"), metadata, ("spec",)))


def _decode_spec(value: object, metadata: ObjectMeta, path: FieldPath) -> Pod:
    try:
        return decode_pod_spec(value, dict(metadata.annotations))
    except DecodeError as error:
        raise error.with_prefix(path) from None


def _decode_template(value: object, path: FieldPath) -> PodTemplate:
    data = decode_mapping(value, path)
    metadata = decode_object_meta(data.get("metadata"), (*path, "metadata"))
    return PodTemplate(metadata, _decode_spec(data.get("spec"), metadata, (*path, "spec")), path)


def _decode_controller(root: Mapping[str, object], key: tuple[str, str]) -> Controller:
    kind = key[1]
    spec = decode_mapping(root.get("spec"), ("spec",))
    has_template = spec.get("template") is not None or kind != "ReplicationController"
    template = _decode_template(spec.get("template"), TEMPLATE_PATH) if has_template else None
    name = "strategy" if kind == "Deployment" else "updateStrategy"
    strategy = decode_mapping(spec.get(name), ("spec", name))
    policy = decode_string(spec, "podManagementPolicy", ("spec",))
    return Controller(
        kind,
        decode_object_meta(root.get("metadata"), ("metadata",)),
        _decode_selector(spec, kind, template),
        template,
        {field: decode_int32(spec, field, ("spec",)) for field in _CONTROLLER_COUNTS[key]},
        strategy=decode_string(strategy, "type", ("spec", name)) or "RollingUpdate",
        has_rolling_update=strategy.get("rollingUpdate") is not None,
        pod_management_policy=policy or "OrderedReady",
    )


def _decode_selector(
    spec: Mapping[str, object], kind: str, template: PodTemplate | None
) -> LabelSelector | None:
    """Decode the selector; a ReplicationController's is a map defaulting to the pod labels."""
    path: FieldPath = ("spec", "selector")
    if kind != "ReplicationController":
        return decode_label_selector(spec.get("selector"), path)
    labels = tuple(decode_string_map(spec, "selector", ("spec",)).items())
    default = () if template is None else template.metadata.labels
    return LabelSelector(labels or default)


def _decode_job(data: Mapping[str, object], path: FieldPath) -> Job:
    spec_path = (*path, "spec")
    spec = decode_mapping(data.get("spec"), spec_path)
    counts = {field: decode_int32(spec, field, spec_path) for field in _JOB_COUNTS}
    deadline = decode_int64(spec, "activeDeadlineSeconds", spec_path)
    decode_bool(spec, "suspend", spec_path)  # type check only
    return Job(
        decode_object_meta(data.get("metadata"), (*path, "metadata")),
        decode_label_selector(spec.get("selector"), (*spec_path, "selector")),
        decode_bool(spec, "manualSelector", spec_path),
        _decode_template(spec.get("template"), (*spec_path, "template")),
        counts | {"activeDeadlineSeconds": deadline},
        completion_mode=decode_string(spec, "completionMode", spec_path) or "NonIndexed",
        has_pod_failure_policy=spec.get("podFailurePolicy") is not None,
    )


def _decode_cron_job(root: Mapping[str, object]) -> CronJob:
    spec = decode_mapping(root.get("spec"), ("spec",))
    path: FieldPath = ("spec", "jobTemplate")
    counts = {field: decode_int32(spec, field, ("spec",)) for field in _CRON_JOB_COUNTS}
    deadline = decode_int64(spec, "startingDeadlineSeconds", ("spec",))
    decode_bool(spec, "suspend", ("spec",))  # type check only
    return CronJob(
        decode_object_meta(root.get("metadata"), ("metadata",)),
        decode_string(spec, "schedule", ("spec",)),
        decode_optional_string(spec, "timeZone", ("spec",)),
        decode_string(spec, "concurrencyPolicy", ("spec",)) or "Allow",
        _decode_job(decode_mapping(spec.get("jobTemplate"), path), path),
        counts | {"startingDeadlineSeconds": deadline},
    )
