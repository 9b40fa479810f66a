"""QOS509: a container was OOM-killed, and its limit has not been raised since."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.results.findings import BuiltinProblem
from qoslint.plugin import Problem
from qoslint.usage.sizing import MeasuredRequest


def check_usage(measured: MeasuredRequest) -> Iterator[Problem]:
    """Report a memory limit that is no higher than at the last OOM kill."""
    if not measured.is_killed_at_limit:
        return
    limit = measured.format_amount(measured.limit)
    oom_limit = measured.format_amount(measured.usage.oom_limit or 0)
    now = "" if limit == oom_limit else f", and now has only {limit}"
    size = measured.fit_limit()
    yield BuiltinProblem(
        measured.ref("limits"),
        f"{measured.subject} was OOM-killed with a memory limit of {oom_limit}{now}.",
        help=measured.describe_size(size),
        size=size,
    )
