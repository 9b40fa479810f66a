"""The table of check kinds: the subject of each, its collector, and what it reads.

A check module defines exactly one of these functions. If the rule's page declares options, the
function also takes `options: RuleOptions`. A run of a part of the project loads no more than its
rules read according to this table, whether they are built in or come from a plugin.

A built-in rule that also applies to volume claims defines `check_claim` as a second function.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from enum import Enum, IntEnum, auto

from qoslint.cluster.admission.effective_pod import Fact
from qoslint.cluster.mutation.generation import GENERATOR_KINDS
from qoslint.cluster.spec import EXPECTATION_KEYWORD, PRIORITY_KEYWORD
from qoslint.config.loader import Config
from qoslint.engine import subjects
from qoslint.engine.subjects import CheckInput, CheckSubject
from qoslint.renderers.summary import TargetSummary

_QUOTA_KINDS = frozenset({"ResourceQuota", *(kind for _, kind in GENERATOR_KINDS)})


class Extent(IntEnum):
    """How much of a project is read around an object, from the least to the most."""

    OBJECT = auto()
    """The object, and the context that admission applies to it."""
    NAMESPACE = auto()
    PRIORITIES = auto()
    """The priority and node selector of each workload of the cluster, and no other field."""
    CLUSTER = auto()
    PROJECT = auto()


class Input(Enum):
    """Something that only some runs have."""

    USAGE = auto()
    CHANGE = auto()


class Filter(Enum):
    """What must be selected for a problem to be reported."""

    CLUSTER = auto()
    FILE = auto()
    NOTHING = auto()


@dataclass(frozen=True, eq=False)
class CheckKind:
    """A kind of check function."""

    name: str
    subject: str
    """The type of the function's argument."""
    collect: Callable[[CheckInput], Iterable[CheckSubject]]
    reads: Extent = Extent.OBJECT
    condition: Callable[[Config, TargetSummary], bool] = lambda *_: True
    """Whether the configuration or a target makes it read that much, and not only an object."""
    requires: Input | None = None
    filter: Filter = Filter.CLUSTER
    is_suppressible: bool = True
    has_overriding_help: bool = False
    """Whether one cluster's help warns against the usual advice, and so wins on a shared line."""
    has_distinct_causes: bool = False
    """Whether different messages at one line stay separate findings, even across clusters."""
    is_about_failures: bool = False
    """Whether its subjects are input that was not parsed or rendered, rather than objects."""
    needs: Fact | None = None
    """What must be known about the pods of a workload. The check is not called for the others."""

    def iter_subjects(self, run: CheckInput) -> Iterator[CheckSubject]:
        """Yield the subjects of a run that have what the kind needs."""
        for subject in self.collect(run):
            if self.needs is None or subject.is_known(self.needs):
                yield subject


def _has_quota(_: Config, summary: TargetSummary) -> bool:
    return summary.has_any_kind(_QUOTA_KINDS)


def _has_nodes(config: Config, _: TargetSummary) -> bool:
    return any(spec.nodes for spec in config.clusters)


def _has_expect_section(config: Config, _: TargetSummary) -> bool:
    return any(spec.expectations for spec in config.clusters)


def _has_rival_pods(config: Config, summary: TargetSummary) -> bool:
    """Return whether pods share nodes or appear in expectations."""
    if _has_nodes(config, summary) or _has_expect_section(config, summary):
        return True
    return EXPECTATION_KEYWORD in summary.keywords


def _has_prioritized_job(_: Config, summary: TargetSummary) -> bool:
    return PRIORITY_KEYWORD in summary.keywords and summary.has_any_kind(("Job", "CronJob"))


COVERAGE_CHECK = CheckKind(
    "check_coverage_loss", "CoverageLoss", subjects.collect_coverage_losses, requires=Input.CHANGE
)
CLAIM_CHECK = CheckKind("check_claim", "DeclaredClaim", subjects.collect_claims)
# The subjects of these two depend on the results of all other rules, so they are collected later.
# If their findings could be suppressed, a bad suppression could hide itself.
SUPPRESSION_CHECK = CheckKind(
    "check_suppression",
    "EvaluatedSuppression",
    lambda _: (),
    filter=Filter.FILE,
    is_suppressible=False,
)
NEW_SUPPRESSION_CHECK = CheckKind(
    "check_new_suppression",
    "NewSuppression",
    lambda _: (),
    requires=Input.CHANGE,
    is_suppressible=False,
)

