"""The plugin API: the only qoslint module that a plugin, or a built-in rule about pods, imports.

Queries are members of the objects that checks receive, so this module has only types, constants
and a few functions for text. See `docs/guides/custom-rules.md`.
"""

from importlib import import_module
from typing import TYPE_CHECKING

from qoslint.analysis.declared_objects import DeclaredObject
from qoslint.analysis.expectations.unmatched import UnmatchedExpectation
from qoslint.analysis.qos_class import InjectedDemotion
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.rejections import WorkloadRejection
from qoslint.cluster.admission.steps import AdmissionStep
from qoslint.cluster.manifests.quantities import AuthoredQuantity
from qoslint.cluster.manifests.selectors import matches_any_wildcard
from qoslint.cluster.manifests.suppressions import EvaluatedSuppression, NewSuppression
from qoslint.cluster.nodes.configuration import NodeConfiguration
from qoslint.config.rule_pages import RuleOptions, RulePack
from qoslint.core.errors import find_closest_match
from qoslint.core.escaping import escape_hidden
from qoslint.core.findings import (
    OBJECT,
    FieldPart,
    FieldRef,
    Finding,
    Problem,
    RelatedField,
    RemoveField,
    Report,
    SetField,
    Severity,
    SourceTextLookup,
)
from qoslint.core.span import format_field_path
from qoslint.core.style import Style
from qoslint.core.text import format_count, join_truncated, join_with_and
from qoslint.discovery.result import UnreadValue
from qoslint.eviction.groups import EvictionGroup
from qoslint.k8s.api.admission_outcome import AdmissionStage, RejectionReason
from qoslint.k8s.api.pod import CPU, EPHEMERAL_STORAGE, MEMORY, FieldPath
from qoslint.k8s.api.qos import QOSClass
from qoslint.k8s.api.quantity import Quantity, parse_quantity
from qoslint.plugin.details import PodDetails
from qoslint.plugin.hooks import hookimpl
from qoslint.plugin.pods import ContainerView, OomScore, PodView
from qoslint.plugin.workloads import NamespaceView, WorkloadView
from qoslint.source.document import InvalidDocument
from qoslint.usage.sizing import MeasuredRequest

# Every run imports this module, but few compare revisions, which is slow to import.
if TYPE_CHECKING:
    from qoslint.diff.coverage import CoverageLoss
    from qoslint.diff.impact import ChangeSet
    from qoslint.diff.records import WorkloadChange
else:

    def __getattr__(name: str) -> object:
        modules = {"ChangeSet": "impact", "CoverageLoss": "coverage", "WorkloadChange": "records"}
        if name not in modules:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(import_module(f"qoslint.diff.{modules[name]}"), name)


__all__ = [  # noqa: RUF022 (grouped by purpose)
    # What checks receive
    "ContainerView",
    "NamespaceView",
    "PodView",
    "WorkloadView",
    "AuthoredQuantity",
    "DeclaredObject",
    "MeasuredRequest",
    "OomScore",
    "RuleOptions",
    "WorkloadRejection",
    # What checks yield
    "OBJECT",
    "FieldPart",
    "FieldPath",
    "FieldRef",
    "Problem",
    "RelatedField",
    "RemoveField",
    "SetField",
    "Severity",
    # Kubernetes terms
    "CPU",
    "EPHEMERAL_STORAGE",
    "MEMORY",
    "AdmissionStage",
    "EvictionGroup",
    "QOSClass",
    "Quantity",
    "RejectionReason",
    "parse_quantity",
    # Text
    "find_closest_match",
    "format_count",
    "format_field_path",
    "join_truncated",
    "join_with_and",
    "matches_any_wildcard",
    # Hooks and output formats
    "API_VERSION",
    "Finding",
    "Report",
    "RulePack",
    "SourceTextLookup",
    "Style",
    "escape_hidden",
    "hookimpl",
    # Provisional: these can change in any release
    "AdmissionStep",
    "ChangeSet",
    "CoverageLoss",
    "EvaluatedCluster",
    "EvaluatedSuppression",
    "InjectedDemotion",
    "InvalidDocument",
    "NewSuppression",
    "NodeConfiguration",
    "PodDetails",
    "UnmatchedExpectation",
    "UnreadValue",
    "WorkloadChange",
]

API_VERSION = 1
"""Incremented when a name that is not provisional changes incompatibly."""
