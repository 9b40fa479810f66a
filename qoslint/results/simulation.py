"""The result of `qoslint simulate` (`schemas/simulation.schema.json`)."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise
from typing import Literal, TypedDict

from qoslint.analysis.eviction.node_ranking import format_pod_name
from qoslint.analysis.eviction.population import NodePod
from qoslint.analysis.eviction.simulation import Simulation, sum_pod_memory
from qoslint.core.text import format_count, join_truncated
from qoslint.k8s.api.pod import MEMORY, is_critical_pod
from qoslint.k8s.api.qos import QOSClass
from qoslint.k8s.api.quantity import (
    NANOS_PER_UNIT,
    Quantity,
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
from qoslint.k8s.eviction.pod_stats import compute_signal_usage
from qoslint.k8s.eviction.ranking import exceeds_request, get_signal_request
from qoslint.k8s.eviction.simulation import (
    KubeletPass,
    OOMCandidate,
    OOMKill,
    UsageRamp,
    compute_max_eviction_delay,
    compute_max_grace_period,
    compute_max_safe_growth,
    sample_pod_stats,
)
from qoslint.k8s.gocompat.duration import format_duration
from qoslint.k8s.kubelet.thresholds import MEMORY_SIGNALS, Signal, signal_to_resource
from qoslint.model.nodes.placement import DAEMON_SET
from qoslint.results.ranking import PopulationJson, SortKeysJson, serialize_population

_MAX_LISTED = 5


RampJson = TypedDict("RampJson", {"from": str, "to": str, "perSecond": str, "startSecond": int})
"""Memory usage that changes linearly."""


class MemoryThresholdJson(TypedDict):
    """A memory threshold, and the growth per second up to which eviction precedes an OOM kill."""

    signal: str
    value: str
    gracePeriodSeconds: int
    maxSafeGrowth: str
    maxDelaySeconds: int
    maxTerminationSeconds: int
    minReclaim: str | None


class SimulatedNodeJson(TypedDict):
    """The memory and thresholds of the simulated node."""

    name: str
    version: str
    memory: str
    allocatable: str
    kubepodsLimit: str | None
    approximate: str | None
    thresholds: list[MemoryThresholdJson]


class SimulatedContainerJson(TypedDict):
    """A container that runs for the lifetime of its pod."""

    name: str
    oomScoreAdj: int
    memory: RampJson


class SimulatedPodJson(TypedDict):
    """A pod on the node. Other records refer to it by index."""

    pod: str
    qosClass: str
    priority: int
    critical: bool
    measured: bool
    containers: list[SimulatedContainerJson]


class ObservationJson(TypedDict):
    """The state of one threshold in a kubelet pass."""

    signal: str
    available: str
    threshold: str
    gracePeriodSeconds: int
    met: bool
    since: int | None


class PassRowJson(SortKeysJson):
    """A pod's rank in a kubelet pass."""

    pod: int
    rank: int
    tie: bool
    critical: bool


class EvictionJson(TypedDict):
    """An evicted pod and its status message."""

    pod: int
    gracePeriodSeconds: int
    message: str
    tiesWith: list[int]


class KubeletPassJson(TypedDict):
    """One run of the eviction manager."""

    second: int
    by: Literal["kubelet"]
    daemons: str
    available: str
    signals: list[ObservationJson]
    conditions: list[str]
    reclaims: str | None
    ranking: list[PassRowJson]
    skippedCritical: list[int]
    evicted: list[EvictionJson]


class PodRequestJson(TypedDict):
    """The memory request of a process's pod; None for system daemons."""

    exceedsRequest: bool | None
    request: str | None


class OOMCandidateJson(PodRequestJson):
    """A process that the OOM killer can select, with its badness in pages."""

    pod: int | None
    process: str
    oomScoreAdj: int
    memory: str
    badness: int


class OOMKillJson(TypedDict):
    """An out-of-memory event in which the first `killed` candidates are killed."""

    second: int
    by: Literal["kernel"]
    daemons: str
    scope: str
    used: str
    limit: str
    oomCandidates: list[OOMCandidateJson]
    killed: int
    available: str


class EvictionTimeJson(TypedDict):
    """The time at which a pod is evicted."""

    pod: int
    second: int


