"""QOS707: a Spark or Flink memory size uses a Kubernetes suffix."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import DeclaredObject
from qoslint.plugin import OBJECT, FieldPart, Problem


def check_declared(declared: DeclaredObject) -> Iterator[Problem]:
    """Report each JVM size with a binary suffix such as Mi or Gi."""
    for size in declared.jvm_sizes:
        if parts := size.split_binary_suffix():
            number, unit = parts
            yield Problem(
                declared.ref(*size.path, part=FieldPart.VALUE),
                f"{size.field} of {OBJECT} is {size.text}, which is not a valid JVM size.",
                # The JVM also rejects fractions.
                help=f"Use {number}{unit}." if number.isdecimal() else "",
            )
