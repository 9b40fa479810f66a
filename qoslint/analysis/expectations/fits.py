"""The expectation that a pod fits on a node profile together with its DaemonSets."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.eviction.population import (
    NodePod,
    RequestExcess,
    find_request_excesses,
    get_exclusion_reason,
)
from qoslint.analysis.expectations.context import (
    NO_NODES,
    build_placement_context,
    evaluate_expectations,
)
from qoslint.analysis.expectations.evaluation import (
    ExpectationOutcome,
    ExpectationResult,
    Satisfied,
    Undetermined,
    Violated,
)
from qoslint.core.errors import format_suggestion_sentence
from qoslint.core.findings import OBJECT
from qoslint.core.text import format_count, join_truncated
from qoslint.k8s.api.pod_resources import pod_requests
from qoslint.k8s.api.quantity import ZERO, Quantity
from qoslint.k8s.kubelet.allocatable import PODS
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster
from qoslint.model.clusters.expectations import ExpectFits
from qoslint.model.nodes.placement import DAEMON_SET


def evaluate_fits(cluster: EvaluatedCluster) -> Iterator[ExpectationResult]:
    """Evaluate the cluster's node fit expectations, in workload order."""
    context = build_placement_context(cluster)
    profiles = {kubelet.node.name: index for index, kubelet in enumerate(cluster.kubelets)}

    def list_daemons(index: int, neighbors: NodePod) -> tuple[NodePod, ...]:
        return tuple(
            daemon
            for daemon in context.pods_on(index).values()
            if daemon is not neighbors and daemon.evaluated.workload.object.kind == DAEMON_SET
        )

    def find_violation(member: NodePod, index: int) -> str:
        kubelet = cluster.kubelets[index]
        name = kubelet.node.name
        if reason := get_exclusion_reason(kubelet, *member):
            return f"{OBJECT} should fit on node {name} but cannot be scheduled there: {reason}."
        neighbors = list_daemons(index, member)
        requests = pod_requests(member.evaluation.effective.pod, kubelet.features)
        for excess in find_request_excesses((member, *neighbors), kubelet):
            request = requests.get(excess.resource, ZERO)
            # The scheduler ignores resources that the pod does not request.
            if request.nanos or excess.resource == PODS:
                return _describe_violation(excess, request, len(neighbors), name)
        return ""

    def evaluate(member: NodePod, condition: ExpectFits) -> ExpectationOutcome:
        if not profiles:
            return NO_NODES
        for name in condition.nodes:
            if name in profiles and (reason := find_violation(member, profiles[name])):
                return Violated(reason)
        missing = [name for name in condition.nodes if name not in profiles]
        if missing:
            hint = format_suggestion_sentence(missing[0], profiles).strip()
            clause = f"cluster {cluster.cluster.name} has no node profile {missing[0]!r}"
            return Undetermined(clause, hint or f"Use a known profile: {join_truncated(profiles)}.")
        return Satisfied("its requests and those of the DaemonSets are within allocatable")

    yield from evaluate_expectations(cluster, context, ExpectFits, evaluate)


def _describe_violation(
    excess: RequestExcess, request: Quantity, daemon_sets: int, node: str
) -> str:
    resource = excess.resource
    request_phrase = (
        f"requests {request.canonical()} of {resource}" if request.nanos else "needs 1 pod slot"
    )
    daemon_phrase = f" with {format_count(daemon_sets, 'DaemonSet')}" if daemon_sets else ""
    return (
        f"{OBJECT} {request_phrase} and does not fit on node {node}{daemon_phrase}: "
        f"{excess.requested_text} needed, {excess.allocatable_text} allocatable."
    )
