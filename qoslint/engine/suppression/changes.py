"""Detection of findings that a change hides by suppressing them or relaxing rules.

A finding that was already suppressed is not reported, even if its comment moved or was replaced
with a config exception.
"""

from __future__ import annotations

import datetime
from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple, TypeAlias

from qoslint.core.findings import FieldRef, Finding, FindingKey, Location, Severity
from qoslint.core.span import FieldPath, Position, Span
from qoslint.engine.changes import SpanChangedPredicate
from qoslint.engine.deduplication import ViolationGroups, build_finding_key
from qoslint.engine.registry import Rule, RuleSelection
from qoslint.engine.runner import Violation
from qoslint.engine.suppression.matching import (
    ExceptionIndex,
    LineScope,
    ScopedSuppression,
    subsumes,
)
from qoslint.model.manifests.suppressions import SuppressionForm
from qoslint.source.locations import DocumentIndex

ClusterObjectKey: TypeAlias = tuple[str, str]
"""A cluster name and an object label."""
SuppressedViolations: TypeAlias = "tuple[tuple[Violation, tuple[ScopedSuppression, ...]], ...]"
_NO_EXPIRY = datetime.date.max


@dataclass(frozen=True)
class RenameMap:
    """The head revision's names for the clusters and workloads of the base revision."""

    clusters: Mapping[str, str]
    workloads: Mapping[ClusterObjectKey, str]
    """New labels of renamed workloads, keyed by their cluster and label at the base."""

    def translate_object(self, cluster: str, label: str) -> Iterator[ClusterObjectKey]:
        """Yield a base object's keys at the head: for its cluster and for any cluster ("")."""
        label = self.workloads.get((cluster, label), label)
        yield self.clusters.get(cluster, cluster), label
        if cluster:
            yield "", label

    def resolve_cluster(self, cluster: str) -> str:
        """Return a head cluster's name, or "" (any cluster) if it is new.

        Without declared clusters, every new variant of an object adds a cluster.
        """
        return cluster if cluster in self._head_clusters else ""

    def translate_key(self, key: FindingKey) -> FindingKey:
        """Return `key` with the object's label at the head, regardless of cluster."""
        return key._replace(object=self._labels.get(key.object, key.object))

    @cached_property
    def _head_clusters(self) -> frozenset[str]:
        return frozenset(self.clusters.values())

    @cached_property
    def _labels(self) -> Mapping[str, str]:
        return {old: new for (_, old), new in self.workloads.items()}


class BaseSuppressions(NamedTuple):
    """The annotations and exceptions of the base revision, under the head's names."""

    annotations: Mapping[ClusterObjectKey, Sequence[ScopedSuppression]]
    """Keyed by cluster and label, and also by "" and label."""
    exceptions: ExceptionIndex
    renames: RenameMap

    def has_unchanged(
        self,
        scoped: ScopedSuppression,
        item: Violation,
        touches: SpanChangedPredicate,
        locations: Mapping[FieldRef, Location],
    ) -> bool:
        """Return whether the comment or annotation suppressing `item` is in the base as is."""
        location = (
            scoped.origin if isinstance(scoped.origin, Location) else locations[scoped.origin]
        )
        is_touched = location.exact and touches(location.file, location.span)
        if scoped.form is SuppressionForm.ANNOTATION:
            owner = self.renames.resolve_cluster(item.affected.cluster), scoped.owner
            base_annotations = self.annotations.get(owner, ())
            return not is_touched and any(subsumes(old, scoped) for old in base_annotations)
        assert isinstance(scoped.scope, LineScope)
        first = Position(scoped.scope.first, 1)
        is_target_changed = scoped.scope.source == location.file and touches(
            location.file, Span(first, first)
        )
        return location.exact and not is_touched and not is_target_changed


def partition_by_base(
    suppressed: SuppressedViolations,
    base: BaseSuppressions,
    touches: SpanChangedPredicate,
    locations: Mapping[FieldRef, Location],
) -> tuple[SuppressedViolations, SuppressedViolations]:
    """Split violations into those with a suppression from the base, and the rest."""
    old: list[tuple[Violation, tuple[ScopedSuppression, ...]]] = []
    new: list[tuple[Violation, tuple[ScopedSuppression, ...]]] = []
    # Evaluate each exception once: it may match thousands of violations.
    exceptions = {
        scoped: base.exceptions.covers(scoped)
        for scoped in {scoped for _, matching in suppressed for scoped in matching}
        if scoped.form is SuppressionForm.EXCEPTION
    }
    for item, matching in suppressed:
        is_old = any(
            exceptions[scoped]
            if scoped in exceptions
            else base.has_unchanged(scoped, item, touches, locations)
            for scoped in matching
        )
        (old if is_old else new).append((item, matching))
    return tuple(old), tuple(new)


