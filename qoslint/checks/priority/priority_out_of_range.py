"""QOS310: a PriorityClass has a reserved name or value, or is too low a default."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import DeclaredObject
from qoslint.cluster.scopes import is_scope_object
from qoslint.config.rule_pages import RuleOptions
from qoslint.core.results.findings import OBJECT, FieldPart, Problem, Severity
from qoslint.k8s.api.admission_outcome import RejectionReason
from qoslint.k8s.api.decoding import DecodeError
from qoslint.k8s.api.priority import (
    HIGHEST_USER_DEFINABLE_PRIORITY,
    PRIORITY_CLASS_KIND,
    decode_priority_class,
)


def check_declared(declared: DeclaredObject, options: RuleOptions) -> Iterator[Problem]:
    """Report reserved names and values and, as a note, a global default below `cutoff`."""
    obj = declared.object
    if obj.kind != PRIORITY_CLASS_KIND or not is_scope_object(obj):
        return
    for error in declared.errors:
        if error.reason is not RejectionReason.RESERVED_PRIORITY:
            continue
        reason = error.message
        if error.path == ("value",):
            reason = (
                f"value {obj.data['value']} exceeds the maximum {HIGHEST_USER_DEFINABLE_PRIORITY}"
            )
        message = f"The API server rejects {OBJECT}: {reason}."
        yield Problem(obj.field_ref(error.path, FieldPart.VALUE), message)
    if not declared.errors:
        yield from _check_autoscaler_cutoff(declared, options["cutoff"])


def _check_autoscaler_cutoff(declared: DeclaredObject, cutoff: int) -> Iterator[Problem]:
    try:
        record = decode_priority_class(declared.object.data)
    except DecodeError:
        return  # The object contains a placeholder.
    if record.global_default and record.value < cutoff:
        yield Problem(
            declared.object.field_ref(("value",), FieldPart.VALUE),
            f"{OBJECT} sets the default priority to {record.value}, but Cluster Autoscaler adds "
            f"no nodes for pods below {cutoff}.",
            help=f"Raise the value to at least {cutoff}, or remove globalDefault.",
            severity=Severity.NOTE,
        )
