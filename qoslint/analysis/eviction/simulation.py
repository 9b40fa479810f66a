"""Simulation of memory growth, evictions and OOM kills on a node profile."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from fractions import Fraction
from typing import NamedTuple

from qoslint.analysis.eviction.measurements import (
    ClusterMeasurements,
    UsageResource,
    build_pod_owner,
)
from qoslint.analysis.eviction.node_ranking import (
    build_candidate_set,
    build_named_scenario,
    iter_member_names,
)
from qoslint.analysis.eviction.population import NodePod, Population, build_population
from qoslint.core.errors import UsageError, format_suggestion
from qoslint.core.progress import stage
from qoslint.core.text import join_truncated
from qoslint.k8s.api.pod import MEMORY
from qoslint.k8s.api.quantity import NANOS_PER_UNIT, ZERO, QuantityError, parse_quantity
from qoslint.k8s.eviction.manager import EvictionConfig
from qoslint.k8s.eviction.simulation import (
    KubeletPass,
    OOMKill,
    SimulatedContainer,
    SimulatedDaemon,
    SimulatedNode,
    SimulatedPod,
    UsageRamp,
    constant_usage,
    simulate_node,
)
from qoslint.k8s.gocompat.duration import SECOND
from qoslint.k8s.gocompat.integers import MAX_INT64
from qoslint.k8s.kubelet.cgroups import get_container_limit
from qoslint.k8s.kubelet.config import KubeletConfiguration
from qoslint.k8s.kubelet.thresholds import Signal
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster, find_workload
from qoslint.model.admission.pod_evaluation import ContainerOomScore
from qoslint.model.manifests.objects import truncate_label
from qoslint.model.nodes.kubelet import Kubelet
from qoslint.model.nodes.profile import NO_PROFILE_HELP

_RANGE, _RATE, _PER_SECOND = "..", "@", "/s"


class MemoryGrowth(NamedTuple):
    """The memory usage over time of a workload or one of its containers."""

    workload: str
    container: str | None
    """None for the pod as a whole."""
    ramp: UsageRamp


def parse_growth(text: str) -> MemoryGrowth:
    """Parse `WORKLOAD[:CONTAINER]=RAMP`, such as `api=900Mi..2Gi@10Mi/s`.

    Raises:
        UsageError: The text is malformed.
    """
    name, equals, amounts = text.partition("=")
    workload, colon, container = name.partition(":")
    if not equals or not workload or (colon and not container):
        raise UsageError(
            f"invalid ramp {_quote(text)}: expected WORKLOAD=FROM..TO@RATE, such as "
            "api=900Mi..2Gi@10Mi/s"
        )
    return MemoryGrowth(workload, container or None, parse_ramp(amounts))


def parse_ramp(text: str) -> UsageRamp:
    """Parse `FROM..TO@RATE` into bytes and bytes per second; raise UsageError if malformed.

    Without a rate the change takes one second. A single amount is constant.
    """
    amounts, at, rate = text.partition(_RATE)
    first, dots, last = amounts.partition(_RANGE)
    start = _parse_bytes(first, text)
    target = _parse_bytes(last, text) if dots else start
    if not at:
        return UsageRamp(start, target, abs(target - start))
    if not dots:
        raise UsageError(f"invalid ramp {_quote(text)}: a rate requires FROM..TO")
    if not rate.endswith(_PER_SECOND):
        raise UsageError(
            f"invalid rate {_quote(rate)}: expected a quantity per second, such as 10Mi/s"
        )
    per_second = _parse_bytes(rate.removesuffix(_PER_SECOND), text)
    if per_second == 0:
        raise UsageError(f"invalid ramp {_quote(text)}: the rate must be positive")
    return UsageRamp(start, target, per_second)


def compute_ramp_end(ramp: UsageRamp) -> int:
    """Return the second in which the ramp reaches its target."""
    distance = abs(ramp.target - ramp.start)
    return ramp.start_second + (-(-distance // ramp.per_second) if distance else 0)


def _parse_bytes(text: str, argument: str) -> int:
    try:
        nanos = parse_quantity(text).nanos
    except QuantityError as error:
        raise UsageError(
            f"invalid quantity {_quote(text)} in {_quote(argument)}: {error}"
        ) from error
    amount = -(-nanos // NANOS_PER_UNIT)
    if not 0 <= amount <= MAX_INT64:
        raise UsageError(f"quantity {_quote(text)} in {_quote(argument)} is out of range")
    return amount


def _quote(text: str) -> str:
    return repr(truncate_label(text))


class _ContainerShare(NamedTuple):
    """A container and its weight in the pod's memory usage."""

    score: ContainerOomScore
    weight: int
    limit: int | None
    """The container's cgroup memory limit in bytes."""


