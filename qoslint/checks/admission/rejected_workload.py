"""QOS213: the API server rejects a workload or its pods."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from qoslint.analysis.rejections import drop_defaulted_request_rejections
from qoslint.cluster.manifests.api_types import suggest_served_type
from qoslint.core.errors import find_closest_match
from qoslint.k8s.api.pod import COMPUTE_RESOURCES
from qoslint.plugin import FieldPath, Problem, RejectionReason, WorkloadView


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    """Report each rejected field that no more specific rule covers, with its last message."""
    rejections = drop_defaulted_request_rejections(workload.evaluated)
    by_field = {item.path: item for item in rejections if item.reason is RejectionReason.OTHER}
    for path, rejection in by_field.items():
        yield replace(workload.report_rejection(rejection), help=_suggest_fix(workload, path))


def _suggest_fix(workload: WorkloadView, path: FieldPath) -> str:
    if path in (("apiVersion",), ("kind",)):
        return suggest_served_type(workload.evaluated.workload.object)
    if len(path) < 2 or path[-2] not in ("requests", "limits") or path[-1] in COMPUTE_RESOURCES:
        return ""
    match = find_closest_match(str(path[-1]).lower(), COMPUTE_RESOURCES)
    return f"Did you mean {match!r}?" if match else ""
