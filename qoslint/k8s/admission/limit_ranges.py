"""LimitRange objects and the LimitRanger admission plugin.

Mirrors `pkg/apis/core/v1/defaults.go SetDefaults_LimitRangeItem`,
`pkg/apis/core/validation/validation.go ValidateLimitRange` and
`plugin/pkg/admission/limitranger/admission.go` (unchanged in v1.31 to v1.36, except that pod-level
resources count since v1.34).
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import NamedTuple, TypeAlias

from qoslint.k8s.api.admission_outcome import (
    AdmissionCause,
    AdmissionChange,
    AdmissionOutcome,
    AdmissionRejection,
    AdmissionStage,
    RejectionReason,
)
from qoslint.k8s.api.decoding import (
    decode_list,
    decode_mapping,
    decode_resource_list,
    decode_string,
)
from qoslint.k8s.api.features import Features
from qoslint.k8s.api.metadata import ObjectMeta, decode_object_meta, validate_object_meta
from qoslint.k8s.api.pod import CPU, MEMORY, NO_RESOURCES, FieldPath, Pod, ResourceList, Resources
from qoslint.k8s.api.pod_resources import aggregate_container_limits, aggregate_container_requests
from qoslint.k8s.api.quantity import MAX_MILLI_VALUE, NANOS_PER_UNIT, ZERO, Quantity
from qoslint.k8s.api.validation.field import (
    ROOT_FIELD,
    APIField,
    FieldError,
    duplicate,
    forbidden,
    invalid,
    required,
)
from qoslint.k8s.api.validation.names import is_dns1123_subdomain, is_qualified_name
from qoslint.k8s.api.validation.resources import (
    is_overcommit_allowed,
    validate_container_resource_name,
    validate_resource_name,
)
from qoslint.k8s.api.validation.volume_claims import STORAGE

LIMIT_TYPE_CONTAINER = "Container"
LIMIT_TYPE_POD = "Pod"
LIMIT_TYPE_PVC = "PersistentVolumeClaim"


@dataclass(frozen=True, slots=True)
class LimitRangeItem:
    """An item of `spec.limits` after defaulting; the `declared_` lists are as authored."""

    type: str
    max: ResourceList = NO_RESOURCES
    min: ResourceList = NO_RESOURCES
    default: ResourceList = NO_RESOURCES
    default_request: ResourceList = NO_RESOURCES
    max_limit_request_ratio: ResourceList = NO_RESOURCES
    declared_default: ResourceList = NO_RESOURCES
    declared_default_request: ResourceList = NO_RESOURCES

    def get_default_source(self, name: str) -> str:
        """Return the authored key that the default limit of a resource came from."""
        return "default" if name in self.declared_default else "max"

    def get_default_request_source(self, name: str) -> str:
        """Return the authored key that the default request of a resource came from."""
        if name in self.declared_default_request:
            return "defaultRequest"
        return self.get_default_source(name) if name in self.default else "min"


@dataclass(frozen=True, slots=True)
class LimitRange:
    """A LimitRange as the API server stores it."""

    metadata: ObjectMeta
    limits: tuple[LimitRangeItem, ...] = ()


def decode_limit_range(data: object) -> LimitRange:
    """Decode and default a LimitRange object, or raise DecodeError."""
    root = decode_mapping(data, ())
    spec = decode_mapping(root.get("spec"), ("spec",))
    return LimitRange(
        decode_object_meta(root.get("metadata"), ("metadata",)),
        decode_list(spec, "limits", _decode_item, ("spec",)),
    )


def _decode_item(value: object, path: FieldPath) -> LimitRangeItem:
    data = decode_mapping(value, path)

    def decode_quantities(key: str) -> ResourceList:
        return decode_resource_list(data, key, path).round_up_milli()

    item = LimitRangeItem(
        type=decode_string(data, "type", path),
        max=decode_quantities("max"),
        min=decode_quantities("min"),
        declared_default=decode_quantities("default"),
        declared_default_request=decode_quantities("defaultRequest"),
        max_limit_request_ratio=decode_quantities("maxLimitRequestRatio"),
    )
    return _set_defaults(item)


def _set_defaults(item: LimitRangeItem) -> LimitRangeItem:
    """Default a Container item (`SetDefaults_LimitRangeItem`).

    `default` falls back to `max`; `defaultRequest` falls back to `default`, then to `min`.
    """
    default, default_request = item.declared_default, item.declared_default_request
    if item.type == LIMIT_TYPE_CONTAINER:
        default = item.max.with_items(default)
        default_request = item.min.with_items(default).with_items(default_request)
    return replace(item, default=default, default_request=default_request)


def validate_limit_range(limit_range: LimitRange) -> Iterator[FieldError]:
    """Yield the errors for which the API server would reject the LimitRange."""
    yield from validate_object_meta(
        limit_range.metadata, ROOT_FIELD.child("metadata"), is_dns1123_subdomain
    )
    field = ROOT_FIELD.child("spec").child("limits")
    types: set[str] = set()
    for index, item in enumerate(limit_range.limits):
        subfield = field.item(index)
        yield from _validate_type(item.type, subfield.child("type"))
        if item.type in types:
            yield duplicate(subfield.child("type"), item.type)
        types.add(item.type)
        yield from _validate_item(item, subfield)


def _validate_type(name: str, field: APIField) -> Iterator[FieldError]:
    syntax_errors = [invalid(field, name, message) for message in is_qualified_name(name)]
    yield from syntax_errors
    if (
        not syntax_errors
        and "/" not in name
        and name not in (LIMIT_TYPE_CONTAINER, LIMIT_TYPE_POD, LIMIT_TYPE_PVC)
    ):
        yield invalid(field, name, "must be a standard limit type or fully qualified")


def _validate_item(item: LimitRangeItem, field: APIField) -> Iterator[FieldError]:
    if item.type == LIMIT_TYPE_POD:
        for key, defaults in (("default", item.default), ("defaultRequest", item.default_request)):
            if defaults:
                yield forbidden(field.child(key), "may not be specified when `type` is 'Pod'")
        item = replace(item, default=NO_RESOURCES, default_request=NO_RESOURCES)
    if item.type == LIMIT_TYPE_PVC and "storage" not in {*item.min, *item.max}:
        yield required(
            field.child("limits"),
            "either minimum or maximum storage value is required, but neither was provided",
        )
    yield from _validate_names(item, field)
    for name in sorted({name for _, resources in _iter_resource_lists(item) for name in resources}):
        yield from _validate_bounds(item, name, field)
        yield from _validate_ratio(item, name, field)


def _validate_names(item: LimitRangeItem, field: APIField) -> Iterator[FieldError]:
    applies_to_pods = item.type in (LIMIT_TYPE_POD, LIMIT_TYPE_CONTAINER)
    validate_name = validate_container_resource_name if applies_to_pods else validate_resource_name
    for key, resources in _iter_resource_lists(item):
        for name in resources:
            for message in validate_name(name):
                yield invalid(field.child(key).key(name), name, message)


def _iter_resource_lists(item: LimitRangeItem) -> Iterator[tuple[str, ResourceList]]:
    yield "max", item.max
    yield "min", item.min
    yield "default", item.default
    yield "defaultRequest", item.default_request
    yield "maxLimitRequestRatio", item.max_limit_request_ratio


def _validate_bounds(item: LimitRangeItem, name: str, field: APIField) -> Iterator[FieldError]:
    """Require min <= defaultRequest <= default <= max, reporting the same values as upstream."""
    minimum, maximum = item.min.get(name), item.max.get(name)
    default, request = item.default.get(name), item.default_request.get(name)
    min_field, default_field, request_field = (
        field.child(key).key(name) for key in ("min", "default", "defaultRequest")
    )
    if _is_greater(minimum, maximum):
        yield invalid(
            min_field, str(minimum), f"min value {minimum} is greater than max value {maximum}"
        )
    if _is_greater(minimum, request):
        detail = f"min value {minimum} is greater than default request value {request}"
        yield invalid(request_field, str(request), detail)
    if _is_greater(request, maximum):
        detail = f"default request value {request} is greater than max value {maximum}"
        yield invalid(request_field, str(request), detail)
    if _is_greater(request, default):
        detail = f"default request value {request} is greater than default limit value {default}"
        yield invalid(request_field, str(request), detail)
    if _is_greater(minimum, default):
        detail = f"min value {minimum} is greater than default value {default}"
        yield invalid(default_field, str(minimum), detail)
    if _is_greater(default, maximum):
        detail = f"default value {default} is greater than max value {maximum}"
        yield invalid(default_field, str(maximum), detail)
    if not is_overcommit_allowed(name) and default and request and default.nanos != request.nanos:
        detail = f"default value {default} must equal to defaultRequest value {request} in {name}"
        yield invalid(request_field, str(request), detail)


def _is_greater(a: Quantity | None, b: Quantity | None) -> bool:
    return a is not None and b is not None and a.nanos > b.nanos


def _validate_ratio(item: LimitRangeItem, name: str, field: APIField) -> Iterator[FieldError]:
    ratio = item.max_limit_request_ratio.get(name)
    if ratio is None:
        return
    subfield = field.child("maxLimitRequestRatio").key(name)
    if ratio.nanos < NANOS_PER_UNIT:
        yield invalid(subfield, str(ratio), f"ratio {ratio} is less than 1")
    minimum, maximum = item.min.get(name), item.max.get(name)
    if minimum is None or maximum is None:
        return
    value, max_ratio = _compute_ratio_and_bound(ratio, minimum, maximum)
    if value > max_ratio:
        detail = f"ratio {ratio} is greater than max/min = {format_go_float(max_ratio)}"
        yield invalid(subfield, str(ratio), detail)


def _compute_ratio_and_bound(
    ratio: Quantity, minimum: Quantity, maximum: Quantity
) -> tuple[float, float]:
    """Return the ratio and max/min in floating point, as Kubernetes compares them."""
    if all(quantity.value() < MAX_MILLI_VALUE for quantity in (ratio, minimum, maximum)):
        return ratio.milli_value() / 1000, _go_divide(maximum.milli_value(), minimum.milli_value())
    return float(ratio.value()), _go_divide(maximum.value(), minimum.value())


def _go_divide(dividend: int, divisor: int) -> float:
    """Divide as float64 like Go, giving infinity or NaN for a zero divisor."""
    if divisor:
        return float(dividend) / float(divisor)
    return math.copysign(math.inf, dividend) if dividend else math.nan


def format_go_float(value: float) -> str:
    """Format a float like Go's `%f`."""
    if math.isinf(value):
        return "+Inf" if value > 0 else "-Inf"
    return f"{value:f}"


