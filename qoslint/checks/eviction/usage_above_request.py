"""QOS412: measured memory usage exceeds the request."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.results.findings import BuiltinProblem
from qoslint.plugin import MEMORY, Problem, Severity
from qoslint.usage.sizing import MeasuredRequest


def check_usage(measured: MeasuredRequest) -> Iterator[Problem]:
    """Report a peak above the request; only as a note if the pod's rank is not affected."""
    peak, request = measured.usage.peak, measured.request
    if measured.resource != MEMORY or measured.is_init or peak <= request:
        return
    if measured.limit and measured.limit == request:
        return  # The container is OOM-killed before it exceeds the request; see QOS508.
    is_at_risk = measured.risks_eviction and measured.evaluated.evictable is not None
    effect = ", so the pod can be among the first evicted" if is_at_risk else ""
    size = measured.fit_request()
    yield BuiltinProblem(
        measured.ref("requests"),
        f"{measured.subject} used {measured.format_amount(peak)} of memory but requests "
        f"{measured.format_amount(request)}{effect}.",
        severity=None if is_at_risk else Severity.NOTE,
        help=measured.describe_size(size),
        size=size,
    )
