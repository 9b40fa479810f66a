"""QOS508: measured memory usage is close to the limit."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.results.findings import BuiltinProblem
from qoslint.plugin import MEMORY, Problem, Severity
from qoslint.usage.guards import OOM_RISK_PERCENT
from qoslint.usage.sizing import MeasuredRequest


def check_usage(measured: MeasuredRequest) -> Iterator[Problem]:
    """Report a peak above 90% of the limit, unless QOS509 reports an actual OOM kill."""
    if measured.resource != MEMORY or not measured.limit:
        return
    peak, limit = measured.usage.peak, measured.limit
    if peak * 100 > limit * OOM_RISK_PERCENT and not measured.is_killed_at_limit:
        is_cache = not measured.guards.risks_oom_kill
        resident = measured.format_amount(measured.guards.need)
        effect = f"but only {resident} is resident" if is_cache else "and risks an OOM kill"
        size = measured.fit_limit()
        yield BuiltinProblem(
            measured.ref("limits"),
            f"{measured.subject} used {measured.format_amount(peak)}, {peak * 100 // limit}% of "
            f"its {measured.format_amount(limit)} memory limit, {effect}.",
            severity=Severity.NOTE if is_cache else None,
            help=measured.describe_size(size),
            size=size,
        )
