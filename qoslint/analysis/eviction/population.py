"""Selection of the pods that share a node, and their total requests."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from enum import StrEnum
from itertools import chain, repeat
from typing import NamedTuple

from qoslint.core.span import FieldPath
from qoslint.k8s.api.pod import EPHEMERAL_STORAGE, MEMORY, ResourceList, is_hugepage
from qoslint.k8s.api.pod_resources import pod_requests
from qoslint.k8s.api.quantity import ZERO, QuantityFormat, quantity_from_nanos
from qoslint.k8s.kubelet.allocatable import PODS
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster
from qoslint.model.admission.effective_pod import EvaluatedWorkload
from qoslint.model.admission.pod_evaluation import PodEvaluation
from qoslint.model.manifests.workloads import FINISHED, SUPERSEDED
from qoslint.model.nodes.kubelet import Kubelet
from qoslint.model.nodes.placement import DAEMON_SET, explain_node_mismatch


class PopulationKind(StrEnum):
    """The method by which the pods of a node were chosen."""

    LISTED = "listed"
    """One pod of each workload that the profile lists."""
    ALL = "all"
    """Every replica, because this is the only node (`count: 1`) and they all fit."""
    POSSIBLE = "possible"
    """One pod of each eligible workload, assumed to share one node."""


class NodePod(NamedTuple):
    """A pod on a node, with its workload."""

    evaluated: EvaluatedWorkload
    evaluation: PodEvaluation


class ExcludedWorkload(NamedTuple):
    """A workload with no pod on the node, and the reason as a clause."""

    evaluated: EvaluatedWorkload
    reason: str


class RequestExcess(NamedTuple):
    """A resource whose total requests exceed allocatable; amounts are in billionths."""

    resource: str
    requested: int
    allocatable: int

    @property
    def requested_text(self) -> str:
        """The total requests as a canonical quantity."""
        return format_resource_nanos(self.requested, self.resource)

    @property
    def allocatable_text(self) -> str:
        """The allocatable amount as a canonical quantity."""
        return format_resource_nanos(self.allocatable, self.resource)


def format_resource_nanos(nanos: int, resource: str) -> str:
    """Format billionths of `resource` as a canonical quantity."""
    in_bytes = resource in (MEMORY, EPHEMERAL_STORAGE) or is_hugepage(resource)
    return quantity_from_nanos(
        nanos, QuantityFormat.BINARY_SI if in_bytes else QuantityFormat.DECIMAL_SI
    ).canonical()


@dataclass(frozen=True, slots=True, eq=False)
class Population:
    """The pods of a node."""

    kind: PopulationKind
    members: tuple[NodePod, ...]
    excluded: tuple[ExcludedWorkload, ...]
    excess: tuple[RequestExcess, ...]
    """Resources that prevent scheduling all members on one node."""

    @property
    def known(self) -> bool:
        """Whether the pods are known, rather than assumed, to share the node."""
        return self.kind is not PopulationKind.POSSIBLE

    @property
    def fits(self) -> bool:
        """Whether the total requests are within allocatable."""
        return not self.excess


def build_population(cluster: EvaluatedCluster, kubelet: Kubelet) -> Population:
    """Return the pods that share a node, ordered by namespace, kind and name."""
    evaluations = {
        evaluated: evaluation
        for evaluation, workloads in cluster.evaluations
        for evaluated in workloads
    }
    members: list[NodePod] = []
    excluded: list[ExcludedWorkload] = []
    for evaluated in cluster.workloads:
        evaluation = evaluations.get(evaluated)
        if evaluation is None:
            excluded.append(ExcludedWorkload(evaluated, _explain_unevaluated(evaluated)))
        elif reason := get_exclusion_reason(kubelet, evaluated, evaluation) or _explain_oversized(
            kubelet, evaluation
        ):
            excluded.append(ExcludedWorkload(evaluated, reason))
        else:
            members.append(NodePod(evaluated, evaluation))
    if kubelet.node.pods:
        return _create_population(PopulationKind.LISTED, members, excluded, kubelet)
    if kubelet.node.count == 1 and (replicas := _expand_replicas(members, kubelet)) is not None:
        return _create_population(PopulationKind.ALL, replicas, excluded, kubelet)
    return _create_population(PopulationKind.POSSIBLE, members, excluded, kubelet)


def _explain_unevaluated(evaluated: EvaluatedWorkload) -> str:
    if evaluated.admitted is False:
        return "its pods are rejected"
    return "its pod spec is unknown"


def get_exclusion_reason(
    kubelet: Kubelet, evaluated: EvaluatedWorkload, evaluation: PodEvaluation
) -> str | None:
    """Return why a workload has no pod on a profile, ignoring size; None if it may have one."""
    obj = evaluated.workload.object
    if listed := kubelet.node.pods:
        labels = evaluated.workload.pod_labels
        identity = evaluated.namespace, obj.kind, obj.name, labels
        if not any(selector.selects(*identity) for selector in listed):
            return "it is not listed in the node profile"
    if FINISHED in evaluated.workload.tags:
        return "it has finished"
    if SUPERSEDED in evaluated.workload.tags:
        return "the exported objects that it owns are ranked instead"
    if evaluated.workload.replicas == 0:
        return "it has no replicas"
    return explain_node_mismatch(kubelet.node, evaluation.effective.pod, obj.kind)


def _explain_oversized(kubelet: Kubelet, evaluation: PodEvaluation) -> str | None:
    """Return why the pod does not fit even on an empty node, or None.

    `pkg/scheduler/framework/plugins/noderesources/fit.go fitsRequest`, also used by the kubelet.
    """
    allocatable = kubelet.max_allocatable
    for name, quantity in pod_requests(evaluation.effective.pod, kubelet.features).items():
        available = allocatable.get(name)
        if available is not None and quantity.nanos > available.nanos:
            return (
                f"it requests {name} {format_resource_nanos(quantity.nanos, name)}, but only "
                f"{format_resource_nanos(available.nanos, name)} is allocatable"
            )
    return None


def compute_largest_request(
    members: Sequence[NodePod], index: int, kubelet: Kubelet
) -> ResourceList:
    """Return the largest per-replica request of `members[index]` that fits with the others.

    An amount is negative if the other pods alone do not fit.
    """
    evaluated = members[index].evaluated
    replicas = sum(other.evaluated is evaluated for other in members)
    others = [
        get_request_vector(other, kubelet) for other in members if other.evaluated is not evaluated
    ]
    remaining = {}
    for position, (name, quantity) in enumerate(get_allocatable(kubelet).items()):
        taken = sum(other[position] for other in others)
        remaining[name] = quantity_from_nanos((quantity.nanos - taken) // replicas, quantity.format)
    return ResourceList(remaining)


def filter_uniquely_defined(workloads: Iterable[EvaluatedWorkload]) -> Iterator[EvaluatedWorkload]:
    """Yield the workloads that have a single definition or a generated name."""
    all_workloads = list(workloads)
    counts = Counter(map(_get_identity, all_workloads))
    for evaluated in all_workloads:
        if (
            not evaluated.workload.object.metadata.get("name")
            or counts[_get_identity(evaluated)] == 1
        ):
            yield evaluated


def _get_identity(evaluated: EvaluatedWorkload) -> tuple[str, str, str, str, FieldPath]:
    obj = evaluated.workload.object
    return evaluated.namespace, obj.group, obj.kind, obj.name, evaluated.workload.spec_path


def _create_population(
    kind: PopulationKind,
    members: Sequence[NodePod],
    excluded: Sequence[ExcludedWorkload],
    kubelet: Kubelet,
) -> Population:
    excess = tuple(find_request_excesses(members, kubelet))
    return Population(kind, tuple(members), tuple(excluded), excess)


def _expand_replicas(members: Iterable[NodePod], kubelet: Kubelet) -> tuple[NodePod, ...] | None:
    """Return one member per replica, or None if they do not all fit."""
    max_pods = get_allocatable(kubelet).get(PODS, ZERO).value()
    counts = [(member, _count_replicas(member.evaluated)) for member in members]
    if sum(count for _, count in counts) > max_pods:
        return None
    replicas = tuple(chain.from_iterable(repeat(member, count) for member, count in counts))
    return None if any(find_request_excesses(replicas, kubelet)) else replicas


def _count_replicas(evaluated: EvaluatedWorkload) -> int:
    """Return the number of pods that a workload has in a single-node cluster."""
    if evaluated.workload.object.kind == DAEMON_SET:
        return 1
    replicas = evaluated.workload.replicas
    return 1 if replicas is None else replicas


def find_request_excesses(members: Sequence[NodePod], kubelet: Kubelet) -> Iterator[RequestExcess]:
    """Yield the resources for which the members' requests exceed allocatable.

    `pkg/scheduler/framework/plugins/noderesources/fit.go fitsRequest`.
    """
    sums = map(sum, zip(*(get_request_vector(member, kubelet) for member in members), strict=True))
    # Without members there are no sums.
    for total, (name, quantity) in zip(sums, get_allocatable(kubelet).items(), strict=False):
        if total > quantity.nanos:
            yield RequestExcess(name, total, quantity.nanos)


def get_request_vector(member: NodePod, kubelet: Kubelet) -> tuple[int, ...]:
    """Return the pod's requests in billionths, in the order of `get_allocatable`."""
    requests = pod_requests(member.evaluation.effective.pod, kubelet.features)
    return tuple(
        10**9 if name == PODS else requests.get(name, ZERO).nanos
        for name in get_allocatable(kubelet)
    )


def get_allocatable(kubelet: Kubelet) -> ResourceList:
    """Return the allocatable resources of a node of the profile."""
    breakdown = kubelet.resources.allocatable
    assert breakdown is not None, "invalid kubelet configurations are rejected earlier"
    return breakdown.allocatable
