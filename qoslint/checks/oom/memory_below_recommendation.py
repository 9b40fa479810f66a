"""QOS510: a memory request or limit is below what KRR recommends."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.results.findings import BuiltinProblem
from qoslint.plugin import MEMORY, Problem
from qoslint.usage.sizing import MeasuredRequest


def check_usage(measured: MeasuredRequest) -> Iterator[Problem]:
    """Report a limit below the recommendation, or else a request below the recommendation."""
    recommended = measured.usage.recommended
    if measured.resource != MEMORY or recommended <= measured.request:
        return
    if 0 < measured.limit < recommended:
        section, actual = "limits", f"is limited to {measured.format_amount(measured.limit)}"
    else:
        section, actual = "requests", f"requests {measured.format_amount(measured.request)}"
    size = measured.fit_request()
    yield BuiltinProblem(
        measured.ref(section),
        f"{measured.subject} needs {measured.format_amount(recommended)} of memory according to "
        f"KRR, but {actual}.",
        help=measured.describe_size(size),
        size=size,
    )