class OutcomeJson(TypedDict):
    """The final state. `available` is None after an OOM kill."""

    second: int
    by: Literal["kubelet", "kernel"] | None
    evicted: list[EvictionTimeJson]
    notEvicted: list[int]
    available: str | None


class SimulationDocument(TypedDict):
    """The result of `qoslint simulate`. Amounts are canonical Kubernetes quantities."""

    schemaVersion: int
    cluster: str
    node: SimulatedNodeJson
    population: PopulationJson
    scenario: str
    assumptions: list[str]
    daemons: RampJson
    daemonHeadroom: str
    pods: list[SimulatedPodJson]
    seconds: int
    steps: list[KubeletPassJson | OOMKillJson]
    outcome: OutcomeJson


def describe_assumptions(simulation: Simulation) -> Iterator[str]:
    """Yield a sentence for each assumption that the result depends on."""
    yield _describe_scenario(simulation)
    yield from _describe_unmeasured(simulation)
    yield from _describe_capped_growth(simulation)
    yield from _describe_container_split(simulation)
    yield from _describe_population(simulation)
    yield from _describe_processes(simulation)
    if simulation.kubelet.node.approximate:
        yield (
            f"Machines of profile {simulation.kubelet.node.name} vary; the minimum memory is used."
        )
    yield from _describe_ties(simulation)
    yield (
        "Evicted pods keep their memory until their grace period ends. The next kubelet pass "
        "follows after 10 s; a real kubelet continues after cleanup, within 30 s."
    )
    yield from _describe_replacements(simulation)
    yield ("Only memory is simulated. Active page cache counts as usage.")


def _describe_scenario(simulation: Simulation) -> str:
    steady = "unless --ramp applies" if any(simulation.growths) else "throughout"
    match simulation.scenario:
        case "requests":
            return f"Pods use their memory requests (1 byte if unset) {steady}."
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
    missing = [
        name
        for index, name in enumerate(simulation.names)
        if index not in simulation.measured and simulation.growths[index] is None
    ]
    if simulation.scenario not in ("peak", "requests") and simulation.measured and missing:
        yield (f"Unmeasured pods use their requests: {join_truncated(missing)}.")


def _describe_capped_growth(simulation: Simulation) -> Iterator[str]:
    seen = set()
    for growth, pod in zip(simulation.growths, simulation.pods, strict=True):
        if growth is None or growth in seen:
            continue
        seen.add(growth)
        target = sum(container.memory.target for container in pod.containers)
        if growth.container is not None:
            target = next(e.memory.target for e in pod.containers if e.name == growth.container)
        if target < growth.ramp.target:
            yield (
                f"{growth.workload} stops growing at its container's memory limit. A real "
                "container would be OOM-killed there."
            )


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
    if not population.known:
        unfit = "" if population.fits else ", although their requests do not fit"
        yield (f"One pod of each eligible workload shares the node{unfit}.")
    for exclusion in population.excluded[:_MAX_LISTED]:
        yield f"{exclusion.evaluated.label} has no pod on the node: {exclusion.reason}."
    if len(population.excluded) > _MAX_LISTED:
        more = format_count(len(population.excluded) - _MAX_LISTED, "more workload")
        yield f"Also not on the node: {more}."


def _describe_processes(simulation: Simulation) -> Iterator[str]:
    if not simulation.daemons_declared:
        yield ("System daemons use no memory. Set --daemons, or daemons in the node profile.")
    if any(isinstance(step, OOMKill) for step in simulation.steps):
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
    passes = (step for step in simulation.steps if isinstance(step, KubeletPass))
    evicted = dict.fromkeys(victim.pod for step in passes for victim in step.evicted)
    returning: list[str] = []
    blocked: list[str] = []
    for index in evicted:
        member = simulation.population.members[index]
        if member.evaluated.workload.object.kind != "Pod":
            comes_back = _can_return(member)
            (returning if comes_back else blocked).append(simulation.names[index])
    if returning:
        yield (
            f"Replacement pods are not simulated for {join_truncated(returning)}. "
            "They can return within seconds because the memory-pressure taint does not block "
            "them."
        )
    if blocked:
        burstable = any(
            simulation.population.members[index].evaluation.qos is not QOSClass.BEST_EFFORT
            for index in evicted
            if simulation.names[index] in blocked
        )
        duration = format_duration(simulation.config.pressure_transition_period)
        yield (
            f"Replacement pods are not simulated for {join_truncated(blocked)}. The "
            f"memory-pressure taint blocks them until {duration} after the pressure "
            f"ends.{_describe_toleration_plugin(burstable)}"
        )


