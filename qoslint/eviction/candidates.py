"""The pods of a node as the input of a ranking.

A ranking needs each pod's range of usage, and the baseline at which it stays while another grows.
For a pod with a request of 1Gi and a limit of 4Gi:

    known about it                       range            baseline
    nothing                              1 byte..4Gi      1Gi
    measured at 300Mi to 500Mi           300Mi..500Mi     500Mi
    the same, but it is the one to leak  300Mi..4Gi       500Mi
    no container is running              0                0
"""

from __future__ import annotations

from collections.abc import Collection

from qoslint.cluster.admission.pod_names import build_pod_owner
from qoslint.cluster.nodes.kubelet import Kubelet
from qoslint.core.measurements import UsageResource
from qoslint.eviction.population import Population
from qoslint.eviction.usage import (
    CandidateSet,
    EvictionCandidate,
    UsageRange,
    build_candidate,
    compute_pressure,
    compute_usage_range,
    get_usages_at_requests,
)
from qoslint.k8s.eviction.pod_stats import has_partial_disk_usage
from qoslint.k8s.kubelet.thresholds import Signal, StarvedResource, signal_to_resource
from qoslint.usage.measurements import ClusterMeasurements

MIN_PLAUSIBLE_REQUEST = 2**20
"""In bytes. A pod with a smaller memory request exceeds it, like one without a request."""
_RESOURCES = {
    StarvedResource.MEMORY: UsageResource.MEMORY,
    StarvedResource.EPHEMERAL_STORAGE: UsageResource.EPHEMERAL_STORAGE,
    StarvedResource.INODES: UsageResource.INODES,
    StarvedResource.PIDS: UsageResource.PROCESSES,
}


def build_candidate_set(
    population: Population,
    kubelet: Kubelet,
    signal: Signal,
    measured: ClusterMeasurements,
    leaking: Collection[int],
) -> CandidateSet:
    """Build the eviction candidates of a population.

    Measurements narrow a pod's usage range, but a leaking pod keeps its maximum. Disk usage is
    measured as a total, so it is only an upper bound for a signal that covers part of it.
    """
    is_partial = has_partial_disk_usage(signal, kubelet.node.filesystems)
    caps, resource = compute_pressure(kubelet, signal).caps, _RESOURCES[signal_to_resource(signal)]
    candidates, baselines, allowed_ranges = [], [], []
    measured_pods = set()
    for index, member in enumerate(population.members):
        is_running = member.has_stats or index in leaking
        allowed, measurement = UsageRange(0, 0), None
        if is_running:
            allowed = compute_usage_range(member.pod, signal, caps, kubelet.features)
        if is_running and measured.pods:
            owner = build_pod_owner(member.evaluated)
            measurement = measured.for_replica(owner, member.name).pods.get((owner, resource))

        usage = allowed
        if measurement:
            if is_partial:
                measurement = measurement._replace(lo=0)
            usage = UsageRange(*measurement.clamp(*allowed))
        candidate = build_candidate(member.worst_case_pod, usage, signal, kubelet.features)

        if measurement and not is_partial:
            measured_pods.add(index)
            baselines.append(usage.hi)
        else:
            # An autoscaler's minimum says nothing about usage, but the written request does.
            written = candidate
            if member.evaluated.scaled:
                written = build_candidate(member.pod, usage, signal, kubelet.features)
            baselines.append(_assume_usage(written, signal))
        if index in leaking:
            usage = UsageRange(usage.lo, allowed.hi)
        candidates.append(candidate._replace(usage=usage, has_stats=is_running))
        allowed_ranges.append(allowed)
    return CandidateSet(
        candidates=tuple(candidates),
        baseline=tuple(baselines),
        min_usages=tuple(allowed.lo for allowed in allowed_ranges),
        max_usages=tuple(allowed.hi for allowed in allowed_ranges),
        measured=frozenset(measured_pods),
    )


def _assume_usage(candidate: EvictionCandidate, signal: Signal) -> int:
    """Return the request, or a byte more if no container is that small, as with `1500m`."""
    [usage] = get_usages_at_requests([candidate], signal)
    if signal is Signal.MEMORY and candidate.request.nanos and usage < MIN_PLAUSIBLE_REQUEST:
        return min(usage + 1, candidate.usage.hi)
    return usage


def find_filling_pods(candidate_set: CandidateSet, kubelet: Kubelet, signal: Signal) -> set[int]:
    """Return the unmeasured pods that can exceed their request until the node is full."""
    if signal_to_resource(signal) in (StarvedResource.INODES, StarvedResource.PIDS):
        return set()  # Neither can be requested.
    whole_node = compute_pressure(kubelet, signal).caps.maximum
    filling = set()
    for index, candidate in enumerate(candidate_set.candidates):
        is_unbounded = candidate.usage.hi == whole_node and index not in candidate_set.measured
        if is_unbounded and candidate.request.value() < whole_node:
            filling.add(index)
    return filling
