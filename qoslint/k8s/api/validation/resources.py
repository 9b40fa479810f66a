"""Validation of container resources, pod-level resources and overhead.

Mirrors `pkg/apis/core/helper/helpers.go` and `pkg/apis/core/validation/validation.go`
(ValidateContainerResourceRequirements; since v1.32 validatePodResources,
validatePodResourceRequirements and validatePodResourceConsistency).
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import lru_cache

from qoslint.k8s.api.admission_outcome import RejectionReason
from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import (
    COMPUTE_RESOURCES,
    CPU,
    HUGEPAGES_PREFIX,
    MEMORY,
    FieldPath,
    Pod,
    ResourceList,
    Resources,
    is_hugepage,
)
from qoslint.k8s.api.pod_resources import (
    aggregate_container_limits,
    aggregate_container_requests,
    is_supported_pod_level_resource,
)
from qoslint.k8s.api.quantity import ZERO, Quantity, QuantityError, parse_quantity
from qoslint.k8s.api.validation.field import (
    ROOT_FIELD,
    APIField,
    FieldError,
    duplicate,
    forbidden,
    invalid,
    new_root_field,
    not_found,
    not_supported,
    required,
)
from qoslint.k8s.api.validation.names import is_qualified_name

_COUNT_RESOURCES = frozenset(
    (
        "pods",
        "resourcequotas",
        "services",
        "replicationcontrollers",
        "secrets",
        "configmaps",
        "persistentvolumeclaims",
        "services.nodeports",
        "services.loadbalancers",
    )
)
_STANDARD_RESOURCES = frozenset(
    (
        *_COUNT_RESOURCES,
        *COMPUTE_RESOURCES,
        *(f"requests.{name}" for name in COMPUTE_RESOURCES),
        *(f"limits.{name}" for name in COMPUTE_RESOURCES),
        "storage",
        "requests.storage",
    )
)
_STANDARD_QUOTA_RESOURCES = _STANDARD_RESOURCES - {"storage"}
_REQUESTS_PREFIX = "requests."
_MAX_LISTED_CLAIMS = 100
_CACHE_SIZE = 4096


def _is_native_resource(name: str) -> bool:
    """Return whether Kubernetes itself defines the resource (`helpers.go IsNativeResource`)."""
    return "/" not in name or "kubernetes.io/" in name


@lru_cache(maxsize=_CACHE_SIZE)
def is_overcommit_allowed(name: str) -> bool:
    """Return whether a request may be below its limit (`helpers.go IsOvercommitAllowed`)."""
    return _is_native_resource(name) and not is_hugepage(name)


@lru_cache(maxsize=_CACHE_SIZE)
def is_extended_resource_name(name: str) -> bool:
    """Return whether the name is an extended resource (`helpers.go IsExtendedResourceName`)."""
    if _is_native_resource(name) or name.startswith(_REQUESTS_PREFIX):
        return False
    return not is_qualified_name(_REQUESTS_PREFIX + name)


def _is_standard_resource_name(name: str) -> bool:
    """Return whether the name is a standard resource (`helpers.go IsStandardResourceName`)."""
    return name in _STANDARD_RESOURCES or _is_quota_hugepage(name)


def is_standard_quota_resource_name(name: str) -> bool:
    """Return whether the name is standard in quotas (`helpers.go IsStandardQuotaResourceName`)."""
    return name in _STANDARD_QUOTA_RESOURCES or _is_quota_hugepage(name)


def _is_quota_hugepage(name: str) -> bool:
    return name.removeprefix(_REQUESTS_PREFIX).startswith(HUGEPAGES_PREFIX)


@lru_cache(maxsize=_CACHE_SIZE)
def validate_resource_name(name: str) -> tuple[str, ...]:
    """Return the error messages for a resource name (`validateResourceName`)."""
    syntax_errors = is_qualified_name(name)
    if syntax_errors or "/" in name or _is_standard_resource_name(name):
        return syntax_errors
    return ("must be a standard resource type or fully qualified",)


@lru_cache(maxsize=_CACHE_SIZE)
def validate_container_resource_name(name: str) -> tuple[str, ...]:
    """Return the errors for a container's resource name (`validateContainerResourceName`)."""
    errors = validate_resource_name(name)
    if "/" not in name:
        if name not in COMPUTE_RESOURCES and not is_hugepage(name):
            return (*errors, "must be a standard resource for containers")
    elif not _is_native_resource(name) and not is_extended_resource_name(name):
        return (*errors, "doesn't follow extended resource name standard")
    return errors


