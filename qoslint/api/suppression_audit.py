"""Reporting of suppressions that a change adds (QOS007, not suppressible)."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import NamedTuple

from qoslint.api.commands import RuleRun, run_rules
from qoslint.api.state import ProjectState
from qoslint.config.file import locate_project_refs
from qoslint.config.loader import Config
from qoslint.core.errors import UsageError
from qoslint.core.findings import FieldRef, Finding, Location
from qoslint.core.span import FILE_START
from qoslint.core.text import join_truncated
from qoslint.engine.changes import SpanChangedPredicate
from qoslint.engine.deduplication import ViolationGroups, build_findings, group_violations
from qoslint.engine.registry import Rule, RuleSelection, select_rules
from qoslint.engine.runner import (
    AffectedObject,
    ChangeSubjects,
    CheckSubject,
    run_checks,
)
from qoslint.engine.suppression.baseline import match_baseline
from qoslint.engine.suppression.changes import (
    BaseSuppressions,
    ClusterObjectKey,
    RenameMap,
    RuleRelaxation,
    SelectedRules,
    SuppressedViolations,
    SuppressionLedger,
    find_lost_findings,
    find_newly_baselined,
    find_newly_suppressed,
    find_relaxations,
    partition_by_base,
)
from qoslint.engine.suppression.collection import (
    collect_annotation_suppressions,
    collect_exception_suppressions,
)
from qoslint.engine.suppression.matching import ExceptionIndex, ScopedSuppression
from qoslint.model.manifests.suppressions import NewSuppression, SuppressionForm
from qoslint.source.locations import locate_refs

_CHECK_NAME = "check_new_suppression"
_FORM_PHRASES: Mapping[SuppressionForm, str] = {
    form: f"this {form} suppresses" for form in SuppressionForm
}


class AuditHead(NamedTuple):
    """The checked head revision, with its changed lines and renames."""

    state: ProjectState
    paths: Sequence[str]
    config: Config
    changes: ChangeSubjects
    rule_run: RuleRun
    touches: SpanChangedPredicate
    renames: RenameMap


class AuditBase(NamedTuple):
    """The base revision's name, own rule selection and state."""

    name: str
    selection: RuleSelection
    state: ProjectState | None


class AuditCandidates(NamedTuple):
    """Violations suppressed at the head, split by whether the suppression is unchanged."""

    old: SuppressedViolations
    new: SuppressedViolations
    baselined: ViolationGroups
    newly_baselined: ViolationGroups
    locations: Mapping[FieldRef, Location]

    @property
    def codes(self) -> frozenset[str]:
        """The codes of the rules that must also run at the base revision."""
        items = (*(item for item, _ in self.new), *(group[0] for group in self.newly_baselined))
        return frozenset(item.rule.page.code for item in items)


class AuditResult(NamedTuple):
    """The findings about new suppressions; `rule` is None if the rule is not selected."""

    findings: tuple[Finding, ...] = ()
    rule: Rule | None = None
    failed_checks: tuple[str, ...] = ()


def find_audit_candidates(head: AuditHead, base: AuditBase) -> AuditCandidates:
    """Find violations that may be newly suppressed, without running rules at the base."""
    documents, file = head.state.documents, head.config.file
    items = head.rule_run.filtered.suppressed
    origins = {entry.origin for _, matching in items for entry in matching}
    refs = [entry for entry in origins if isinstance(entry, FieldRef)]
    locations = locate_project_refs(refs, documents, file)
    base_suppressions = (
        _collect_base_suppressions(head.renames, base)
        if items
        else BaseSuppressions({}, ExceptionIndex(), head.renames)
    )
    selection = head.config.selection
    if baseline := base.selection.baseline:
        counts = {head.renames.translate_key(key): n for key, n in baseline.counts.items()}
        baseline = baseline._replace(counts=counts)
    baseline_match = match_baseline(
        head.rule_run.baseline_match.baselined,
        baseline,
        selection.strict,
        documents,
        head.state.cluster_names,
    )
    partition = partition_by_base(items, base_suppressions, head.touches, locations)
    return AuditCandidates(*partition, baseline_match.baselined, baseline_match.new, locations)


def _collect_base_suppressions(renames: RenameMap, base: AuditBase) -> BaseSuppressions:
    annotations: dict[ClusterObjectKey, list[ScopedSuppression]] = {}
    for evaluated in base.state.clusters if base.state else ():
        for scoped in collect_annotation_suppressions((evaluated,), lambda _: False):
            for key in renames.translate_object(evaluated.cluster.name, scoped.owner):
                annotations.setdefault(key, []).append(scoped)
    exceptions = collect_exception_suppressions(base.selection.exceptions, "", lambda _: False)
    return BaseSuppressions(annotations, ExceptionIndex(exceptions), renames)


