"""QOS508: measured memory usage is close to the limit."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.plugin import MEMORY, Problem
from qoslint.usage.sizing import MeasuredRequest

_MAX_PERCENT = 90


def check_usage(measured: MeasuredRequest) -> Iterator[Problem]:
    """Report a peak above 90% of the limit, unless QOS509 reports an actual OOM kill."""
    if measured.resource != MEMORY or not measured.limit:
        return
    peak, limit = measured.usage.peak, measured.limit
    if peak * 100 > limit * _MAX_PERCENT and not measured.is_killed_at_limit:
        size = measured.fit_limit()
        yield Problem(
            measured.ref("limits"),
            f"{measured.subject} used {measured.format_amount(peak)}, {peak * 100 // limit}% of "
            f"its {measured.format_amount(limit)} memory limit, and risks an OOM kill.",
            help=measured.describe_size(size),
            size=size,
        )