def _describe_toleration_plugin(burstable: bool) -> str:
    """Mention `plugin/pkg/admission/podtolerationrestriction/admission.go Admit` if relevant."""
    if not burstable:
        return ""
    return (
        " With the PodTolerationRestriction admission plugin (off by default), it blocks only "
        "BestEffort pods."
    )


def _can_return(member: NodePod) -> bool:
    pod, kind = member.evaluation.effective.pod, member.evaluated.workload.object.kind
    if pod.node_name and member.evaluation.qos is not QOSClass.BEST_EFFORT:
        return True  # It bypasses the scheduler; the kubelet checks only BestEffort pods.
    implicit = DAEMON_SET_TOLERATIONS if kind == DAEMON_SET else ()
    taint = Taint(MEMORY_PRESSURE_TAINT, NO_SCHEDULE)
    return find_untolerated_taint((*pod.tolerations, *implicit), [taint]) is None


def _describe_ties(simulation: Simulation) -> Iterator[str]:
    for step in simulation.steps:
        if isinstance(step, OOMKill):
            first, *others = step.candidates or (None,)
            if first and others and others[0] and others[0].badness == first.badness:
                yield "Ties in OOM badness are broken by name."
                return
        elif len(step.result.reclaims) > 1 or any(len(e.victims) > 1 for e in step.result.reclaims):
            yield (
                "Ties between pods or thresholds are broken by name. A real kubelet can pick any "
                "of them."
            )
            return


def _serialize_steps(simulation: Simulation) -> Iterator[KubeletPassJson | OOMKillJson]:
    for step in _iter_notable_steps(simulation):
        yield (
            _serialize_oom_kill(step, simulation)
            if isinstance(step, OOMKill)
            else _serialize_pass(step, simulation)
        )


def _iter_notable_steps(simulation: Simulation) -> Iterator[KubeletPass | OOMKill]:
    """Yield the first step and each step that differs from the previous one."""
    yield from simulation.steps[:1]
    for before, step in pairwise(simulation.steps):
        if _is_notable(before, step, simulation):
            yield step


def _is_notable(
    before: KubeletPass | OOMKill, step: KubeletPass | OOMKill, simulation: Simulation
) -> bool:
    if isinstance(step, OOMKill) or isinstance(before, OOMKill):
        return True
    return bool(step.evicted) or _get_visible_state(before, simulation) != _get_visible_state(
        step, simulation
    )


def _get_visible_state(step: KubeletPass, simulation: Simulation) -> object:
    skipped = [reclaim.skipped_critical for reclaim in step.result.reclaims if not reclaim.victims]
    met = thresholds_met(simulation.config.thresholds, step.observations)
    return step.result.conditions, met, skipped


def _serialize_pass(step: KubeletPass, simulation: Simulation) -> KubeletPassJson:
    second = step.second
    daemons = simulation.node.daemons[0].memory.at(second)
    return {
        "second": second,
        "by": "kubelet",
        "daemons": format_bytes(daemons),
        "available": format_bytes(step.observations[Signal.MEMORY].available),
        "signals": list(_serialize_signals(step, simulation)),
        "conditions": [str(condition) for condition in step.result.conditions],
        "reclaims": str(step.result.reclaims[0].threshold.signal) if step.result.reclaims else None,
        "ranking": list(_serialize_ranking(step, simulation)),
        "skippedCritical": list(step.result.reclaims[0].skipped_critical)
        if step.result.reclaims
        else [],
        "evicted": list(_serialize_evictions(step, simulation)),
    }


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


