"""The guards' verdict on every container, including those that only share an edited line."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator

from qoslint.analysis.quotas import iter_vpa_targets
from qoslint.analysis.side_effects import ClusterSizes, WorkloadKey
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.core.findings import FieldRef
from qoslint.core.measurements import UsageResource
from qoslint.k8s.api.pod import Resources
from qoslint.usage.guards import Amounts, is_autoscaled
from qoslint.usage.sizing import SIZED_RESOURCES, MeasuredRequest, get_amount, iter_resources


class SizeBounds:
    """The amounts below which no edit may go, and the requests that none may change."""

    def __init__(
        self,
        sizes: ClusterSizes,
        requests: Iterable[MeasuredRequest],
        exempt: Iterable[MeasuredRequest],
    ) -> None:
        """Only `requests` can be lowered, except the `exempt` ones, whose finding is suppressed."""
        self.sizes = sizes
        self._measured = {
            (item.evaluated, item.container, item.resource): item for item in requests
        }
        self._exempt = set(exempt)
        self._vpa_targets = {
            item.cluster.name: set(iter_vpa_targets(item.whole or item)) for item in sizes.clusters
        }

    def is_vertically_scaled(self, evaluated: EvaluatedWorkload) -> bool:
        """Return whether a VerticalPodAutoscaler overrides the workload's requests."""
        obj = evaluated.workload.object
        return (evaluated.namespace, obj.kind, obj.name) in self._vpa_targets[evaluated.cluster]

    def iter_minimums(self, key: WorkloadKey) -> Iterator[tuple[EvaluatedWorkload, FieldRef, int]]:
        """Yield the field and least amount of each request and limit, written or not."""
        evaluated = self.sizes.workloads.get(key)
        if evaluated is None or evaluated.effective is None:
            return
        for path, name, block in iter_resources(evaluated.effective.pod):
            for resource in SIZED_RESOURCES:
                minimum = self._find_minimum(evaluated, name, resource, block)
                for section, amount in zip(("requests", "limits"), minimum, strict=True):
                    ref = evaluated.field_ref((*path, "resources", section, resource.value))
                    if ref.path[-1:] == (resource,):  # Otherwise, the container is injected.
                        yield evaluated, ref, amount

    def find_breaches(self, after: ClusterSizes) -> dict[WorkloadKey, str]:
        """Return a clause for each workload whose new amounts are out of bounds."""
        breaches = {}
        for key, evaluated in self.sizes.workloads.items():
            new_blocks = after.get_resources(key)
            for name, old in self.sizes.get_resources(key).items():
                new = new_blocks.get(name, Resources())
                if breach := next(self._iter_breaches(evaluated, name, old, new), ""):
                    breaches[key] = f"it would also {breach} of {evaluated.label}"
        return breaches

    def _iter_breaches(
        self, evaluated: EvaluatedWorkload, name: str | None, old: Resources, new: Resources
    ) -> Iterator[str]:
        before, after = old.to_nanos(), new.to_nanos()
        if before == after:
            return
        for section, resource in before:
            if (section, resource) not in after:
                yield f"remove {section}.{resource}"
        for sized in SIZED_RESOURCES:
            minimum = self._find_minimum(evaluated, name, sized, old)
            request, previous = get_amount(new.requests, sized), get_amount(old.requests, sized)
            if request < minimum.request:
                yield f"lower requests.{sized}"
            # A missing limit is infinite.
            if (get_amount(new.limits, sized) or math.inf) < (minimum.limit or math.inf):
                yield f"lower limits.{sized}"
            if previous not in (0, request) and self._is_autoscaled(evaluated, name, sized):
                yield f"move the {sized} threshold of the autoscaler"

    def _find_minimum(
        self,
        evaluated: EvaluatedWorkload,
        name: str | None,
        resource: UsageResource,
        old: Resources,
    ) -> Amounts:
        current = Amounts(get_amount(old.requests, resource), get_amount(old.limits, resource))
        measured = self._measured.get((evaluated, name, resource))
        if measured is None or measured in self._exempt:
            return current
        size = measured.fit_request()
        return Amounts(min(current.request, size.request), min(current.limit, size.limit))

    def _is_autoscaled(
        self, evaluated: EvaluatedWorkload, name: str | None, resource: UsageResource
    ) -> bool:
        measured = self._measured.get((evaluated, name, resource))
        is_live = measured is not None and bool(measured.usage.evidence.is_autoscaled)
        return is_live or is_autoscaled(evaluated, name, resource)
