"""Detection of pods that fit on no declared node."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from operator import attrgetter
from typing import NamedTuple, TypeAlias

from qoslint.analysis.eviction.population import (
    NodePod,
    RequestExcess,
    filter_uniquely_defined,
    format_resource_nanos,
    get_exclusion_reason,
)
from qoslint.analysis.eviction.preemption import can_preempt
from qoslint.core.span import FieldPath
from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import Pod, ResourceList
from qoslint.k8s.api.pod_resources import find_peak_containers, pod_requests
from qoslint.k8s.kubelet.allocatable import PODS
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster
from qoslint.model.admission.effective_pod import explain_unknown_rank
from qoslint.model.clusters.expectations import ExpectFits
from qoslint.model.nodes.kubelet import Kubelet
from qoslint.model.nodes.placement import DAEMON_SET, is_pinned_to_nodes


class NodeShortage(NamedTuple):
    """The first resource of which a node profile has too little for a pod."""

    kubelet: Kubelet
    excess: RequestExcess
    request: int
    """The pod's request in billionths."""
    daemon_count: int
    """The number of DaemonSets counted; 0 if the pod does not fit even alone."""

    @property
    def request_text(self) -> str:
        """The pod's request as a canonical quantity."""
        return format_resource_nanos(self.request, self.excess.resource)

    @property
    def daemon_requests_text(self) -> str:
        """The DaemonSets' total request as a canonical quantity."""
        return format_resource_nanos(self.excess.requested - self.request, self.excess.resource)


class UnschedulableWorkload(NamedTuple):
    """A workload whose pods fit on no node profile."""

    member: NodePod
    shortages: tuple[NodeShortage, ...]
    """One for each otherwise eligible profile."""
    excluded: tuple[tuple[str, str], ...]
    """(name, reason) for each ineligible profile."""

    @property
    def path(self) -> FieldPath:
        """The PodSpec path of the largest request for the scarce resource."""
        return _find_largest_request(
            self.member.evaluation.effective.pod, self.shortages[0].excess.resource
        )


ResourceNanos: TypeAlias = Mapping[str, int]
"""Billionths by resource name, including `pods`."""


class _NodeLoad(NamedTuple):
    """A profile, with the pods of DaemonSets that each of its nodes runs."""

    kubelet: Kubelet
    allocatable: ResourceList
    daemons: tuple[tuple[NodePod, ResourceNanos], ...]
    daemon_requests: ResourceNanos

    def find_shortage(
        self, requests: ResourceNanos, daemon_requests: ResourceNanos, daemon_count: int
    ) -> NodeShortage | None:
        """Return the first resource that does not fit on top of `daemon_requests`, or None."""
        for name, available in self.allocatable.items():
            request = requests.get(name, 0)
            total = request + daemon_requests.get(name, 0)
            # The scheduler ignores resources that the pod does not request.
            if request and total > available.nanos:
                return NodeShortage(
                    self.kubelet, RequestExcess(name, total, available.nanos), request, daemon_count
                )
        return None


def find_unschedulable(cluster: EvaluatedCluster) -> Iterator[UnschedulableWorkload]:
    """Yield the workloads that fit on no node with the DaemonSets they cannot preempt.

    Skip pods that bypass the scheduler, are eligible for no profile, or have a fit expectation.
    """
    nodes = tuple(_iter_node_loads(cluster)) if cluster.kubelets else ()
    for evaluation, workloads in cluster.evaluations if nodes else ():
        pod = evaluation.effective.pod
        if pod.node_name or pod.static or pod.mirror:
            continue
        requests = get_scheduling_requests(pod, evaluation.features)
        crowded = [
            node.find_shortage(requests, node.daemon_requests, 0) is not None for node in nodes
        ]
        # Fast path: most pods fit on every node even with all DaemonSets.
        for evaluated in workloads if any(crowded) else ():
            has_fit_expectation = any(
                isinstance(expectation.condition, ExpectFits)
                for expectation in evaluated.expectations
            )
            if not has_fit_expectation and not explain_unknown_rank(evaluated):
                yield from _check_nodes(NodePod(evaluated, evaluation), requests, nodes, crowded)


