"""The result of `qoslint simulate` (`schemas/simulation.schema.json`).

A run has a step for every kubelet pass and OOM kill, and most repeat the one before. The document
keeps those in which something happens: of passes at 0, 10, 20, 30, 31 and 41 s with an eviction at
30 s, it has the first, the eviction, and the recovery at 31 s.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import chain
from typing import Annotated, Literal, TypedDict

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.nodes.placement import DAEMON_SET
from qoslint.core.text import format_count, join_truncated
from qoslint.eviction.node_ranking import format_pod_name
from qoslint.eviction.population import NodePod
from qoslint.eviction.simulation import Simulation, compute_growth_end
from qoslint.eviction.timing import Alternative, TimingFactor
from qoslint.k8s.api.pod import MEMORY, is_critical_pod
from qoslint.k8s.api.qos import QOSClass
from qoslint.k8s.api.quantity import (
    NANOS_PER_UNIT,
    QuantityFormat,
    format_bytes,
    new_quantity,
    quantity_from_nanos,
)
from qoslint.k8s.api.scheduling import (
    DAEMON_SET_TOLERATIONS,
    MEMORY_PRESSURE_TAINT,
    NO_SCHEDULE,
    Taint,
    find_untolerated_taint,
)
from qoslint.k8s.eviction.manager import EvictionVictim, ReclaimAction, thresholds_met
from qoslint.k8s.eviction.messages import format_eviction_message
from qoslint.k8s.eviction.ranking import exceeds_request, get_signal_request
from qoslint.k8s.eviction.simulation import (
    KubeletPass,
    NodeSnapshot,
    OOMCandidate,
    OOMKill,
    OOMScope,
    SimulatedPod,
    UsageRamp,
    compute_max_eviction_delay,
    compute_max_grace_period,
    compute_max_safe_growth,
    is_restarted,
    sample_pod_stats,
)
from qoslint.k8s.gocompat.duration import format_duration
from qoslint.k8s.kubelet.thresholds import (
    MEMORY_SIGNALS,
    NodeCondition,
    Signal,
    get_threshold_quantity,
    signal_to_resource,
)
from qoslint.reports.common.documents import Choices, QosClassJson
from qoslint.reports.rank.document import PopulationJson, SortKeysJson, serialize_population

_MAX_LISTED = 5


RampJson = TypedDict("RampJson", {"from": str, "to": str, "perSecond": str, "startSecond": int})
"""Memory usage that changes linearly."""


class MemoryThresholdJson(TypedDict):
    """A memory threshold, and the growth per second up to which eviction precedes an OOM kill."""

    signal: str
    value: str
    gracePeriodSeconds: int
    """0 for a hard threshold."""
    maxSafeGrowth: str
    """The maximum growth in bytes per second at which the first eviction always completes before
    memory runs out.
    """
    maxDelaySeconds: int
    """The maximum time from meeting the threshold to the eviction."""
    maxTerminationSeconds: int
    """The maximum time for which an evicted pod keeps its memory."""
    minReclaim: str | None


class SimulatedNodeJson(TypedDict):
    """The memory and thresholds of the simulated node."""

    name: str
    """The profile name."""
    generic: bool
    """Whether the node is assumed, because the cluster has no profile."""
    version: str
    """Kubernetes minor version of the kubelet."""
    memory: str
    """Memory capacity."""
    allocatable: str
    """Memory that pods may request."""
    kubepodsLimit: str | None
    """The memory limit of the kubepods cgroup."""
    approximate: str | None
    """The data source, if memory varies between machines. The minimum is used."""
    thresholds: list[MemoryThresholdJson]
    """Memory thresholds. The kubelet evicts while less than `value` is available."""


class SimulatedContainerJson(TypedDict):
    """A container that runs for the lifetime of its pod."""

    name: str
    oomScoreAdj: int
    memory: RampJson


class SimulatedPodJson(TypedDict):
    """A pod on the node. Other records refer to it by index."""

    pod: str
    """The workload as namespace/Kind/name. Several replicas are namespace/Pod/name if their names
    are known, and otherwise numbered.
    """
    qosClass: QosClassJson
    priority: int
    critical: bool
    """Whether it is ranked and never evicted."""
    measured: bool
    """Whether its usage was measured."""
    multiProcess: bool
    """Whether it was measured with more processes than containers."""
    containers: list[SimulatedContainerJson]
    """Regular containers and sidecars. Empty if the pod is not running."""


class ObservationJson(TypedDict):
    """The state of one threshold in a kubelet pass."""

    signal: str
    available: str
    threshold: str
    gracePeriodSeconds: int
    met: bool
    """Whether less than the threshold is available."""
    since: int | None
    """The time at which the threshold was first met. None if it is not active."""


class PassRowJson(SortKeysJson):
    """A pod's rank in a kubelet pass."""

    pod: int
    rank: int
    tie: bool
    critical: bool
    hasStats: bool
    """False if no container is running, which puts the pod before all others."""