MAX_LIMIT_RANGE_ORDERS = 64
"""The maximum number of distinct LimitRange orders that are evaluated."""

_MAX_SEARCH_STEPS = 1_000_000

_Slot: TypeAlias = tuple[str, str]
"""A field that can be defaulted: `requests` or `limits`, and a resource name."""

_SlotDefaults: TypeAlias = Mapping[_Slot, str]
"""One LimitRange's defaults as stored text, so `1Gi` and `1073741824` differ."""


class LimitRangeOrders(NamedTuple):
    """LimitRange orders (as indexes) with distinct results, starting with the declared order."""

    orders: tuple[tuple[int, ...], ...]
    complete: bool


ConflictingDefaults: TypeAlias = Mapping[int, _SlotDefaults]
"""By LimitRange index, the defaults that another LimitRange contradicts."""


def find_distinct_orders(
    pod: Pod, limit_ranges: Sequence[LimitRange], conflicts: ConflictingDefaults
) -> LimitRangeOrders:
    """Return one LimitRange order for each distinct way of defaulting the pod.

    The API server applies LimitRanges in the undefined order of a Go map (`admission.go
    GetLimitRanges`). Only those that disagree about a value that a container lacks are permuted.
    """
    if not conflicts:
        return LimitRangeOrders((tuple(range(len(limit_ranges))),), complete=True)
    slots = {slot for defaults in conflicts.values() for slot in defaults}
    defaults_by_index = _select_slots(
        conflicts, {slot for slot in slots if _is_slot_missing(pod, slot)}
    )
    orders: list[tuple[int, ...]] = []
    seen: set[frozenset[tuple[_Slot, str]]] = set()
    # Depth first, earlier LimitRanges first, so the scope's own order comes out first.
    stack: list[tuple[tuple[int, ...], _SlotDefaults]] = [((), {})]
    steps = 0
    while stack and len(orders) < MAX_LIMIT_RANGE_ORDERS and steps < _MAX_SEARCH_STEPS:
        order, filled = stack.pop()
        key = frozenset(filled.items())
        if key in seen:
            continue
        seen.add(key)
        applicable = [
            index
            for index, defaults in defaults_by_index.items()
            if defaults.keys() - filled.keys()
        ]
        if not applicable:
            # The first result is equivalent to the scope's order, so report that order.
            all_indexes = range(len(limit_ranges))
            orders.append(_complete_order(order, all_indexes) if orders else tuple(all_indexes))
        stack.extend(
            ((*order, index), {**defaults_by_index[index], **filled})
            for index in reversed(applicable)
        )
        steps += len(defaults_by_index) * (len(filled) + 1)
    complete = not stack or all(_is_visited(item, seen) for item in stack)
    return LimitRangeOrders(tuple(orders) or (tuple(range(len(limit_ranges))),), complete)


