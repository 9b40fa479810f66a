"""The node profiles of the HTML report, with their pods and the usage of each container."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Set
from dataclasses import replace
from typing import TypedDict

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload, explain_unknown_rank
from qoslint.cluster.admission.lifecycle import is_stateful
from qoslint.cluster.admission.pod_counts import count_pods
from qoslint.cluster.admission.pod_names import build_pod_owner
from qoslint.cluster.admission.vertical_scaling import list_unpaired_requests
from qoslint.cluster.admission.wording import format_size
from qoslint.cluster.nodes.kubelet import Kubelet
from qoslint.core.measurements import UsageResource
from qoslint.core.text import format_count
from qoslint.eviction.candidates import MIN_PLAUSIBLE_REQUEST, build_candidate_set
from qoslint.eviction.container_usage import distribute_memory, weigh_containers
from qoslint.eviction.observed_pods import find_node_sample, list_seen_running, observe_population
from qoslint.eviction.population import (
    ExclusionCause,
    NodePod,
    Population,
    get_allocatable,
    select_fitting_members,
)
from qoslint.eviction.simulation import build_node, estimate_unrequested_usage
from qoslint.eviction.usage import CandidateSet, compute_pressure
from qoslint.k8s.api.pod import MEMORY, ResourceList
from qoslint.k8s.api.quantity import NANOS_PER_UNIT
from qoslint.k8s.kubelet.thresholds import MEMORY_SIGNALS, Signal, get_threshold_quantity
from qoslint.usage.measurements import ClusterMeasurements

_NANOS_PER_MILLI = NANOS_PER_UNIT // 1000


class ExplorerThreshold(TypedDict):
    """A memory threshold in bytes: of the node, or of the kubepods cgroup if `podsOnly`."""

    capacity: int
    podsOnly: bool
    level: int
    minReclaim: int


class ExplorerMeasurement(TypedDict):
    """The measured memory of a pod in bytes. The lists have an item for each running container."""

    total: int
    """The maximum of the pod, which may be above its limits."""
    containers: list[int]
    """The share of each container, or its own maximum if that is above its limit."""
    overhead: int
    """What the pod uses outside its containers."""
    weights: list[int] | None
    """The proportions in which the commands split another total. None means by request."""


class ExplorerMember(TypedDict):
    """A running pod that is eligible for a node."""

    workload: int
    """An index into the workloads of the document."""
    replica: int
    """Its number among the pods of the workload on this node, from 1."""
    replicas: int
    """The number of pods that the workload has in the cluster."""
    isSelected: bool
    """Whether it starts on the node."""
    isStatic: bool
    isJob: bool
    isStateful: bool
    requests: dict[str, int]
    """What the scheduler reserves, in thousandths."""
    measured: ExplorerMeasurement | None


class ExplorerNode(TypedDict):
    """A Linux node profile. Memory is in bytes."""

    name: str
    cluster: str
    option: str | None
    """The value of --node that selects it. None if a command would then rank other pods."""
    isGeneric: bool
    isOnlyNode: bool
    """Whether the commands rank every replica, provided that all of them fit."""
    isObserved: bool
    """Whether measurements decide which pods it has."""
    minor: int
    podLevelResources: bool
    memory: int
    capacity: int
    """The memory without huge pages, which is what can run out."""
    maxUsage: int
    """The most that all pods can use: the capacity, or the limit of the kubepods cgroup."""
    allocatable: dict[str, int]
    """The resources of the profile's smallest node, in thousandths."""
    maxAllocatable: dict[str, int]
    """The resources of its largest node, in thousandths."""
    daemons: int
    minPlausibleRequest: int
    unrequestedUsage: int
    """The usage of an unmeasured pod whose request is below `minPlausibleRequest`."""
    thresholds: list[ExplorerThreshold]
    members: list[ExplorerMember]
    stopped: list[int]
    """The workload of each pod without a running container. The kubelet ranks these first."""
    assumptions: list[str]


