"""QOS503: a memory limit exceeds the memory of every eligible node."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.limits import ResourceBounds, UnreachableLimit, find_unreachable_limits
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.pod_evaluation import find_default_sources
from qoslint.core.results.findings import OBJECT, Problem
from qoslint.core.text import join_truncated
from qoslint.k8s.api.pod import MEMORY
from qoslint.k8s.api.quantity import format_bytes


def check_cluster(cluster: EvaluatedCluster) -> Iterator[Problem]:
    """Report each limit that is too large. If only the sum is, report the largest limit."""
    if not cluster.kubelets:
        return

    for excess in find_unreachable_limits(cluster):
        if excess.total is None:
            for bound in excess.bounds:
                yield _build_problem(excess, bound, _describe_single_limit(excess, bound))
        else:
            yield _build_problem(
                excess,
                max(excess.bounds, key=_get_limit_bytes),
                _describe_limit_sum(excess, excess.total),
            )


def _get_limit_bytes(bound: ResourceBounds) -> int:
    return bound.limit.value() if bound.limit else 0


def _build_problem(excess: UnreachableLimit, bound: ResourceBounds, message: str) -> Problem:
    evaluated, path = excess.member.evaluated, (*bound.path, "limits", MEMORY)
    related = tuple(find_default_sources(excess.member.evaluation.effective, path))
    return Problem(evaluated.field_ref(path), message, related, object_label=evaluated.label)


def _describe_single_limit(excess: UnreachableLimit, bound: ResourceBounds) -> str:
    return (
        f"The memory limit {bound.limit} of {bound.owner} of {OBJECT} exceeds "
        f"{_describe_node_memory(excess)}."
    )


def _describe_limit_sum(excess: UnreachableLimit, total: int) -> str:
    parts = [f"{bound.owner} {bound.limit}" for bound in excess.bounds]
    total_text = format_bytes(total)
    return (
        f"The memory limits of {OBJECT} total {total_text} ({join_truncated(parts)}), more than "
        f"{_describe_node_memory(excess)}."
    )


def _describe_node_memory(excess: UnreachableLimit) -> str:
    name = excess.kubelet.node.name
    node = "node" if excess.is_only_profile else "the largest eligible node,"
    return f"the {excess.usable_text} usable on {node} {name}"