def _is_visited(
    item: tuple[tuple[int, ...], _SlotDefaults], seen: set[frozenset[tuple[_Slot, str]]]
) -> bool:
    return frozenset(item[1].items()) in seen


def _complete_order(order: tuple[int, ...], all_indexes: Iterable[int]) -> tuple[int, ...]:
    return tuple(dict.fromkeys((*order, *all_indexes)))


def find_conflicting_defaults(limit_ranges: Sequence[LimitRange]) -> ConflictingDefaults:
    """Return each LimitRange's defaults that another one contradicts."""
    defaults_by_index = {
        index: _collect_slot_defaults(limit_range) for index, limit_range in enumerate(limit_ranges)
    }
    values: dict[_Slot, set[str]] = {}
    for defaults in defaults_by_index.values():
        for slot, value in defaults.items():
            values.setdefault(slot, set()).add(value)
    ambiguous_slots = {slot for slot, distinct in values.items() if len(distinct) > 1}
    return _select_slots(defaults_by_index, ambiguous_slots)


def _select_slots(defaults_by_index: ConflictingDefaults, slots: set[_Slot]) -> ConflictingDefaults:
    narrowed = {}
    for index, defaults in defaults_by_index.items():
        narrowed[index] = {slot: value for slot, value in defaults.items() if slot in slots}
    return {index: defaults for index, defaults in narrowed.items() if defaults}