class EvictionJson(TypedDict):
    """An evicted pod and its status message."""

    pod: int
    gracePeriodSeconds: int
    message: str
    """The pod's status message."""
    tiesWith: list[int]
    """Tied pods that the kubelet could evict instead."""


class KubeletPassJson(TypedDict):
    """One run of the eviction manager."""

    second: int
    by: Literal["kubelet"]
    daemons: str
    """Usage of system daemons."""
    available: str
    signals: list[ObservationJson]
    """The state of each threshold."""
    conditions: list[Annotated[str, Choices(*NodeCondition)]]
    """Conditions of the node."""
    reclaims: str | None
    """The signal that the kubelet reclaims for, or None."""
    ranking: list[PassRowJson]
    """Pods in eviction order. Tied pods share a rank."""
    skippedCritical: list[int]
    """Critical pods that were ranked before the victim, and are not evicted."""
    evicted: list[EvictionJson]


class OOMCandidateJson(TypedDict):
    """A process that the OOM killer can select, with its badness in pages.

    `pod`, `exceedsRequest` and `request` are None for system daemons.
    """

    pod: int | None
    """None for system daemons."""
    process: str
    """The container."""
    oomScoreAdj: int
    memory: str
    badness: int
    """In pages of 4 KiB."""
    exceedsRequest: bool | None
    """Whether the pod exceeds its request. None for system daemons."""
    request: str | None
    """The pod's memory request. None for system daemons."""


class OOMKillJson(TypedDict):
    """An out-of-memory event in which the first `killed` candidates are killed."""

    second: int
    by: Literal["kernel"]
    daemons: str
    """Usage of system daemons."""
    scope: Annotated[str, Choices(*OOMScope)]
    """The scope that ran out of memory."""
    used: str
    """The memory needed."""
    limit: str
    """The memory limit of the scope."""
    oomCandidates: list[OOMCandidateJson]
    """Killable processes by descending badness. The order of ties is undefined."""
    killed: int
    """The number of leading candidates that are killed."""
    restarts: bool
    """Whether the simulation restarts the killed container."""
    available: str


class EvictionTimeJson(TypedDict):
    """The time at which a pod is evicted."""

    pod: int
    second: int


class OutcomeJson(TypedDict):
    """The final state. `available` is None if the node or the kubepods cgroup is full."""

    second: int
    """The time at which the simulation ended."""
    by: Literal["kubelet", "kernel"] | None
    """kernel if memory runs out, or if containers are only killed at their limits. Otherwise
    kubelet, or None if no pod was evicted.
    """
    evicted: list[EvictionTimeJson]
    """Evictions in order of time."""
    notEvicted: list[int]
    available: str | None
    """Available memory at the end. None if memory ran out."""
    stillGrowing: bool
    """Whether a ramp has not finished at the end."""
    nextIfReplaced: int | None
    """The next victim if a replacement pod can start on the node, or None."""


class AlternativeJson(TypedDict):
    """The victims under another timing, and the number of runs that have them."""

    factor: Annotated[str, Choices(*TimingFactor)]
    """cycle: the kubelet's first pass is at another of the first 10 seconds. slowStop: evicted pods
    take 10 s, or their grace period if longer, to stop.
    """
    runs: int
    """The number of runs with this result."""
    evicted: list[int]
    outOfMemory: bool
    """Whether the node or kubepods fills up."""
    killed: list[int | None]
    """The victims if it does. None is the system daemons."""


class SummaryJson(TypedDict):
    """The stats summary that gives the pods, and the memory in use outside the simulated ones."""

    node: str
    """The name of the measured node."""
    daemons: str | None
    """The node's working set minus that of its pods."""
    otherPods: str
    """Usage of pods that match no workload. It stays constant."""


