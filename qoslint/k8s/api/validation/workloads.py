"""Validation of pod templates, controllers, Jobs and CronJobs.

Mirrors `pkg/apis/core/validation/validation.go` (ValidatePodTemplateSpec,
ValidateReplicationController), `pkg/apis/{apps,batch}/validation/validation.go`, and
`pkg/registry/batch/job/strategy.go`, which generates a Job's labels and selector before validation.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from functools import lru_cache
from typing import NamedTuple

from qoslint.k8s.api.defaults import set_template_defaults
from qoslint.k8s.api.features import Features
from qoslint.k8s.api.metadata import (
    LabelSelector,
    validate_annotations,
    validate_label_selector,
    validate_labels,
    validate_mirror_annotation,
    validate_object_meta,
)
from qoslint.k8s.api.pod import FieldPath
from qoslint.k8s.api.validation.cron import find_schedule_error
from qoslint.k8s.api.validation.field import (
    ROOT_FIELD,
    APIField,
    FieldError,
    forbidden,
    invalid,
    not_supported,
    required,
)
from qoslint.k8s.api.validation.names import is_dns1123_label, is_dns1123_subdomain, utf8_length
from qoslint.k8s.api.validation.pod import validate_pod_spec
from qoslint.k8s.api.workloads import BarePod, Controller, CronJob, Job, PodTemplate

_METADATA = ROOT_FIELD.child("metadata")
_SPEC = ROOT_FIELD.child("spec")
_SELECTOR = _SPEC.child("selector")
_STRATEGY = _SPEC.child("strategy")
_UPDATE_STRATEGY = _SPEC.child("updateStrategy")

_ROLLING_UPDATE = "RollingUpdate"
_STRATEGIES = {
    "Deployment": ("Recreate", _ROLLING_UPDATE),
    "StatefulSet": (_ROLLING_UPDATE, "OnDelete"),
    "DaemonSet": (_ROLLING_UPDATE, "OnDelete"),
}
_POD_MANAGEMENT_POLICIES = ("OrderedReady", "Parallel")
_EMPTY_SELECTOR_KIND_NAMES = {
    "Deployment": "deployment",
    "ReplicaSet": "deployment",  # as in the upstream message
    "StatefulSet": "statefulset",
    "DaemonSet": "daemonset",
}


def validate_template(template: PodTemplate, features: Features) -> Iterator[FieldError]:
    """Validate a pod template (`ValidatePodTemplateSpec`)."""
    yield from _validate_template_metadata(template)
    spec = _build_template_fields(template.path).spec
    yield from validate_pod_spec(set_template_defaults(template.spec, features), features, spec)
    if template.spec.ephemeral_containers:
        detail = "ephemeral containers not allowed in pod template"
        yield forbidden(spec.child("ephemeralContainers"), detail)


def _validate_template_metadata(template: PodTemplate) -> Iterator[FieldError]:
    fields = _build_template_fields(template.path)
    yield from validate_labels(template.metadata.labels, fields.labels)
    yield from validate_annotations(template.metadata.annotations, fields.annotations)
    yield from validate_mirror_annotation(
        dict(template.metadata.annotations), template.spec.node_name, fields.annotations
    )


class _TemplateFields(NamedTuple):
    """Fields of a pod template; Kubernetes omits `metadata` from their display text."""

    labels: APIField
    annotations: APIField
    spec: APIField


@lru_cache(maxsize=16)
def _build_template_fields(path: FieldPath) -> _TemplateFields:
    field = ROOT_FIELD.at(path)
    metadata = field.child("metadata")
    return _TemplateFields(
        metadata.child("labels").printed_as(field.child("labels")),
        metadata.child("annotations").printed_as(field.child("annotations")),
        field.child("spec"),
    )


def validate_bare_pod(pod: BarePod, features: Features) -> Iterator[FieldError]:
    """Validate the metadata of a Pod, or a whole PodTemplate object."""
    yield from validate_object_meta(pod.metadata, _METADATA, is_dns1123_subdomain)
    if pod.template is not None:
        yield from validate_template(pod.template, features)
    else:
        annotations, node_name = dict(pod.metadata.annotations), pod.spec.node_name
        field = _METADATA.child("annotations")
        yield from validate_mirror_annotation(annotations, node_name, field)


def validate_counts(counts: Mapping[str, int | None], spec: APIField) -> Iterator[FieldError]:
    """Reject negative counts (`ValidateNonnegativeField`)."""
    for name, value in counts.items():
        if value is not None and value < 0:
            yield invalid(spec.child(name), value, "must be greater than or equal to 0")


def validate_controller(controller: Controller, features: Features) -> Iterator[FieldError]:
    """Validate a controller of any kind except Job and CronJob."""
    validate_name = is_dns1123_label if controller.kind == "StatefulSet" else is_dns1123_subdomain
    yield from validate_object_meta(controller.metadata, _METADATA, validate_name)
    yield from validate_counts(controller.counts, _SPEC)
    yield from _validate_strategy(controller, features)
    if controller.template is None:
        yield required(_SPEC.child("template"))
        return
    selector_errors = list(_validate_selector(controller))
    yield from selector_errors
    # Only DaemonSets have their template validated despite an invalid selector.
    if not selector_errors or controller.kind == "DaemonSet":
        yield from _validate_matching_labels(controller, controller.template)
        yield from _validate_controller_template(controller, controller.template, features)
    if not selector_errors or controller.kind in ("DaemonSet", "StatefulSet"):
        yield from _validate_long_running(controller.kind, controller.template)
    if controller.selector is None and controller.kind != "DaemonSet":
        yield required(_SELECTOR)
    elif controller.selector == LabelSelector():
        yield _build_empty_selector_error(controller.kind)


def _validate_selector(controller: Controller) -> Iterator[FieldError]:
    """Validate the selector's syntax, except for a ReplicationController."""
    selector = controller.selector
    if selector is None or controller.kind == "ReplicationController":
        return
    errors = list(validate_label_selector(selector, _SELECTOR))
    yield from errors
    if errors and controller.kind != "DaemonSet":
        detail = "" if controller.kind == "StatefulSet" else "invalid label selector"
        yield invalid(_SELECTOR, selector.to_json(), detail)


