"""Reporting of the suppressions that a change adds (QOS007, not suppressible).

A comment or annotation is new if its line changed. Exceptions, the baseline and the rule settings
are compared with the base revision's. Neither needs another run of the rules.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import cached_property, partial
from itertools import chain

from qoslint.cluster.manifests.suppressions import NewSuppression, SuppressionForm
from qoslint.config.loader import Config
from qoslint.config.lookup import CONFIG_FILE_NAME
from qoslint.core.errors import UsageError
from qoslint.core.results.findings import FieldRef, Finding, Location
from qoslint.core.span import FILE_START, FieldPath, Span
from qoslint.core.text import format_count, join_truncated
from qoslint.engine.deduplication import build_findings, group_violations
from qoslint.engine.kinds import NEW_SUPPRESSION_CHECK
from qoslint.engine.registry import Rule, select_rules
from qoslint.engine.runner import Violation, locate_problems, run_checks
from qoslint.engine.subjects import AffectedObject, CheckSubject
from qoslint.engine.suppression.changes import (
    SelectedRules,
    count_new_baseline_entries,
    find_relaxations,
    iter_new_exceptions,
)
from qoslint.engine.suppression.matching import ScopedSuppression
from qoslint.project.check import CheckResult, RuleRun
from qoslint.project.state import ProjectState
from qoslint.source.document import Document
from qoslint.source.locations import locate_refs


@dataclass(frozen=True)
class AuditedChange:
    """A change, with each revision's own configuration, even if the check used another."""

    base_name: str
    base_config: Config
    base_state: ProjectState
    head_config: Config
    head_state: ProjectState
    head_run: RuleRun
    touches: Callable[[str, Span], bool]
    """Whether the change touches a span of a file of the head revision."""

    @cached_property
    def base_texts(self) -> frozenset[str]:
        """The text of each document of the base revision."""
        documents = self.base_state.documents.values()
        return frozenset(item.text for item in documents if isinstance(item, Document))


def report_new_suppressions(result: CheckResult, change: AuditedChange) -> CheckResult:
    """Add findings about new suppressions, new baseline entries and relaxed rules to `result`.

    QOS007 runs if either revision selects the rule, and the base's settings win, so a change
    cannot disable its own audit.
    """
    head_rules = _select_rules(change.head_config)
    try:
        base_rules = _select_rules(change.base_config)
    except UsageError:
        base_rules = head_rules  # An invalid selection cannot be compared.
    for rule in (*base_rules.rules, *head_rules.rules):
        if rule.check.kind is NEW_SUPPRESSION_CHECK:
            subjects = [
                *_describe_inline_suppressions(change),
                *_describe_exceptions(change),
                *_describe_baseline(change),
                *_describe_relaxations(change, base_rules, head_rules),
            ]
            return _add_findings(result, rule, subjects, change)
    return result


def _select_rules(config: Config) -> SelectedRules:
    rules = select_rules(config.rules, config.plugins.rule_packs)
    return SelectedRules(config.rules, rules)


def _describe_inline_suppressions(change: AuditedChange) -> Iterator[CheckSubject]:
    """Yield each changed comment or annotation that hides findings."""
    hidden: dict[ScopedSuppression, list[Violation]] = defaultdict(list)
    for violation, suppressions in change.head_run.filtered.suppressed:
        for scoped in suppressions:
            if scoped.form is not SuppressionForm.EXCEPTION:
                hidden[scoped].append(violation)
    refs = [scoped.origin for scoped in hidden if isinstance(scoped.origin, FieldRef)]
    locations = locate_refs(refs, change.head_state.documents)

    # One line can name several rules, and be rendered for several clusters.
    by_line: dict[tuple[Location, str, str], list[ScopedSuppression]] = defaultdict(list)
    for scoped, violations in hidden.items():
        origin = scoped.origin
        location = origin if isinstance(origin, Location) else locations[origin]
        ref = origin if isinstance(origin, FieldRef) else violations[0].ref
        if _is_changed(location, ref, change):
            by_line[location, scoped.suppression.reason, scoped.suppression.until].append(scoped)

    for (location, _, _), group in by_line.items():
        violations = list(chain.from_iterable(hidden[scoped] for scoped in group))
        findings = build_findings(group_violations(violations), change.head_state.documents)
        first = group[0]
        new = NewSuppression(
            f"this {first.form} suppresses",
            change.base_name,
            first.suppression,
            tuple(sorted(findings, key=lambda finding: -finding.severity)),
        )
        yield CheckSubject(new, (AffectedObject(first.owner, ""),), location)