class SimulationDocument(TypedDict):
    """The result of `qoslint simulate`. Amounts are canonical Kubernetes quantities."""

    schemaVersion: Literal[1]
    cluster: str
    node: SimulatedNodeJson
    otherNodes: list[str]
    """The cluster's other node profiles, which --node selects."""
    otherClusters: list[str]
    """The other clusters with pods, which --cluster selects."""
    population: PopulationJson
    eligible: int
    """The number of pods that can run on the node, of which those that fit are simulated."""
    unrequestedUsage: str
    """The usage assumed for each unmeasured pod without a request; 0 if there is no such pod."""
    scenario: str
    """The usage of pods without a ramp: requests, peak, usage or leak:WORKLOAD."""
    assumptions: list[str]
    """The assumptions of the simulation, as sentences."""
    daemons: RampJson
    """Usage of system daemons."""
    daemonHeadroom: str
    """Memory left for system daemons at the pods' initial usage."""
    summary: SummaryJson | None
    """The stats summary that gives the node's pods, or None."""
    pods: list[SimulatedPodJson]
    """Pods sorted by namespace, kind and name."""
    seconds: int
    """The planned duration."""
    steps: list[KubeletPassJson | OOMKillJson]
    """The first kubelet pass, each pass that differs from the previous one, the first kill of each
    container at a limit, and any OOM kill in the node or kubepods, which ends the simulation. If
    both are full in the same second, their kills can occur in either order.
    """
    outcome: OutcomeJson
    alternatives: list[AlternativeJson]
    """Results that differ under another timing. Empty if timing does not matter."""


def describe_assumptions(simulation: Simulation) -> Iterator[str]:
    """Yield a sentence for each assumption that the result depends on."""
    yield _describe_scenario(simulation)
    yield from _describe_unmeasured(simulation)
    yield from _describe_restarts(simulation)
    yield from _describe_container_split(simulation)
    yield from _describe_population(simulation)
    yield from _describe_processes(simulation)
    if simulation.kubelet.node.approximate:
        yield (
            f"Machines of profile {simulation.kubelet.node.name} vary; the minimum memory is used."
        )
    yield from _describe_ties(simulation)
    yield (
        "An evicted pod frees its memory after 1 s, and the next kubelet pass follows at once. Of "
        "the positions in the kubelet's 10 s cycle, one with the most frequent result is shown."
    )
    yield from _describe_replacements(simulation)
    yield "Only memory is simulated. Active page cache counts as usage."


def _describe_scenario(simulation: Simulation) -> str:
    steady = "unless --ramp applies" if any(simulation.growths) else "throughout"
    match simulation.scenario:
        case "requests":
            return f"Pods use their memory requests {steady}."
        case "peak":
            return f"Pods use the maximum that their limits and the node allow {steady}."
        case "usage":
            return f"Pods use their measured maximum {steady}."
        case leak:
            leaking = leak.removeprefix("leak:")
            others = "their measured maximum" if simulation.measured else "their requests"
            return (
                f"{leaking} starts at the maximum that its limits and the node allow. Other pods "
                f"use {others} {steady}."
            )


def _describe_unmeasured(simulation: Simulation) -> Iterator[str]:
    if simulation.scenario in ("peak", "requests") or not simulation.measured:
        return
    unmeasured = []
    for index, name in enumerate(simulation.names):
        is_running = bool(simulation.pods[index].containers)
        if is_running and index not in simulation.measured and simulation.growths[index] is None:
            unmeasured.append(name)
    if unmeasured:
        yield f"Unmeasured pods use their requests: {join_truncated(unmeasured)}."


def _describe_restarts(simulation: Simulation) -> Iterator[str]:
    if any(map(_is_followed_by_restart, simulation.run.kills)):
        yield (
            "A container that is killed at a limit restarts after 1 s, then after 10 s, 20 s and "
            "so on up to 5 minutes, and repeats its ramp. Only its first kill is listed."
        )


def _is_followed_by_restart(kill: OOMKill) -> bool:
    if kill.scope.is_shared:
        return False  # The simulation ends here.
    victim = kill.candidates[0]
    assert victim.pod is not None, "system daemons have no limit"
    return is_restarted(kill.snapshot.running[victim.pod].pod, victim.name)


