"""QOS413: measured memory usage is far below the request."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.plugin import MEMORY, Problem, RuleOptions
from qoslint.usage.sizing import MeasuredRequest


def check_usage(measured: MeasuredRequest, options: RuleOptions) -> Iterator[Problem]:
    """Report a memory request that is mostly unused, according to the rule's options."""
    if measured.resource == MEMORY:
        min_saving = options["min-saving"].value()
        yield from measured.report_oversized(options["min-utilization"], min_saving)
