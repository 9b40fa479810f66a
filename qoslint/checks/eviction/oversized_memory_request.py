"""QOS413: measured memory usage is far below the request."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import RuleOptions
from qoslint.analysis.eviction.measured_requests import (
    MeasuredRequest,
    add_headroom,
    format_mebibytes,
)
from qoslint.core.findings import Problem
from qoslint.k8s.api.qos import QOSClass


def check_usage(measured: MeasuredRequest, options: RuleOptions) -> Iterator[Problem]:
    """Report a request that the highest usage leaves mostly unused."""
    highest, request = measured.usage.hi, measured.request.value()
    if highest is None or highest * 100 >= request * options["min-utilization"]:
        return
    suggested = add_headroom(highest, options["headroom"])
    if request - suggested < max(1, options["min-saving"].value()):
        return
    is_guaranteed = measured.evaluated.qos is QOSClass.GUARANTEED
    yield Problem(
        measured.ref,
        f"{measured.subject} requests {measured.request.canonical()} of memory but used at most "
        f"{format_mebibytes(highest)}.",
        help=f"Lower the {'' if measured.container else 'total '}memory request to "
        f"{format_mebibytes(suggested)}"
        f"{', and the limit too to stay Guaranteed' if is_guaranteed else ''}.",
    )