def _collect_slot_defaults(limit_range: LimitRange) -> _SlotDefaults:
    defaults: dict[_Slot, str] = {}
    for item in limit_range.limits:
        if item.type == LIMIT_TYPE_CONTAINER:
            defaults |= {("limits", name): str(q) for name, q in item.default.items()}
            defaults |= {("requests", name): str(q) for name, q in item.default_request.items()}
    return defaults


def _is_slot_missing(pod: Pod, slot: _Slot) -> bool:
    key, name = slot
    for _, container in pod.containers_with_paths():
        resources = container.resources
        if name not in (resources.limits if key == "limits" else resources.requests):
            return True
    return False


LIMIT_RANGE_KIND = "LimitRange"


class _ResourceDefault(NamedTuple):
    """A default quantity, its text, and the LimitRange field that it comes from."""

    quantity: Quantity
    text: str
    cause: AdmissionCause


@dataclass(frozen=True, slots=True, eq=False)
class LimitRangeDefaults:
    """Default container requests and limits, sorted by resource name."""

    requests: Mapping[str, _ResourceDefault]
    limits: Mapping[str, _ResourceDefault]


@lru_cache(maxsize=256)  # shared by the pods of a namespace
def _merge_limit_range_defaults(
    limit_ranges: tuple[LimitRange, ...], order: tuple[int, ...]
) -> LimitRangeDefaults:
    """Merge the defaults of the LimitRanges in `order`; the first to name a resource wins."""
    requests: dict[str, _ResourceDefault] = {}
    limits: dict[str, _ResourceDefault] = {}
    for index in order:
        for item_index, item in enumerate(limit_ranges[index].limits):
            if item.type != LIMIT_TYPE_CONTAINER:
                continue
            path: FieldPath = ("spec", "limits", item_index)
            for name, quantity in item.default.items():
                if name not in limits:
                    cause = AdmissionCause(
                        index, LIMIT_RANGE_KIND, (*path, item.get_default_source(name), name)
                    )
                    limits[name] = _ResourceDefault(quantity, str(quantity), cause)
            for name, quantity in item.default_request.items():
                if name not in requests:
                    cause = AdmissionCause(
                        index,
                        LIMIT_RANGE_KIND,
                        (*path, item.get_default_request_source(name), name),
                    )
                    requests[name] = _ResourceDefault(quantity, str(quantity), cause)
    return LimitRangeDefaults(dict(sorted(requests.items())), dict(sorted(limits.items())))