def _describe_container_split(simulation: Simulation) -> Iterator[str]:
    pairs = zip(simulation.names, simulation.pods, strict=True)
    multi_container = [name for name, pod in pairs if len(pod.containers) > 1]
    if multi_container:
        yield (
            "Pod usage is split among containers by measured usage, or else by request: "
            f"{join_truncated(multi_container)}."
        )


def _describe_population(simulation: Simulation) -> Iterator[str]:
    population = simulation.population
    if not population.known and simulation.eligible == len(population.members):
        unfit = "" if population.fits else ", although their requests do not fit"
        yield f"One pod of each eligible workload shares the node{unfit}."
    sources = {pod.evaluated.label: pod.source for pod in population.members if pod.source}
    for label, source in list(sources.items())[:_MAX_LISTED]:
        yield f"The definitions of {label} differ. That in {source} counts."
    left_out = population.left_out
    for exclusion in left_out[:_MAX_LISTED]:
        yield f"{exclusion.evaluated.label} has no pod on the node: {exclusion.reason}."
    if len(left_out) > _MAX_LISTED:
        more = format_count(len(left_out) - _MAX_LISTED, "more workload")
        yield f"Also not on the node: {more}."


def _describe_processes(simulation: Simulation) -> Iterator[str]:
    if not simulation.daemons_declared:
        yield "System daemons use no memory. Set --daemons, or pass a stats summary as --usage."
    if simulation.run.final_kills:
        yield (
            "Each container is one process. System daemons are one process with oom_score_adj 0 "
            "(the real kubelet and container runtime have -999)."
        )


def _describe_replacements(simulation: Simulation) -> Iterator[str]:
    """Describe the replacements of evicted pods, which are not simulated.

    New pods must tolerate the MemoryPressure taint, as DaemonSet pods do
    (`pkg/controller/daemon/util/daemonset_util.go AddOrUpdateDaemonPodTolerations`). The kubelet
    itself rejects only BestEffort pods that do not (`eviction_manager.go managerImpl.Admit`).
    """
    members, names = simulation.population.members, simulation.names
    replaced = _list_replaced_pods(simulation)
    returning = [index for index in replaced if _can_return(members[index])]
    blocked = [index for index in replaced if index not in returning]
    if returning:
        yield (
            "Replacement pods are not simulated for "
            f"{join_truncated(names[index] for index in returning)}. They can return within "
            "seconds because the memory-pressure taint does not block them."
        )
    if blocked:
        duration = format_duration(simulation.config.pressure_transition_period)
        sentence = (
            "Replacement pods are not simulated for "
            f"{join_truncated(names[index] for index in blocked)}. The memory-pressure taint "
            f"blocks them until {duration} after the pressure ends."
        )
        # `plugin/pkg/admission/podtolerationrestriction/admission.go Admit`
        if any(members[index].evaluation.qos is not QOSClass.BEST_EFFORT for index in blocked):
            sentence += (
                " With the PodTolerationRestriction admission plugin (off by default), it blocks "
                "only BestEffort pods."
            )
        yield sentence


def _list_replaced_pods(simulation: Simulation) -> list[int]:
    """Return the evicted pods that have a controller."""
    members = simulation.population.members
    evicted = [step.evicted[0].pod for step in simulation.run.evictions]
    return [index for index in evicted if members[index].evaluated.workload.object.kind != "Pod"]


def _can_return(member: NodePod) -> bool:
    pod, kind = member.evaluation.effective.pod, member.evaluated.workload.object.kind
    if pod.node_name and member.evaluation.qos is not QOSClass.BEST_EFFORT:
        return True  # It bypasses the scheduler; the kubelet checks only BestEffort pods.
    implicit = DAEMON_SET_TOLERATIONS if kind == DAEMON_SET else ()
    taint = Taint(MEMORY_PRESSURE_TAINT, NO_SCHEDULE)
    return find_untolerated_taint((*pod.tolerations, *implicit), [taint]) is None


def _describe_ties(simulation: Simulation) -> Iterator[str]:
    for step in simulation.run.evictions:
        reclaims = step.result.reclaims
        if len(reclaims) > 1 or len(reclaims[0].victims) > 1:
            yield (
                "Ties between pods or thresholds are broken by name. A real kubelet can pick any "
                "of them."
            )
            break
    for kill in simulation.run.kills:
        if len(kill.candidates) > 1 and kill.candidates[0].badness == kill.candidates[1].badness:
            yield "Ties in OOM badness are broken by name."
            break