def audit_suppressions(
    head: AuditHead, base: AuditBase, candidates: AuditCandidates, base_run: RuleRun | None
) -> AuditResult:
    """Report new suppressions, new baseline entries and relaxed rules.

    `base_run` is the result of running `candidates.codes` at the base revision. The audit rule runs
    if either revision selects it, and the base's config wins, so a change cannot disable its own
    audit.
    """
    base_rules = _select_base_rules(head, base)
    rules = (*base_rules.rules, *head.rule_run.rules)
    audit_rule = next((rule for rule in rules if rule.check.name == _CHECK_NAME), None)
    if audit_rule is None:
        return AuditResult()
    subjects = [
        *_describe_new_suppressions(head, base, candidates, _build_ledger(head, base, base_run)),
        *_describe_relaxations(head, base_rules, base),
    ]
    documents = head.state.documents
    run = run_checks(
        (audit_rule,), {_CHECK_NAME: subjects}, partial(locate_refs, documents=documents)
    )
    findings = build_findings(group_violations(run.violations), documents)
    return AuditResult(findings, audit_rule, run.failures)


def _select_base_rules(head: AuditHead, base: AuditBase) -> SelectedRules:
    """Select the base revision's rules, falling back to those of the head."""
    head_selection = head.config.selection
    selection = head_selection.with_rules_from(base.selection)
    try:
        if selection != head_selection:
            return SelectedRules(selection, select_rules(selection, head.config.plugins.rule_packs))
    except UsageError:
        pass  # an invalid base selection cannot be compared
    return SelectedRules(head_selection, head.rule_run.rules)


def _build_ledger(head: AuditHead, base: AuditBase, rule_run: RuleRun | None) -> SuppressionLedger:
    if rule_run is None or base.state is None:
        return SuppressionLedger((), (), {}, head.renames)
    documents, selection = base.state.documents, base.selection
    baseline_match = match_baseline(
        rule_run.baseline_match.new,
        selection.baseline,
        selection.strict,
        documents,
        base.state.cluster_names,
    )
    return SuppressionLedger(
        rule_run.filtered.suppressed, baseline_match.baselined, documents, head.renames
    )


def _describe_new_suppressions(
    head: AuditHead, base: AuditBase, candidates: AuditCandidates, ledger: SuppressionLedger
) -> Iterator[CheckSubject]:
    """Yield a subject for new suppressions and baseline entries."""
    documents = head.state.documents
    for (origin, *_), pairs in find_newly_suppressed(
        candidates.old, candidates.new, ledger, documents
    ).items():
        first, _ = pairs[0]
        findings = _sort_by_severity(
            build_findings(group_violations(item for _, item in pairs), documents)
        )
        description = _FORM_PHRASES[first.form]
        suppression = NewSuppression(description, findings, base.name, first.suppression)
        yield CheckSubject(
            suppression,
            (AffectedObject(first.owner, ""),),
            origin if isinstance(origin, Location) else candidates.locations[origin],
        )
    items = tuple(
        find_newly_baselined(candidates.baselined, candidates.newly_baselined, ledger, documents)
    )
    if items:
        file = head.config.selection.baseline_file
        findings = _sort_by_severity(build_findings(group_violations(items), documents))
        suppression = NewSuppression("the baseline suppresses", findings, base.name)
        yield CheckSubject(suppression, (AffectedObject(file, ""),), Location(file, FILE_START))


def _describe_relaxations(
    head: AuditHead, base_rules: SelectedRules, base: AuditBase
) -> Iterator[CheckSubject]:
    """Yield a subject for each config field that now hides findings."""
    config = head.config
    relaxations = find_relaxations(base_rules, SelectedRules(config.selection, head.rule_run.rules))
    if not relaxations:
        return
    base_config = config._replace(selection=base_rules.selection)
    base_findings = _build_run_findings(
        head, run_rules(head.state, head.paths, base_config, head.changes)
    )
    by_relaxation: dict[RuleRelaxation, list[Finding]] = {}
    for finding in find_lost_findings(
        base_findings, _build_run_findings(head, head.rule_run), relaxations
    ):
        by_relaxation.setdefault(relaxations[finding.rule], []).append(finding)
    for relaxation, findings in by_relaxation.items():
        rules = sorted({finding.rule for finding in findings})
        names = join_truncated(rules)
        description = f"{relaxation.clause} {names} {relaxation.effect}"
        location = config.file.locate(relaxation.path) if config.file else findings[0].location
        suppression = NewSuppression(description, _sort_by_severity(findings), base.name)
        yield CheckSubject(suppression, (AffectedObject(location.file, ""),), location)


def _build_run_findings(head: AuditHead, rule_run: RuleRun) -> tuple[Finding, ...]:
    return build_findings(rule_run.baseline_match.new, head.state.documents)


def _sort_by_severity(findings: Iterable[Finding]) -> tuple[Finding, ...]:
    return tuple(sorted(findings, key=lambda finding: -finding.severity))