def apply_limit_range_defaults(
    outcome: AdmissionOutcome, limit_ranges: tuple[LimitRange, ...], order: tuple[int, ...]
) -> AdmissionOutcome:
    """Default each container's missing requests and limits (`PodMutateLimitFunc`).

    An explicit zero is not replaced.
    """
    defaults = _merge_limit_range_defaults(limit_ranges, order)
    changes: list[AdmissionChange] = []
    defaulted = []
    for path, container in outcome.pod.containers_with_paths():
        resources, added = _default_resources(container.resources, defaults, path)
        defaulted.append(container._replace(resources=resources) if added else container)
        changes += added
    pod = outcome.pod
    if changes:
        init_count = len(pod.init_containers)
        pod = pod._replace(
            init_containers=tuple(defaulted[:init_count]), containers=tuple(defaulted[init_count:])
        )
    return outcome._replace(limit_range_order=order, pod=pod, changes=(*outcome.changes, *changes))


@lru_cache(maxsize=4096)  # Many containers have the same resources, or none.
def _default_resources(
    resources: Resources, defaults: LimitRangeDefaults, path: FieldPath
) -> tuple[Resources, tuple[AdmissionChange, ...]]:
    requests = {n: d for n, d in defaults.requests.items() if n not in resources.requests}
    limits = {n: d for n, d in defaults.limits.items() if n not in resources.limits}
    if not requests and not limits:
        return resources, ()
    changes = []
    for key, missing in (("requests", requests), ("limits", limits)):
        for name, (_, text, cause) in missing.items():
            field_path = (*path, "resources", key, name)
            changes.append(
                AdmissionChange(AdmissionStage.LIMIT_RANGER, field_path, None, text, cause)
            )
    defaulted = Resources(
        resources.requests.with_items({n: d.quantity for n, d in requests.items()}),
        resources.limits.with_items({n: d.quantity for n, d in limits.items()}),
        resources.claims,
    )
    return defaulted, tuple(changes)