def _serialize_ranking(step: KubeletPass, simulation: Simulation) -> Iterator[PassRowJson]:
    """Serialize the ranking for the first threshold that the kubelet handles."""
    rank = 1
    for reclaim in step.result.reclaims[:1]:
        for group in reclaim.ranking:
            for index in group:
                usage, request = _get_usage_and_request(index, reclaim, step, simulation)
                overage = quantity_from_nanos(
                    usage * NANOS_PER_UNIT - request.nanos, QuantityFormat.BINARY_SI
                )
                pod = simulation.pods[index].pod
                yield {
                    "pod": index,
                    "rank": rank,
                    "tie": len(group) > 1,
                    "exceedsRequest": exceeds_request(
                        reclaim.threshold.signal, usage, request.nanos
                    ),
                    "priority": pod.priority or 0,
                    "overage": overage.canonical(),
                    "usage": format_bytes(usage),
                    "request": request.canonical(),
                    "critical": is_critical_pod(pod),
                }
            rank += len(group)


def _get_usage_and_request(
    index: int, reclaim: ReclaimAction, step: KubeletPass, simulation: Simulation
) -> tuple[int, Quantity]:
    running, signal = simulation.pods[index], reclaim.threshold.signal
    stats = sample_pod_stats(running, step.second)
    used = compute_signal_usage(running.pod, stats, signal, simulation.config.filesystems)
    return used, get_signal_request(running.pod, signal, simulation.config.features)


def _serialize_evictions(step: KubeletPass, simulation: Simulation) -> Iterator[EvictionJson]:
    for reclaim in step.result.reclaims[:1]:
        for victim in reclaim.victims[:1]:
            yield {
                "pod": victim.pod,
                "gracePeriodSeconds": max(1, victim.grace_period_override),
                "message": _build_message(victim, reclaim, step, simulation),
                "tiesWith": [tied.pod for tied in reclaim.victims[1:]],
            }


def _build_message(
    victim: EvictionVictim, reclaim: ReclaimAction, step: KubeletPass, simulation: Simulation
) -> str:
    running = simulation.pods[victim.pod]
    observation = step.observations[reclaim.threshold.signal]
    return format_eviction_message(
        signal_to_resource(reclaim.threshold.signal),
        format_pod_name(simulation.population.members[victim.pod].evaluated),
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
        "daemons": format_bytes(simulation.node.daemons[0].memory.at(kill.second)),
        "scope": str(kill.scope),
        "used": format_bytes(kill.used),
        "limit": format_bytes(kill.limit),
        "oomCandidates": [
            _serialize_oom_candidate(candidate, kill.second, simulation)
            for candidate in kill.candidates
        ],
        "killed": len(kill.killed),
        "available": format_bytes(kill.free_after),
    }


def _serialize_oom_candidate(
    candidate: OOMCandidate, second: int, simulation: Simulation
) -> OOMCandidateJson:
    if candidate.pod is None:
        processes = [(process.name, process.oom_score_adj) for process in simulation.node.daemons]
    else:
        containers = simulation.pods[candidate.pod].containers
        processes = [(process.name, process.oom_score_adj) for process in containers]
    return {
        "pod": candidate.pod,
        "process": candidate.name,
        "oomScoreAdj": dict(processes)[candidate.name],
        "memory": format_bytes(candidate.memory),
        "badness": candidate.badness,
        **_serialize_pod_request(candidate, second, simulation),
    }


def _serialize_pod_request(
    candidate: OOMCandidate, second: int, simulation: Simulation
) -> PodRequestJson:
    """Serialize the request comparison that the kubelet makes but the OOM killer ignores."""
    if candidate.pod is None:
        return {"exceedsRequest": None, "request": None}
    running = simulation.pods[candidate.pod]
    request = get_signal_request(running.pod, Signal.MEMORY, simulation.config.features)
    used = sum_pod_memory(running, second)
    return {
        "exceedsRequest": exceeds_request(Signal.MEMORY, used, request.nanos),
        "request": request.canonical(),
    }