def _build_empty_selector_error(kind: str) -> FieldError:
    if kind == "ReplicationController":
        return required(_SELECTOR)
    return invalid(
        _SELECTOR, {}, f"empty selector is invalid for {_EMPTY_SELECTOR_KIND_NAMES[kind]}"
    )


def _validate_matching_labels(
    controller: Controller, template: PodTemplate
) -> Iterator[FieldError]:
    """Require the selector to match the template's labels; a missing one matches nothing."""
    selector, labels = controller.selector, dict(template.metadata.labels)
    if selector is None or not selector.matches(labels):
        field = ROOT_FIELD.at(template.path).child("metadata").child("labels")
        yield invalid(field, labels or None, "`selector` does not match template `labels`")


def _validate_controller_template(
    controller: Controller, template: PodTemplate, features: Features
) -> Iterator[FieldError]:
    """Validate the template; up to v1.33 a StatefulSet's pod spec is not validated."""
    if controller.kind == "StatefulSet" and not features.since(34):
        yield from _validate_template_metadata(template)
    else:
        yield from validate_template(template, features)


def _validate_long_running(kind: str, template: PodTemplate) -> Iterator[FieldError]:
    """Require `restartPolicy: Always` and no `activeDeadlineSeconds`."""
    spec = _build_template_fields(template.path).spec
    if template.spec.restart_policy != "Always":
        yield not_supported(spec.child("restartPolicy"), template.spec.restart_policy, ("Always",))
    if template.spec.active_deadline_seconds is not None:
        owner = "ReplicaSet" if kind == "Deployment" else kind
        detail = f"activeDeadlineSeconds in {owner} is not Supported"
        yield forbidden(spec.child("activeDeadlineSeconds"), detail)


