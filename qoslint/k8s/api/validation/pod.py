"""Validation of pod specs and their containers.

Mirrors `pkg/apis/core/validation/validation.go` (ValidatePodCreate, ValidatePodSpec,
validateContainers, validateInitContainers, validateContainerCommon, validateContainerPorts,
validateResizePolicy). Probes, security contexts and most port and volume fields are not validated.
"""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.k8s.api.features import Features
from qoslint.k8s.api.metadata import validate_labels
from qoslint.k8s.api.pod import CPU, MEMORY, Container, ContainerType, Pod
from qoslint.k8s.api.priority import validate_preemption_policy
from qoslint.k8s.api.validation.field import (
    POD_SPEC_FIELD,
    APIField,
    FieldError,
    duplicate,
    forbidden,
    invalid,
    not_supported,
    required,
)
from qoslint.k8s.api.validation.names import is_dns1123_label, is_dns1123_subdomain
from qoslint.k8s.api.validation.resources import (
    are_valid_resources,
    validate_overhead,
    validate_pod_resources,
    validate_resource_requirements,
)
from qoslint.k8s.gocompat.integers import MAX_INT32

_RESIZE_RESOURCES = (CPU, MEMORY)
_NOT_REQUIRED = "NotRequired"
RESTART_CONTAINER = "RestartContainer"
_RESIZE_POLICIES = (_NOT_REQUIRED, RESTART_CONTAINER)
_PORT_PROTOCOLS = ("SCTP", "TCP", "UDP")
_CONTAINER_RESTART_POLICIES = ("Always", "Never", "OnFailure")


def _validate_containers(pod: Pod, features: Features, spec: APIField) -> Iterator[FieldError]:
    """Validate the containers and init containers of a pod or pod template."""
    containers, init_containers = spec.child("containers"), spec.child("initContainers")
    if not pod.containers:
        yield required(containers)
    names: set[str] = set()
    for index, container in enumerate(pod.containers):
        field = containers.item(index)
        yield from _validate_container(container, pod, features, field)
        if container.name in names:
            yield duplicate(field.child("name"), container.name)
        names.add(container.name)
    names.discard("")
    for index, container in enumerate(pod.init_containers):
        field = init_containers.item(index)
        yield from _validate_container(container, pod, features, field)
        if container.name and container.name in names:
            yield duplicate(field.child("name"), container.name)
        names.add(container.name)


def _validate_container(
    container: Container, pod: Pod, features: Features, field: APIField
) -> Iterator[FieldError]:
    if not container.name:
        yield required(field.child("name"))
    else:
        for message in is_dns1123_label(container.name):
            yield invalid(field.child("name"), container.name, message)
    if not container.image:
        yield required(field.child("image"))
    for index, protocol in enumerate(container.protocols):
        if protocol and protocol not in _PORT_PROTOCOLS:
            subfield = field.child("ports").item(index).child("protocol")
            yield not_supported(subfield, protocol, _PORT_PROTOCOLS)
    if not are_valid_resources(container.resources, pod.resource_claims):
        claims, resources = frozenset(pod.resource_claims), field.child("resources")
        yield from validate_resource_requirements(container.resources, claims, resources)
    if container.resize_policy:
        yield from _validate_resize_policy(container, pod, features, field.child("resizePolicy"))
    if container.restart_policy is not None:
        policy = container.restart_policy
        subfield = field.child("restartPolicy")
        yield from _validate_restart_policy(policy, container.type, features, subfield)


def _validate_restart_policy(
    policy: str, kind: ContainerType, features: Features, field: APIField
) -> Iterator[FieldError]:
    """Validate a container's restartPolicy; before v1.35 only sidecars may set it."""
    if features.is_enabled("ContainerRestartRules"):
        if policy not in _CONTAINER_RESTART_POLICIES:
            yield not_supported(field, policy, _CONTAINER_RESTART_POLICIES)
    elif kind is ContainerType.CONTAINER:
        yield forbidden(field, "may not be set for non-init containers")
    elif policy != "Always":
        yield not_supported(field, policy, ("Always",))


def _validate_resize_policy(
    container: Container, pod: Pod, features: Features, field: APIField
) -> Iterator[FieldError]:
    seen: set[str] = set()
    for index, policy in enumerate(container.resize_policy):
        subfield = field.item(index)
        if policy.resource_name in seen:
            yield duplicate(subfield, policy.resource_name)
        seen.add(policy.resource_name)
        yield from _validate_enum(policy.resource_name, _RESIZE_RESOURCES, subfield, field)
        yield from _validate_enum(policy.restart_policy, _RESIZE_POLICIES, subfield, field)
        if pod.restart_policy == "Never" and policy.restart_policy != _NOT_REQUIRED:
            subject = "pod `restartPolicy`" if features.since(36) else "`restartPolicy`"
            detail = f"must be 'NotRequired' when {subject} is 'Never'"
            yield invalid(subfield.printed_as(field), policy.restart_policy, detail)
        if features.since(36) and container.type is ContainerType.INIT:
            yield from _validate_init_resize_policy(
                policy.restart_policy, subfield.child("restartPolicy")
            )