def serialize_node(
    cluster: EvaluatedCluster,
    kubelet: Kubelet,
    measured: ClusterMeasurements,
    indexes: Mapping[EvaluatedWorkload, int],
    listed: Set[EvaluatedWorkload],
) -> ExplorerNode:
    """Serialize a node and its pods. `indexes` has the place of each workload in the document."""
    node = kubelet.node
    observed = observe_population(cluster, kubelet, measured, preferred=(listed,))
    # The explorer ranks by usage, which only a running pod has.
    running = [member for member in observed.members if member.has_stats]
    stopped = [indexes[member.evaluated] for member in observed.members if not member.has_stats]
    population = Population(observed.kind, running, observed.excluded, kubelet)
    candidates = build_candidate_set(population, kubelet, Signal.MEMORY, measured, ())
    selected = select_fitting_members(population, kubelet)
    sample = find_node_sample(cluster, kubelet, measured)
    machine = build_node(kubelet, None, sample, candidates)
    unrequested = _find_unrequested(candidates)
    used = sum(candidates.baseline[index] for index in selected)
    assumed = estimate_unrequested_usage(kubelet, machine, used, len(selected & unrequested))

    assumptions = []
    if stopped:
        assumptions.append(
            f"Omitted: {format_count(len(stopped), 'pod')} without a running container, which the "
            "kubelet evicts first."
        )
    if unrequested:
        assumptions.append(
            "Unmeasured pods that request no memory, or less than 1Mi, start at "
            f"{format_size(str(assumed))}."
        )
    assumptions += _describe_assumptions(population, kubelet, len(candidates.measured))
    seen_running = list_seen_running(cluster, measured)
    return {
        "name": node.name,
        "cluster": cluster.cluster.name,
        "option": _find_node_option(cluster, kubelet, measured),
        "isGeneric": node.is_generic,
        "isOnlyNode": node.is_only_node and not node.pods,
        "isObserved": sample is not None or any(pod.evaluated in seen_running for pod in running),
        "minor": kubelet.features.version.minor,
        "podLevelResources": kubelet.features.is_enabled("PodLevelResources"),
        "memory": node.memory_bytes,
        "capacity": machine.memory,
        "maxUsage": compute_pressure(kubelet, Signal.MEMORY).caps.maximum,
        "allocatable": _convert_to_millis(get_allocatable(kubelet)),
        "maxAllocatable": _convert_to_millis(kubelet.max_allocatable),
        "daemons": machine.daemons[0].memory.start,
        "minPlausibleRequest": MIN_PLAUSIBLE_REQUEST,
        "unrequestedUsage": assumed,
        "thresholds": list(_serialize_thresholds(kubelet)),
        "members": list(_serialize_members(population, candidates, selected, measured, indexes)),
        "stopped": stopped,
        "assumptions": assumptions,
    }


def _find_node_option(
    cluster: EvaluatedCluster, kubelet: Kubelet, measured: ClusterMeasurements
) -> str | None:
    # With --node, the cluster has one profile, which gets a stats summary of any node.
    alone = replace(cluster, kubelets=(kubelet,))
    if find_node_sample(alone, kubelet, measured) != find_node_sample(cluster, kubelet, measured):
        return None
    node = kubelet.node
    return f"{MEMORY}={node.capacity[MEMORY]}" if node.is_generic else node.name


def _find_unrequested(candidates: CandidateSet) -> set[int]:
    return {
        index
        for index, usage in enumerate(candidates.baseline)
        if index not in candidates.measured and usage < MIN_PLAUSIBLE_REQUEST
    }