def _validate_strategy(controller: Controller, features: Features) -> Iterator[FieldError]:
    """Validate the strategy type and podManagementPolicy, but not rolling update values."""
    kind, strategy = controller.kind, controller.strategy
    supported = _STRATEGIES.get(kind, (strategy,))
    field = _STRATEGY if kind == "Deployment" else _UPDATE_STRATEGY
    if kind == "StatefulSet" and features.is_enabled("StatefulSetRecreateStrategy"):
        if strategy not in (*supported, "Recreate"):
            yield invalid(field, strategy, "must be 'RollingUpdate', 'OnDelete', or 'Recreate'")
    elif strategy not in supported and kind == "StatefulSet":
        yield invalid(field, strategy, f"must be '{_ROLLING_UPDATE}' or 'OnDelete'")
    elif strategy not in supported:
        yield not_supported(field, strategy, supported)
    if kind == "Deployment" and strategy == "Recreate" and controller.has_rolling_update:
        detail = "may not be specified when strategy `type` is 'Recreate'"
        yield forbidden(field.child("rollingUpdate"), detail)
    policy = controller.pod_management_policy
    if kind == "StatefulSet" and policy not in _POD_MANAGEMENT_POLICIES:
        detail = "must be 'OrderedReady' or 'Parallel'"
        yield invalid(_SPEC.child("podManagementPolicy"), policy, detail)


_UID_PLACEHOLDER = "the uid of the job"
_UID_LABELS = ("batch.kubernetes.io/controller-uid", "controller-uid")
_NAME_LABELS = ("batch.kubernetes.io/job-name", "job-name")
_JOB_RESTART_POLICIES = ("OnFailure", "Never")
_CONCURRENCY_POLICIES = ("Allow", "Forbid", "Replace")
_COMPLETION_MODES = ("NonIndexed", "Indexed")
_MAX_CRON_JOB_NAME = 52
_TIME_ZONE_PART = re.compile(r"[A-Za-z._0-9+][A-Za-z._0-9+-]{0,13}")


def validate_job(job: Job, features: Features) -> Iterator[FieldError]:
    """Yield the errors for which the API server would reject the Job."""
    yield from validate_object_meta(
        job.metadata, ROOT_FIELD.child("metadata"), is_dns1123_subdomain
    )
    spec = ROOT_FIELD.child("spec")
    # `SetDefaults_Job`, which does not apply to the template of a CronJob.
    if job.counts["completions"] is None and job.counts["parallelism"] is None:
        job = job._replace(counts={**job.counts, "completions": 1, "parallelism": 1})
    if job.manual_selector:
        yield from _validate_manual_selector(job, spec.child("selector"))
    else:
        job = _add_generated_labels(job)
        yield from _validate_generated_selector(job, spec)
    yield from _validate_job_spec(job, features, spec)


def _add_generated_labels(job: Job) -> Job:
    """Add the job-name labels to the pod template (`generateSelector`).

    A Job with `generateName` gets none: its labels are unknown, but always valid.
    """
    labels = dict(job.template.metadata.labels)
    names = dict.fromkeys(_NAME_LABELS, job.metadata.name) if job.metadata.name else {}
    generated = tuple({**names, **labels}.items())
    metadata = job.template.metadata._replace(labels=generated)
    return job._replace(template=job.template._replace(metadata=metadata))


def _validate_generated_selector(job: Job, spec: APIField) -> Iterator[FieldError]:
    """Require authored labels and selectors to match the generated ones.

    A Job's UID is assigned on creation, so an authored UID is always wrong.
    """
    labels = dict(job.template.metadata.labels)
    field = spec.child("template").child("metadata").child("labels")
    expected = dict.fromkeys(_UID_LABELS, _UID_PLACEHOLDER)
    if job.metadata.name:
        expected |= dict.fromkeys(_NAME_LABELS, job.metadata.name)
    for key, value in expected.items():
        if labels.get(key, value) != value:
            yield invalid(field.key(key), labels, f"must be '{value}'")
    selector = job.selector
    if selector is not None and not selector.matches(expected):
        yield invalid(spec.child("selector"), selector.to_json(), "`selector` not auto-generated")
    if selector is not None and not selector.matches({**labels, **expected}):
        yield invalid(field, labels, "`selector` does not match template `labels`")
    if selector is not None:
        yield from validate_label_selector(selector, spec.child("selector"))


