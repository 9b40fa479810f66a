"""QOS415: measured CPU usage is far below the request."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.plugin import CPU, Problem, RuleOptions
from qoslint.usage.sizing import MeasuredRequest


def check_usage(measured: MeasuredRequest, options: RuleOptions) -> Iterator[Problem]:
    """Report a CPU request that is mostly unused, according to the rule's options."""
    if measured.resource == CPU:
        min_saving = options["min-saving"].milli_value()
        yield from measured.report_oversized(options["min-utilization"], min_saving)