def build_running_pod(
    member: NodePod,
    kubelet: Kubelet,
    measured: ClusterMeasurements,
    used: int,
    growth: MemoryGrowth | None,
) -> SimulatedPod:
    """Build a simulated pod that uses `used` bytes or follows `growth`.

    Usage is split among the containers by measurements, else by requests, and capped by their
    limits. Growth of a whole pod goes to its first container, as one process leaks.

    Raises:
        UsageError: `growth` names an unknown container or shrinks the first one below zero.
    """
    parts = _weigh_containers(member, kubelet, measured)
    if growth is None:
        memory = [constant_usage(part) for part in _distribute_memory(used, parts)]
    elif growth.container is None:
        memory = _grow_first_container(growth, parts)
    else:
        memory = [constant_usage(part) for part in _distribute_memory(used, parts)]
        index = _find_container_index(growth.container, growth, parts)
        memory[index] = growth.ramp
    containers = tuple(
        SimulatedContainer(
            part.score.container.name, part.score.score, _clamp_ramp(ramp, part.limit)
        )
        for part, ramp in zip(parts, memory, strict=True)
    )
    return SimulatedPod(member.evaluation.effective.pod, containers)


def sum_pod_memory(running: SimulatedPod, second: int) -> int:
    """Return the bytes that the pod uses at `second`."""
    return sum(container.memory.at(second) for container in running.containers)


def _grow_first_container(
    growth: MemoryGrowth, parts: Sequence[_ContainerShare]
) -> list[UsageRamp]:
    start, target, per_second, begins = growth.ramp
    memory = [constant_usage(part) for part in _distribute_memory(start, parts)]
    if not memory:
        return memory
    first = memory[0].start
    if first + target - start < 0:
        raise UsageError(
            f"{growth.workload!r} shrinks by more than its first container uses: name the "
            f"container, {growth.workload}:{parts[0].score.container.name}=..."
        )
    memory[0] = UsageRamp(first, first + target - start, per_second, begins)
    return memory


def _find_container_index(
    container: str, growth: MemoryGrowth, parts: Sequence[_ContainerShare]
) -> int:
    names = [part.score.container.name for part in parts]
    if container not in names:
        raise UsageError(
            f"no running container of {growth.workload!r} is named {container!r}"
            f"{format_suggestion(container, names)}"
        )
    return names.index(container)


def _clamp_ramp(ramp: UsageRamp, limit: int | None) -> UsageRamp:
    if limit is None:
        return ramp
    return ramp._replace(start=min(ramp.start, limit), target=min(ramp.target, limit))


def _weigh_containers(
    member: NodePod, kubelet: Kubelet, measured: ClusterMeasurements
) -> list[_ContainerShare]:
    pod, owner = member.evaluation.effective.pod, build_pod_owner(member.evaluated)
    scores = [
        entry for entry in member.evaluation.iter_running_scores() if entry.kubelet is kubelet
    ]
    measurements = [
        measured.containers.get((owner, entry.container.name, UsageResource.MEMORY))
        for entry in scores
    ]
    weights = [0 if entry is None else max(entry.lo, entry.hi or 0) for entry in measurements]
    if None in measurements:
        requests = (entry.container.resources.requests.get(MEMORY, ZERO) for entry in scores)
        weights = [request.value() for request in requests]
    limits = [
        get_container_limit(pod, entry.container, MEMORY, kubelet.features) for entry in scores
    ]
    return [
        _ContainerShare(score, max(1, weight), limit.value() or None)
        for score, weight, limit in zip(scores, weights, limits, strict=True)
    ]