def can_host(kubelet: Kubelet, member: NodePod) -> bool:
    """Return whether the pod can be scheduled on an empty node of the profile."""
    if get_exclusion_reason(kubelet, *member):
        return False
    requests = get_scheduling_requests(member.evaluation.effective.pod, member.evaluation.features)
    return (
        _NodeLoad(kubelet, kubelet.max_allocatable, (), {}).find_shortage(requests, {}, 0) is None
    )


def get_scheduling_requests(pod: Pod, features: Features) -> ResourceNanos:
    """Return the requests that the scheduler checks, under the control plane's features."""
    return {
        PODS: 10**9,
        **{name: quantity.nanos for name, quantity in pod_requests(pod, features).items()},
    }


def exceeds_allocatable(requests: ResourceNanos, allocatable: ResourceList) -> bool:
    """Return whether `requests` exceed any resource listed in `allocatable`.

    `pkg/scheduler/framework/plugins/noderesources/fit.go fitsRequest`.
    """
    return any(requests.get(name, 0) > available.nanos for name, available in allocatable.items())


def _sum_requests(requests: Iterable[ResourceNanos]) -> ResourceNanos:
    total: dict[str, int] = {}
    for amounts in requests:
        for name, nanos in amounts.items():
            total[name] = total.get(name, 0) + nanos
    return total


def _iter_node_loads(cluster: EvaluatedCluster) -> Iterator[_NodeLoad]:
    # Manifests that are not deployed together, such as examples, need not share nodes.
    deployed = cluster.workloads if cluster.cluster.is_environment else ()
    daemon_sets = filter_uniquely_defined(
        daemon for daemon in deployed if daemon.workload.object.kind == DAEMON_SET
    )
    certain = {
        id(daemon) for daemon in daemon_sets if daemon.admitted and not explain_unknown_rank(daemon)
    }
    daemons = [
        (
            NodePod(evaluated, evaluation),
            get_scheduling_requests(evaluation.effective.pod, evaluation.features),
        )
        for evaluation, workloads in (cluster.evaluations if certain else ())
        for evaluated in workloads
        if id(evaluated) in certain and not is_pinned_to_nodes(evaluation.effective.pod)
    ]
    for kubelet in cluster.kubelets:
        allocatable = kubelet.max_allocatable
        running = tuple(
            daemon for daemon in daemons if not get_exclusion_reason(kubelet, *daemon[0])
        )
        daemon_requests = _sum_requests(amounts for _, amounts in running)
        if exceeds_allocatable(daemon_requests, allocatable):
            running, daemon_requests = (), {}  # not all of them run there
        yield _NodeLoad(kubelet, allocatable, running, daemon_requests)


def _check_nodes(
    member: NodePod, requests: ResourceNanos, nodes: Sequence[_NodeLoad], crowded: Sequence[bool]
) -> Iterator[UnschedulableWorkload]:
    shortages: list[NodeShortage] = []
    excluded: list[tuple[str, str]] = []
    for node, is_crowded in zip(nodes, crowded, strict=True):
        if reason := get_exclusion_reason(node.kubelet, *member):
            excluded.append((node.kubelet.node.name, reason))
        elif is_crowded and (shortage := _find_shortage_after_preemption(member, requests, node)):
            shortages.append(shortage)
        else:
            return
    if shortages:
        yield UnschedulableWorkload(member, tuple(shortages), tuple(excluded))


def _find_shortage_after_preemption(
    member: NodePod, requests: ResourceNanos, node: _NodeLoad
) -> NodeShortage | None:
    pod = member.evaluation.effective.pod
    staying = [
        amounts
        for daemon, amounts in node.daemons
        if daemon.evaluated is not member.evaluated
        and not can_preempt(pod, daemon.evaluation.effective.pod)
    ]
    alone = node.find_shortage(requests, {}, 0)
    return alone or node.find_shortage(requests, _sum_requests(staying), len(staying))


def _find_largest_request(pod: Pod, resource: str) -> FieldPath:
    """Return the path of the largest request that contributes to the pod's total."""
    if pod.resources is not None and resource in pod.resources.requests:
        return ("resources", "requests", resource)
    counting = find_peak_containers(pod, resource, attrgetter("requests"))
    paths = {
        path: container.resources.requests[resource].nanos
        for path, container in pod.containers_with_paths()
        if container in counting and resource in container.resources.requests
    }
    if not paths:
        return ("containers",)
    return (*max(paths, key=lambda path: paths[path]), "resources", "requests", resource)