class SuppressionLedger:
    """The violations suppressed at the base revision, with their expiry dates.

    Each entry accounts for one suppressed violation with the same key at the head.
    """

    def __init__(
        self,
        suppressed: SuppressedViolations,
        baselined: ViolationGroups,
        documents: DocumentIndex,
        renames: RenameMap,
    ) -> None:
        """Record the suppressed and baselined violations of the base revision."""
        self._renames = renames
        self._remaining: defaultdict[FindingKey, list[datetime.date]] = defaultdict(list)
        for item, expiry in (
            *((item, _find_latest_expiry(matching)) for item, matching in suppressed),
            *((item, _NO_EXPIRY) for group in baselined for item in group),
        ):
            key = build_finding_key(item, documents)
            for cluster, label in renames.translate_object(key.cluster, key.object):
                self._remaining[key._replace(object=label, cluster=cluster)].append(expiry)

    def consume(self, item: Violation, expiry: datetime.date, documents: DocumentIndex) -> bool:
        """Use up an entry for `item` that lasts until `expiry`; return whether one existed."""
        cluster = self._renames.resolve_cluster(item.affected.cluster)
        key = build_finding_key(item, documents)._replace(cluster=cluster)
        expiries = self._remaining.get(key, [])
        sufficient = sorted(base_expiry for base_expiry in expiries if base_expiry >= expiry)
        if sufficient:
            expiries.remove(sufficient[0])
        return bool(sufficient)


def find_newly_suppressed(
    old: SuppressedViolations,
    new: SuppressedViolations,
    ledger: SuppressionLedger,
    documents: DocumentIndex,
) -> Mapping[tuple[Location | FieldRef, str, str], list[tuple[ScopedSuppression, Violation]]]:
    """Group newly suppressed violations by the suppression's origin, reason and expiry."""
    for item, matching in old:
        ledger.consume(item, _find_latest_expiry(matching), documents)
    by_origin: dict[
        tuple[Location | FieldRef, str, str], list[tuple[ScopedSuppression, Violation]]
    ] = {}
    for item, matching in new:
        if not ledger.consume(item, _find_latest_expiry(matching), documents):
            for scoped in matching:
                key = scoped.origin, scoped.suppression.reason, scoped.suppression.until
                by_origin.setdefault(key, []).append((scoped, item))
    return by_origin


def find_newly_baselined(
    old: ViolationGroups, new: ViolationGroups, ledger: SuppressionLedger, documents: DocumentIndex
) -> Iterator[Violation]:
    """Yield the baselined violations that were not suppressed at the base revision."""
    for group in old:
        for item in group:
            ledger.consume(item, _NO_EXPIRY, documents)
    for group in new:
        for item in group:
            if not ledger.consume(item, _NO_EXPIRY, documents):
                yield item


def _find_latest_expiry(matching: Iterable[ScopedSuppression]) -> datetime.date:
    return max(scoped.suppression.last_day or datetime.date.min for scoped in matching)


_EFFECT_OMITTED = "hides"


class RuleRelaxation(NamedTuple):
    """A config change that may make a rule report less."""

    path: FieldPath
    """The config field responsible; it may have been deleted."""
    clause: str
    """The verb phrase that precedes the rule code in a message, such as `ignoring`."""
    effect: str
    """The verb phrase that precedes the findings in a message."""


class SelectedRules(NamedTuple):
    """A rule selection and the rules that it resolves to."""

    selection: RuleSelection
    rules: Sequence[Rule]


def find_relaxations(before: SelectedRules, after: SelectedRules) -> Mapping[str, RuleRelaxation]:
    """Return by code the rules that were disabled, downgraded or reconfigured."""
    head_rules = {rule.page.code: rule for rule in after.rules}
    relaxations = (
        (rule.page.code, _detect_relaxation(rule, head_rules.get(rule.page.code), before, after))
        for rule in before.rules
    )
    return {code: relaxation for code, relaxation in relaxations if relaxation}


def _detect_relaxation(
    rule: Rule, head_rule: Rule | None, old: SelectedRules, new: SelectedRules
) -> RuleRelaxation | None:
    code, before, after = rule.page.code, old.selection, new.selection
    if head_rule is None:
        for index, prefix in enumerate(after.ignore):
            if code.startswith(prefix):
                return RuleRelaxation(("rules", "ignore", index), "ignoring", _EFFECT_OMITTED)
        key = "select" if after.select else "preset"
        return RuleRelaxation(("rules", key), "deselecting", _EFFECT_OMITTED)
    if head_rule.severity < rule.severity:
        longest_prefix = max(
            (prefix for prefix in after.severity if code.startswith(prefix)), key=len, default=""
        )
        field = ("rules", "severity", *([longest_prefix] if longest_prefix else []))
        return RuleRelaxation(field, "lowering the severity of", "downgrades")
    if head_rule.options != rule.options:
        return RuleRelaxation(("rules", "options", code), "reconfiguring", _EFFECT_OMITTED)
    if code.startswith(before.strict) and not code.startswith(after.strict):
        return RuleRelaxation(("rules", "strict"), "allowing suppression of", _EFFECT_OMITTED)
    return None


def find_lost_findings(
    before: Iterable[Finding], after: Iterable[Finding], codes: Container[str]
) -> Iterator[Finding]:
    """Yield findings of `codes` that disappeared or were downgraded, most severe first.

    Findings are matched by key and cluster, because rule options can change messages.
    """
    remaining: defaultdict[object, list[Severity]] = defaultdict(list)
    for current in sorted(after, key=_get_severity):
        for key in current.occurrences:
            remaining[key].append(current.severity)
    for finding in sorted(before, key=_get_severity, reverse=True):
        if finding.rule in codes:
            still_reported = [
                _consume_severity(remaining[key], finding.severity) for key in finding.occurrences
            ]
            if not all(still_reported):
                yield finding


def _consume_severity(remaining: list[Severity], minimum: Severity) -> bool:
    """Pop the highest severity if it reaches `minimum`; return whether it did."""
    is_reported = bool(remaining) and remaining[-1] >= minimum
    if is_reported:
        remaining.pop()
    return is_reported


def _get_severity(finding: Finding) -> Severity:
    return finding.severity
