"""The plugin API: the only qoslint module that a plugin imports.

Queries are members of the objects that checks receive, so this module has only types, constants
and a few functions for text. A member whose docstring starts with "Internal:" is for the built-in
rules, and is not part of the API. See `docs/guides/custom-rules.md`.
"""

from qoslint.cluster.admission.rejections import WorkloadRejection
from qoslint.cluster.manifests.selectors import matches_any_wildcard
from qoslint.config.rule_pages import RuleOptions, RulePack
from qoslint.core.escaping import escape_hidden
from qoslint.core.results.findings import (
    OBJECT,
    FieldPart,
    FieldRef,
    Finding,
    Problem,
    RelatedField,
    RemoveField,
    SetField,
    Severity,
    SourceTextLookup,
)
from qoslint.core.results.report import Report
from qoslint.core.style import Style
from qoslint.core.text import format_count, join_truncated, join_with_and
from qoslint.eviction.groups import EvictionGroup
from qoslint.k8s.api.admission_outcome import RejectionReason
from qoslint.k8s.api.pod import CPU, EPHEMERAL_STORAGE, MEMORY, FieldPath
from qoslint.k8s.api.qos import QOSClass
from qoslint.k8s.api.quantity import Quantity, parse_quantity
from qoslint.plugin.hooks import hookimpl
from qoslint.plugin.pods import ContainerView, OomScore, PodView
from qoslint.plugin.workloads import NamespaceView, ObjectView, WorkloadView

__all__ = [  # noqa: RUF022 (grouped by purpose)
    # What checks receive
    "ContainerView",
    "NamespaceView",
    "ObjectView",
    "PodView",
    "WorkloadView",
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
    "EvictionGroup",
    "QOSClass",
    "Quantity",
    "RejectionReason",
    "parse_quantity",
    # Text
    "format_count",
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
]

API_VERSION = 1
"""Incremented when the API changes incompatibly."""