CHECK_KINDS = (
    # The plugin API publishes these four.
    CheckKind("check_pod", "PodView", subjects.collect_pods, needs=Fact.CLASS),
    CheckKind("check_workload", "WorkloadView", subjects.collect_workloads),
    CheckKind("check_object", "ObjectView", subjects.collect_objects),
    CheckKind("check_namespace", "NamespaceView", subjects.collect_namespaces, Extent.NAMESPACE),
    CheckKind("check_amounts", "AdmittedWorkload", subjects.collect_admitted, needs=Fact.AMOUNTS),
    CheckKind("check_class", "AdmittedWorkload", subjects.collect_admitted, needs=Fact.CLASS),
    CheckKind(
        "check_critical_pod",
        "CriticalPod",
        subjects.collect_critical_pods,
        Extent.CLUSTER,
        _has_nodes,
        needs=Fact.CLASS,
        has_overriding_help=True,
    ),
    CheckKind("check_declared", "DeclaredObject", subjects.collect_declared_objects),
    CheckKind("check_context", "EvaluatedCluster", subjects.collect_clusters),
    CheckKind(
        "check_quotas", "EvaluatedCluster", subjects.collect_clusters, Extent.NAMESPACE, _has_quota
    ),
    CheckKind(
        "check_priorities",
        "EvaluatedCluster",
        subjects.collect_clusters,
        Extent.PRIORITIES,
        _has_prioritized_job,
    ),
    CheckKind(
        "check_cluster",
        "EvaluatedCluster",
        subjects.collect_clusters,
        Extent.CLUSTER,
        _has_rival_pods,
    ),
    CheckKind(
        "check_repository", "tuple[EvaluatedCluster, ...]", subjects.collect_project, Extent.PROJECT
    ),
    CheckKind("check_node", "NodeConfiguration", subjects.collect_nodes),
    CheckKind("check_unread_value", "UnreadValue", subjects.collect_unread_values),
    CheckKind("check_unmatched_patch", "PatchUse", subjects.collect_unmatched_patches),
    CheckKind("check_dropping_patch", "PatchUse", subjects.collect_dropping_patches),
    CheckKind(
        "check_unmatched_expectation",
        "UnmatchedExpectation",
        subjects.collect_unmatched_expectations,
        Extent.PROJECT,
        _has_expect_section,
    ),
    CheckKind(
        "check_usage",
        "MeasuredRequest",
        subjects.collect_usage,
        requires=Input.USAGE,
        needs=Fact.AMOUNTS,
    ),
    CheckKind(
        "check_change",
        "WorkloadChange",
        subjects.collect_workload_changes,
        Extent.CLUSTER,
        _has_nodes,
        requires=Input.CHANGE,
    ),
    CheckKind(
        "check_changes",
        "ChangeSet",
        subjects.collect_change_set,
        Extent.CLUSTER,
        _has_nodes,
        requires=Input.CHANGE,
        filter=Filter.NOTHING,
    ),
    COVERAGE_CHECK,
    CheckKind(
        "check_broken_reference",
        "BrokenReference | PatchUse | UndefinedVariable",
        subjects.collect_broken_references,
        has_distinct_causes=True,
        requires=Input.CHANGE,
    ),
    CheckKind("check_upgrade", "Upgrade", subjects.collect_upgrades, requires=Input.CHANGE),
    CheckKind(
        "check_lost_settings",
        "LostSettings | RestoredValue | OverriddenValue",
        subjects.collect_lost_settings,
        has_distinct_causes=True,
        requires=Input.CHANGE,
    ),
    CheckKind(
        "check_document",
        "InvalidDocument | LostWorkloads",
        subjects.collect_documents,
        filter=Filter.NOTHING,
        has_distinct_causes=True,
        is_about_failures=True,
    ),
    CheckKind(
        "check_remote_document",
        "InvalidDocument",
        subjects.collect_invalid_documents,
        filter=Filter.NOTHING,
        has_distinct_causes=True,
        is_about_failures=True,
    ),
    SUPPRESSION_CHECK,
    NEW_SUPPRESSION_CHECK,
)
