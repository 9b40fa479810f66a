"""What the API server does to a pod that the user edits in the HTML report."""

from __future__ import annotations

from collections.abc import Iterator
from operator import itemgetter
from typing import TypedDict

from qoslint.k8s.admission.limit_ranges import LIMIT_TYPE_CONTAINER
from qoslint.k8s.admission.scope import AdmissionScope
from qoslint.k8s.api.priority import SYSTEM_PRIORITY_CLASSES
from qoslint.reports.common.documents import QuantitiesJson, serialize_quantities


class ExplorerScope(TypedDict):
    """The PriorityClasses, LimitRanges and quotas that apply to a namespace."""

    priorityClasses: list[tuple[str, int]]
    """Names and values. The first has no name, and stands for a pod without a class."""
    defaults: dict[str, QuantitiesJson]
    """The `requests` and `limits` that LimitRanges give to a container without them."""
    constraints: list[str]
    """The objects that may reject an edited pod. Only a command checks them."""


def serialize_scope(scope: AdmissionScope) -> ExplorerScope:
    """Serialize the admission scope of a namespace."""
    classes = (*scope.priority_classes, *SYSTEM_PRIORITY_CLASSES.values())
    values = {item.name: item.value for item in classes}
    default = min((item.value for item in classes if item.global_default), default=0)
    defaults: dict[str, QuantitiesJson] = {"requests": {}, "limits": {}}
    # The first LimitRange takes precedence, and within it the last item.
    for limit_range in reversed(scope.limit_ranges):
        for item in limit_range.limits:
            if item.type == LIMIT_TYPE_CONTAINER:
                defaults["requests"] |= serialize_quantities(item.default_request)
                defaults["limits"] |= serialize_quantities(item.default)
    return {
        "priorityClasses": [("", default), *sorted(values.items(), key=itemgetter(1))],
        "defaults": defaults,
        "constraints": list(_iter_constraints(scope)),
    }


def _iter_constraints(scope: AdmissionScope) -> Iterator[str]:
    has_undefined_order = len(scope.limit_ranges) > 1
    for limit_range in scope.limit_ranges:
        items = limit_range.limits
        has_bounds = any(item.min or item.max or item.max_limit_request_ratio for item in items)
        if has_bounds or has_undefined_order:
            yield f"LimitRange {limit_range.metadata.name}"
    for quota in scope.quotas:
        yield f"ResourceQuota {quota.name}"