def validate_resource_quantity_value(name: str, quantity: Quantity) -> Iterator[str]:
    """Yield the error messages for a resource's quantity (`ValidateResourceQuantityValue`)."""
    if quantity.nanos < 0:
        yield "must be greater than or equal to 0"
    requires_integer = name in _COUNT_RESOURCES or is_extended_resource_name(name)
    if requires_integer and quantity.milli_value() % 1000:
        yield "must be an integer"


def validate_resource_requirements(
    resources: Resources, claims: frozenset[str], field: APIField
) -> Iterator[FieldError]:
    """Validate a container's resources (`ValidateContainerResourceRequirements`).

    `claims` are the names in the pod's `resourceClaims`.
    """
    for key, quantities in (("limits", resources.limits), ("requests", resources.requests)):
        if quantities:
            subfield = field.child(key)
            yield from _validate_names(quantities, subfield)
            yield from _validate_quantities(quantities, subfield)
    yield from _validate_requests_against_limits(resources, field)
    yield from _require_cpu_or_memory(resources, field)
    if resources.claims:
        yield from _validate_claims(resources, claims, field)


@lru_cache(maxsize=_CACHE_SIZE)
def are_valid_resources(resources: Resources, claims: tuple[str, ...]) -> bool:
    """Return whether a container's resources are valid; cached, as many are identical."""
    errors = validate_resource_requirements(resources, frozenset(claims), ROOT_FIELD)
    return next(errors, None) is None


def validate_overhead(overhead: ResourceList, field: APIField) -> Iterator[FieldError]:
    """Validate overhead, which Kubernetes checks and reports as limits (`validateOverhead`)."""
    limits = field.printed_as(field.child("limits"))
    yield from _validate_names(overhead, limits)
    yield from _validate_quantities(overhead, limits)
    yield from _require_cpu_or_memory(Resources(limits=overhead), field)


def _validate_names(resources: ResourceList, field: APIField) -> Iterator[FieldError]:
    for name in resources:
        for message in validate_container_resource_name(name):
            yield invalid(field.key(name), name, message)


def _validate_quantities(resources: ResourceList, field: APIField) -> Iterator[FieldError]:
    """Validate the quantities of a container or pod, including hugepages."""
    for name, quantity in resources.items():
        if name in COMPUTE_RESOURCES and quantity.nanos >= 0:  # fractions are allowed
            continue
        for message in validate_resource_quantity_value(name, quantity):
            yield invalid(field.key(name), str(quantity), message)
        if is_hugepage(name) and not _is_page_multiple(name, quantity):
            text = str(quantity)
            detail = f"{text} is not positive integer multiple of {name}"
            yield invalid(field.key(name), text, detail)


def _is_page_multiple(name: str, quantity: Quantity) -> bool:
    """Mirror `helpers.go IsHugePageResourceValueDivisible`."""
    try:
        page = parse_quantity(name.removeprefix(HUGEPAGES_PREFIX))
    except QuantityError:
        return False
    if page.sign <= 0 or page.milli_value() % 1000 or page.value() == 0:
        return False
    return quantity.value() % page.value() == 0


def _validate_requests_against_limits(
    resources: Resources, field: APIField
) -> Iterator[FieldError]:
    """Reject requests above their limits, or unequal to them if overcommit is not allowed."""
    for name, request in resources.requests.items():
        limit = resources.limits.get(name)
        if limit is not None:
            if relation := _find_violated_relation(name, request, limit):
                requests = field.child("requests")
                detail = f"must be {relation} {name} limit of {limit}"
                error = invalid(requests.key(name).printed_as(requests), str(request), detail)
                if is_overcommit_allowed(name):
                    error = error.with_reason(RejectionReason.REQUEST_ABOVE_LIMIT)
                yield error
        elif not is_overcommit_allowed(name):
            limits = field.child("limits")
            detail = "Limit must be set for non overcommitable resources"
            yield required(limits.key(name).printed_as(limits), detail)


def _find_violated_relation(name: str, request: Quantity, limit: Quantity) -> str | None:
    """Return the required relation of request to limit, or None if it is satisfied."""
    if request.nanos != limit.nanos and not is_overcommit_allowed(name):
        return "equal to"
    return "less than or equal to" if request.nanos > limit.nanos else None


def _require_cpu_or_memory(resources: Resources, field: APIField) -> Iterator[FieldError]:
    """Reject hugepages without a cpu or memory request or limit."""
    names = resources.requests.keys() | resources.limits.keys()
    if names.isdisjoint((CPU, MEMORY)) and any(map(is_hugepage, names)):
        yield forbidden(field, "HugePages require cpu or memory").with_reason(
            RejectionReason.HUGEPAGES
        )


