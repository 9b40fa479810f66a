"""The balances of each set of node profiles before and after a change."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.budgets.node_balances import (
    is_part_of_environments,
    list_node_balances,
)
from qoslint.diff.budget_pairs import pair_budgets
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
        former = list_node_balances(before) if before else []
        for old, new in pair_budgets(former, list_node_balances(after)):
            if all(item.is_idle for item in (old, new) if item):
                continue
            # What one revision cannot read would look like room that is freed or taken.
            if old and any(is_unread_at_head(share.object) for share in old.load.shares):
                continue
            if new and not any(is_unread_at_base(share.object) for share in new.load.shares):
                yield old, new