def _validate_enum(
    value: str, supported: tuple[str, ...], item: APIField, field: APIField
) -> Iterator[FieldError]:
    if not value:
        yield required(item.printed_as(field))
    elif value not in supported:
        yield not_supported(item.printed_as(field), value, supported)


def _validate_init_resize_policy(policy: str, field: APIField) -> Iterator[FieldError]:
    if policy == RESTART_CONTAINER:
        detail = "must not be set to 'RestartContainer' for non-sidecar initContainers"
        yield invalid(field, policy, detail)


_POD_RESTART_POLICIES = ("Always", "OnFailure", "Never")
_OPERATING_SYSTEMS = ("linux", "windows")
# The characters that Go's strings.TrimSpace removes.
_SPACES = "\t\n\v\f\r \x85\xa0\u1680\u2028\u2029\u202f\u205f\u3000" + "".join(
    map(chr, range(0x2000, 0x200B))
)


def validate_pod(pod: Pod, features: Features) -> Iterator[FieldError]:
    """Validate the spec of a pod on creation (`ValidatePodCreate`)."""
    yield from validate_pod_spec(pod, features, POD_SPEC_FIELD)
    for path, container in pod.containers_with_paths():
        if container.image != container.image.strip(_SPACES):
            field = POD_SPEC_FIELD.at(path).child("image")
            yield invalid(field, container.image, "must not have leading or trailing whitespace")
    if pod.ephemeral_containers:
        yield forbidden(POD_SPEC_FIELD.child("ephemeralContainers"), "cannot be set on create")


def validate_pod_spec(pod: Pod, features: Features, spec: APIField) -> Iterator[FieldError]:
    """Validate the spec of a pod or pod template (`ValidatePodSpec`)."""
    yield from _validate_containers(pod, features, spec)
    yield from validate_pod_resources(pod, features, spec)
    if pod.restart_policy not in _POD_RESTART_POLICIES:
        yield not_supported(spec.child("restartPolicy"), pod.restart_policy, _POD_RESTART_POLICIES)
    if pod.node_selector:
        yield from validate_labels(pod.node_selector, spec.child("nodeSelector"))
    yield from _validate_active_deadline(pod, spec)
    yield from _validate_names(pod, spec)
    if pod.preemption_policy is not None:
        field = spec.child("preemptionPolicy")
        yield from validate_preemption_policy(pod.preemption_policy, field)
    if pod.overhead is not None:
        yield from validate_overhead(pod.overhead, spec.child("overhead"))
    yield from _validate_os(pod, spec)
    yield from _validate_volumes(pod, spec)


def _validate_active_deadline(pod: Pod, spec: APIField) -> Iterator[FieldError]:
    seconds = pod.active_deadline_seconds
    if seconds is not None and not 1 <= seconds <= MAX_INT32:
        field = spec.child("activeDeadlineSeconds")
        yield invalid(field, seconds, f"must be between 1 and {MAX_INT32}, inclusive")


def _validate_names(pod: Pod, spec: APIField) -> Iterator[FieldError]:
    names = (
        ("nodeName", pod.node_name or None),
        ("priorityClassName", pod.priority_class_name or None),
        ("runtimeClassName", pod.runtime_class_name),
    )
    for key, name in names:
        if name is not None:
            for message in is_dns1123_subdomain(name):
                yield invalid(spec.child(key), name, message)


def _validate_os(pod: Pod, spec: APIField) -> Iterator[FieldError]:
    if pod.os == "":
        yield required(spec.child("os").child("name"), "cannot be empty")
    elif pod.os is not None and pod.os not in _OPERATING_SYSTEMS:
        yield not_supported(spec.child("os"), pod.os, _OPERATING_SYSTEMS)


def _validate_volumes(pod: Pod, spec: APIField) -> Iterator[FieldError]:
    for index, volume in enumerate(pod.volumes):
        if volume.size_limit is not None and volume.size_limit.sign < 0:
            field = spec.child("volumes").item(index).child("emptyDir").child("sizeLimit")
            yield forbidden(field, "SizeLimit field must be a valid resource quantity")