def _validate_manual_selector(job: Job, field: APIField) -> Iterator[FieldError]:
    if job.selector is None:
        yield required(field)
    else:
        yield from validate_label_selector(job.selector, field)
    labels = dict(job.template.metadata.labels)
    if job.selector is None or not job.selector.matches(labels):
        labels_field = ROOT_FIELD.at(job.template.path).child("metadata").child("labels")
        yield invalid(labels_field, labels or None, "`selector` does not match template `labels`")


def _validate_job_spec(job: Job, features: Features, spec: APIField) -> Iterator[FieldError]:
    """Validate the spec of a Job or of a CronJob's job template (`validateJobSpec`)."""
    yield from validate_counts(job.counts, spec)
    if job.completion_mode not in _COMPLETION_MODES:
        field = spec.child("completionMode")
        yield not_supported(field, job.completion_mode, _COMPLETION_MODES)
    if job.completion_mode == "Indexed" and job.counts["completions"] is None:
        yield required(spec.child("completions"), "when completion mode is Indexed")
    yield from validate_template(job.template, features)
    policy = job.template.spec.restart_policy
    field = ROOT_FIELD.at(job.template.path).child("spec").child("restartPolicy")
    if policy == "Always":
        # A missing policy defaults to Always, so Kubernetes reports it as required.
        yield required(field, 'valid values: "OnFailure", "Never"')
    elif policy not in _JOB_RESTART_POLICIES:
        yield not_supported(field, policy, _JOB_RESTART_POLICIES)
    elif job.has_pod_failure_policy and policy != "Never":
        yield invalid(field, policy, 'only "Never" is supported when podFailurePolicy is specified')


def validate_cron_job(cron_job: CronJob, features: Features) -> Iterator[FieldError]:
    """Yield the errors for which the API server would reject the CronJob."""
    metadata, spec = ROOT_FIELD.child("metadata"), ROOT_FIELD.child("spec")
    yield from validate_object_meta(cron_job.metadata, metadata, is_dns1123_subdomain)
    name = cron_job.metadata.name
    if utf8_length(name) > _MAX_CRON_JOB_NAME:
        detail = f"must be no more than {_MAX_CRON_JOB_NAME} characters"
        yield invalid(metadata.child("name"), name, detail)
    yield from _validate_schedule(cron_job.schedule, spec.child("schedule"))
    if cron_job.time_zone is not None:
        yield from _validate_time_zone(cron_job.time_zone, spec.child("timeZone"))
    if cron_job.concurrency_policy not in _CONCURRENCY_POLICIES:
        field = spec.child("concurrencyPolicy")
        yield not_supported(field, cron_job.concurrency_policy, _CONCURRENCY_POLICIES)
    yield from validate_counts(cron_job.counts, spec)
    yield from _validate_job_template(cron_job.job, features, spec.child("jobTemplate"))


def _validate_schedule(schedule: str, field: APIField) -> Iterator[FieldError]:
    if not schedule:
        yield required(field)
        return
    if error := find_schedule_error(schedule):
        yield invalid(field, schedule, error)
    if "TZ" in schedule:
        detail = "cannot use TZ or CRON_TZ in schedule, use timeZone field instead"
        yield invalid(field, schedule, detail)


def _validate_time_zone(time_zone: str, field: APIField) -> Iterator[FieldError]:
    """Validate the name's syntax only; the available time zones depend on the server."""
    if not time_zone:
        yield invalid(field, time_zone, "timeZone must be nil or non-empty string")
        return
    parts = time_zone.split("/")
    if any(part in (".", "..") or not _TIME_ZONE_PART.fullmatch(part) for part in parts):
        yield invalid(field, time_zone, f"unknown time zone {time_zone}")
    elif time_zone.lower() == "local":
        detail = (
            "timeZone must be an explicit time zone as defined in https://www.iana.org/time-zones"
        )
        yield invalid(field, time_zone, detail)


def _validate_job_template(job: Job, features: Features, field: APIField) -> Iterator[FieldError]:
    spec = field.child("spec")
    yield from _validate_job_spec(job, features, spec)
    if job.selector is not None:
        selector = job.selector.to_json()
        yield invalid(spec.child("selector"), selector, "`selector` will be auto-generated")
    if job.manual_selector:
        yield not_supported(spec.child("manualSelector"), True, ("nil", "false"))
