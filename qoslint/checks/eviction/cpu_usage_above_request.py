"""QOS414: measured CPU usage exceeds the request."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.results.findings import BuiltinProblem
from qoslint.plugin import CPU, Problem
from qoslint.usage.sizing import MeasuredRequest


def check_usage(measured: MeasuredRequest) -> Iterator[Problem]:
    """Report a CPU request below the usage or the recommendation."""
    if measured.resource != CPU or measured.is_init:
        return
    needed = max(measured.usage.peak, measured.usage.recommended)
    if needed > measured.request:
        size = measured.fit_request()
        yield BuiltinProblem(
            measured.ref("requests"),
            f"{measured.subject} needs {measured.format_need(needed)} of CPU but requests "
            f"{measured.format_amount(measured.request)}.",
            help=measured.describe_size(size),
            size=size,
        )
