"""PriorityClass objects and the Priority admission plugin.

Mirrors `pkg/apis/scheduling/validation/validation.go`, `pkg/apis/scheduling/v1/helpers.go` and
`plugin/pkg/admission/priority/admission.go` (unchanged in v1.31 to v1.36).
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache

from qoslint.k8s.api.admission_outcome import (
    AdmissionCause,
    AdmissionChange,
    AdmissionOutcome,
    AdmissionRejection,
    AdmissionStage,
    RejectionReason,
    UnknownDependency,
)
from qoslint.k8s.api.decoding import (
    decode_bool,
    decode_int32,
    decode_mapping,
    decode_optional_string,
)
from qoslint.k8s.api.metadata import ObjectMeta, decode_object_meta, validate_object_meta
from qoslint.k8s.api.pod import (
    SYSTEM_CLUSTER_CRITICAL,
    SYSTEM_CRITICAL_PRIORITY,
    SYSTEM_NODE_CRITICAL,
    FieldPath,
)
from qoslint.k8s.api.validation.field import (
    ROOT_FIELD,
    APIField,
    FieldError,
    forbidden,
    not_supported,
    required,
)
from qoslint.k8s.api.validation.names import is_dns1123_subdomain

PRIORITY_CLASS_KIND = "PriorityClass"
HIGHEST_USER_DEFINABLE_PRIORITY = 1_000_000_000
PREEMPT_LOWER_PRIORITY = "PreemptLowerPriority"
PREEMPTION_POLICIES = (PREEMPT_LOWER_PRIORITY, "Never")

SYSTEM_PREFIX = "system-"


@dataclass(frozen=True, slots=True)
class PriorityClass:
    """A PriorityClass as the API server stores it."""

    metadata: ObjectMeta
    value: int = 0
    global_default: bool = False
    preemption_policy: str = PREEMPT_LOWER_PRIORITY

    @property
    def name(self) -> str:
        """The name that pods refer to."""
        return self.metadata.name


SYSTEM_PRIORITY_CLASSES = {
    name: PriorityClass(ObjectMeta(name), value)
    for name, value in (
        (SYSTEM_CLUSTER_CRITICAL, SYSTEM_CRITICAL_PRIORITY),
        (SYSTEM_NODE_CRITICAL, SYSTEM_CRITICAL_PRIORITY + 1000),
    )
}
"""The classes that every cluster has; the API server recreates them if they are deleted."""

_NO_CLASS = PriorityClass(ObjectMeta())


def decode_priority_class(data: object) -> PriorityClass:
    """Decode a PriorityClass object, or raise DecodeError."""
    root = decode_mapping(data, ())
    policy = decode_optional_string(root, "preemptionPolicy")
    return PriorityClass(
        decode_object_meta(root.get("metadata"), ("metadata",)),
        value=decode_int32(root, "value") or 0,
        global_default=bool(decode_bool(root, "globalDefault")),
        preemption_policy=PREEMPT_LOWER_PRIORITY if policy is None else policy,
    )


def validate_priority_class(priority_class: PriorityClass) -> Iterator[FieldError]:
    """Yield the errors for which the API server would reject the PriorityClass."""
    field = ROOT_FIELD.child("metadata")
    yield from validate_object_meta(priority_class.metadata, field, is_dns1123_subdomain)
    if priority_class.name.startswith(SYSTEM_PREFIX):
        for problem in _validate_system_class(priority_class):
            yield forbidden(
                field.child("name"),
                f"priority class names with '{SYSTEM_PREFIX}' prefix are reserved for system use "
                f"only. error: {problem}",
            ).with_reason(RejectionReason.RESERVED_PRIORITY)
    elif priority_class.value > HIGHEST_USER_DEFINABLE_PRIORITY:
        yield forbidden(
            ROOT_FIELD.child("value"),
            "maximum allowed value of a user defined priority is "
            f"{HIGHEST_USER_DEFINABLE_PRIORITY}",
        ).with_reason(RejectionReason.RESERVED_PRIORITY)
    yield from validate_preemption_policy(
        priority_class.preemption_policy, ROOT_FIELD.child("preemptionPolicy")
    )


def _validate_system_class(priority_class: PriorityClass) -> Iterator[str]:
    system_class = SYSTEM_PRIORITY_CLASSES.get(priority_class.name)
    if system_class is None:
        yield f"{priority_class.name} is not a known system priority class"
    elif priority_class.value != system_class.value:
        yield f"value of {system_class.name} PriorityClass must be {system_class.value}"
    elif priority_class.global_default:
        yield f"globalDefault of {system_class.name} PriorityClass must be false"


def validate_preemption_policy(policy: str, field: APIField) -> Iterator[FieldError]:
    """Validate the preemption policy of a class or pod (`ValidatePreemptionPolicy`)."""
    if not policy:
        yield required(field)
    elif policy not in PREEMPTION_POLICIES:
        yield not_supported(field, policy, PREEMPTION_POLICIES)


def find_default_priority_classes(classes: Sequence[PriorityClass]) -> tuple[int, ...]:
    """Return the indexes of the possible default classes (`getDefaultPriorityClass`).

    The global default with the lowest value applies. Classes created concurrently can tie, and the
    choice among them is undefined.
    """
    defaults = [
        index for index, priority_class in enumerate(classes) if priority_class.global_default
    ]
    lowest = min((classes[index].value for index in defaults), default=0)
    return tuple(index for index in defaults if classes[index].value == lowest)


def set_default_priority_class(
    outcome: AdmissionOutcome, classes: Sequence[PriorityClass], global_default: int
) -> AdmissionOutcome:
    """Assign the default class at index `global_default` (`admission.go getDefaultPriority`)."""
    name = classes[global_default].name
    cause = AdmissionCause(global_default, PRIORITY_CLASS_KIND, ("globalDefault",))
    change = AdmissionChange(AdmissionStage.PRIORITY, ("priorityClassName",), None, name, cause)
    updated = outcome._replace(global_default=global_default)
    return updated.with_changes(outcome.pod._replace(priority_class_name=name), (change,))


def admit_priority(
    outcome: AdmissionOutcome, classes: Mapping[str, tuple[int, PriorityClass]], *, complete: bool
) -> AdmissionOutcome:
    """Resolve the pod's class to a priority and preemption policy (`admission.go admitPod`).

    A pod without a class gets priority 0. A missing class causes a rejection if `classes` is
    `complete`, and is recorded as unknown otherwise. `classes` maps names to (index, class).
    """
    name = outcome.pod.priority_class_name
    if not name:
        return _set_priority(outcome, _NO_CLASS, None)
    index, priority_class = classes.get(name, (None, SYSTEM_PRIORITY_CLASSES.get(name)))
    if priority_class is not None:
        return _set_priority(outcome, priority_class, index)
    path: FieldPath = ("priorityClassName",)
    if not complete:
        return outcome.with_unknown(UnknownDependency(PRIORITY_CLASS_KIND, name, path))
    message = f"no PriorityClass with name {name} was found"
    rejection = AdmissionRejection(
        AdmissionStage.PRIORITY, message, path, reason=RejectionReason.NO_PRIORITY_CLASS
    )
    return outcome.with_rejections((rejection,))


def _set_priority(
    outcome: AdmissionOutcome, priority_class: PriorityClass, index: int | None
) -> AdmissionOutcome:
    """Set the priority and preemption policy, rejecting conflicting values in the pod."""
    pod = outcome.pod
    computed = "must not be provided in pod spec; priority admission controller computed"
    source = "from the given PriorityClass name"
    if pod.priority not in (None, priority_class.value):
        text = (
            f"the integer value of priority ({pod.priority}) {computed} {priority_class.value} "
            f"{source}"
        )
        return outcome.with_rejections(
            (_build_rejection(text, ("priority",), _build_cause(index, "value")),)
        )
    policy = priority_class.preemption_policy
    if pod.preemption_policy not in (None, policy):
        text = f"the string value of PreemptionPolicy ({pod.preemption_policy}) {computed}"
        policy_cause = _build_cause(index, "preemptionPolicy")
        return outcome.with_rejections(
            (_build_rejection(f"{text} {policy} {source}", ("preemptionPolicy",), policy_cause),)
        )
    changes = []
    if pod.priority is None:
        changes.append(_build_change("priority", str(priority_class.value), index, "value"))
    if pod.preemption_policy is None:
        changes.append(_build_change("preemptionPolicy", policy, index, "preemptionPolicy"))
    resolved = pod._replace(priority=priority_class.value, preemption_policy=policy)
    return outcome.with_changes(resolved, changes)


@lru_cache(maxsize=256)  # shared by the pods of a class
def _build_change(field: str, value: str, index: int | None, key: str) -> AdmissionChange:
    return AdmissionChange(AdmissionStage.PRIORITY, (field,), None, value, _build_cause(index, key))


def _build_cause(index: int | None, key: str) -> AdmissionCause | None:
    return None if index is None else AdmissionCause(index, PRIORITY_CLASS_KIND, (key,))


def _build_rejection(
    message: str, path: FieldPath, cause: AdmissionCause | None
) -> AdmissionRejection:
    return AdmissionRejection(AdmissionStage.PRIORITY, message, path, cause)
