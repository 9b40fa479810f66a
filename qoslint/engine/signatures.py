"""The signature of each kind of check. A check module defines exactly one of these functions.

If the rule's page declares options, the function also takes `options: RuleOptions`.
`validate_pack` compares the annotation of a plugin's function with the one here.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from qoslint.analysis.declared_objects import DeclaredObject
    from qoslint.analysis.expectations.unmatched import UnmatchedExpectation
    from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
    from qoslint.cluster.manifests.suppressions import EvaluatedSuppression, NewSuppression
    from qoslint.cluster.nodes.configuration import NodeConfiguration
    from qoslint.core.findings import Problem
    from qoslint.diff.coverage import CoverageLoss
    from qoslint.diff.impact import ChangeSet
    from qoslint.diff.records import WorkloadChange
    from qoslint.discovery.result import UnreadValue
    from qoslint.plugin.pods import PodView
    from qoslint.plugin.workloads import NamespaceView, ObjectView, WorkloadView
    from qoslint.source.document import InvalidDocument
    from qoslint.usage.sizing import MeasuredRequest


class Checks(Protocol):
    """The check functions. Those about changes run only with `--since` or `--staged`."""

    def check_pod(self, pod: PodView, /) -> Iterable[Problem]:
        """Check each distinct pod that is not rejected and has a known QoS class."""

    def check_workload(self, workload: WorkloadView, /) -> Iterable[Problem]:
        """Check each workload, even if its pods are rejected or unknown."""

    def check_namespace(self, namespace: NamespaceView, /) -> Iterable[Problem]:
        """Check each namespace of each cluster."""

    def check_object(self, obj: ObjectView, /) -> Iterable[Problem]:
        """Check each object of any kind, as it is written."""

    def check_declared(self, declared: DeclaredObject, /) -> Iterable[Problem]:
        """Check the quantities of each workload, scope object and set of Helm values."""

    def check_usage(self, measured: MeasuredRequest, /) -> Iterable[Problem]:
        """Check each memory or CPU request that has measured usage."""

    def check_cluster(self, cluster: EvaluatedCluster, /) -> Iterable[Problem]:
        """Check each cluster."""

    def check_repository(self, clusters: tuple[EvaluatedCluster, ...], /) -> Iterable[Problem]:
        """Check all clusters together."""

    def check_node(self, node: NodeConfiguration, /) -> Iterable[Problem]:
        """Check each node profile and kubelet configuration."""

    def check_document(self, document: InvalidDocument, /) -> Iterable[Problem]:
        """Check each document that failed to parse or render."""

    def check_unread_value(self, value: UnreadValue, /) -> Iterable[Problem]:
        """Check a resource setting in Helm values that has no effect."""

    def check_unmatched_expectation(self, unmatched: UnmatchedExpectation, /) -> Iterable[Problem]:
        """Check each entry of `expect` that selects no pod."""

    def check_suppression(self, suppression: EvaluatedSuppression, /) -> Iterable[Problem]:
        """Check each suppression, after all other rules."""

    def check_new_suppression(self, suppression: NewSuppression, /) -> Iterable[Problem]:
        """Check each suppression that a change adds."""

    def check_change(self, change: WorkloadChange, /) -> Iterable[Problem]:
        """Check each changed workload."""

    def check_changes(self, changes: ChangeSet, /) -> Iterable[Problem]:
        """Check the whole change."""

    def check_coverage_loss(self, loss: CoverageLoss, /) -> Iterable[Problem]:
        """Check each workload that a change makes unknown or takes out of its cluster."""


def _read_subject_types() -> dict[str, str]:
    subjects = {}
    for name, function in vars(Checks).items():
        if name.startswith("check_"):
            subjects[name], _ = function.__annotations__.values()
    return subjects


CHECK_SUBJECTS: Mapping[str, str] = _read_subject_types()
"""The name of the argument type of each check function."""
