"""QOS907: the values of an unavailable chart would get its pods rejected."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import DeclaredObject
from qoslint.core.errors import format_suggestion_sentence
from qoslint.core.results.findings import OBJECT, FieldPart, Problem


def check_declared(declared: DeclaredObject) -> Iterator[Problem]:
    """Report each request above its limit and each unknown PriorityClass in the values."""
    if not declared.is_values:
        return
    if not declared.is_unread_values:  # QOS217 covers unread values.
        yield from declared.report_requests_above_limits()
    for entry in declared.unknown_classes:
        yield Problem(
            declared.object.field_ref(entry.path, FieldPart.VALUE),
            f"The values of {OBJECT} use PriorityClass {entry.name!r}, which does not exist "
            "unless the chart creates it.",
            help=format_suggestion_sentence(entry.name, entry.known).strip(),
        )
