"""`check --since` and `--staged`: the findings that a change is responsible for.

A finding is reported if it is new, if its severity rose, or if the change edits its line or an
input of its failed target. Rules about changes, such as the rule for broken references, run with
the head. So after a LimitRange's maximum is lowered, the newly rejected pods are reported, although
their files did not change. A pod that was already rejected is not reported.

A merge is checked against each parent, and a change to the configuration under each version.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import chain
from typing import NamedTuple

from qoslint.cluster.admission.cluster_evaluation import include_context
from qoslint.core.doubts import DoubtKind
from qoslint.core.errors import QoslintError
from qoslint.core.findings import (
    Finding,
    FindingKey,
    Notice,
    Report,
    Severity,
    select_gaps,
)
from qoslint.core.gaps import Gap, GapCause
from qoslint.core.text import format_count, join_truncated
from qoslint.core.verdicts import History
from qoslint.engine.consequences import drop_consequences
from qoslint.engine.deduplication import ViolationGroups, group_violations, pick_primary
from qoslint.engine.kinds import Input
from qoslint.engine.runner import Violation
from qoslint.engine.suppression.filtering import filter_suppression_rules
from qoslint.eviction.order import list_orders
from qoslint.gate.attribution import (
    add_accounted_workloads,
    add_former_amounts,
    explain_slipped_block,
    merge_upgrade_errors,
)
from qoslint.gate.causing_edits import EditFinder
from qoslint.gate.comparison import ComparedRevisions, compare_revisions
from qoslint.gate.findings import RepairedInput, is_touched, list_new_groups
from qoslint.gate.gaps import select_change_gaps, select_change_notices
from qoslint.gate.loss_evidence import LossEvidence
from qoslint.gate.quota_evidence import QuotaEvidence
from qoslint.gate.revisions import RevisionPair, Revisions
from qoslint.gate.suppression_audit import AuditedChange, report_new_suppressions
from qoslint.gate.unchanged_releases import find_unchanged_releases
from qoslint.gate.upgrades import report_uncompared_upgrades
from qoslint.gate.way_out import add_way_out
from qoslint.project.check import (
    CheckResult,
    RuleRun,
    build_report,
    collect_shown_texts,
    finish_findings,
    keep_causes,
    run_rules,
    trace_findings,
)
from qoslint.project.load import load_run
from qoslint.project.run_spec import Needs
from qoslint.project.selection.types import TargetName
from qoslint.rendering.shared_renders import SharedRenders


class ChangeCheckResult(NamedTuple):
    """The findings of a change, and the unfiltered report of the head revision."""

    result: CheckResult
    full_report: Report
    """The head's report, without the rules that compare revisions."""
    compared: ComparedRevisions

    def select_change_findings(self) -> Report:
        """Return the part of the report that only a comparison finds, and `full_report` lacks."""
        report, known = self.result.report, set(map(_identify, self.full_report.findings))
        findings = tuple(item for item in report.findings if _identify(item) not in known)
        return replace(report, findings=findings)


def check_change(revisions: Revisions, cluster: str, needs: Needs) -> ChangeCheckResult:
    """Check a change against all its parents, under all the configurations that apply."""
    shared = SharedRenders()
    checked = _check_against_parents(revisions.pairs, cluster, needs, shared)
    if not revisions.own_pairs:
        return checked
    try:
        own = _check_against_parents(revisions.own_pairs, cluster, needs, shared)
    except QoslintError as error:
        report = replace(checked.result.report, config_error=f"at the change: {error}")
        return checked._replace(result=replace(checked.result, report=report))
    return checked._replace(result=_combine(checked, own.result, revisions.config_from))


def _check_against_parents(
    pairs: Sequence[RevisionPair], cluster: str, needs: Needs, shared: SharedRenders
) -> ChangeCheckResult:
    """Keep what is new to every parent. The result describes the first parent."""
    first, *others = (_check_against(pair, cluster, needs, shared) for pair in pairs)
    report = first.result.report
    for other in (item.result.report for item in others):
        keys = {key for item in _add_explained(other.findings) for key in item.occurrences}
        identities = {gap.identity for gap in other.coverage.gaps}
        gaps = [gap for gap in report.coverage.gaps if gap.identity in identities]
        report = replace(
            report,
            findings=tuple(_iter_shared_findings(report.findings, keys)),
            coverage=first.compared.head.build_coverage(gaps),
        )
    return first._replace(result=replace(first.result, report=report))


def _add_explained(findings: Iterable[Finding]) -> list[Finding]:
    return [item for finding in findings for item in (finding, *finding.explained_errors)]


