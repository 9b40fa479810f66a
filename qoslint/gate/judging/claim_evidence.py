"""Whether a change creates or resizes a claim that a LimitRange of the base revision rejects.

A full run only warns about such a claim, because it may be older than the LimitRange, and is not
created again. With `max: {storage: 20Gi}` at both revisions:

    base   StatefulSet db, 2 x 25Gi     data-db-0 and data-db-1 may exist
    head   StatefulSet db, 3 x 25Gi     the API server refuses data-db-2

A claim whose size or number was not known at the base may exist too. This only records evidence,
and `core.results.verdicts` decides.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from functools import cache, cached_property
from typing import NamedTuple

from qoslint.analysis.budgets.namesakes import find_name_pattern
from qoslint.analysis.declared_claims import DeclaredClaim, ViolatedBound, iter_cluster_claims
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster, include_context
from qoslint.cluster.admission.pod_counts import count_stated_pods
from qoslint.cluster.manifests.claim_templates import ANY_ORDINAL
from qoslint.cluster.manifests.placeholders import has_placeholder
from qoslint.cluster.nodes.placement import DAEMON_SET
from qoslint.core.fields import get_field
from qoslint.core.results.findings import Severity
from qoslint.core.results.verdicts import Evidence, Fault, decide
from qoslint.diff.matching import ClusterPair, pair_clusters
from qoslint.engine.runner import Violation
from qoslint.gate.comparing.comparison import ComparedRevisions
from qoslint.gate.comparing.gaps import build_unread_test
from qoslint.k8s.gocompat.integers import MAX_INT32
from qoslint.project.evidence.error_evidence import ErrorEvidence


class _Series(NamedTuple):
    """Some claims whose names differ only in a number. A written claim is a series of one."""

    name: str
    """Their name, with `ANY_ORDINAL` for the number."""
    ordinals: range
    pattern: str
    """A shell pattern for the name, if a placeholder or an assumed release is a part of it."""
    has_known_start: bool = True


class ClaimEvidence:
    """The claims of the head that a LimitRange rejects, compared with those of the base."""

    def __init__(self, compared: ComparedRevisions) -> None:
        """Store the comparison."""
        self._compared = compared
        self._errors = ErrorEvidence(compared.head)
        self._is_unread = build_unread_test(
            compared.head, compared.base, compared.files.find_origin
        )
        self._list_claims = cache(_list_claims)
        self._list_former_claims = cache(self._find_former_claims)

    def complete(self, violation: Violation) -> Violation:
        """Return the violation with its evidence, if the change is what gets a claim rejected."""
        claim, bound = violation.affected.claim, self._find_rejecting_bound(violation)
        if claim is None or bound is None:
            return violation
        return violation.with_evidence(self._collect(violation, claim, bound))

    def is_worse(self, violation: Violation) -> bool:
        """Return whether the change creates or resizes a claim that an old bound rejects."""
        return self._find_rejecting_bound(violation) is not None

    def _find_rejecting_bound(self, violation: Violation) -> ViolatedBound | None:
        claim = violation.affected.claim
        if claim is None or claim.cluster is None or violation.rule.configured_severity:
            return None
        pair = self._pairs[claim.cluster.name]
        bound = self._find_old_bound(claim, pair)
        return bound if bound and self._is_new(claim, pair) else None

    def _find_old_bound(self, claim: DeclaredClaim, pair: ClusterPair) -> ViolatedBound | None:
        """Return a bound that rejects the size, if one of the base revision would have too."""
        former = claim.list_violated_bounds(pair.before.cluster if pair.before else None)
        keys = {bound.key for bound in former}
        return next((i for i in claim.list_violated_bounds(claim.cluster) if i.key in keys), None)

    def _is_new(self, claim: DeclaredClaim, pair: ClusterPair) -> bool:
        """Return whether the API server gets a claim that did not exist with this size."""
        if self._is_unread(claim.object):
            return False  # Its input fails at the base, so nothing shows that it is new.
        others = [old for old in self._list_former_claims(pair) if _may_have_size(old, claim)]
        if claim.template:  # A controller leaves a claim alone that is written by hand.
            others += (item for item in self._list_claims(pair.latest) if item.template is None)
        existing: list[_Series] = []
        for other in others:
            if _may_share_namespace(other, claim):
                existing += _list_series(other, _count_possible_pods(other))
        needed = _list_series(claim, _count_certain_pods(claim))
        return not all(_is_covered(series, existing) for series in needed)

    def _find_former_claims(self, pair: ClusterPair) -> list[DeclaredClaim]:
        """Return the claims of the base, with those that only a path placed in another variant."""
        claims = list(self._list_claims(pair.before))
        if pair.latest.cluster.variant is None:
            return claims
        for before, after in self._cluster_pairs:
            if before and before is not pair.before and before.cluster.variant is not None:
                kept = {(item.object.kind, item.object.name) for item in self._list_claims(after)}
                former = self._list_claims(before)
                claims += (old for old in former if (old.object.kind, old.object.name) not in kept)
        return claims

    def _collect(
        self, violation: Violation, claim: DeclaredClaim, bound: ViolatedBound
    ) -> Evidence:
        """Return the evidence of the claim, unless only that of the LimitRange has a doubt."""
        errors, document = self._errors, claim.object.document
        # The claim's own doubts say whether a placeholder can reach its size.
        evidence = errors.collect(document, Fault.RESOURCES)
        evidence = evidence.add_doubts(*errors.list_claim_doubts(claim, violation.location))
        if decide(evidence).severity is not Severity.ERROR:
            return evidence
        document = bound.limit_range.document
        return errors.drop_printed_placeholders(errors.collect(document, Fault.BUDGET), document)

    @cached_property
    def _cluster_pairs(self) -> list[ClusterPair]:
        base, head = self._compared.base, self._compared.head
        return list(pair_clusters(base.all_clusters, head.all_clusters))

    @cached_property
    def _pairs(self) -> Mapping[str, ClusterPair]:
        return {pair.after.cluster.name: pair for pair in self._cluster_pairs if pair.after}


def _list_claims(evaluated: EvaluatedCluster | None) -> Sequence[DeclaredClaim]:
    if evaluated is None:
        return ()
    return list(iter_cluster_claims(include_context(evaluated).workloads, evaluated.cluster))


def _may_have_size(old: DeclaredClaim, new: DeclaredClaim) -> bool:
    """Return whether a claim of the base revision may exist with the size of one of the head."""
    if old.size is not None and not old.has_rejected_size:
        return new.size is not None and old.size.nanos == new.size.nanos
    is_rejected = old.has_invalid_quantity or old.has_rejected_size
    return not is_rejected or bool(old.doubts) or old.may_lack_value


def _may_share_namespace(first: DeclaredClaim, second: DeclaredClaim) -> bool:
    for obj in (first.object, second.object):
        if not obj.has_stated_namespace or has_placeholder(obj.namespace or ""):
            return True
    return first.object.namespace == second.object.namespace


def _count_certain_pods(claim: DeclaredClaim) -> int:
    evaluated = claim.evaluated
    if evaluated is None or _is_suspended(claim):
        return 0
    return 1 if claim.object.kind == DAEMON_SET else count_stated_pods(evaluated).minimum


def _count_possible_pods(claim: DeclaredClaim) -> int:
    """A claim outlives its pod, so a pause of the autoscaler does not lower this."""
    evaluated = claim.evaluated
    if evaluated is None or _is_suspended(claim):
        return 0
    pods = count_stated_pods(evaluated)
    return MAX_INT32 if pods.stated is None else max(pods.stated, pods.maximum)


def _is_suspended(claim: DeclaredClaim) -> bool:
    return get_field(claim.object.data, "spec", "suspend") is True


def _list_series(claim: DeclaredClaim, pods: int) -> list[_Series]:
    """Return the claims that a number of pods get from a template, or the written claim."""
    template = claim.template
    if template is None:
        name = claim.object.name
        return [_Series(name, range(1), find_name_pattern(name, claim.object))]
    # The claims of an ephemeral volume have random names, so only their number matters.
    names = template.names or (template.identity,)
    start, has_known_start = template.first_ordinal or 0, template.first_ordinal is not None
    ordinals = range(start, start + pods // len(names))
    return [
        _Series(name, ordinals, find_name_pattern(name, claim.object), has_known_start)
        for name in names
    ]


def _is_covered(series: _Series, existing: Sequence[_Series]) -> bool:
    """Return whether every claim of a series is among the existing ones."""
    ordinal = series.ordinals.start
    for found in sorted(_iter_ordinals(series, existing), key=lambda item: item.start):
        if ordinal in found:
            ordinal = found.stop
    return ordinal >= series.ordinals.stop


def _iter_ordinals(series: _Series, existing: Sequence[_Series]) -> Iterator[range]:
    """Yield the ranges of a series that the existing claims occupy."""
    for other in existing:
        if _may_share_name(other, series):
            is_aligned = other.has_known_start and series.has_known_start
            start = other.ordinals.start if is_aligned else series.ordinals.start
            yield range(start, start + len(other.ordinals))
        elif (ordinal := _read_ordinal(other.name, series.name)) is not None:
            yield range(ordinal, ordinal + 1)
        elif _has_claim(other, series.name):
            yield series.ordinals  # A template gave the claim that is now written by hand.


def _may_share_name(first: _Series, second: _Series) -> bool:
    if first.name == second.name:
        return True
    if first.pattern and second.pattern:
        return first.pattern == second.pattern
    return fnmatchcase(first.name, second.pattern) or fnmatchcase(second.name, first.pattern)


def _has_claim(series: _Series, name: str) -> bool:
    ordinal = _read_ordinal(name, series.name)
    return ordinal is not None and ordinal in series.ordinals


def _read_ordinal(name: str, pattern: str) -> int | None:
    """Return 2 for `data-db-2` and `data-db-*`."""
    prefix, wildcard, suffix = pattern.partition(ANY_ORDINAL)
    if not (wildcard and name.startswith(prefix) and name.endswith(suffix)):
        return None
    number = name.removeprefix(prefix).removesuffix(suffix)
    return int(number) if number.isdecimal() and len(number) <= len(str(MAX_INT32)) else None