def _convert_to_millis(resources: ResourceList) -> dict[str, int]:
    return {name: amount.nanos // _NANOS_PER_MILLI for name, amount in resources.items()}


def _serialize_members(
    population: Population,
    candidates: CandidateSet,
    selected: Collection[int],
    measured: ClusterMeasurements,
    indexes: Mapping[EvaluatedWorkload, int],
) -> Iterator[ExplorerMember]:
    numbers: Counter[EvaluatedWorkload] = Counter()
    for index, member in enumerate(population.members):
        numbers[member.evaluated] += 1
        measurement = None
        if index in candidates.measured:
            usage = candidates.baseline[index]
            measurement = _serialize_measurement(member, usage, population.kubelet, measured)
        yield {
            "workload": indexes[member.evaluated],
            "replica": numbers[member.evaluated],
            "replicas": count_pods(member.evaluated).stated or 1,
            "isSelected": index in selected,
            "isStatic": member.pod.static,
            "isJob": member.is_job,
            "isStateful": is_stateful(member.evaluated),
            "requests": {name: n // _NANOS_PER_MILLI for name, n in member.requests.items()},
            "measured": measurement,
        }


def _serialize_measurement(
    member: NodePod, usage: int, kubelet: Kubelet, measured: ClusterMeasurements
) -> ExplorerMeasurement:
    """`usage` is the bytes at which the commands rank the pod, which are within its limits."""
    owner = build_pod_owner(member.evaluated)
    own = measured.for_replica(owner, member.name)
    whole = own.pods[owner, UsageResource.MEMORY]
    parts = weigh_containers(member, kubelet, measured)
    shares = distribute_memory(usage, parts)
    keys = [(owner, part.score.container.name, UsageResource.MEMORY) for part in parts]
    containers = []
    for part, share, key in zip(parts, shares, keys, strict=True):
        measurement = own.containers.get(key, whole if len(parts) == 1 else None)
        is_capped = share == part.limit
        containers.append(max(share, measurement.peak) if measurement and is_capped else share)
    has_weights = all(key in own.containers for key in keys)
    return {
        "total": whole.clamp(1, kubelet.node.memory_bytes)[1],
        "containers": containers,
        "overhead": usage - sum(shares),
        "weights": [part.weight for part in parts] if has_weights else None,
    }


def _serialize_thresholds(kubelet: Kubelet) -> Iterator[ExplorerThreshold]:
    for threshold in kubelet.resources.thresholds or ():
        capacity = kubelet.resources.capacities.get(threshold.signal)
        if capacity and threshold.signal in MEMORY_SIGNALS:
            reclaim = threshold.min_reclaim
            yield {
                "capacity": capacity,
                "podsOnly": threshold.signal is Signal.ALLOCATABLE_MEMORY,
                "level": threshold.resolve(capacity).value(),
                "minReclaim": get_threshold_quantity(reclaim, capacity).value() if reclaim else 0,
            }


def _describe_assumptions(population: Population, kubelet: Kubelet, measured: int) -> Iterator[str]:
    if kubelet.node.is_generic:
        yield "The cluster has no node profile, so this node is generic. Pass --node to choose one."
    if not population.known:
        yield "The node starts with one pod of each eligible workload, as far as the requests fit."
    if measured < len(population.members):
        yield "Pods without measured usage (--usage) use their memory request, if any."
    if any(list_unpaired_requests(member.evaluated.scaled) for member in population.members):
        yield (
            "If a vertical autoscaler rewrites only requests, the eviction order uses the smallest "
            "memory request that it may set, even if you edit the request."
        )
    hooks = sum(item.cause is ExclusionCause.HOOK for item in population.excluded)
    if hooks:
        yield f"Omitted: {format_count(hooks, 'hook')} of Helm or Argo CD."
    if copies := len(population.copies):
        yield f"Omitted: {format_count(copies, 'repeated definition')}."
    if excluded := len(population.left_out) - hooks:
        yield f"Omitted: {format_count(excluded, 'workload')} (rejected, unknown or not eligible)."
    if uncertain := sum(bool(explain_unknown_rank(pod.evaluated)) for pod in population.members):
        yield (
            f"The rank of {format_count(uncertain, 'pod')} depends on objects outside the "
            "repository."
        )
    if any(not threshold.is_hard for threshold in kubelet.resources.thresholds or ()):
        yield "Soft thresholds are applied as if their grace period had passed."
    if kubelet.node.approximate:
        yield "The memory capacity of this profile is approximate."