def _iter_shared_findings(findings: Iterable[Finding], keys: set[FindingKey]) -> Iterator[Finding]:
    """Yield the findings with one of the keys. An error can be new although its cause is not."""
    for finding in findings:
        if keys.isdisjoint(finding.occurrences):
            yield from _iter_shared_findings(finding.explained_errors, keys)
        else:
            yield finding


def _check_against(
    pair: RevisionPair, cluster: str, needs: Needs, shared: SharedRenders
) -> ChangeCheckResult:
    compared = compare_revisions(pair, load_run(pair.build_run_spec(cluster, needs), shared))
    base, head = compared.base, compared.head

    unchanged = find_unchanged_releases(compared)
    run = run_rules(head, head.run_spec.rules, compared.build_check_input(), unchanged)
    base_groups, accepted = _run_rules_at_base(run.baseline_match.new, compared, unchanged)
    reported = _iter_possibly_reported(run.baseline_match.new, base_groups, compared)
    run = trace_findings(run, reported, head)
    result = build_report(keep_causes(_drop_change_rules(run), head), head)
    affected = [item for item in compared.list_affected_clusters() if item.kubelets]
    full_report = replace(result.report, orders=list_orders(map(include_context, affected)))
    groups = run.baseline_match.new
    loss_evidence = LossEvidence(compared, chain(*base_groups, accepted), run)
    selected, omissions = _select_findings(
        _compare_findings(groups, base_groups, loss_evidence, compared), run, compared
    )
    finder = EditFinder(compared)
    selected = _merge_causes(_add_edits(selected, finder), run, compared)
    findings = add_way_out(finish_findings(selected, head), selected, head)
    gaps = select_change_gaps(base, head, compared.losses)
    gaps += select_gaps(run.remarks)
    gaps += list(_iter_lowered_errors(findings, gaps))
    report = replace(
        full_report,
        findings=findings,
        rules=tuple(rule.describe() for rule in run.rules),
        notices=(
            *omissions,
            *report_uncompared_upgrades(base, head),
            *select_change_notices(result.report.notices, base, head),
        ),
        coverage=head.build_coverage(gaps),
        is_change=True,
        overview=compared.build_overview(),
        config_error=pair.head.config_error,
    )

    audited = AuditedChange(
        base_name=pair.base.revision.label,
        base_config=pair.base.config,
        base_state=base,
        head_config=pair.head.own_config or pair.head.config,
        head_state=head,
        head_run=run,
        touches=compared.files.is_near_edit_or_indent,
    )
    texts = {**result.texts, **collect_shown_texts(findings, head)}
    gated = report_new_suppressions(CheckResult(report, texts), audited)
    violations = dict(zip(map(_identify, findings), selected, strict=True))
    return ChangeCheckResult(
        _add_causing_edits(gated, violations, finder, compared), full_report, compared
    )


class _ComparedFinding(NamedTuple):
    """A finding at the head, and how it relates to the change."""

    violations: Sequence[Violation]
    is_edited: bool
    is_new: bool


def _add_edits(groups: ViolationGroups, finder: EditFinder) -> ViolationGroups:
    """Record the causing edits if there is an error, which may explain the other findings."""
    if len(groups) < 2 or not any(map(_select_errors, groups)):
        return groups
    completed = []
    for group in groups:
        edit = finder.find(pick_primary(group).location, group)
        completed.append([replace(violation, edit=edit) for violation in group])
    return completed


def _add_causing_edits(
    result: CheckResult,
    violations: Mapping[object, Sequence[Violation]],
    finder: EditFinder,
    compared: ComparedRevisions,
) -> CheckResult:
    head, findings, texts = compared.head, [], dict(result.texts)
    for finding in result.report.findings:
        group = violations.get(_identify(finding), ())
        is_old_failure = bool(group) and all(map(compared.base_evidence.is_old_failure, group))
        edit = None if is_old_failure else finder.find(finding.location, group)
        findings.append(replace(finding, causing_edit=edit))
        if edit and edit.line and edit.file not in texts and not head.is_secret(edit.file):
            texts[edit.file] = head.mask_secret_data(edit.file, head.read_text(edit.file) or "")
    return CheckResult(replace(result.report, findings=tuple(findings)), texts)