def merge_constraints(limit_ranges: tuple[LimitRange, ...]) -> tuple[LimitRange, ...]:
    """Merge several LimitRanges into one with the strictest bounds and no defaults.

    They are returned unchanged if a bound is negative or huge, because the API server then rounds
    or overflows, and a stricter bound may admit more pods.
    """
    if len(limit_ranges) < 2:
        return limit_ranges
    merged = []
    for kind in (LIMIT_TYPE_CONTAINER, LIMIT_TYPE_POD):
        items = [item for entry in limit_ranges for item in entry.limits if item.type == kind]
        strictest = {}
        for field in ("min", "max", "max_limit_request_ratio"):
            bounds = [bound for item in items for bound in getattr(item, field).items()]
            if not all(0 <= bound.nanos <= MAX_MILLI_VALUE * NANOS_PER_UNIT for _, bound in bounds):
                return limit_ranges
            bounds.sort(key=lambda bound: bound[1].nanos, reverse=field != "min")
            strictest[field] = ResourceList(bounds)  # The last bound of each resource wins.
        merged.append(LimitRangeItem(kind, **strictest))
    return (LimitRange(ObjectMeta(), tuple(merged)),)


def enforce_limit_ranges(
    pod: Pod, limit_ranges: Sequence[LimitRange], features: Features
) -> Iterator[AdmissionRejection]:
    """Yield a rejection for every violated constraint (`PodValidateLimitFunc`).

    The API server reports only the first failing LimitRange, in an undefined order.
    """
    totals: tuple[ResourceList, ResourceList] | None = None
    for index, limit_range in enumerate(limit_ranges):
        for item_index, item in enumerate(limit_range.limits):
            cause = AdmissionCause(index, LIMIT_RANGE_KIND, ("spec", "limits", item_index))
            if item.type == LIMIT_TYPE_CONTAINER:
                for path, container in pod.containers_with_paths():
                    resources = container.resources
                    check = _ConstraintCheck(
                        item, resources.requests, resources.limits, (*path, "resources"), cause
                    )
                    yield from check.iter_rejections()
            elif item.type == LIMIT_TYPE_POD:
                totals = totals or compute_limit_range_totals(pod, features)
                yield from _ConstraintCheck(item, *totals, ("containers",), cause).iter_rejections()


def enforce_claim_limit_ranges(
    size: Quantity, limit_ranges: Sequence[LimitRange]
) -> Iterator[tuple[AdmissionCause, Quantity]]:
    """Yield the field and the amount of each bound on storage that a claim's request violates.

    `PersistentVolumeClaimValidateLimitFunc` (v1.34), which ignores the limits of the claim.
    """
    for index, limit_range in enumerate(limit_ranges):
        for item_index, item in enumerate(limit_range.limits):
            if item.type != LIMIT_TYPE_PVC:
                continue
            for key, bound in (("min", item.min.get(STORAGE)), ("max", item.max.get(STORAGE))):
                if bound is None:
                    continue
                request, _, enforced = _to_enforced_values(size, None, bound)
                is_violated = request < enforced if key == "min" else request > enforced
                if is_violated:
                    path = "spec", "limits", item_index, key, STORAGE
                    yield AdmissionCause(index, LIMIT_RANGE_KIND, path), bound


def compute_limit_range_totals(pod: Pod, features: Features) -> tuple[ResourceList, ResourceList]:
    """Return the pod's total requests and limits without overhead (`podRequests`, `podLimits`).

    A pod-level cpu or memory value replaces the sum; one of huge pages does not.
    """
    requests, limits = aggregate_container_requests(pod), aggregate_container_limits(pod)
    pod_level = pod.resources
    if pod_level is None or not features.is_enabled("PodLevelResources"):
        return requests, limits
    return (
        requests.with_items(
            {n: pod_level.requests[n] for n in (CPU, MEMORY) if n in pod_level.requests}
        ),
        limits.with_items({n: pod_level.limits[n] for n in (CPU, MEMORY) if n in pod_level.limits}),
    )


