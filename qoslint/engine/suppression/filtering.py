"""Removal of suppressed violations, and checking of the suppressions themselves."""

from __future__ import annotations

import datetime
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from qoslint.cluster.manifests.suppressions import EvaluatedSuppression
from qoslint.config.rule_pages import RulePack, RulePage
from qoslint.config.rules import load_pages
from qoslint.core.errors import format_suggestion
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import SuppressedFinding
from qoslint.engine.deduplication import ViolationGroups, build_findings, group_violations
from qoslint.engine.kinds import SUPPRESSION_CHECK
from qoslint.engine.locations import find_comment_anchors
from qoslint.engine.registry import Rule, import_check
from qoslint.engine.runner import RefLocator, Violation, locate_problems, run_checks
from qoslint.engine.subjects import AffectedObject, CheckSubject
from qoslint.engine.suppression.coverage import ScanCoverage
from qoslint.engine.suppression.matching import ScopedSuppression, match_suppressions
from qoslint.source.locations import DocumentIndex

_MAX_HINTS = 200


class RuleContext(NamedTuple):
    """The rules that ran, all rule packs and the code prefixes of strict rules."""

    active: Sequence[Rule]
    packs: Sequence[RulePack]
    strict: tuple[str, ...]


class SuppressionResult(NamedTuple):
    """The remaining violations, the suppressed ones and any failed checks."""

    remaining: tuple[Violation, ...]
    suppressed: tuple[tuple[Violation, tuple[ScopedSuppression, ...]], ...] = ()
    failures: tuple[str, ...] = ()


def apply_suppressions(
    items: Sequence[Violation],
    suppressions: Sequence[ScopedSuppression],
    scanned: ScanCoverage,
    rules: RuleContext,
    locate: RefLocator,
) -> SuppressionResult:
    """Remove suppressed violations and add those found in the suppressions themselves."""
    if not suppressions:
        return SuppressionResult(tuple(items))
    today = datetime.date.today()
    anchors = find_comment_anchors(items, scanned.documents, scanned.commented_sources)
    matches = match_suppressions(
        items, anchors, suppressions, rules.strict, scanned.documents, today
    )
    suppression_rules = list(filter_suppression_rules(rules.active))
    subjects = [
        CheckSubject(suppression, (AffectedObject(scoped.owner, ""),), scoped.origin)
        for scoped, suppression in _evaluate_suppressions(suppressions, matches.used, rules, today)
    ]
    run = run_checks(suppression_rules, lambda _: subjects)
    violations = locate_problems(run.problems, locate)
    return SuppressionResult((*matches.remaining, *violations), matches.suppressed, run.failures)


def filter_suppression_rules(rules: Iterable[Rule]) -> Iterator[Rule]:
    """Yield the rules that check suppressions and thus depend on all other rules."""
    return (rule for rule in rules if rule.check.kind is SUPPRESSION_CHECK)


def _evaluate_suppressions(
    suppressions: Iterable[ScopedSuppression],
    used: frozenset[ScopedSuppression],
    rules: RuleContext,
    today: datetime.date,
) -> Iterator[tuple[ScopedSuppression, EvaluatedSuppression]]:
    """Evaluate each suppression once, even if it applies to several renders of a chart."""
    active_codes = {rule.page.code for rule in rules.active}
    pages = {page.code: page for page in load_pages(rules.packs)}
    codes_by_name = {page.name.upper(): page.code for page in pages.values()}
    by_origin = group_by(suppressions, lambda item: (item.origin, item.suppression.code))
    pages_by_prefix: dict[str, list[RulePage]] = {}
    hint_count = 0
    for (_, code), instances in by_origin.items():
        declared = instances[0].suppression
        if code not in pages_by_prefix:
            pages_by_prefix[code] = [page for page in pages.values() if page.code.startswith(code)]
        matching = pages_by_prefix[code]
        hint = None
        if code and not matching:
            hint_count += 1
            word = codes_by_name.get(code, code)
            hint = format_suggestion(word, pages) if hint_count <= _MAX_HINTS else ""
        # For a code prefix, only the rules of the default preset need to have run.
        required = [item for item in matching if item.preset == "default"] or matching
        is_used = any(item in used for item in instances)
        is_known = is_used or (
            active_codes.issuperset(item.code for item in required)
            and any(item.is_fully_checked for item in instances)
        )
        suppression = EvaluatedSuppression(
            instances[0].form,
            declared,
            unknown_code_hint=hint,
            strict=bool(code) and code.startswith(rules.strict),
            unsuppressible=bool(matching)
            and not any(import_check(item).kind.is_suppressible for item in matching),
            expired=not declared.is_active_on(today),
            used=is_used if is_known else None,
        )
        yield instances[0], suppression


def build_suppressed_findings(
    suppressed: Iterable[tuple[Violation, Sequence[ScopedSuppression]]],
    baselined: ViolationGroups,
    documents: DocumentIndex,
) -> Iterator[SuppressedFinding]:
    """Yield findings for the suppressed and baselined violations."""
    by_reason: dict[tuple[str, str], list[Violation]] = {}
    for item, (innermost, *_) in suppressed:
        key = str(innermost.form), innermost.suppression.reason
        by_reason.setdefault(key, []).append(item)
    for (form, reason), items in by_reason.items():
        for finding in build_findings(group_violations(items), documents):
            yield SuppressedFinding(finding, form, reason)
    for finding in build_findings(baselined, documents):
        yield SuppressedFinding(finding, "baseline", "")