def _validate_claims(
    resources: Resources, claims: frozenset[str], field: APIField
) -> Iterator[FieldError]:
    seen: set[tuple[str, str]] = set()
    seen_names: set[str] = set()
    for index, claim in enumerate(resources.claims):
        subfield = field.child("claims").item(index)
        if not claim.name:
            yield required(subfield)
            continue
        # A claim is used whole, or by several of its requests, each once.
        if (claim.name, "") in seen or (not claim.request and claim.name in seen_names):
            yield duplicate(subfield, claim.name)
        elif claim in seen:
            yield duplicate(subfield, f"{claim.name}/{claim.request}")
        seen.add(claim)
        seen_names.add(claim.name)
        if claim.name not in claims:
            yield not_found(subfield, claim.name, _format_claim_error(claims))


def _format_claim_error(claims: frozenset[str]) -> str:
    detail = "must be one of the names in pod.spec.resourceClaims"
    if not claims:
        return f"{detail} which is empty"
    if len(claims) > _MAX_LISTED_CLAIMS:  # Kubernetes lists them all, in every message
        return detail
    return f"{detail}: {', '.join(sorted(claims))}"


def validate_pod_resources(pod: Pod, features: Features, spec: APIField) -> Iterator[FieldError]:
    """Validate pod-level resources and their consistency with the containers."""
    pod_level = pod.resources
    if pod_level is None:
        return
    field = spec.child("resources")
    if pod.os == "windows" and features.since(34):
        yield forbidden(field, "may not be set for a windows pod")
    if pod_level.claims:
        verb = "may not" if features.since(34) else "cannot"
        detail = f"claims {verb} be set for Resources at pod-level"
        yield forbidden(field.child("claims"), detail)
    yield from _validate_pod_level_names(pod_level, features, field)
    yield from _validate_quantities(pod_level.limits, field.child("limits"))
    yield from _validate_quantities(pod_level.requests, field.child("requests"))
    yield from _validate_requests_against_limits(pod_level, field)
    yield from _require_cpu_or_memory(pod_level, field)
    yield from _validate_aggregate_requests(pod, pod_level, features, field.child("requests"))
    if features.since(34):
        yield from _validate_aggregate_hugepages(pod, pod_level, field.child("limits"))
    yield from _validate_container_limits(pod, pod_level, field)


def _validate_pod_level_names(
    pod_level: Resources, features: Features, field: APIField
) -> Iterator[FieldError]:
    """Allow only cpu, memory and, since v1.33, hugepages."""
    hugepages = (HUGEPAGES_PREFIX,) if features.since(33) else ()
    for key, resources in (("limits", pod_level.limits), ("requests", pod_level.requests)):
        for name in resources:
            is_supported = is_supported_pod_level_resource(name) and (
                hugepages or not is_hugepage(name)
            )
            if not is_supported:
                subfield = field.child(key).key(name)
                yield not_supported(subfield, name, (CPU, *hugepages, MEMORY))


def _validate_aggregate_requests(
    pod: Pod, pod_level: Resources, features: Features, field: APIField
) -> Iterator[FieldError]:
    """Require pod requests to cover the containers'; up to v1.33 a missing one counts as 0."""
    for name, total in aggregate_container_requests(pod).items():
        request = pod_level.requests.get(name)
        if request is None and features.since(34):
            continue
        request = request or ZERO
        if total.nanos > request.nanos:
            detail = f"must be greater than or equal to aggregate container requests of {total}"
            yield invalid(field.key(name), str(request), detail).with_reason(
                RejectionReason.POD_LEVEL
            )


def _validate_aggregate_hugepages(
    pod: Pod, pod_level: Resources, field: APIField
) -> Iterator[FieldError]:
    for name, total in aggregate_container_limits(pod).items():
        limit = pod_level.limits.get(name)
        if limit is not None and is_hugepage(name) and total.nanos > limit.nanos:
            detail = f"must be greater than or equal to aggregate container limits of {total}"
            yield invalid(field.key(name), str(limit), detail).with_reason(
                RejectionReason.POD_LEVEL
            )


def _validate_container_limits(
    pod: Pod, pod_level: Resources, field: APIField
) -> Iterator[FieldError]:
    """Reject container limits above the pod's limit; init containers are exempt."""
    for index, container in enumerate(pod.containers):
        for name, limit in container.resources.limits.items():
            pod_limit = pod_level.limits.get(name)
            if pod_limit is not None and limit.nanos > pod_limit.nanos:
                # The text is Kubernetes' own: there is no such field below the pod's resources.
                text = f"{field.text}.containers[{index}][{name}].limits"
                path: FieldPath = ("containers", index, "resources", "limits", name)
                subfield = new_root_field(text, (*field.path[:-1], *path))
                detail = f"must be less than or equal to pod limits of {pod_limit}"
                yield invalid(subfield, str(limit), detail).with_reason(RejectionReason.POD_LEVEL)