def _select_findings(
    findings: Iterable[_ComparedFinding], run: RuleRun, compared: ComparedRevisions
) -> tuple[ViolationGroups, list[Notice]]:
    """Keep the findings that the change touches or the base lacks, and count the rest."""
    repaired = RepairedInput(compared)
    reported, existing, uncovered = [], [], []
    for group, is_edited, is_new in findings:
        if not (is_edited or is_new):
            existing.append(group)
        elif not (_select_errors(group) or is_edited) and repaired.is_uncovered(group):
            uncovered.append(group)
        else:
            reported.append(group)

    def count_findings(groups: ViolationGroups) -> int:
        """Count as a full run does, which has one note for all chart defaults."""
        causes = _drop_consequences(groups, run, compared)
        defaults = sum(all(item.is_chart_default for item in group) for group in causes)
        return len(causes) - max(0, defaults - 1)

    notices = []
    if uncovered:
        count = format_count(count_findings(uncovered), "older finding")
        names = join_truncated(repaired.names)
        notices.append(
            Notice(f"Repairing {names} uncovers {count}. Run `qoslint check` for the list.")
        )
    omitted = count_findings(reported + existing) - count_findings(reported)
    if omitted > 0:
        count = format_count(omitted, "existing finding")
        base_name = compared.pair.base.revision.label
        notices.append(Notice(f"{count} hidden (unchanged since {base_name})."))
    return reported, notices


def _merge_causes(
    groups: ViolationGroups, run: RuleRun, compared: ComparedRevisions
) -> ViolationGroups:
    """Leave one finding for each cause."""
    violations = merge_upgrade_errors(chain(*groups), compared.upgrades)
    attributed = [add_accounted_workloads(violation, compared) for violation in violations]
    causes = chain(*_drop_consequences(group_violations(attributed), run, compared))
    groups = group_violations(explain_slipped_block(violation, compared) for violation in causes)
    return [add_former_amounts(group, compared) for group in groups]


def _drop_consequences(
    groups: ViolationGroups, run: RuleRun, compared: ComparedRevisions
) -> ViolationGroups:
    head, accepted = compared.head, run.baseline_match.baselined
    return drop_consequences(groups, accepted, head.patches.dropping, head.documents)


def _iter_possibly_reported(
    groups: ViolationGroups, base_groups: ViolationGroups, compared: ComparedRevisions
) -> Iterator[Violation]:
    """Yield the violations of each finding that is new, edited, or no longer an error."""
    is_new = list_new_groups(groups, base_groups, compared)
    was_error = _list_former_errors(groups, base_groups, compared)
    for index, group in enumerate(groups):
        is_lowered = _is_lowered_by_change(group, was_error=was_error[index])
        if is_new[index] or is_lowered or is_touched(group, compared):
            yield from group


def _compare_findings(
    groups: ViolationGroups,
    base_groups: ViolationGroups,
    loss_evidence: LossEvidence,
    compared: ComparedRevisions,
) -> Iterator[_ComparedFinding]:
    """Match the findings with those of the base, and decide again with what the base shows."""
    are_new = list_new_groups(groups, base_groups, compared)
    quotas = QuotaEvidence(compared)
    were_errors = _list_former_errors(groups, base_groups, compared)
    for group, is_new, was_error in zip(groups, are_new, were_errors, strict=True):
        if all(map(loss_evidence.is_suppressed, group)):
            continue
        is_edited = is_touched(group, compared)
        if is_new and _is_lowered(group):
            # If it worked at the base, a doubt may not be the cause.
            group = [compared.base_evidence.complete_violation(violation) for violation in group]
        if _is_lowered_by_change(group, was_error=was_error):
            group = [_add_lowered_gap(violation) for violation in group]
            is_edited = True  # The edit is the doubt, wherever it is written.
        if any(item.exceeded_quota for item in group):
            group = [quotas.complete(violation) for violation in group]
            is_new = is_new or any(violation.evidence for violation in group)
        finding = _ComparedFinding(group, is_edited, is_new)
        if any(item.lost for item in group):
            finding = _judge_loss(finding, loss_evidence, compared)
        yield finding


def _judge_loss(
    finding: _ComparedFinding, loss_evidence: LossEvidence, compared: ComparedRevisions
) -> _ComparedFinding:
    """Decide again about lost settings, which are new only if they did not merely move."""
    group = loss_evidence.complete(finding.violations)
    if _select_errors(group) and not _select_errors(finding.violations):
        return finding._replace(violations=group, is_new=True)
    is_in_new_file = group[0].location.file in compared.files.new_files
    if is_in_new_file and not any(map(loss_evidence.is_new, group)):
        return _ComparedFinding(group, is_edited=False, is_new=False)
    return finding._replace(violations=group)


def _add_lowered_gap(violation: Violation) -> Violation:
    gap = GapCause.LOWERED_ERROR, violation.affected.label
    return replace(violation, gaps=violation.gaps | {gap})


def _list_former_errors(
    groups: ViolationGroups, base_groups: ViolationGroups, compared: ComparedRevisions
) -> list[bool]:
    """Return, for each finding, whether the base has all its occurrences as errors."""
    base_errors = [_select_errors(group) for group in base_groups]
    return [not is_absent for is_absent in list_new_groups(groups, base_errors, compared)]


