"""The expectation that a pod fits on a node profile together with its DaemonSets."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.eviction.population import (
    NodePod,
    get_allocatable,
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
from qoslint.k8s.kubelet.allocatable import PODS
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster
from qoslint.model.clusters.expectations import ExpectFits
from qoslint.model.nodes.fit import (
    RequestExcess,
    find_excesses,
    format_resource_nanos,
    sum_requests,
)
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
        used = sum_requests(daemon.requests for daemon in neighbors)
        for excess in find_excesses(member.requests, get_allocatable(kubelet), used):
            return _describe_violation(
                excess, member.requests[excess.resource], len(neighbors), name
            )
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


def _describe_violation(excess: RequestExcess, request: int, daemon_sets: int, node: str) -> str:
    resource = excess.resource
    request_phrase = (
        "needs 1 pod slot"
        if resource == PODS
        else f"requests {format_resource_nanos(request, resource)} of {resource}"
    )
    daemon_phrase = f" with {format_count(daemon_sets, 'DaemonSet')}" if daemon_sets else ""
    return (
        f"{OBJECT} {request_phrase} and does not fit on node {node}{daemon_phrase}: "
        f"{excess.requested_text} needed, {excess.allocatable_text} allocatable."
    )
