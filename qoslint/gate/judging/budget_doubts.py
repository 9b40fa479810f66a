"""The doubts about the users of a budget, such as guessed values, which may excuse an excess."""

from __future__ import annotations

from functools import cache

from qoslint.analysis.budgets.growth import keep_base_figures
from qoslint.analysis.budgets.loads import Demand, Load
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.core.results.findings import Severity
from qoslint.core.results.verdicts import Evidence, Fault, decide
from qoslint.gate.comparing.comparison import ComparedRevisions
from qoslint.gate.comparing.gaps import build_unread_test
from qoslint.project.error_evidence import ErrorEvidence


class BudgetDoubts:
    """What is certain about the shares of a change, for quotas and nodes alike."""

    def __init__(self, compared: ComparedRevisions) -> None:
        """Store the comparison. Nothing is computed yet."""
        self._compared = compared
        self._errors = ErrorEvidence(compared.head)
        self.get_evidence = cache(self._collect_for_object)
        self.get_proven = cache(self._count_proven)

    def find_excuse(self, load: Load) -> Evidence | None:
        """Return the evidence of an uncertain user, if the budget is not exceeded without those."""
        certain, uncertain = [], []
        for share in filter(load.list_scarce_keys, load.demand.shares):
            evidence = self.get_evidence(share.object)
            if decide(evidence).severity is Severity.ERROR:
                certain.append(share)
            else:
                uncertain.append(evidence)
        if not uncertain or load.with_shares(certain).is_exceeded:
            return None
        return uncertain[0]

    def _collect_for_object(self, obj: KubeObject) -> Evidence:
        evidence = self._errors.collect(obj.document, Fault.BUDGET)
        return self._errors.drop_printed_placeholders(evidence, obj.document)

    def _count_proven(self, head: Demand, base: Demand | None) -> Demand:
        """Return the demand without the growth that may only be due to better knowledge.

        That includes all input that fails at the base, since nothing shows that it fit.
        """
        compared = self._compared
        is_unread = build_unread_test(compared.head, compared.base, compared.files.find_origin)
        unread = {share.identity for share in head.shares if is_unread(share.object)}
        return keep_base_figures(head, base or Demand(), unread)
