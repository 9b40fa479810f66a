"""QOS412: measured memory usage exceeds the request."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import RuleOptions
from qoslint.analysis.eviction.measured_requests import (
    MeasuredRequest,
    add_headroom,
    format_mebibytes,
)
from qoslint.core.findings import Problem, Severity


def check_usage(measured: MeasuredRequest, options: RuleOptions) -> Iterator[Problem]:
    """Report a peak above the request; only as a note if the pod's rank is not affected."""
    peak, request, limit = measured.usage.peak, measured.request, measured.limit
    if peak <= request.value():
        return
    suggested = add_headroom(peak, options["headroom"])
    fields = "request and limit" if limit and 0 < limit.value() < suggested else "request"
    is_at_risk = measured.pod_exceeds_request and measured.evaluated.evictable is not None
    effect = ", so the pod can be among the first evicted" if is_at_risk else ""
    yield Problem(
        measured.ref,
        f"{measured.subject} used {format_mebibytes(peak)} of memory but requests "
        f"{request.canonical() if request.nanos else 'none'}{effect}.",
        severity=None if is_at_risk else Severity.NOTE,
        help=f"Set the {'' if measured.container else 'total '}memory {fields} to "
        f"{format_mebibytes(suggested)} (peak plus {options['headroom']}%).",
    )
