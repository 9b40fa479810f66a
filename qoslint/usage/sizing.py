"""Requests and limits paired with their measured usage, and the sizes that fit it.

    request = usage + headroom
    limit   = max(usage, limit at the last OOM kill) + 2 * headroom

With the default headroom of 15%, a container that peaks at 400Mi gets a request of 464Mi and a
limit of 528Mi. If its request equals its limit, both become 528Mi, so that a Guaranteed pod stays
Guaranteed. A missing limit is not added, because that could cause the first OOM kill.

An OOM kill hides how much more the container needed. So the limit at the kill is at least doubled
if the request is lower than the limit, since only the request reserves memory.

A recommendation of another tool already includes headroom, and is only rounded. `guards` then
decides how much of a size is safe.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EffectivePod, EvaluatedWorkload, Fact
from qoslint.cluster.admission.pod_names import PodOwner, build_pod_owner
from qoslint.cluster.admission.wording import format_resource_name
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.names import append_place
from qoslint.core.measurements import MeasuredRange, MeasuredUsage, UsageResource
from qoslint.core.results.findings import OBJECT, BuiltinProblem, FieldRef, Problem, SuggestedSize
from qoslint.core.span import FieldPath
from qoslint.core.text import join_with_and
from qoslint.k8s.api.pod import MEMORY, Pod, ResourceList, Resources
from qoslint.k8s.api.pod_resources import compute_eviction_requests, pod_requests
from qoslint.usage.guards import Amounts, Guards
from qoslint.usage.measurements import ClusterMeasurements

SIZED_RESOURCES = (UsageResource.MEMORY, UsageResource.CPU)
MEBIBYTE = 2**20
_MIN_LIMIT_HEADROOM = 12
"""Keeps the usage below 90% of the new limit, where QOS508 would report it again."""


@dataclass(frozen=True, slots=True, eq=False)
class MeasuredRequest:
    """The memory or CPU request of a container or whole pod, with its limit and usage.

    Amounts are bytes or millicores, after admission. A missing request or limit is 0.
    """

    cluster: Cluster
    evaluated: EvaluatedWorkload
    container: str | None
    """None if the request or the measurement is for the whole pod."""
    path: FieldPath | None
    """The parent of `resources` in the pod; None if the request is a sum over containers."""
    resource: UsageResource
    request: int
    limit: int
    usage: MeasuredRange
    headroom: int
    """The configured percentage that suggestions add to the usage."""
    is_init: bool = False
    """Whether the container ends before the others start."""
    risks_eviction: bool = False
    """Whether peak memory is above both this request and the pod's total request."""
    usages: Sequence[MeasuredUsage] = ()
    """All measurements of the workload, before they were merged."""

    @property
    def guards(self) -> Guards:
        """The guards for a change of the amounts."""
        current = Amounts(self.request, self.limit)
        return Guards(
            self.cluster, self.evaluated, self.container, self.resource, current, self.usage
        )

    @property
    def subject(self) -> str:
        """The start of a message, with `OBJECT` for the workload's name."""
        return f"Container {self.container!r} of {OBJECT}" if self.container else OBJECT

    @property
    def is_killed_at_limit(self) -> bool:
        """Whether the container was OOM-killed with this memory limit or a higher one."""
        return 0 < self.limit <= (self.usage.oom_limit or 0)

    @property
    def is_too_small(self) -> bool:
        """Whether the usage is above the request, or close to the memory limit."""
        return self.usage.peak > self.request or self.guards.risks_oom_kill

    def is_oversized(self, min_utilization: int, min_saving: int) -> bool:
        """Return whether less than `min_utilization` percent of the request is used.

        `min_saving` is the smallest reduction that counts, in bytes or millicores.
        """
        usage = self.usage
        if usage.hi is None and not usage.recommended:
            return False
        is_underused = max(usage.hi or 0, usage.recommended) * 100 < self.request * min_utilization
        saving = self.request - self._add_headroom(usage.peak, self.headroom)
        return is_underused and saving >= max(1, min_saving)

    def ref(self, section: str) -> FieldRef:
        """Return the field that sets, or would set, the amount in `requests` or `limits`."""
        parent = ("containers", 0) if self.path is None else self.path
        return self.evaluated.quantity_ref((*parent, "resources", section, self.resource.value))

    def format_amount(self, amount: int) -> str:
        """Format a rounded amount for a message; 0 is `none`."""
        return format_rounded(amount, self.resource) if amount else "none"

    def format_need(self, amount: int) -> str:
        """Format a measured or recommended amount, such as `100m (p95)` for a percentile."""
        is_percentile = self.usage.is_percentile(self.resource) and amount == self.usage.peak
        return self.format_amount(amount) + (" (p95)" if is_percentile else "")

    def fit_request(self) -> SuggestedSize:
        """Set the request, as far as the guards allow. The limit changes only if it must follow."""
        return self._apply_guards(self._compute_from_request)

    def fit_limit(self) -> SuggestedSize:
        """Set the limit, as far as the guards allow. The request follows if it equals the limit."""
        return self._apply_guards(self._compute_from_limit)

    def compute_limit(self, peak: int) -> int:
        """Return the limit for a peak by the formula, without the guards."""
        needed = max(peak, self.usage.oom_limit or 0)
        limit = self._add_headroom(needed, max(2 * self.headroom, _MIN_LIMIT_HEADROOM))
        if self.is_killed_at_limit and self.request < self.limit:
            return max(limit, self.resource.round_up(2 * (self.usage.oom_limit or 0)))
        return limit

    def fit_new_limit(self) -> int | None:
        """Return the bytes for a missing memory limit and its request; None without the history."""
        if not self.guards.has_evidence_for_limit:
            return None
        return max(self.request, self.compute_limit(self.usage.peak))

    def _apply_guards(self, formula: Callable[[int], Amounts]) -> SuggestedSize:
        amounts, refusal = self.guards.apply(formula)
        is_change = amounts != (self.request, self.limit)
        return SuggestedSize(self.container, self.resource, *amounts, refusal, is_change)

    def _compute_from_request(self, peak: int) -> Amounts:
        if self.limit and self.limit == self.request:
            return self._compute_from_limit(peak)
        request = self._add_headroom(peak, self.headroom)
        return Amounts(
            request, self.compute_limit(peak) if 0 < self.limit <= request else self.limit
        )

    def _compute_from_limit(self, peak: int) -> Amounts:
        limit = self.compute_limit(peak)
        return Amounts(limit if self.limit == self.request else self.request, limit)

    def _add_headroom(self, amount: int, percent: int) -> int:
        padded = -(-amount * (100 + percent) // 100)
        return self.resource.round_up(max(padded, self.usage.recommended))

    def describe_size(self, size: SuggestedSize) -> str:
        """Return advice such as "Set the memory request to 464Mi and limit to 528Mi"."""
        resource = format_resource_name(self.resource)
        if not size.is_change:
            return f"No safe {resource} amount to suggest: {size.refusal}."
        changes = []
        if size.request != self.request:
            changes.append(f"request to {self.format_amount(size.request)}")
        if size.limit != self.limit:
            changes.append(f"limit to {self.format_amount(size.limit)}")
        if len(changes) > 1 and size.request == size.limit:
            changes[0] = "request"
        total = "" if self.container else "total "
        refusal = f"; {size.refusal}" if size.refusal else ""
        return f"Set the {total}{resource} {join_with_and(changes)}{refusal}."

    def report_oversized(self, min_utilization: int, min_saving: int) -> Iterator[Problem]:
        """Report a request for which `is_oversized` holds, unless the container was OOM-killed."""
        usage = self.usage
        if self.is_init or usage.oom_limit is not None:
            return
        if self.is_oversized(min_utilization, min_saving):
            highest = max(usage.hi or 0, usage.recommended)
            fitting = self._compute_from_request(usage.peak).request
            size = self.fit_request()
            advice = f"A request of {self.format_amount(fitting)} would fit, but {size.refusal}."
            if size.is_change:
                advice = (
                    f"{self.describe_size(size)} If others share this line, override it only for "
                    f"{append_place(OBJECT, self.evaluated.cluster)}."
                )
            yield BuiltinProblem(
                self.ref("requests"),
                f"{self.subject} requests {self.format_amount(self.request)} of "
                f"{format_resource_name(self.resource)} but needs only "
                f"{self.format_need(max(1, highest))}.",
                help=advice,
                size=size,
            )


def round_up(amount: int, step: int) -> int:
    """Round up to a multiple of `step`."""
    return -(-amount // step) * step


def format_rounded(amount: int, resource: UsageResource) -> str:
    """Format millicores as they are, and bytes rounded up to mebibytes."""
    step = MEBIBYTE if resource is UsageResource.MEMORY else 1
    return resource.format_amount(round_up(amount, step))


def get_amount(quantities: ResourceList, resource: UsageResource) -> int:
    """Return the bytes or millicores in a list of requests or limits, or 0 if there are none."""
    quantity = quantities.get(resource)
    return 0 if quantity is None else -(-quantity.nanos // resource.unit_nanos)


def get_amounts(block: Resources, resource: UsageResource) -> Amounts:
    """Return the request and limit of one resource."""
    return Amounts(get_amount(block.requests, resource), get_amount(block.limits, resource))


def iter_resources(pod: Pod) -> Iterator[tuple[FieldPath, str | None, Resources]]:
    """Yield the path, name and resources of each container, and of the pod with the name None."""
    for path, container in pod.containers_with_paths():
        yield path, container.name, container.resources
    if pod.resources is not None:
        yield (), None, pod.resources


def index_resources(pod: Pod) -> dict[str | None, Resources]:
    """Return the result of `iter_resources` by name."""
    return {name: resources for _, name, resources in iter_resources(pod)}


def iter_measured_requests(
    cluster: EvaluatedCluster, measurements: ClusterMeasurements, headroom: int
) -> Iterator[MeasuredRequest]:
    """Yield the known requests that have a measurement."""
    if not measurements.pods:
        return
    for evaluated in cluster.workloads:
        if (effective := evaluated.effective) and evaluated.is_known(Fact.AMOUNTS):
            owner = build_pod_owner(evaluated)
            pod = _MeasuredPod(cluster.cluster, evaluated, owner, effective, measurements, headroom)
            for resource in SIZED_RESOURCES:
                yield from pod.pair_requests(resource)


@dataclass(frozen=True)
class _MeasuredPod:
    cluster: Cluster
    evaluated: EvaluatedWorkload
    owner: PodOwner
    effective: EffectivePod
    measurements: ClusterMeasurements
    headroom: int

    def pair_requests(self, resource: UsageResource) -> list[MeasuredRequest]:
        """Pair each measured container, or else the whole pod, with its usage."""
        pod = self.effective.pod
        pod_usage = self.measurements.pods.get((self.owner, resource))
        if pod_usage is None:
            return []
        if pod.resources is not None and resource in pod.resources.requests:
            return [self._pair(None, (), pod.resources, resource, pod_usage)]
        pairs = []
        for path, container in pod.containers_with_paths():
            if usage := self.measurements.containers.get((self.owner, container.name, resource)):
                pairs.append(self._pair(container.name, path, container.resources, resource, usage))
        # An unknown sidecar adds to both the usage and the request of the pod.
        if pairs or self.effective.has_unknown_containers:
            return pairs
        if len(self.owner.running) == 1 and not pod.overhead:
            only = pod.containers[0]
            return [self._pair(only.name, ("containers", 0), only.resources, resource, pod_usage)]
        total = Resources(requests=pod_requests(pod, self.effective.features))
        return [self._pair(None, None, total, resource, pod_usage)]

    def _pair(
        self,
        container: str | None,
        path: FieldPath | None,
        resources: Resources,
        resource: UsageResource,
        usage: MeasuredRange,
    ) -> MeasuredRequest:
        request, limit = get_amounts(resources, resource)
        is_above_request = resource is UsageResource.MEMORY and usage.peak > request
        return MeasuredRequest(
            self.cluster,
            self.evaluated,
            container,
            path,
            resource,
            request,
            limit,
            usage,
            self.headroom,
            is_init=container in self.owner.completed,
            risks_eviction=is_above_request and self._is_pod_above_request(),
            usages=self.measurements.usages[self.owner],
        )

    def _is_pod_above_request(self) -> bool:
        effective = self.effective
        total = compute_eviction_requests(effective.pod, effective.features)[MEMORY]
        usage = self.measurements.pods[self.owner, UsageResource.MEMORY]
        return not effective.has_unknown_containers and usage.peak > total.value()
