"""The doubts about the users of a budget, such as guessed values, which may excuse an excess."""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Mapping
from functools import cache, cached_property

from qoslint.analysis.budgets.loads import Load, Share
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.manifests.autoscalers import is_http_scaler_of
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.core.grouping import group_by
from qoslint.core.results.doubts import Doubt, DoubtKind
from qoslint.core.results.findings import Severity
from qoslint.core.results.verdicts import Evidence, Fault, decide
from qoslint.gate.comparing.comparison import ComparedRevisions
from qoslint.project.evidence.error_evidence import ErrorEvidence
from qoslint.project.selection.types import identify_deployment, is_suspended
from qoslint.source.document import Document

_ENVOY_PROXY = ("gateway.envoyproxy.io", "EnvoyProxy")
_NEVER_APPLIED = Doubt(DoubtKind.NO_PODS, "it is part of a new Flux build that is suspended", "")


class BudgetDoubts:
    """What is certain about the shares of a change, for quotas and nodes alike."""

    def __init__(self, compared: ComparedRevisions) -> None:
        """Store the comparison. Nothing is computed yet."""
        self._compared = compared
        self._errors = ErrorEvidence(compared.head)
        self.get_evidence = cache(self._collect_for_object)

    def find_excuse(self, load: Load, cluster: Cluster) -> Evidence | None:
        """Return the evidence of an uncertain user, if the budget is not exceeded without those."""
        users = filter(load.list_scarce_keys, load.demand.shares)
        groups = group_by(users, lambda share: self.is_uncertain(share, cluster))
        certain, uncertain = groups.get(False, ()), groups.get(True, ())
        if not uncertain or load.with_shares(certain).is_exceeded:
            return None
        return self._collect_for_share(uncertain[0], cluster)

    def is_uncertain(self, share: Share, cluster: Cluster) -> bool:
        """Return whether an excess only warns if it depends on a share."""
        return decide(self._collect_for_share(share, cluster)).severity is not Severity.ERROR

    def _collect_for_share(self, share: Share, cluster: Cluster) -> Evidence:
        obj, reasons = share.object, []
        if (obj.group, obj.kind) == _ENVOY_PROXY:
            reasons.append(f"{share.label} has pods only if a Gateway uses it")
        if any(is_http_scaler_of(item, obj) for item in cluster.list_pod_starters(obj)):
            reasons.append(f"an HTTPScaledObject decides how many pods {share.label} has")
        doubts = (Doubt(DoubtKind.NO_PODS, reason, "") for reason in reasons)
        return self.get_evidence(obj).add_doubts(*doubts)

    def _collect_for_object(self, obj: KubeObject) -> Evidence:
        evidence = self._errors.collect(obj.document, Fault.BUDGET)
        # The pods of a build that was suspended earlier may still run.
        if (None, True) in self._iter_suspensions(obj):
            evidence = evidence.add_doubts(_NEVER_APPLIED)
        return self._errors.drop_printed_placeholders(evidence, obj.document)

    def is_resumed(self, obj: KubeObject) -> bool:
        """Return whether the change makes Flux apply an object again, or for the first time."""
        return (True, False) in self._iter_suspensions(obj)

    def _iter_suspensions(self, obj: KubeObject) -> Iterator[tuple[bool | None, bool]]:
        """Yield whether each deployer was and is suspended. One that is new has None."""
        for deployer in self._compared.head.iter_deployers(obj.document):
            if isinstance(deployer, Document):
                former = self._base_documents.get(identify_deployment(deployer))
                yield is_suspended(former) if former else None, is_suspended(deployer)

    @cached_property
    def _base_documents(self) -> Mapping[Hashable, Document]:
        return {identify_deployment(item): item for item in self._compared.base.discovery.documents}