def build_simulation_document(simulation: Simulation) -> SimulationDocument:
    """Build the document, with pods by namespace, kind and name and steps by time."""
    return {
        "schemaVersion": 1,
        "cluster": simulation.cluster,
        "node": _serialize_node(simulation),
        "population": serialize_population(simulation.population),
        "scenario": simulation.scenario,
        "assumptions": list(describe_assumptions(simulation)),
        "daemons": _serialize_ramp(simulation.node.daemons[0].memory),
        "daemonHeadroom": format_bytes(
            max(0, simulation.node.memory - _sum_initial_memory(simulation))
        ),
        "pods": list(_serialize_pods(simulation)),
        "seconds": simulation.seconds,
        "steps": list(_serialize_steps(simulation)),
        "outcome": _serialize_outcome(simulation),
    }


def _serialize_node(simulation: Simulation) -> SimulatedNodeJson:
    node, resources = simulation.kubelet.node, simulation.kubelet.resources
    allocatable = resources.allocatable
    limit, grace = simulation.node.kubepods_limit, compute_max_grace_period(simulation.config)
    return {
        "name": node.name,
        "version": str(node.version),
        "memory": format_bytes(simulation.node.memory),
        "allocatable": (allocatable.allocatable if allocatable else node.capacity)[
            MEMORY
        ].canonical(),
        "kubepodsLimit": None if limit is None else format_bytes(limit),
        "approximate": node.approximate.source if node.approximate else None,
        "thresholds": [
            {
                "signal": str(threshold.signal),
                "value": threshold.resolve(resources.capacities[threshold.signal]).canonical(),
                "gracePeriodSeconds": threshold.grace_period // NANOS_PER_UNIT,
                "maxSafeGrowth": format_bytes(
                    compute_max_safe_growth(
                        threshold, resources.capacities[threshold.signal], grace
                    )
                ),
                "maxDelaySeconds": compute_max_eviction_delay(threshold),
                "maxTerminationSeconds": grace,
                "minReclaim": None
                if threshold.min_reclaim is None
                else threshold._replace(value=threshold.min_reclaim)
                .resolve(resources.capacities[threshold.signal])
                .canonical(),
            }
            for threshold in simulation.config.thresholds
            if threshold.signal in MEMORY_SIGNALS and threshold.signal in resources.capacities
        ],
    }


def _serialize_pods(simulation: Simulation) -> Iterator[SimulatedPodJson]:
    members = zip(simulation.names, simulation.population.members, simulation.pods, strict=True)
    for index, (name, member, running) in enumerate(members):
        yield {
            "pod": name,
            "qosClass": str(member.evaluation.qos),
            "priority": running.pod.priority or 0,
            "critical": is_critical_pod(running.pod),
            "measured": index in simulation.measured,
            "containers": [
                {
                    "name": container.name,
                    "oomScoreAdj": container.oom_score_adj,
                    "memory": _serialize_ramp(container.memory),
                }
                for container in running.containers
            ],
        }


def _sum_initial_memory(simulation: Simulation) -> int:
    return sum(sum_pod_memory(pod, 0) for pod in simulation.pods)


def _serialize_outcome(simulation: Simulation) -> OutcomeJson:
    passes = [step for step in simulation.steps if isinstance(step, KubeletPass)]
    kills = [step for step in simulation.steps if isinstance(step, OOMKill)]
    evicted = [(victim.pod, step.second) for step in passes for victim in step.evicted]
    evicted_pods = {pod for pod, _ in evicted}
    graces = ((step.second, victim) for step in passes for victim in step.evicted)
    ended = kills[0].second if kills else simulation.seconds
    survivors = [index for index in range(len(simulation.pods)) if index not in evicted_pods]
    terminating = {
        pod.pod
        for evicted_at, pod in graces
        if ended < evicted_at + max(1, pod.grace_period_override)
    }
    used = sum(
        sum_pod_memory(simulation.pods[index], ended) for index in {*survivors, *terminating}
    )
    used += simulation.node.daemons[0].memory.at(ended)
    return {
        "second": ended,
        "by": "kernel" if kills else "kubelet" if evicted else None,
        "evicted": [{"pod": pod, "second": second} for pod, second in evicted],
        "notEvicted": survivors,
        "available": None if kills else format_bytes(max(0, simulation.node.memory - used)),
    }


def _serialize_ramp(ramp: UsageRamp) -> RampJson:
    return {
        "from": format_bytes(ramp.start),
        "to": format_bytes(ramp.target),
        "perSecond": format_bytes(ramp.per_second),
        "startSecond": ramp.start_second,
    }
