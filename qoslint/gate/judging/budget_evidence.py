"""Whether a change makes the pods, claims or objects exceed a quota or the declared nodes.

A full run only warns about that. A budget that is already exceeded at the base blocks no change,
but the warning is shown if the excess grows. Nor does a share block that only became known, as when
`${SIZE}` is written out. This only records evidence, and `core.results.verdicts` decides.
"""

from __future__ import annotations

from dataclasses import replace

from qoslint.diff.budget_pairs import LoadChange
from qoslint.diff.matching import ClusterPair, pair_clusters
from qoslint.engine.runner import Violation
from qoslint.gate.comparing.comparison import ComparedRevisions
from qoslint.gate.judging.budget_doubts import BudgetDoubts
from qoslint.gate.judging.node_evidence import NodeEvidence, has_blocked_update
from qoslint.gate.judging.quota_evidence import QuotaEvidence


class BudgetEvidence:
    """The exceeded quotas and the full nodes of the head, compared with those of the base."""

    def __init__(self, compared: ComparedRevisions) -> None:
        """Pair the clusters. No load is computed yet."""
        pairs = list(pair_clusters(compared.base.all_clusters, compared.head.all_clusters))
        self._clusters = {pair.after.cluster.name: pair for pair in pairs if pair.after}
        self._doubts = BudgetDoubts(compared)
        self._quotas = QuotaEvidence(pairs, self._doubts)
        self._nodes = NodeEvidence(compared, self._doubts)

    def complete(self, violation: Violation) -> Violation:
        """Return the violation with its evidence, if the change is what exceeds its budget."""
        if violation.rule.configured_severity:
            return violation
        budgets, clusters = self._choose(violation)
        for change in budgets.iter_changes(violation, clusters):
            proven = budgets.find_proven_load(change, clusters)
            if proven and proven.is_exceeded:
                blamed = _blame_growth(budgets.advise(violation, change, clusters), change)
                excuse = self._doubts.find_excuse(proven)
                return blamed.with_evidence(excuse or budgets.collect(proven, clusters))
        return violation

    def is_worse(self, violation: Violation) -> bool:
        """Return whether a budget newly lacks the room, or lacks more of it than at the base."""
        budgets, clusters = self._choose(violation)
        if (nodes := violation.full_nodes) and nodes.is_rollout:
            return not (clusters.before and has_blocked_update(clusters.before, nodes.profiles))
        return any(change.is_worse for change in budgets.iter_changes(violation, clusters))

    def _choose(self, violation: Violation) -> tuple[NodeEvidence | QuotaEvidence, ClusterPair]:
        budgets = self._nodes if violation.full_nodes else self._quotas
        return budgets, self._clusters[violation.affected.cluster]


def _blame_growth(violation: Violation, change: LoadChange) -> Violation:
    """Put first what grew, since the search for the causing edit tries only a few contributors."""
    grown = (obj.id for item in change.growth for obj in item.after.sources)
    return replace(violation, contributors=tuple(dict.fromkeys((*grown, *violation.contributors))))
