"""QOS214: an object that affects admission is invalid, or an object's type is not served."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import DeclaredObject
from qoslint.cluster.manifests.api_types import suggest_served_type
from qoslint.core.results.findings import BuiltinProblem
from qoslint.plugin import OBJECT, Problem, RejectionReason

_TYPE_FIELDS = (("apiVersion",), ("kind",))


def check_declared(declared: DeclaredObject) -> Iterator[Problem]:
    """Report one API validation error for each invalid field.

    QOS702 covers quantities and QOS310 reserved priorities. An error in a derived default only
    repeats an error in an explicit field, so explicit fields are preferred.
    """
    unreadable = {authored.path for authored in declared.invalid}
    errors = [
        error
        for error in declared.errors
        if error.path not in unreadable and error.reason is not RejectionReason.RESERVED_PRIORITY
    ]
    explicit = [error for error in errors if declared.get(*error.path) is not None]
    by_field = {error.path: error for error in explicit or errors}
    for error in by_field.values():
        message = f"The API server rejects {OBJECT}: {error.message.rstrip('.')}."
        advice = suggest_served_type(declared.object) if error.path in _TYPE_FIELDS else ""
        yield BuiltinProblem(
            declared.ref(*error.path),
            message,
            help=advice,
            heading="The API server rejects these objects.",
        )
