"""Measured resource usage, and its assignment to workloads.

Usage files name pods and containers, but rules and rankings ask about workloads. The measurements
of all pods of a workload are therefore merged into one range per container and one per pod:

    web-654454c8dc-8nz4s   app 100Mi   proxy 30Mi
    web-654454c8dc-r9tzm   app 140Mi   proxy 20Mi
    Deployment web         app 100..140Mi, proxy 20..30Mi, pod 120..170Mi

The original measurements are kept too, for the cases in which it is known which pods share a node.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from itertools import chain
from types import MappingProxyType
from typing import NamedTuple

from qoslint.cluster.admission.pod_names import POD_KIND, PodOwner, PodOwnerIndex
from qoslint.cluster.nodes.profile import NodeProfile
from qoslint.core.errors import format_suggestion_sentence
from qoslint.core.grouping import group_by
from qoslint.core.measurements import MeasuredRange, MeasuredUsage, UsageEvidence, UsageResource
from qoslint.core.results.findings import FieldRef
from qoslint.core.text import join_truncated, join_with_and
from qoslint.k8s.api.quantity import Quantity

SANDBOX_CONTAINER = "POD"
"""cAdvisor's name for the pause container; it is not a valid container name."""


class NodeSample(NamedTuple):
    """One node at one moment, from a stats summary, which has each pod that is running."""

    name: str
    ref: FieldRef
    working_set: int | None
    """Bytes in use on the whole node; None if the summary omits them."""
    capacity: int | None
    """The node's memory in bytes; None if the summary omits it."""
    pods_working_set: int
    """Bytes that all pods use, including those that match no workload."""

    @property
    def daemons(self) -> int | None:
        """Bytes in use outside pods; None if the summary omits the node's memory."""
        if self.working_set is None:
            return None
        return max(0, self.working_set - self.pods_working_set)

    def contains(self, usage: MeasuredUsage) -> bool:
        """Return whether the measurement is from this summary."""
        return usage.ref.object == self.ref.object


class MeasurementNotice(NamedTuple):
    """A message about an unusable or suspicious measurement."""

    message: str
    ref: FieldRef


_MAX_SUGGESTIONS = 50
"""Each suggestion compares a name with all workloads, which is slow."""
_MAX_LISTED = 3


class ClusterMeasurements(NamedTuple):
    """Measured ranges by workload and container, with notices about mismatches."""

    pods: Mapping[tuple[PodOwner, UsageResource], MeasuredRange]
    containers: Mapping[tuple[PodOwner, str, UsageResource], MeasuredRange]
    notices: tuple[MeasurementNotice, ...] = ()
    usages: Mapping[PodOwner, Sequence[MeasuredUsage]] = MappingProxyType({})
    """The measurements from which the ranges were merged."""
    nodes: tuple[NodeSample, ...] = ()
    """The stats summaries that contain a pod of this cluster."""

    def for_replica(self, owner: PodOwner, pod_name: str) -> ClusterMeasurements:
        """Return the ranges of `owner`, narrowed to one of its pods; "" for all of them.

        A resource that was not measured for this pod keeps the range of the workload.
        """
        usages = self.usages.get(owner, ())
        own = [usage for usage in usages if (usage.kind, usage.name) == (POD_KIND, pod_name)]
        if not own:
            return self
        resources = {usage.resource for usage in own}
        inherited = [usage for usage in usages if usage.resource not in resources]
        return _merge_measurements({owner: own + inherited})

    def replace_owner(self, old: PodOwner, new: PodOwner) -> ClusterMeasurements:
        """Return a copy in which the measurements of `old` belong to `new`."""
        usages = {new if owner == old else owner: own for owner, own in self.usages.items()}
        return _merge_measurements(usages)._replace(nodes=self.nodes)


NO_MEASUREMENTS = ClusterMeasurements({}, {})


def match_measurements(
    usages: Iterable[MeasuredUsage],
    workloads: Iterable[PodOwner],
    others: Iterable[PodOwner] = (),
    nodes: Iterable[NodeSample] = (),
) -> ClusterMeasurements:
    """Assign each measurement to its workload; report unmatched and ambiguous ones.

    Without a pod-level measurement, a pod uses the sum of its containers. Its maximum is then known
    only if every running container was measured. Measurements that match only `others`, such as the
    workloads of another cluster, are skipped without a notice.
    """
    owners, other_owners = PodOwnerIndex(workloads), PodOwnerIndex(others)
    by_owner: dict[PodOwner, list[MeasuredUsage]] = {}
    unknown, notices = [], []
    # A pod has a measurement per container and resource, but is looked up and reported once.
    candidates_by_name: dict[tuple[str | None, str, str], list[PodOwner]] = {}
    for usage in usages:
        name = usage.namespace, usage.kind, usage.name
        candidates = candidates_by_name.get(name)
        if candidates is None:
            candidates = candidates_by_name[name] = find_owners(owners, usage)
            # Several builds of one object are several owners if their containers differ.
            if len({owner.identity for owner in candidates}) > 1:
                notices.append(_report_ambiguous(usage, candidates))
                candidates.clear()
            elif not candidates and not find_owners(other_owners, usage):
                unknown.append(usage)
        for owner in candidates:
            by_owner.setdefault(owner, []).append(usage)
    for owner, own in by_owner.items():
        notices += _report_unknown_containers(owner, own)
    notices += _report_unknown_pods(owners, unknown)

    # A summary without any pod of these workloads is from another cluster.
    matched = list(chain.from_iterable(by_owner.values()))
    own_nodes = tuple(node for node in nodes if any(map(node.contains, matched)))
    return _merge_measurements(by_owner)._replace(notices=tuple(notices), nodes=own_nodes)