def _serialize_steps(simulation: Simulation) -> Iterator[KubeletPassJson | OOMKillJson]:
    """Yield each pass that evicts or shows a new state, and each kill that is not a repetition."""
    previous_state: object = None
    seen_kills: set[object] = set()
    for step in simulation.run.steps:
        if isinstance(step, OOMKill):
            identity = step.scope, tuple((victim.pod, victim.name) for victim in step.killed)
            if identity not in seen_kills:
                seen_kills.add(identity)
                yield _serialize_oom_kill(step, simulation)
            continue
        state = _get_visible_state(step, simulation)
        if step.evicted or state != previous_state:
            yield _serialize_pass(step, simulation)
        previous_state = state


def _get_visible_state(step: KubeletPass, simulation: Simulation) -> object:
    skipped = [reclaim.skipped_critical for reclaim in step.result.reclaims if not reclaim.victims]
    met = thresholds_met(simulation.config.thresholds, step.observations)
    return step.result.conditions, met, skipped


def _serialize_pass(step: KubeletPass, simulation: Simulation) -> KubeletPassJson:
    document: KubeletPassJson = {
        "second": step.second,
        "by": "kubelet",
        "daemons": format_bytes(step.snapshot.daemons_memory),
        "available": format_bytes(step.snapshot.available),
        "signals": list(_serialize_signals(step, simulation)),
        "conditions": [str(condition) for condition in step.result.conditions],
        "reclaims": None,
        "ranking": [],
        "skippedCritical": [],
        "evicted": [],
    }
    if step.result.reclaims:
        # If several thresholds are met, the simulation continues with the first.
        reclaim = step.result.reclaims[0]
        document["reclaims"] = str(reclaim.threshold.signal)
        document["ranking"] = list(_serialize_ranking(reclaim, step.snapshot, simulation))
        document["skippedCritical"] = list(reclaim.skipped_critical)
        if reclaim.victims:
            document["evicted"] = [_serialize_eviction(reclaim, step, simulation)]
    return document


def _serialize_signals(step: KubeletPass, simulation: Simulation) -> Iterator[ObservationJson]:
    met = thresholds_met(simulation.config.thresholds, step.observations)
    for threshold in simulation.config.thresholds:
        observation = step.observations.get(threshold.signal)
        if observation is None:
            continue
        since = step.result.state.first_observed.get(threshold)
        yield {
            "signal": str(threshold.signal),
            "available": format_bytes(observation.available),
            "threshold": threshold.resolve(observation.capacity).canonical(),
            "gracePeriodSeconds": threshold.grace_period // NANOS_PER_UNIT,
            "met": threshold in met,
            "since": None if since is None else since // NANOS_PER_UNIT,
        }


def _serialize_ranking(
    reclaim: ReclaimAction, snapshot: NodeSnapshot, simulation: Simulation
) -> Iterator[PassRowJson]:
    rank = 1
    for tied in reclaim.ranking:
        for index in tied:
            running = snapshot.running[index]
            usage = running.at(snapshot.second)
            request = get_signal_request(running.pod, Signal.MEMORY, simulation.config.features)
            overage = usage * NANOS_PER_UNIT - request.nanos
            yield {
                "pod": index,
                "rank": rank,
                "tie": len(tied) > 1,
                "hasStats": bool(running.containers),
                "exceedsRequest": exceeds_request(Signal.MEMORY, usage, request.nanos),
                "priority": running.pod.priority or 0,
                "overage": quantity_from_nanos(overage, QuantityFormat.BINARY_SI).canonical(),
                "usage": format_bytes(usage),
                "request": request.canonical(),
                "critical": is_critical_pod(running.pod),
            }
        rank += len(tied)


def _serialize_eviction(
    reclaim: ReclaimAction, step: KubeletPass, simulation: Simulation
) -> EvictionJson:
    victim, *tied = reclaim.victims
    return {
        "pod": victim.pod,
        "gracePeriodSeconds": max(1, victim.grace_period_override),
        "message": _build_message(victim, reclaim, step, simulation),
        "tiesWith": [other.pod for other in tied],
    }


def _build_message(
    victim: EvictionVictim, reclaim: ReclaimAction, step: KubeletPass, simulation: Simulation
) -> str:
    running, member = step.snapshot.running[victim.pod], simulation.population.members[victim.pod]
    observation = step.observations[reclaim.threshold.signal]
    return format_eviction_message(
        signal_to_resource(reclaim.threshold.signal),
        member.name or format_pod_name(member.evaluated),
        running.pod,
        sample_pod_stats(running, step.second),
        (
            reclaim.threshold.resolve(observation.capacity),
            new_quantity(observation.available, QuantityFormat.BINARY_SI),
        ),
        simulation.config.features,
    )


