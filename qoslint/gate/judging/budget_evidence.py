"""The evidence about any kind of budget. Few changes exceed one, so its code is imported late."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING

from qoslint.engine.runner import Violation
from qoslint.gate.comparing.comparison import ComparedRevisions

if TYPE_CHECKING:
    from qoslint.gate.judging.node_evidence import NodeEvidence
    from qoslint.gate.judging.quota_evidence import QuotaEvidence


class BudgetEvidence:
    """The exceeded quotas and the full nodes of the head, compared with those of the base."""

    def __init__(self, compared: ComparedRevisions) -> None:
        """Store the comparison."""
        self._compared = compared

    def complete(self, violation: Violation) -> Violation:
        """Return the violation with its evidence, if the change is what exceeds its budget."""
        return self._choose(violation).complete(violation)

    def is_worse(self, violation: Violation) -> bool:
        """Return whether a budget is newly exceeded, or by more than at the base."""
        return violation.is_about_budget and self._choose(violation).is_worse(violation)

    def _choose(self, violation: Violation) -> NodeEvidence | QuotaEvidence:
        return self._nodes if violation.full_nodes else self._quotas

    @cached_property
    def _nodes(self) -> NodeEvidence:
        from qoslint.gate.judging.node_evidence import NodeEvidence

        return NodeEvidence(self._compared)

    @cached_property
    def _quotas(self) -> QuotaEvidence:
        from qoslint.gate.judging.quota_evidence import QuotaEvidence

        return QuotaEvidence(self._compared)
