"""QOS707: a Spark or Flink memory size uses a Kubernetes suffix."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import DeclaredObject
from qoslint.core.findings import OBJECT, FieldPart, Problem
from qoslint.core.span import format_field_path
from qoslint.model.manifests.quantities import BINARY_QUANTITY


def check_object(declared: DeclaredObject) -> Iterator[Problem]:
    """Report each JVM size with a binary suffix such as Mi or Gi."""
    for size in declared.jvm_sizes:
        if match := BINARY_QUANTITY.fullmatch(size.text):
            number, unit = match[1], match[2].lower()
            yield Problem(
                declared.object.field_ref(size.path, FieldPart.VALUE),
                f"{format_field_path(size.path)} of {OBJECT} is {size.text}, which is not a valid "
                "JVM size.",
                # The JVM also rejects fractions.
                help=f"Use {number}{unit}." if number.isdecimal() else "",
            )
