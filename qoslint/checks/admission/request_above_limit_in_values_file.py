"""QOS217: Helm values that no pod gets set a request above its limit."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import DeclaredObject
from qoslint.core.findings import Problem


def check_declared(declared: DeclaredObject) -> Iterator[Problem]:
    """Report each request above the limit in the same `resources` block."""
    if declared.is_unread_values:
        yield from declared.report_requests_above_limits()
