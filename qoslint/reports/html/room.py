"""The room on the nodes and in the quotas, for the HTML report.

The balances and their words are those of `explain nodes` and `explain quota`. The page computes
nothing of them.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TypedDict

from qoslint.analysis.budgets.balances import QuotaBalance
from qoslint.analysis.budgets.node_balances import NodeBalance
from qoslint.analysis.budgets.room import Balance, KeyBalance
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.core.style import Style
from qoslint.core.text import join_truncated
from qoslint.reports.common.budgets import describe_omissions, describe_records
from qoslint.reports.common.needs import format_figures, format_parts
from qoslint.reports.explain.quota import describe_unreadable, match_quotas
from qoslint.reports.explain.room import describe_memory_limits, describe_node_loss, match_nodes
from qoslint.reports.explain.text.room import describe_lack_of_room, describe_nodes


class ExplorerKey(TypedDict):
    """One row of the table of `explain`, as text."""

    key: str
    needed: str
    recorded: str | None
    total: str
    limit: str
    left: str
    fullness: float
    """The total as a part of the limit, at most 1."""
    isExceeded: bool


class ExplorerBudget(TypedDict):
    """A set of node profiles or a quota. It has no keys if nothing is added up."""

    cluster: str
    title: str
    profiles: list[str]
    """Empty for a quota."""
    problems: list[str]
    """A sentence for each lack of room."""
    keys: list[ExplorerKey]
    notes: list[str]


def serialize_room(clusters: Sequence[EvaluatedCluster]) -> Iterator[ExplorerBudget]:
    """Yield the sets of profiles and then the quotas, in the order of the two commands."""
    nodes, skipped = match_nodes("", [item for item in clusters if item.kubelets])
    yield from map(_serialize_nodes, nodes)
    for cluster, profiles, reason in skipped:
        noun = "Node profile" if len(profiles) == 1 else "Node profiles"
        budget = _build_budget(cluster, f"{noun} {join_truncated(profiles)}", [reason])
        yield budget | {"profiles": list(profiles)}
    quotas, unreadable = match_quotas("quota", clusters, None)
    yield from map(_serialize_quota, quotas)
    for item in unreadable:
        yield _build_budget(item.cluster, item.label, [describe_unreadable(item)])


def _build_budget(cluster: Cluster, title: str, notes: list[str]) -> ExplorerBudget:
    return {
        "cluster": cluster.name,
        "title": title,
        "profiles": [],
        "problems": [],
        "keys": [],
        "notes": notes,
    }


def _serialize_balance(balance: Balance, title: str) -> ExplorerBudget:
    notes = [*(f"{text}." for text in describe_omissions(balance)), *describe_records(balance)]
    budget = _build_budget(balance.cluster, title, notes)
    budget["keys"] = [_serialize_key(item) for item in balance.keys.values() if item.need]
    return budget


def _serialize_nodes(balance: NodeBalance) -> ExplorerBudget:
    budget = _serialize_balance(balance, f"{balance.label}: {describe_nodes(balance)}")
    budget["profiles"] = list(balance.load.pools)
    budget["problems"] = list(describe_lack_of_room(balance, Style()))
    budget["notes"].append(f"Memory limits: {describe_memory_limits(balance)}")
    budget["notes"].append(f"One node lost: {describe_node_loss(balance)}")
    return budget


def _serialize_quota(balance: QuotaBalance) -> ExplorerBudget:
    budget = _serialize_balance(balance, balance.label)
    if exceeded := [item for item in balance.known_keys if item.is_exceeded]:
        is_proved = any(item.needed > item.limit.nanos for item in exceeded)
        verb = "has" if is_proved else "probably has"
        keys = join_truncated(item.key for item in exceeded)
        budget["problems"] = [f"The quota {verb} too little {keys}."]
    if unknown := [key for key, item in balance.keys.items() if not item.need]:
        budget["notes"].append(f"The usage of {join_truncated(unknown)} is unknown.")
    return budget


def _serialize_key(balance: KeyBalance) -> ExplorerKey:
    needed, recorded = format_parts(balance)
    total, limit, left = map(str, format_figures(balance))
    return {
        "key": balance.key,
        "needed": needed,
        "recorded": None if balance.recorded is None else recorded,
        "total": total,
        "limit": limit,
        "left": left,
        "fullness": round(float(min(balance.fullness, 1)), 3),
        "isExceeded": balance.is_exceeded,
    }
