"""Protocols of check modules. A module defines exactly one of these functions.

Each function is a stateless generator of problems and may see its subjects in any order. If the
rule has options, the function also takes an `options` argument.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Protocol, runtime_checkable

from qoslint.analysis.declared_objects import DeclaredObject
from qoslint.analysis.diff.impact import ChangeSet
from qoslint.analysis.diff.records import WorkloadChange
from qoslint.core.findings import Problem
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster, EvaluatedNamespace
from qoslint.model.admission.effective_pod import EvaluatedWorkload
from qoslint.model.admission.pod_evaluation import PodEvaluation
from qoslint.model.manifests.suppressions import EvaluatedSuppression, NewSuppression
from qoslint.model.nodes.configuration import NodeConfiguration
from qoslint.source.document import InvalidDocument


@runtime_checkable
class DocumentCheck(Protocol):
    """A check of a file or document that could not be parsed."""

    def check_document(self, document: InvalidDocument) -> Iterator[Problem]:
        """Yield the problems of the file or document."""


@runtime_checkable
class ObjectCheck(Protocol):
    """A check of a declared object of any kind, run once for all of its clusters."""

    def check_object(self, declared: DeclaredObject) -> Iterator[Problem]:
        """Yield the problems of the object."""


@runtime_checkable
class WorkloadCheck(Protocol):
    """A check of a workload, including its metadata and admission result."""

    def check_workload(self, evaluated: EvaluatedWorkload) -> Iterator[Problem]:
        """Yield the problems of the workload."""


@runtime_checkable
class PodCheck(Protocol):
    """A check of an effective pod, run once for all workloads with identical pods."""

    def check_pod(self, evaluation: PodEvaluation) -> Iterator[Problem]:
        """Yield the problems of the pod; `HERE` and `OBJECT` refer to each workload."""


@runtime_checkable
class NamespaceCheck(Protocol):
    """A check of one namespace of a cluster."""

    def check_namespace(self, namespace: EvaluatedNamespace) -> Iterator[Problem]:
        """Yield the problems of the namespace."""


@runtime_checkable
class ClusterCheck(Protocol):
    """A check of a cluster and all of its workloads."""

    def check_cluster(self, cluster: EvaluatedCluster) -> Iterator[Problem]:
        """Yield the problems of the cluster."""


@runtime_checkable
class NodeCheck(Protocol):
    """A check of a kubelet configuration from a file or a node profile."""

    def check_node(self, node: NodeConfiguration) -> Iterator[Problem]:
        """Yield the problems of the configuration."""


@runtime_checkable
class RepositoryCheck(Protocol):
    """A check across all clusters."""

    def check_repository(self, clusters: tuple[EvaluatedCluster, ...]) -> Iterator[Problem]:
        """Yield the problems that involve several clusters."""


@runtime_checkable
class SuppressionCheck(Protocol):
    """A check of a suppression, run after all other rules."""

    def check_suppression(self, evaluated: EvaluatedSuppression) -> Iterator[Problem]:
        """Yield the problems of the suppression; `HERE` refers to its location."""


@runtime_checkable
class NewSuppressionCheck(Protocol):
    """A check of a suppression that a change adds; its findings cannot be suppressed."""

    def check_new_suppression(self, new: NewSuppression) -> Iterator[Problem]:
        """Yield the problems of the new suppression; `HERE` refers to its location."""


@runtime_checkable
class ChangeCheck(Protocol):
    """A check of a workload that differs between two revisions."""

    def check_change(self, change: WorkloadChange) -> Iterator[Problem]:
        """Yield the problems of the change, at fields of the head revision."""


@runtime_checkable
class ChangesCheck(Protocol):
    """A check of all differences between two revisions, grouped by cause."""

    def check_changes(self, changes: ChangeSet) -> Iterator[Problem]:
        """Yield the problems of the changes as a whole, at fields of the head revision."""


CHECK_PROTOCOLS: Mapping[str, type] = {
    "check_document": DocumentCheck,
    "check_object": ObjectCheck,
    "check_workload": WorkloadCheck,
    "check_pod": PodCheck,
    "check_namespace": NamespaceCheck,
    "check_cluster": ClusterCheck,
    "check_node": NodeCheck,
    "check_repository": RepositoryCheck,
    "check_suppression": SuppressionCheck,
    "check_new_suppression": NewSuppressionCheck,
    "check_change": ChangeCheck,
    "check_changes": ChangesCheck,
}
"""The protocols, keyed by function name."""
