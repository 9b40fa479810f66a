"""Whether a change makes the pods, claims or objects exceed a quota or the declared nodes.

A full run only warns about that. A budget that is already exceeded at the base blocks no change,
but the warning is shown if the excess grows. Nor does a share block that only became known, as when
`${SIZE}` is written out. This only records evidence, and `core.results.verdicts` decides.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from functools import cache, partial
from typing import TypeAlias

from qoslint.analysis.budgets.loads import Load
from qoslint.core.results.findings import Severity
from qoslint.core.results.verdicts import decide
from qoslint.diff.budget_pairs import LoadChange
from qoslint.diff.matching import ClusterPair, pair_clusters
from qoslint.engine.runner import Violation
from qoslint.gate.comparing.comparison import ComparedRevisions
from qoslint.gate.judging.budget_doubts import BudgetDoubts
from qoslint.gate.judging.hidden_input import HiddenInput
from qoslint.gate.judging.node_evidence import NodeEvidence, has_blocked_update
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
        self._get_hidden = cache(partial(HiddenInput, compared))

    def complete(self, violation: Violation) -> Violation:
        """Return the violation with its evidence, if the change is what exceeds its budget."""
        budgets, clusters = self._choose(violation)
        for change in budgets.iter_changes(violation, clusters):
            if change.is_worse:
                violation = _blame_growth(violation, change)
            if violation.rule.configured_severity or not change.after.is_exceeded:
                continue
            weighed = []
            for load in self._iter_proven_loads(change, budgets, clusters):
                if load and load.is_exceeded:
                    excuse = self._doubts.find_excuse(load, clusters.latest.cluster)
                    weighed.append(excuse or budgets.collect(load, clusters))
            if weighed:
                evidence = max(weighed, key=lambda item: decide(item).severity is Severity.ERROR)
                return budgets.advise(violation, change, clusters).with_evidence(evidence)
        return violation

    def _iter_proven_loads(
        self, change: LoadChange, budgets: _Budgets, clusters: ClusterPair
    ) -> Iterator[Load | None]:
        """Compare what both revisions show, and then also what the base hides."""
        hidden_input, load = self._get_hidden(clusters), change.after
        hidden = hidden_input.find_shares(change)
        is_quota_hidden = not change.before and any(map(hidden_input.is_hidden, load.sources))
        if not is_quota_hidden:
            yield budgets.find_proven_load(change, clusters, hidden)
        if hidden or is_quota_hidden:
            restored = replace(change, before=hidden_input.restore_base(change, hidden))
            yield budgets.find_proven_load(restored, clusters, frozenset())

    def is_worse(self, violation: Violation) -> bool:
        """Return whether a budget newly lacks the room, or lacks more of it than at the base."""
        budgets, clusters = self._choose(violation)
        if (nodes := violation.full_nodes) and nodes.is_rollout:
            return not (clusters.before and has_blocked_update(clusters.before, nodes.profiles))
        changes = budgets.iter_changes(violation, clusters)
        return any(change.is_worse or self._has_resumed_part(change.after) for change in changes)

    def _has_resumed_part(self, load: Load) -> bool:
        users = (share.object for share in load.demand.shares if load.list_scarce_keys(share))
        return load.is_exceeded and any(map(self._doubts.is_resumed, (*load.sources, *users)))

    def _choose(self, violation: Violation) -> tuple[_Budgets, ClusterPair]:
        budgets = self._nodes if violation.full_nodes else self._quotas
        return budgets, self._clusters[violation.affected.cluster]


def _blame_growth(violation: Violation, change: LoadChange) -> Violation:
    """Put first what grew, since the search for the causing edit tries only a few contributors."""
    grown = (obj.id for item in change.growth for obj in item.after.sources)
    contributors = tuple(dict.fromkeys((*grown, *violation.contributors)))
    if change.has_lower_limit:
        return replace(violation, contributors=contributors)
    refs = tuple(ref for item in change.growth for ref in item.iter_refs())
    return replace(violation, contributors=contributors, growth=refs)