def _distribute_memory(total: int, parts: Sequence[_ContainerShare]) -> list[int]:
    """Split `total` by weight, exceeding no limit while another container has room."""

    def limit_per_weight(index: int) -> tuple[bool, Fraction]:
        limit = parts[index].limit
        return limit is None, Fraction(limit or 0, parts[index].weight)

    shares = [0] * len(parts)
    remaining, weight = total, sum(part.weight for part in parts)
    order = sorted(range(len(parts)), key=limit_per_weight)
    for index in order:
        share = remaining * parts[index].weight // weight
        limit = parts[index].limit
        shares[index] = share if limit is None else min(share, limit)
        remaining -= shares[index]
        weight -= parts[index].weight
    if order:
        shares[order[-1]] += remaining  # The remainder is sandbox overhead.
    return shares


_MAX_DEFAULT_SECONDS = 3600
_TRAILING_SECONDS = 60
_LEAK_PREFIX = "leak:"


class SimulationPlan(NamedTuple):
    """The inputs of a simulation."""

    scenario: str
    """Usage of pods without growth: `requests`, `peak`, `usage` or `leak:WORKLOAD`."""
    growths: tuple[MemoryGrowth, ...] = ()
    daemons: UsageRamp | None = None
    """Memory used outside of pods; None to take it from the profile."""
    seconds: int | None = None
    """The duration; None to run until growth ends and the kubelet has reacted."""


@dataclass(frozen=True, slots=True, eq=False)
class Simulation:
    """A completed simulation. Pods are identified by their index in the population."""

    cluster: str
    kubelet: Kubelet
    population: Population
    names: tuple[str, ...]
    """Display names of the pods, with replicas numbered."""
    scenario: str
    measured: frozenset[int]
    """The pods whose usage was measured."""
    growths: tuple[MemoryGrowth | None, ...]
    pods: tuple[SimulatedPod, ...]
    node: SimulatedNode
    daemons_declared: bool
    config: EvictionConfig
    seconds: int
    steps: tuple[KubeletPass | OOMKill, ...]


def select_node(clusters: Sequence[EvaluatedCluster]) -> tuple[EvaluatedCluster, Kubelet]:
    """Return the only node profile; raise UsageError unless there is exactly one."""
    profiles = [(cluster, kubelet) for cluster in clusters for kubelet in cluster.kubelets]
    if not profiles:
        raise UsageError(f"simulation requires a node profile: {NO_PROFILE_HELP}")
    if len(profiles) > 1:
        labels = [
            f"{kubelet.node.name} (cluster {owner.cluster.name})" for owner, kubelet in profiles
        ]
        option = (
            "--node" if len({kubelet.node.name for _, kubelet in profiles}) > 1 else "--cluster"
        )
        listed = join_truncated(labels)
        raise UsageError(f"choose one of {len(profiles)} nodes with {option} NAME: {listed}")
    return profiles[0]