class _ConstraintCheck(NamedTuple):
    """A check of one LimitRange item against the resources of a container or pod."""

    item: LimitRangeItem
    requests: ResourceList
    limits: ResourceList
    path: FieldPath
    cause: AdmissionCause

    def iter_rejections(self) -> Iterator[AdmissionRejection]:
        """Yield the violations of min, max and maxLimitRequestRatio."""
        kind = self.item.type
        for name, bound in self.item.min.items():
            if error := self._check_min(name, bound):
                subject = f"minimum {name} usage per {kind} is {bound}"
                yield self._build_rejection("min", name, subject, *error)
        for name, bound in self.item.max.items():
            if error := self._check_max(name, bound):
                subject = f"maximum {name} usage per {kind} is {bound}"
                yield self._build_rejection("max", name, subject, *error)
        for name, bound in self.item.max_limit_request_ratio.items():
            if error := self._check_ratio(name, bound):
                subject = f"{name} max limit to request ratio per {kind} is {bound}"
                yield self._build_rejection("maxLimitRequestRatio", name, subject, *error)

    def _build_rejection(
        self, key: str, name: str, subject: str, field: str, detail: str
    ) -> AdmissionRejection:
        if self.item.type == LIMIT_TYPE_POD:
            path, reason = self.path, RejectionReason.POD_LIMIT_RANGE
        else:
            path, reason = (*self.path, field, name), RejectionReason.LIMIT_RANGE
        cause = replace(self.cause, path=(*self.cause.path, key, name))
        return AdmissionRejection(
            AdmissionStage.LIMIT_RANGER, f"{subject}{detail}", path, cause, reason
        )

    def _check_min(self, name: str, bound: Quantity) -> tuple[str, str] | None:
        """Return the failing field and message suffix, or None (`minConstraint`)."""
        request, limit = self.requests.get(name), self.limits.get(name)
        if request is None:
            return "requests", ".  No request is specified"
        request_value, limit_value, minimum = _to_enforced_values(request, limit, bound)
        if request_value < minimum:
            return "requests", f", but request is {request}"
        if limit is not None and limit_value < minimum:
            return "limits", f", but limit is {limit}"
        return None

    def _check_max(self, name: str, bound: Quantity) -> tuple[str, str] | None:
        """Return the failing field and message suffix, or None (`maxConstraint`)."""
        request, limit = self.requests.get(name), self.limits.get(name)
        if limit is None:
            return "limits", ".  No limit is specified"
        request_value, limit_value, maximum = _to_enforced_values(request, limit, bound)
        if limit_value > maximum:
            return "limits", f", but limit is {limit}"
        if request is not None and request_value > maximum:
            return "requests", f", but request is {request}"
        return None

    def _check_ratio(self, name: str, bound: Quantity) -> tuple[str, str] | None:
        """Return the failing field and message suffix, or None (`limitRequestRatioConstraint`)."""
        request, limit = self.requests.get(name), self.limits.get(name)
        request_value, limit_value, _ = _to_enforced_values(request, limit, bound)
        if request is None or request_value == 0:
            return "requests", ", but no request is specified or request is 0"
        if limit is None or limit_value == 0:
            return "limits", ", but no limit is specified or limit is 0"
        ratio = _go_divide(limit_value, request_value)
        observed, maximum = ratio, float(bound.value())
        if bound.value() <= MAX_MILLI_VALUE:
            observed, maximum = ratio * 1000, float(bound.milli_value())
        if observed > maximum:
            return "limits", f", but provided ratio is {format_go_float(ratio)}"
        return None


def _to_enforced_values(
    request: Quantity | None, limit: Quantity | None, bound: Quantity
) -> tuple[int, int, int]:
    """Convert to comparable integers: thousandths if all three fit, else whole units.

    `admission.go requestLimitEnforcedValues`; a missing one counts as zero.
    """
    request, limit = request or ZERO, limit or ZERO
    whole = request.value(), limit.value(), bound.value()
    if max(whole) > MAX_MILLI_VALUE:
        return whole
    return request.milli_value(), limit.milli_value(), bound.milli_value()
