"""What `explain`, `diff` and the summary of `check` all say about the room on nodes."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from qoslint.analysis.budgets.node_balances import (
    NodeBalance,
    balance_resources,
    list_node_balances,
)
from qoslint.analysis.budgets.node_shares import Obstacle, find_obstacle
from qoslint.analysis.budgets.nodes import NodeLoad
from qoslint.analysis.budgets.room import KeyBalance
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.wording import format_resource_name
from qoslint.core.results.findings import Basis
from qoslint.core.text import format_count, join_truncated, join_with_and
from qoslint.k8s.api.pod import CPU, MEMORY

_NOT_ADDED_UP = "The requests are not added up. `qoslint explain nodes` says why."


def describe_size(load: NodeLoad) -> str:
    """Return the number of nodes that a load counts, such as `at most 6 nodes`."""
    nodes = format_count(load.size, "node")
    return f"at most {nodes}" if any(i.node.max_count for i in load.pools.values()) else nodes


def summarize_room(clusters: Iterable[EvaluatedCluster]) -> dict[tuple[str, str], str]:
    """Return a line about the requests, by the names of a cluster and a profile with a bound."""
    lines = {}
    for evaluated in clusters:
        name = evaluated.cluster.name
        if find_obstacle(evaluated) is Obstacle.MERGED_ENVIRONMENTS:
            bounded = (node for node in evaluated.cluster.nodes if node.bound)
            lines.update({(name, node.name): _NOT_ADDED_UP for node in bounded})
        # Of the sets that have a profile, the fullest comes last, and so counts.
        for balance in sorted(list_node_balances(evaluated, Basis.MACHINE), key=_measure_use):
            if any(share.count and not share.is_daemon for share in balance.load.shares):
                text = _describe_requests(balance)
                lines.update({(name, profile): text for profile in balance.load.profiles})
    return lines


def _measure_use(balance: NodeBalance) -> float:
    return max(float(balance.keys[key].fullness) for key in (MEMORY, CPU) if key in balance.keys)


def _describe_requests(balance: NodeBalance) -> str:
    """Give the share of today's nodes first. Only the maximum decides whether the pods fit."""
    load, today = balance.load, balance.today
    pools = f" of {join_truncated(load.pools, limit=2)}" if len(load.pools) > 1 else ""
    nodes, shares = format_count(load.size, "node"), _describe_shares(balance.keys)
    if load.size == today.size:
        return f"Requested on {nodes}{pools}: at least {shares}."
    if not today.size:
        return f"Requested on the maximum of {nodes}{pools}: at least {shares}."
    return (
        f"Requested on today's {format_count(today.size, 'node')}{pools}: at least "
        f"{_describe_shares(balance_resources(today))} ({shares} on at most {load.size})."
    )


def _describe_shares(keys: Mapping[str, KeyBalance]) -> str:
    parts = []
    for item in (keys[key] for key in (MEMORY, CPU) if key in keys):
        if item.limit.nanos:
            parts.append(f"{int(100 * item.fullness)}% of {format_resource_name(item.key)}")
    return join_with_and(parts)
