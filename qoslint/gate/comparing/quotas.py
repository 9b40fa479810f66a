"""The balances of each quota before and after a change."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import cache
from typing import TypeAlias

from qoslint.analysis.budgets.balances import (
    QuotaBalance,
    QuotaUse,
    iter_balances,
    iter_unreadable_quotas,
)
from qoslint.analysis.budgets.quotas import index_quotas
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.diff.budget_pairs import pair_budgets
from qoslint.diff.matching import pair_clusters
from qoslint.gate.comparing.files import ChangedFiles
from qoslint.gate.comparing.gaps import build_unread_test
from qoslint.k8s.admission.object_counts import POD_KIND, find_counted_kind
from qoslint.project.state import ProjectState

_QuotaPair: TypeAlias = tuple[QuotaBalance | None, QuotaBalance | None]


def pair_quota_balances(
    base: ProjectState, head: ProjectState, files: ChangedFiles
) -> Iterator[_QuotaPair]:
    """Yield the quotas of the selected namespaces, as far as the two revisions can be compared."""
    is_unread_at_head = _extend_test(build_unread_test(base, head, files.find_successor))
    is_unread_at_base = _extend_test(build_unread_test(head, base, files.find_origin))
    pairs = list(_pair_balances(base, head))
    # A quota that no environment owns is in all of them, but usually has pods in only one.
    used = {item.object for pair in pairs for item in pair if item and not item.is_idle}
    for old, new in pairs:
        if all(item.is_idle and item.object in used for item in (old, new) if item):
            continue
        # What one revision cannot read would look like room that is freed or taken.
        if (old and is_unread_at_head(old)) or (new and is_unread_at_base(new)):
            continue
        yield old, new


def _extend_test(is_unread: Callable[[KubeObject], bool]) -> Callable[[QuotaBalance], bool]:
    """Return a test of whether a quota, or any of its users, is unread."""

    @cache
    def has_unread_user(use: QuotaUse) -> bool:
        return any(map(is_unread, use.objects))

    return lambda balance: is_unread(balance.object) or has_unread_user(balance.use)


def _pair_balances(base: ProjectState, head: ProjectState) -> Iterator[_QuotaPair]:
    for pair in pair_clusters(base.all_clusters, head.all_clusters):
        sides = list(zip(pair, (base, head), strict=True))
        namespaces: set[str] = set()  # Only the selected ones are certain to be loaded whole.
        for side, state in sides:
            if side and state.selector.has_cluster(side.cluster.name):
                namespaces.update(_iter_selected_namespaces(side, state))
        before, after = (
            list(iter_balances(side, namespaces, state.all_clusters)) if side and namespaces else []
            for side, state in sides
        )
        # A quota that is invalid or has a placeholder would look removed or new.
        invalid = {i.label for side in pair if side for i in iter_unreadable_quotas(side.cluster)}
        before, after = ([i for i in side if i.label not in invalid] for side in (before, after))
        yield from pair_budgets(before, after)


def _iter_selected_namespaces(evaluated: EvaluatedCluster, state: ProjectState) -> Iterator[str]:
    """Yield the namespace of each selected object that is checked, or that a quota may count."""
    cluster, keys = evaluated.cluster, set[str]()
    for quotas in index_quotas(evaluated).values():
        keys.update(key for quota in quotas.values() for key in quota.hard)
    kinds = set(filter(None, map(find_counted_kind, keys))) - {POD_KIND}
    for obj in (*cluster.objects, *cluster.list_own(*kinds)):
        if state.selector.has_document(obj.document):
            yield cluster.resolve_namespace(obj)