def _merge_measurements(
    by_owner: Mapping[PodOwner, Sequence[MeasuredUsage]],
) -> ClusterMeasurements:
    pods: dict[tuple[PodOwner, UsageResource], MeasuredRange] = {}
    containers: dict[tuple[PodOwner, str, UsageResource], MeasuredRange] = {}
    for owner, usages in by_owner.items():
        by_resource = group_by(usages, lambda usage: usage.resource)
        for resource, of_resource in by_resource.items():
            pods[owner, resource] = _compute_pod_range(owner, of_resource)
            for name, measured in _group_by_container(of_resource).items():
                containers[owner, name, resource] = measured
    return ClusterMeasurements(pods, containers, usages=by_owner)


def find_usage_above_capacity(
    measurements: ClusterMeasurements, node: NodeProfile
) -> Iterator[MeasurementNotice]:
    """Yield a notice for each workload whose measured usage exceeds the node's capacity."""
    for (owner, resource), measured in measurements.pods.items():
        name = "pid" if resource is UsageResource.PROCESSES else resource
        capacity: Quantity | None = node.capacity.get(name)
        if capacity is None:
            continue
        available = -(-capacity.nanos // resource.unit_nanos)
        peak = measured.lo if measured.hi is None else measured.hi
        if peak > available:
            yield MeasurementNotice(
                f"Measured {resource} usage of {owner.label} is {resource.format_amount(peak)}, "
                f"but node {node.name} has {resource.format_amount(available)}. The usage is "
                "capped.",
                measured.ref,
            )


def find_owners(owners: PodOwnerIndex, usage: MeasuredUsage) -> list[PodOwner]:
    """Return the workloads that a measurement may belong to."""
    if usage.kind != POD_KIND:
        return owners.find_by_workload(usage.namespace, usage.kind, usage.name)
    matches = owners.find_by_pod(usage.namespace, usage.name)
    if matches or not usage.node:
        return matches
    # The kubelet appends the node's name to that of a static pod (`config/common.go`).
    declared_name = usage.name.removesuffix(f"-{usage.node}")
    return [
        owner
        for owner in owners.find_by_pod(usage.namespace, declared_name)
        if owner.kind == POD_KIND
    ]


def _compute_pod_range(owner: PodOwner, usages: Collection[MeasuredUsage]) -> MeasuredRange:
    """Merge the pods that were measured as a whole with the container sum of the other pods."""
    totals = [usage for usage in usages if usage.container is None]
    ranges = [usage.range for usage in totals]
    with_total = {usage.name for usage in totals}
    containers = _group_by_container(usage for usage in usages if usage.name not in with_total)
    if containers:
        ranges.append(_sum_containers(owner, containers))
    return _merge_ranges(ranges)


def _sum_containers(owner: PodOwner, containers: Mapping[str, MeasuredRange]) -> MeasuredRange:
    # Init containers have ended when the others run, so they add nothing to the pod's usage.
    running = [measured for name, measured in containers.items() if name not in owner.completed]
    maxima = [measured.hi for measured in running if measured.hi is not None]
    is_complete = bool(owner.running) and owner.running <= containers.keys()
    return MeasuredRange(
        lo=sum(measured.lo for measured in running),
        hi=sum(maxima) if is_complete and len(maxima) == len(running) else None,
        ref=next(iter(containers.values())).ref,
        peak=sum(measured.peak for measured in running),
        has_history=all(measured.has_history for measured in running),
        recommended=sum(measured.recommended for measured in running),
        oom_limit=_find_oom_limit(containers.values()),
        evidence=_merge_evidence(running, sum),
    )


def _group_by_container(usages: Iterable[MeasuredUsage]) -> dict[str, MeasuredRange]:
    grouped: defaultdict[str, list[MeasuredRange]] = defaultdict(list)
    for usage in usages:
        if usage.container is not None:
            grouped[usage.container].append(usage.range)
    return {name: _merge_ranges(intervals) for name, intervals in grouped.items()}


def _merge_ranges(intervals: list[MeasuredRange]) -> MeasuredRange:
    if len(intervals) == 1:
        return intervals[0]
    maxima = [interval.hi for interval in intervals if interval.hi is not None]
    hi = max(maxima) if len(maxima) == len(intervals) else None
    peak = max(interval.peak for interval in intervals)
    return MeasuredRange(
        min(interval.lo for interval in intervals),
        hi,
        intervals[0].ref,
        peak,
        has_history=any(interval.has_history for interval in intervals),
        recommended=max(interval.recommended for interval in intervals),
        oom_limit=_find_oom_limit(intervals),
        evidence=_merge_evidence(intervals, max),
    )


def _merge_evidence(
    intervals: Sequence[MeasuredRange], combine: Callable[[list[int]], int]
) -> UsageEvidence:
    """Keep what is known of all the ranges. `combine` merges their resident memory."""
    items = [interval.evidence for interval in intervals] or [UsageEvidence()]
    days = [item.days for item in items if item.days is not None]
    kills = [item.oom_kills for item in items if item.oom_kills is not None]
    residents = [item.resident for item in items if item.resident is not None]
    # Kills in only some of the ranges are still evidence, but zero counts only if all are known.
    oom_kills = sum(kills) if len(kills) == len(items) or any(kills) else None
    return UsageEvidence(
        days=min(days) if len(days) == len(items) else None,
        oom_kills=oom_kills,
        resident=combine(residents) if len(residents) == len(items) else None,
        has_tmpfs=all(item.has_tmpfs for item in items),
        is_autoscaled=any(item.is_autoscaled for item in items),
        date=min((item.date for item in items if item.date), default=None),
        gap=max(item.gap for item in items),
        ambiguity=max(item.ambiguity for item in items),
    )


def _find_oom_limit(intervals: Iterable[MeasuredRange]) -> int | None:
    limits = [interval.oom_limit for interval in intervals if interval.oom_limit is not None]
    return max(limits, default=None)


def _report_ambiguous(usage: MeasuredUsage, candidates: list[PodOwner]) -> MeasurementNotice:
    labels = [owner.label for owner in candidates]
    named = join_truncated(labels, limit=_MAX_LISTED)
    problem = f"{named}. List it by workload kind and name in a usage file"
    if len(set(labels)) == 1:
        problem = f"{len(labels)} workloads in different API groups"
    return MeasurementNotice(
        f"Ignored the usage of {usage.label}: it matches {problem}.", usage.ref
    )


def _report_unknown_containers(
    owner: PodOwner, usages: Iterable[MeasuredUsage]
) -> Iterator[MeasurementNotice]:
    known = owner.running | owner.completed
    seen = {None, SANDBOX_CONTAINER, *known}
    for usage in usages:
        if known and usage.container not in seen:
            seen.add(usage.container)
            name = str(usage.container)[:253]
            yield MeasurementNotice(
                f"{owner.label} has no container {name}. Its usage is added to the total of "
                f"{usage.label}.{format_suggestion_sentence(name, sorted(known))}",
                usage.ref,
            )


def _report_unknown_pods(
    owners: PodOwnerIndex, usages: list[MeasuredUsage]
) -> Iterator[MeasurementNotice]:
    """Report unmatched measurements, grouping pods without a suggestion by namespace."""
    others: dict[str | None, list[MeasuredUsage]] = {}
    for number, usage in enumerate(usages):
        hint = _suggest_workload(owners, usage) if number < _MAX_SUGGESTIONS else ""
        if hint or usage.kind != POD_KIND:
            yield MeasurementNotice(
                f"Ignored the usage of {usage.label}: no matching workload.{hint}",
                usage.ref,
            )
        else:
            others.setdefault(usage.namespace, []).append(usage)
    for namespace, pods in others.items():
        namespace_phrase = f" in namespace {namespace[:253]}" if namespace is not None else ""
        more = f" and {len(pods) - 1} more" if len(pods) > 1 else ""
        yield MeasurementNotice(
            f"Ignored the usage of pod {pods[0].name[:253]}{more}{namespace_phrase}: no matching "
            "workload.",
            pods[0].ref,
        )


def _suggest_workload(owners: PodOwnerIndex, usage: MeasuredUsage) -> str:
    elsewhere = find_owners(owners, usage._replace(namespace=None))
    if elsewhere:
        listed = join_with_and(owner.label for owner in elsewhere[:_MAX_LISTED])
        return f" The name matches {listed}."
    in_namespace = [owner for owner in owners.all if usage.namespace in (None, owner.namespace)]
    if usage.kind == POD_KIND:
        return _suggest_pod_owner(usage.name, in_namespace)
    for owner in in_namespace:
        if owner.name == usage.name:  # Only the kind is wrong.
            return f" Did you mean {owner.label!r}?"
    return format_suggestion_sentence(usage.label, [owner.label for owner in in_namespace])


def _suggest_pod_owner(pod_name: str, owners: Iterable[PodOwner]) -> str:
    names = sorted({owner.name for owner in owners})
    # Also try without one and two controller suffixes, which would spoil the similarity.
    parts = pod_name.rsplit("-", 2)
    for stem in (pod_name, "-".join(parts[:2]), parts[0]):
        if suggestion := format_suggestion_sentence(stem, names):
            return suggestion
    return ""
