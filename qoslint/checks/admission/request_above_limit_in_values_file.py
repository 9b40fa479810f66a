"""QOS217: a request is above its limit in Helm values that reach no pod."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import DeclaredObject
from qoslint.core.results.findings import Problem


def check_declared(declared: DeclaredObject) -> Iterator[Problem]:
    """Report each request above the limit in the same `resources` block."""
    if declared.is_unread_values:
        yield from declared.report_requests_above_limits()