def _select_errors(violations: Sequence[Violation]) -> list[Violation]:
    return [violation for violation in violations if violation.severity is Severity.ERROR]


def _is_lowered(group: Sequence[Violation]) -> bool:
    return any(violation.verdict.explanation for violation in group)


def _is_lowered_by_change(group: Sequence[Violation], *, was_error: bool) -> bool:
    """Return whether a finding would be an error without a doubt that the change adds."""
    if _select_errors(group):
        return False
    for violation in group:
        evidence, doubt = violation.evidence, violation.verdict.doubt
        # Without pods, nothing is left unchecked.
        if evidence is None or doubt is None or doubt.kind is DoubtKind.NO_PODS:
            continue
        if was_error or (evidence.history is History.BROKEN and evidence.is_new(doubt)):
            return True
    return False


def _iter_lowered_errors(findings: Sequence[Finding], gaps: Sequence[Gap]) -> Iterator[Gap]:
    """Yield a gap for each error that the change lowers, unless its subject already has one."""
    subjects = {gap.subject for gap in gaps}
    for finding in findings:
        file, line = finding.location.file, finding.location.span.start.line
        for cause, subject in sorted(finding.gaps):
            if cause is GapCause.LOWERED_ERROR and subject not in subjects:
                subjects.add(subject)
                yield Gap(cause, subject, file, line)


def _run_rules_at_base(
    groups: ViolationGroups, compared: ComparedRevisions, unchanged: Collection[TargetName]
) -> tuple[ViolationGroups, list[Violation]]:
    """Run the rules that have findings at the head, if the base's configuration selects them.

    Return the findings, and the violations that a suppression or the baseline accepts.
    """
    codes = set()
    for group in groups:
        # An edited finding is always reported, so the base matters only for its severity.
        if not is_touched(group, compared) or _is_lowered(group) or group[0].lost:
            codes.add(group[0].rule.page.code)
    base = compared.base
    all_rules = [
        rule for rule in base.run_spec.rules if rule.check.kind.requires is not Input.CHANGE
    ]
    rules = [rule for rule in all_rules if rule.page.code in codes]
    # Whether a suppression is used depends on the findings of all other rules.
    if any(filter_suppression_rules(rules)):
        rules = all_rules
    if not rules:
        return (), []
    run = run_rules(base, rules, unchanged_releases=unchanged)
    accepted = [violation for violation, _ in run.filtered.suppressed]
    return run.baseline_match.new, [*accepted, *chain(*run.baseline_match.baselined)]


def _drop_change_rules(run: RuleRun) -> RuleRun:
    """Return the part of a run that a check of the head alone would have."""
    rules = tuple(rule for rule in run.rules if rule.check.kind.requires is not Input.CHANGE)
    codes = {rule.page.code for rule in rules}
    groups = [group for group in run.baseline_match.new if group[0].rule.page.code in codes]
    return run._replace(rules=rules, baseline_match=run.baseline_match._replace(new=groups))


def _combine(trusted: ChangeCheckResult, own: CheckResult, config_from: str) -> CheckResult:
    """Join the results under both configurations, and mark the findings of only one."""
    first, second = trusted.result.report, own.report
    rules = {rule.code: rule for rule in (*second.rules, *first.rules)}

    def mark(finding: Finding, remark: str) -> Finding:
        general, wording = rules[finding.rule].help, finding.wording
        if wording:
            wording = replace(wording, advice=f"{wording.advice or general} {remark}")
        return replace(finding, help=f"{finding.help or general} {remark}", wording=wording)

    old_only = f"Found only with the configuration and context of {config_from}."
    if all(finding.severity is not Severity.ERROR for finding in second.findings):
        old_only += " To use the new configuration, merge it in a separate pull request first."
    in_first, in_second = set(map(_identify, first.findings)), set(map(_identify, second.findings))
    findings = []
    for item in first.findings:
        findings.append(item if _identify(item) in in_second else mark(item, old_only))
    for item in second.findings:
        if _identify(item) not in in_first:
            findings.append(mark(item, "Found only with this change's configuration and context."))
    known_gaps = {gap.identity for gap in first.coverage.gaps}
    added_gaps = [gap for gap in second.coverage.gaps if gap.identity not in known_gaps]
    report = replace(
        first,
        findings=tuple(findings),
        rules=tuple(rules[code] for code in sorted(rules)),
        failed_checks=(*first.failed_checks, *second.failed_checks),
        coverage=trusted.compared.head.build_coverage([*first.coverage.gaps, *added_gaps]),
    )
    return CheckResult(report, {**trusted.result.texts, **own.texts})


def _identify(finding: Finding) -> object:
    return finding.rule, finding.severity, finding.location, frozenset(finding.objects)
