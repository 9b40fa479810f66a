"""The balances of each set of node profiles before and after a change."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from qoslint.analysis.budgets.node_balances import (
    NodeBalance,
    is_part_of_environments,
    list_node_balances,
)
from qoslint.analysis.budgets.nodes import build_node_load
from qoslint.diff.budgets import BalancePair
from qoslint.diff.matching import pair_clusters
from qoslint.gate.comparing.files import ChangedFiles
from qoslint.gate.comparing.gaps import build_unread_test
from qoslint.project.state import ProjectState


def pair_node_balances(
    base: ProjectState, head: ProjectState, files: ChangedFiles
) -> Iterator[BalancePair]:
    """Yield the nodes of the selected clusters, as far as the two revisions can be compared."""
    is_unread_at_head = build_unread_test(base, head, files.find_successor)
    is_unread_at_base = build_unread_test(head, base, files.find_origin)
    selected = {item.cluster.name for item in (*base.clusters, *head.clusters)}
    for before, after in pair_clusters(base.all_clusters, head.all_clusters):
        if after is None or after.cluster.name not in selected:
            continue
        if is_part_of_environments(after, head.clusters):
            continue
        former = _index(list_node_balances(before) if before else [])
        latter = _index(list_node_balances(after))
        for profiles in {**latter, **former}:
            old, new = _find_balance(profiles, former), _find_balance(profiles, latter)
            if all(item.is_idle for item in (old, new) if item):
                continue
            # What one revision cannot read would look like room that is freed or taken.
            if old and any(is_unread_at_head(share.object) for share in old.load.shares):
                continue
            if new and not any(is_unread_at_base(share.object) for share in new.load.shares):
                yield old, new


def _index(balances: list[NodeBalance]) -> dict[frozenset[str], NodeBalance]:
    return {balance.load.profiles: balance for balance in balances}


def _find_balance(
    profiles: frozenset[str], balances: dict[frozenset[str], NodeBalance]
) -> NodeBalance | None:
    """Return the balance of a set, even if only pods of the other revision use just that set."""
    if profiles in balances:
        return balances[profiles]
    parts = [item for names, item in balances.items() if len(names) == 1 and names <= profiles]
    if len(parts) < len(profiles):
        return None
    pools = (pool for part in parts for pool in part.load.pools.values())
    return replace(parts[0], load=build_node_load(pools, parts[0].loads.shares))
