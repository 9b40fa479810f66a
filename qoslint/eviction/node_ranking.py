"""Eviction rankings for the node profiles of a cluster.

A ranking needs each pod's range of usage, and the baseline at which it stays while another grows.
For a pod with a request of 1Gi and a limit of 4Gi:

    known about it                       range            baseline
    nothing                              1 byte..4Gi      1Gi
    measured at 300Mi to 500Mi           300Mi..500Mi     500Mi
    the same, but it is the one to leak  300Mi..4Gi       500Mi
    no container is running              0                0
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from types import MappingProxyType
from typing import NamedTuple

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.pod_names import build_pod_owner
from qoslint.cluster.manifests.objects import truncate_label
from qoslint.cluster.nodes.kubelet import Kubelet
from qoslint.core.errors import UsageError
from qoslint.core.measurements import UsageResource
from qoslint.core.text import join_with_and
from qoslint.eviction.observed_pods import observe_population
from qoslint.eviction.order import find_filling_pods, get_tie_order
from qoslint.eviction.population import Population
from qoslint.eviction.ranking import (
    BystanderAnalysis,
    Ranking,
    RankingRow,
    analyze_bystanders,
    build_ranking,
)
from qoslint.eviction.usage import (
    CandidateSet,
    SignalPressure,
    UsageRange,
    UsageScenario,
    build_candidate,
    build_leak_scenario,
    build_peak_scenario,
    build_requests_scenario,
    build_scenario,
    compute_pressure,
    compute_usage_range,
    get_usages_at_requests,
)
from qoslint.k8s.eviction.pod_stats import has_partial_disk_usage
from qoslint.k8s.kubelet.thresholds import Signal, StarvedResource, signal_to_resource
from qoslint.usage.measurements import NO_MEASUREMENTS, ClusterMeasurements

_RESOURCES = {
    StarvedResource.MEMORY: UsageResource.MEMORY,
    StarvedResource.EPHEMERAL_STORAGE: UsageResource.EPHEMERAL_STORAGE,
    StarvedResource.INODES: UsageResource.INODES,
    StarvedResource.PIDS: UsageResource.PROCESSES,
}


class RankingQuery(NamedTuple):
    """Parameters of an eviction ranking."""

    signal: Signal
    scenario: str
    """`peak`, `requests`, `usage` or `leak:WORKLOAD`."""
    leaking: tuple[EvaluatedWorkload, ...] = ()
    measured: Mapping[str, ClusterMeasurements] = MappingProxyType({})
    """Measurements by cluster name."""
    named: tuple[EvaluatedWorkload, ...] = ()
    """The workloads that the user asks about, which are ranked even if they are hooks."""

    def get_measurements(self, cluster: EvaluatedCluster) -> ClusterMeasurements:
        """Return the measurements of a cluster, which may be empty."""
        return self.measured.get(cluster.cluster.name, NO_MEASUREMENTS)


class NodeRanking(NamedTuple):
    """The pods of a node, ranked for a signal."""

    cluster: EvaluatedCluster
    kubelet: Kubelet
    population: Population
    names: tuple[str, ...]
    """Display names of the members, with replicas numbered."""
    pressure: SignalPressure
    measured: frozenset[int]
    """Indexes of the members with measured usage."""
    ranking: Ranking
    bystanders: BystanderAnalysis


def rank_nodes(clusters: Sequence[EvaluatedCluster], query: RankingQuery) -> Iterator[NodeRanking]:
    """Yield a ranking for each node profile.

    Raises:
        UsageError: There is no profile, or none runs the leaking pods.
    """
    names: dict[str, None] = {}
    rankings = []
    for cluster in clusters:
        for kubelet in cluster.kubelets:
            names[kubelet.node.name] = None
            if node_ranking := rank_node(cluster, kubelet, query):
                rankings.append(node_ranking)
    if clusters and not names:
        raise UsageError("no selected cluster has the node profile that --node names")
    if query.leaking and not rankings:
        label = query.leaking[0].label
        raise UsageError(f"the pods of {label} run on none of these nodes: {join_with_and(names)}")
    yield from rankings


def rank_node(
    cluster: EvaluatedCluster, kubelet: Kubelet, query: RankingQuery
) -> NodeRanking | None:
    """Rank the pods of one node; return None if the leaking pods are not on it."""
    measured = query.get_measurements(cluster)
    population = observe_population(cluster, kubelet, measured, (*query.named, *query.leaking))
    pressure = compute_pressure(kubelet, query.signal)
    replicas = [i for i, pod in enumerate(population.members) if pod.evaluated in query.leaking]
    leaking = replicas[:1]  # One replica leaks, and the others stay at their baseline.
    if query.leaking and not leaking:
        return None
    candidate_set = build_candidate_set(population, kubelet, query.signal, measured, leaking)
    scenario = build_named_scenario(query.scenario, query.signal, candidate_set, leaking)
    filling = find_filling_pods(candidate_set.candidates, kubelet, query.signal)
    ranking = build_ranking(
        candidate_set.candidates,
        query.signal,
        pressure.pressure_range,
        scenario,
        filling - candidate_set.measured if query.scenario == "peak" else (),
    )
    return NodeRanking(
        cluster,
        kubelet,
        population,
        tuple(iter_member_names(population)),
        pressure,
        candidate_set.measured,
        _order_ties(ranking, population, candidate_set.measured),
        analyze_bystanders(candidate_set, query.signal, pressure.pressure_range),
    )


def _order_ties(ranking: Ranking, population: Population, measured: Collection[int]) -> Ranking:
    def get_order(row: RankingRow) -> tuple[int, ...]:
        request = 0 if row.pod in measured else ranking.candidates[row.pod].request.nanos
        return row.position, *get_tie_order(population.members[row.pod], request)

    return replace(ranking, rows=tuple(sorted(ranking.rows, key=get_order)))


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
            written = build_candidate(member.pod, usage, signal, kubelet.features)
            baselines += get_usages_at_requests([written], signal)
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


def iter_member_names(population: Population) -> Iterator[str]:
    """Yield each member's qualified name. Replicas have their own name if known, else a number."""
    names = [format_qualified_name(member.evaluated) for member in population.members]
    counts, numbers = Counter(names), Counter[str]()
    for name, member in zip(names, population.members, strict=True):
        numbers[name] += 1
        if counts[name] == 1:
            yield name
        elif member.name:
            yield truncate_label(f"{member.evaluated.namespace}/Pod/{member.name}")
        else:
            yield f"{name} #{numbers[name]}"


def format_qualified_name(evaluated: EvaluatedWorkload) -> str:
    """Format a workload as `shop/Deployment/api`."""
    obj = evaluated.workload.object
    return truncate_label(f"{evaluated.namespace}/{obj.kind}/{evaluated.workload.name}")


def format_pod_name(evaluated: EvaluatedWorkload) -> str:
    """Return the name of a Pod, or `NAME-*` for the pods of a controller."""
    obj = evaluated.workload.object
    return obj.name if obj.kind == "Pod" else f"{obj.name}-*"


def build_named_scenario(
    name: str, signal: Signal, candidate_set: CandidateSet, leaking: Collection[int]
) -> UsageScenario:
    """Build the `peak`, `requests` or `usage` scenario, or a leak of the first of `leaking`."""
    for index in leaking:
        return build_leak_scenario(name, index, candidate_set)
    if name == "peak":
        return build_peak_scenario()
    if name == "requests":
        return build_requests_scenario(candidate_set.candidates, signal)
    return build_scenario(name, candidate_set.candidates, candidate_set.baseline)