def _is_changed(location: Location, ref: FieldRef, change: AuditedChange) -> bool:
    if location.exact and change.head_state.read_text(location.file) is not None:
        return change.touches(location.file, location.span)
    # A suppression that a template assembles, or in an archive, has no line. Compare its object.
    document = change.head_state.documents[ref.object.source, ref.object.document]
    return not isinstance(document, Document) or document.text not in change.base_texts


def _describe_exceptions(change: AuditedChange) -> Iterator[CheckSubject]:
    before, after = change.base_config.rules, change.head_config.rules
    for index, exception in iter_new_exceptions(before, after):
        description = f"this exception suppresses {exception.rule} on {exception.object}"
        new = NewSuppression(description, change.base_name, exception.suppression)
        yield _build_file_subject(new, _locate_setting(("rules", "exceptions", index), change))


def _describe_baseline(change: AuditedChange) -> Iterator[CheckSubject]:
    before, after = change.base_config.rules, change.head_config.rules
    if added := count_new_baseline_entries(before.baseline, after.baseline):
        count = format_count(added.total(), "more finding")
        names = join_truncated(dict.fromkeys(f"{key.rule} on {key.object}" for key in added))
        new = NewSuppression(f"the baseline suppresses {count}: {names}", change.base_name)
        yield _build_file_subject(new, Location(after.baseline_file, FILE_START))


def _describe_relaxations(
    change: AuditedChange, base_rules: SelectedRules, head_rules: SelectedRules
) -> Iterator[CheckSubject]:
    for relaxation, codes in find_relaxations(base_rules, head_rules).items():
        description = f"the configuration {relaxation.verb} {join_truncated(codes)}"
        new = NewSuppression(description, change.base_name)
        yield _build_file_subject(new, _locate_setting(relaxation.path, change))


def _locate_setting(path: FieldPath, change: AuditedChange) -> Location:
    if change.head_config.file:
        return change.head_config.file.locate(path)
    deleted = change.base_config.file
    return Location(deleted.name if deleted else CONFIG_FILE_NAME, FILE_START)


def _build_file_subject(new: NewSuppression, location: Location) -> CheckSubject:
    return CheckSubject(new, (AffectedObject(location.file, ""),), location)


def _add_findings(
    result: CheckResult, rule: Rule, subjects: list[CheckSubject], change: AuditedChange
) -> CheckResult:
    """Run `rule` on `subjects`, and merge its findings and their files into `result`."""
    locate = partial(locate_refs, documents=change.head_state.documents)
    run = run_checks((rule,), lambda _: subjects)
    violations = locate_problems(run.problems, locate)
    findings = build_findings(group_violations(violations), change.head_state.documents)
    texts, head = dict(result.texts), change.head_state
    for file in {finding.location.file for finding in findings} - texts.keys():
        text = head.read_text(file)
        if text is not None and not head.is_secret(file):
            texts[file] = head.mask_secret_data(file, text)
    rules = {item.code: item for item in (rule.describe(), *result.report.rules)}
    report = replace(
        result.report,
        findings=tuple(sorted((*result.report.findings, *findings), key=_get_sort_key)),
        rules=tuple(rules[code] for code in sorted(rules)),
        failed_checks=(*result.report.failed_checks, *run.failures),
    )
    return CheckResult(report, texts)


def _get_sort_key(finding: Finding) -> tuple[str, Span, str, str]:
    return finding.location.file, finding.location.span, finding.rule, finding.message
