"""Whether a change makes the pods, claims or objects exceed a quota or the declared nodes.

A full run only warns about that. A budget that is already exceeded at the base blocks no change,
but the warning is shown if the excess grows. Nor does a share block that only became known, as when
`${SIZE}` is written out. This only records evidence, and `core.results.verdicts` decides.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import cache, cached_property, partial
from typing import TypeAlias

from qoslint.analysis.budgets.loads import Load
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.core.results.findings import Basis, Severity
from qoslint.diff.budget_pairs import Growth, LoadChange
from qoslint.diff.matching import ClusterPair, pair_clusters
from qoslint.engine.runner import Violation
from qoslint.gate.comparing.comparison import ComparedRevisions
from qoslint.gate.judging.budget_doubts import BudgetDoubts
from qoslint.gate.judging.hidden_input import HiddenInput, load_restored_base
from qoslint.gate.judging.node_evidence import NodeEvidence, advise_on_growth, has_blocked_update
from qoslint.gate.judging.quota_evidence import QuotaEvidence

_Budgets: TypeAlias = NodeEvidence | QuotaEvidence


class BudgetEvidence:
    """The exceeded quotas and the full nodes of the head, compared with those of the base."""

    def __init__(self, compared: ComparedRevisions) -> None:
        """Pair the clusters. No load is computed yet."""
        pairs = list(pair_clusters(compared.base.all_clusters, compared.head.all_clusters))
        self._clusters = {pair.after.cluster.name: pair for pair in pairs if pair.after}
        self._doubts = BudgetDoubts(compared)
        self._quotas = QuotaEvidence(pairs, self._doubts)
        self._nodes = NodeEvidence(compared)
        self._compared = compared
        self._get_hidden = cache(partial(HiddenInput, compared))

    def complete(self, violation: Violation) -> Violation:
        """Return the violation with its evidence, if the change is what exceeds its budget."""
        judged = self._compare(violation)
        if violation.basis is not Basis.PROOF:
            return judged
        if judged.severity is Severity.ERROR or not self._may_hide_growth(violation):
            return judged
        if violation.full_nodes and not self._restored._has_growth(violation):
            return judged  # Smaller or fewer nodes only warn beside a repair, unlike a lower quota.
        restored = self._restored._compare(violation)
        return restored if restored.severity is Severity.ERROR else judged

    def _compare(self, violation: Violation) -> Violation:
        """Judge by the input that both revisions show."""
        budgets, clusters = self._choose(violation)
        hidden, cluster = self._get_hidden(clusters), clusters.latest.cluster
        for change in budgets.iter_changes(violation, clusters):
            if not change.is_worse:
                continue
            growth = self._put_certain_first(change.growth, cluster)
            violation = _blame_growth(violation, growth, change)
            if violation.basis is not Basis.PROOF:
                continue  # Only a proof is evidence.
            if violation.rule.configured_severity or hidden.has_budget(change):
                continue
            proven = budgets.find_proven_load(change, clusters, hidden.find_shares(change))
            if proven and proven.is_exceeded:
                if growth and violation.full_nodes:
                    violation = advise_on_growth(violation, change.after, growth, cluster)
                excuse = self._doubts.find_excuse(proven, cluster)
                evidence = excuse or budgets.collect(proven, clusters)
                return violation.with_evidence(evidence.add_doubts(*violation.doubts))
        return violation

    def _put_certain_first(self, growth: Sequence[Growth], cluster: Cluster) -> list[Growth]:
        """What may not run is the less likely cause."""
        return sorted(growth, key=lambda item: self._doubts.is_uncertain(item.after, cluster))

    def _may_hide_growth(self, violation: Violation) -> bool:
        budgets, clusters = self._choose(violation)
        hidden = self._get_hidden(clusters)
        for change in budgets.iter_changes(violation, clusters):
            may_block = change.after.is_exceeded and change.had_room
            if may_block and (hidden.has_budget(change) or hidden.find_shares(change)):
                return not violation.rule.configured_severity
        return False

    def _has_growth(self, violation: Violation) -> bool:
        budgets, clusters = self._choose(violation)
        return any(change.growth for change in budgets.iter_changes(violation, clusters))

    @cached_property
    def _restored(self) -> BudgetEvidence:
        return BudgetEvidence(replace(self._compared, base=load_restored_base(self._compared)))

    def is_worse(self, violation: Violation) -> bool:
        """Return whether a budget newly lacks the room, or lacks more of it than at the base."""
        budgets, clusters = self._choose(violation)
        if (nodes := violation.full_nodes) and nodes.is_rollout:
            before = clusters.before
            return not (before and has_blocked_update(before, nodes.profiles, violation.basis))
        changes = budgets.iter_changes(violation, clusters)
        if violation.peak_of:
            return any(change.is_worse_for(violation.peak_of) for change in changes)
        return any(change.is_worse or self._has_resumed_part(change.after) for change in changes)

    def _has_resumed_part(self, load: Load) -> bool:
        users = (share.object for share in load.demand.shares if load.list_scarce_keys(share))
        return load.is_exceeded and any(map(self._doubts.is_resumed, (*load.sources, *users)))

    def _choose(self, violation: Violation) -> tuple[_Budgets, ClusterPair]:
        budgets = self._nodes if violation.full_nodes else self._quotas
        return budgets, self._clusters[violation.affected.cluster]


def _blame_growth(violation: Violation, growth: Sequence[Growth], change: LoadChange) -> Violation:
    """Put first what grew, since the search for the causing edit tries only a few contributors."""
    grown = (obj.id for item in growth for obj in item.after.sources)
    contributors = tuple(dict.fromkeys((*grown, *violation.contributors)))
    if change.has_lower_limit:
        return replace(violation, contributors=contributors)
    refs = tuple(ref for item in growth for ref in item.iter_refs())
    return replace(violation, contributors=contributors, growth=refs)
