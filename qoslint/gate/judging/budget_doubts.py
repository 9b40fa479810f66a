"""The doubts about the users of a budget, such as guessed values, which may excuse an excess."""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Mapping
from functools import cache, cached_property

from qoslint.analysis.budgets.loads import Load, Share
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.manifests.autoscalers import HTTP_SCALER_KIND
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.core.results.doubts import Doubt, DoubtKind
from qoslint.core.results.findings import Severity
from qoslint.core.results.verdicts import Evidence, Fault, decide
from qoslint.gate.comparing.comparison import ComparedRevisions
from qoslint.gate.comparing.gaps import iter_deployers
from qoslint.project.error_evidence import ErrorEvidence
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
        certain, uncertain = [], []
        for share in filter(load.list_scarce_keys, load.demand.shares):
            doubts = self._iter_share_doubts(share, cluster)
            evidence = self.get_evidence(share.object).add_doubts(*doubts)
            if decide(evidence).severity is Severity.ERROR:
                certain.append(share)
            else:
                uncertain.append(evidence)
        if not uncertain or load.with_shares(certain).is_exceeded:
            return None
        return uncertain[0]

    def _collect_for_object(self, obj: KubeObject) -> Evidence:
        evidence = self._errors.collect(obj.document, Fault.BUDGET)
        # The pods of a build that was suspended earlier may still run.
        if (None, True) in self._iter_suspensions(obj):
            evidence = evidence.add_doubts(_NEVER_APPLIED)
        return self._errors.drop_printed_placeholders(evidence, obj.document)

    def _iter_share_doubts(self, share: Share, cluster: Cluster) -> Iterator[Doubt]:
        obj = share.object
        if (obj.group, obj.kind) == _ENVOY_PROXY:
            yield Doubt(DoubtKind.NO_PODS, f"{share.label} has pods only if a Gateway uses it", "")
        if share.count_ref and cluster.has_pod_starter(obj, HTTP_SCALER_KIND):
            reason = f"an HTTPScaledObject decides how many pods {share.label} has"
            yield Doubt(DoubtKind.NO_PODS, reason, "")

    def is_resumed(self, obj: KubeObject) -> bool:
        """Return whether the change makes Flux apply an object again, or for the first time."""
        return (True, False) in self._iter_suspensions(obj)

    def _iter_suspensions(self, obj: KubeObject) -> Iterator[tuple[bool | None, bool]]:
        """Yield whether each deployer was and is suspended. One that is new has None."""
        for deployer in iter_deployers(obj.document, self._compared.head):
            if isinstance(deployer, Document):
                former = self._base_documents.get(identify_deployment(deployer))
                yield is_suspended(former) if former else None, is_suspended(deployer)

    @cached_property
    def _base_documents(self) -> Mapping[Hashable, Document]:
        return {identify_deployment(item): item for item in self._compared.base.discovery.documents}
