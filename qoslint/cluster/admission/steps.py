"""The changes that admission makes to a pod, and the objects that cause them."""

from __future__ import annotations

from dataclasses import dataclass

from qoslint.cluster.scopes import NamespaceScope, is_namespaced
from qoslint.core.results.findings import FieldRef
from qoslint.core.span import FieldPath, format_field_path
from qoslint.k8s.api.admission_outcome import (
    AdmissionCause,
    AdmissionChange,
    AdmissionOutcome,
    AdmissionStage,
)


@dataclass(frozen=True, slots=True)
class AdmissionStep:
    """One change that admission makes to the field at `path` of the PodSpec.

    `actor` is a display name such as `LimitRange shop/defaults`, and `cause` is the field that
    supplied the value.
    """

    stage: AdmissionStage
    actor: str
    path: FieldPath
    before: str | None
    after: str
    cause: FieldRef | None

    @property
    def field(self) -> str:
        """The display name of the field, such as `limits.memory`."""
        subpath = self.path[self.path.index("resources") + 1 :] if "resources" in self.path else ()
        return format_field_path(subpath or self.path)

    @property
    def setting(self) -> str:
        """The field and its new value, such as `limits.memory 1Gi`."""
        return f"{self.field} {self.after}"


def build_admission_step(
    change: AdmissionChange, namespace_scope: NamespaceScope, namespace: str
) -> AdmissionStep:
    """Resolve the cause of a change to a manifest field. `namespace` is the pod's."""
    stage, path, before, after, cause, injector = change
    if cause is None:
        return AdmissionStep(stage, injector or stage.value, path, before, after, None)
    actor, ref = (
        format_cause(cause, namespace_scope, namespace),
        locate_cause(cause, namespace_scope),
    )
    return AdmissionStep(stage, actor, path, before, after, ref)


def format_cause(cause: AdmissionCause, namespace_scope: NamespaceScope, namespace: str) -> str:
    """Return the display name of a cause, such as `LimitRange shop/defaults`."""
    name = namespace_scope.resolve_cause(cause).name
    return (
        f"{cause.kind} {namespace}/{name}" if is_namespaced(cause.kind) else f"{cause.kind} {name}"
    )


def describe_admission_order(outcome: AdmissionOutcome, namespace_scope: NamespaceScope) -> str:
    """Describe the order that leads to an outcome: `LimitRange a comes before b`."""
    if len(outcome.limit_range_order) > 1:
        first = _format_order(outcome.limit_range_order, namespace_scope)
        if not outcome.reinvocation_order:
            return f"LimitRange {first}"
        return (
            f"LimitRange {first}, and "
            f"{_format_order(outcome.reinvocation_order, namespace_scope)} after injection"
        )
    if outcome.global_default is not None:
        return (
            f"PriorityClass {namespace_scope.priority_classes[outcome.global_default].name} as "
            "default"
        )
    return "the only order"


def _format_order(order: tuple[int, ...], namespace_scope: NamespaceScope) -> str:
    return " comes before ".join(namespace_scope.limit_ranges[index].name for index in order)


def locate_cause(cause: AdmissionCause, namespace_scope: NamespaceScope) -> FieldRef:
    """Return a reference to the manifest field of a cause."""
    return namespace_scope.resolve_cause(cause).field_ref(cause.path)