def _serialize_oom_kill(kill: OOMKill, simulation: Simulation) -> OOMKillJson:
    return {
        "second": kill.second,
        "by": "kernel",
        "daemons": format_bytes(kill.snapshot.daemons_memory),
        "scope": str(kill.scope),
        "used": format_bytes(kill.used),
        "limit": format_bytes(kill.limit),
        "oomCandidates": [
            _serialize_oom_candidate(candidate, kill.snapshot, simulation)
            for candidate in kill.candidates
        ],
        "killed": len(kill.killed),
        "restarts": _is_followed_by_restart(kill),
        "available": format_bytes(kill.free_after),
    }


def _serialize_oom_candidate(
    candidate: OOMCandidate, snapshot: NodeSnapshot, simulation: Simulation
) -> OOMCandidateJson:
    document: OOMCandidateJson = {
        "pod": candidate.pod,
        "process": candidate.name,
        "oomScoreAdj": candidate.oom_score_adj,
        "memory": format_bytes(candidate.memory),
        "badness": candidate.badness,
        "exceedsRequest": None,
        "request": None,
    }
    if candidate.pod is not None:
        # The OOM killer ignores this comparison, which shows how it differs from the kubelet.
        running = snapshot.running[candidate.pod]
        request = get_signal_request(running.pod, Signal.MEMORY, simulation.config.features)
        used = running.at(snapshot.second)
        document["exceedsRequest"] = exceeds_request(Signal.MEMORY, used, request.nanos)
        document["request"] = request.canonical()
    return document


def build_simulation_document(
    simulation: Simulation, clusters: Sequence[EvaluatedCluster]
) -> SimulationDocument:
    """Build the document, with pods by namespace, kind and name and steps by time.

    `clusters` are those from which the simulated node was chosen.
    """
    other_nodes, other_clusters = [], []
    for cluster in clusters:
        if cluster.cluster.name == simulation.cluster:
            names = [kubelet.node.name for kubelet in cluster.kubelets]
            other_nodes = [name for name in names if name != simulation.kubelet.node.name]
        elif cluster.evaluations:
            other_clusters.append(cluster.cluster.name)
    return {
        "schemaVersion": 1,
        "cluster": simulation.cluster,
        "node": _serialize_node(simulation),
        "otherNodes": other_nodes,
        "otherClusters": other_clusters,
        "eligible": simulation.eligible,
        "unrequestedUsage": format_bytes(simulation.unrequested_usage),
        "population": serialize_population(simulation.population),
        "scenario": simulation.scenario,
        "assumptions": list(describe_assumptions(simulation)),
        "daemons": _serialize_ramp(simulation.node.daemons[0].memory),
        "daemonHeadroom": format_bytes(_compute_daemon_headroom(simulation)),
        "summary": _serialize_summary(simulation),
        "pods": [_serialize_pod(index, simulation) for index in range(len(simulation.pods))],
        "seconds": simulation.seconds,
        "steps": list(_serialize_steps(simulation)),
        "outcome": _serialize_outcome(simulation),
        "alternatives": [_serialize_alternative(other) for other in simulation.alternatives],
    }


def _serialize_node(simulation: Simulation) -> SimulatedNodeJson:
    node, resources = simulation.kubelet.node, simulation.kubelet.resources
    allocatable = resources.allocatable.allocatable if resources.allocatable else node.capacity
    limit = simulation.node.kubepods_limit
    return {
        "name": node.name,
        "generic": node.is_generic,
        "version": str(node.version),
        "memory": format_bytes(simulation.node.memory),
        "allocatable": allocatable[MEMORY].canonical(),
        "kubepodsLimit": None if limit is None else format_bytes(limit),
        "approximate": node.approximate.source if node.approximate else None,
        "thresholds": list(_serialize_thresholds(simulation)),
    }


