"""QOS907: the values of an unavailable chart would get its pods rejected."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import DeclaredObject
from qoslint.cluster.admission.wording import format_resource_name
from qoslint.cluster.manifests.quantities import find_requests_above_limits
from qoslint.core.errors import format_suggestion_sentence
from qoslint.core.findings import OBJECT, FieldPart, Problem, RelatedField
from qoslint.core.span import format_field_path


def check_declared(declared: DeclaredObject) -> Iterator[Problem]:
    """Report each request above its limit and each unknown PriorityClass in the values."""
    if not declared.is_values:
        return
    for request, limit in find_requests_above_limits((*declared.bytes, *declared.cores)):
        yield Problem(
            declared.object.field_ref(request.path, FieldPart.VALUE),
            f"The values of {OBJECT} set a {format_resource_name(request.resource)} request "
            f"of {request.value} above the limit of {limit.value} in "
            f"{format_field_path(limit.path[:-2])}.",
            help="Lower the request or raise the limit.",
            related=(
                RelatedField(
                    declared.object.field_ref(limit.path, FieldPart.VALUE), "limit set here"
                ),
            ),
        )
    for entry in declared.unknown_classes:
        yield Problem(
            declared.object.field_ref(entry.path, FieldPart.VALUE),
            f"The values of {OBJECT} use PriorityClass {entry.name!r}, which does not exist "
            "unless the chart creates it.",
            help=format_suggestion_sentence(entry.name, entry.known).strip(),
        )