@stage("simulating the node")
def run_simulation(
    cluster: EvaluatedCluster, kubelet: Kubelet, plan: SimulationPlan, measured: ClusterMeasurements
) -> Simulation:
    """Simulate `plan` with the pods that share the node.

    Raises:
        UsageError: The node is not Linux, has no pods, or the plan does not match its pods.
    """
    node = kubelet.node
    if node.os != "linux":
        raise UsageError(f"node {node.name} runs {node.os}: only Linux nodes can be simulated")
    population = build_population(cluster, kubelet)
    if not population.members:
        raise UsageError(f"no pods run on node {node.name}{_explain_empty_population(population)}")
    leaking = (
        plan.scenario.removeprefix(_LEAK_PREFIX) if plan.scenario.startswith(_LEAK_PREFIX) else ""
    )
    indexes = _find_member_indexes(leaking, cluster, population)[:1] if leaking else []
    candidate_set = build_candidate_set(population, kubelet, Signal.MEMORY, measured, indexes)
    scenario = build_named_scenario(plan.scenario, Signal.MEMORY, candidate_set, indexes)
    growths = tuple(_assign_growths(plan.growths, cluster, population))
    pods = tuple(
        build_running_pod(member, kubelet, measured, used, growth)
        for member, used, growth in zip(
            population.members,
            scenario.resolve_usages(candidate_set.candidates),
            growths,
            strict=True,
        )
    )
    config = _build_eviction_config(kubelet)
    daemons = plan.daemons or constant_usage(node.daemons.get(MEMORY, ZERO).value())
    kubepods = kubelet.resources.kubepods
    machine = SimulatedNode(
        memory=node.memory_bytes,
        kubepods_limit=None if kubepods is None else kubepods.memory_max,
        daemons=(SimulatedDaemon("daemons", daemons),),
    )
    seconds = plan.seconds
    if seconds is None:
        ramps = (container.memory for pod in pods for container in pod.containers)
        seconds = _compute_default_duration((daemons, *ramps), config)
    return Simulation(
        cluster=cluster.cluster.name,
        kubelet=kubelet,
        population=population,
        names=tuple(iter_member_names(population)),
        scenario=scenario.name,
        measured=candidate_set.measured,
        growths=growths,
        pods=pods,
        node=machine,
        daemons_declared=plan.daemons is not None or MEMORY in node.daemons,
        config=config,
        seconds=seconds,
        steps=tuple(simulate_node(machine, pods, config, seconds)),
    )


def _build_eviction_config(kubelet: Kubelet) -> EvictionConfig:
    """Build the eviction manager's configuration for a kubelet."""
    config: KubeletConfiguration = kubelet.configuration
    thresholds = kubelet.resources.thresholds
    assert thresholds is not None, "invalid kubelet configurations are rejected earlier"
    return EvictionConfig(
        thresholds,
        kubelet.features,
        kubelet.node.filesystems,
        config.eviction_max_pod_grace_period,
        config.eviction_pressure_transition_period,
    )


def _compute_default_duration(ramps: Iterable[UsageRamp], config: EvictionConfig) -> int:
    grace = max((threshold.grace_period for threshold in config.thresholds), default=0) // SECOND
    after = grace + config.max_pod_grace_period_seconds + _TRAILING_SECONDS
    return min(max(map(compute_ramp_end, ramps)) + after, _MAX_DEFAULT_SECONDS)


def _assign_growths(
    growths: Iterable[MemoryGrowth], cluster: EvaluatedCluster, population: Population
) -> Iterator[MemoryGrowth | None]:
    by_index: dict[int, MemoryGrowth] = {}
    for growth in growths:
        for index in _find_member_indexes(growth.workload, cluster, population):
            if index in by_index:
                raise UsageError(f"{growth.workload!r} has more than one --ramp")
            by_index[index] = growth
    return (by_index.get(index) for index in range(len(population.members)))


def _find_member_indexes(name: str, cluster: EvaluatedCluster, population: Population) -> list[int]:
    workloads = {evaluated for evaluated, _ in find_workload(name, (cluster,))}
    indexes = [i for i, entry in enumerate(population.members) if entry.evaluated in workloads]
    if not indexes:
        reason = next(entry.reason for entry in population.excluded if entry.evaluated in workloads)
        raise UsageError(f"{name!r} has no pod on the node: {reason}")
    return indexes


def _explain_empty_population(population: Population) -> str:
    if not population.excluded:
        return ""
    first = population.excluded[0]
    return f" ({first.evaluated.label}: {first.reason})"