def _serialize_thresholds(simulation: Simulation) -> Iterator[MemoryThresholdJson]:
    grace = compute_max_grace_period(simulation.config)
    for threshold in simulation.config.thresholds:
        capacity = simulation.kubelet.resources.capacities.get(threshold.signal)
        if threshold.signal not in MEMORY_SIGNALS or capacity is None:
            continue
        min_reclaim = None
        if threshold.min_reclaim is not None:
            min_reclaim = get_threshold_quantity(threshold.min_reclaim, capacity).canonical()
        yield {
            "signal": str(threshold.signal),
            "value": threshold.resolve(capacity).canonical(),
            "gracePeriodSeconds": threshold.grace_period // NANOS_PER_UNIT,
            "maxSafeGrowth": format_bytes(compute_max_safe_growth(threshold, capacity, grace)),
            "maxDelaySeconds": compute_max_eviction_delay(threshold),
            "maxTerminationSeconds": grace,
            "minReclaim": min_reclaim,
        }


def _compute_daemon_headroom(simulation: Simulation) -> int:
    pods = simulation.node.other_pods + sum(pod.at(0) for pod in simulation.pods)
    return max(0, simulation.node.memory - pods)


def _serialize_summary(simulation: Simulation) -> SummaryJson | None:
    sample = simulation.sample
    if sample is None:
        return None
    return {
        "node": sample.name,
        "daemons": None if sample.daemons is None else format_bytes(sample.daemons),
        "otherPods": format_bytes(simulation.node.other_pods),
    }


def _serialize_pod(index: int, simulation: Simulation) -> SimulatedPodJson:
    running = simulation.pods[index]
    return {
        "pod": simulation.names[index],
        "qosClass": str(simulation.population.members[index].evaluation.qos),
        "priority": running.pod.priority or 0,
        "critical": is_critical_pod(running.pod),
        "measured": index in simulation.measured,
        "multiProcess": index in simulation.multi_process,
        "containers": list(_serialize_containers(running)),
    }


def _serialize_containers(running: SimulatedPod) -> Iterator[SimulatedContainerJson]:
    for container in running.containers:
        yield {
            "name": container.name,
            "oomScoreAdj": container.oom_score_adj,
            "memory": _serialize_ramp(container.memory),
        }


def _serialize_outcome(simulation: Simulation) -> OutcomeJson:
    run = simulation.run
    eviction_times = {step.evicted[0].pod: step.second for step in run.evictions}
    is_full = bool(run.final_kills)
    remaining = [simulation.pods[index] for index in run.end.running]
    is_growing = compute_growth_end(simulation.node, remaining) > run.end.second
    return {
        "second": run.end.second,
        "by": _get_last_actor(simulation),
        "evicted": [{"pod": pod, "second": second} for pod, second in eviction_times.items()],
        "notEvicted": [i for i in range(len(simulation.pods)) if i not in eviction_times],
        "available": None if is_full else format_bytes(run.end.available),
        "stillGrowing": is_growing and not is_full,
        "nextIfReplaced": None if is_full else _find_victim_of_replacement(simulation),
    }


def _get_last_actor(simulation: Simulation) -> Literal["kubelet", "kernel"] | None:
    """Return who decided the node's fate. A kill at a limit counts only if nothing else happens."""
    run = simulation.run
    if run.evictions and not run.final_kills:
        return "kubelet"
    return "kernel" if run.kills else None


def _find_victim_of_replacement(simulation: Simulation) -> int | None:
    """Return the next pod in line if a replacement pod can bring the pressure back.

    On the only node, any replacement can be scheduled in the seconds before the node is tainted.
    """
    members = simulation.population.members
    is_only_node = simulation.kubelet.node.count == 1
    if not any(is_only_node or _can_return(members[i]) for i in _list_replaced_pods(simulation)):
        return None
    last = simulation.run.evictions[-1]
    for index in chain.from_iterable(last.result.reclaims[0].ranking):
        if index != last.evicted[0].pod and not is_critical_pod(simulation.pods[index].pod):
            return index
    return None


def _serialize_alternative(alternative: Alternative) -> AlternativeJson:
    victims = alternative.victims
    return {
        "factor": str(alternative.factor),
        "runs": alternative.runs,
        "evicted": list(victims.evicted),
        "outOfMemory": victims.is_out_of_memory,
        "killed": list(victims.killed),
    }


def _serialize_ramp(ramp: UsageRamp) -> RampJson:
    return {
        "from": format_bytes(ramp.start),
        "to": format_bytes(ramp.target),
        "perSecond": format_bytes(ramp.per_second),
        "startSecond": ramp.start_second,
    }
