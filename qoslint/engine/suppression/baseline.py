"""Matching against a baseline of pre-existing findings.

A baseline counts findings by `FindingKey`; occurrences beyond the count are new. Each cluster is
matched independently, so a `--cluster` job gets the same result as a single run.

For example, an entry has QOS701 twice for one field of Deployment shop/web in `prod`. If a run
finds it three times, the third is new. If it finds it once, one is missing, and can be pruned.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Container, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache
from itertools import chain
from typing import NamedTuple

from qoslint.cluster.names import append_place
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import Baseline, Finding, FindingKey, Notice
from qoslint.core.results.gaps import GapCause
from qoslint.core.results.report import Report
from qoslint.core.text import format_count
from qoslint.engine.deduplication import ESTIMATE_SUFFIX, ViolationGroups, build_finding_key
from qoslint.engine.runner import Violation
from qoslint.engine.suppression.coverage import ScanCoverage
from qoslint.source.locations import DocumentIndex


class BaselineMatch(NamedTuple):
    """New and baselined violations, and the baseline entries that matched nothing."""

    new: ViolationGroups
    baselined: ViolationGroups
    missing: Mapping[FindingKey, int]


def match_baseline(
    groups: ViolationGroups,
    baseline: Baseline | None,
    strict: tuple[str, ...],
    documents: DocumentIndex,
    clusters: Container[str],
) -> BaselineMatch:
    """Split violation groups into new and baselined ones.

    A group with several objects can end up partly in both. Rules that match a `strict` code prefix
    are never baselined. `clusters` has the names of the current clusters.
    """
    if not baseline:
        return BaselineMatch(groups, (), {})
    matcher = _BaselineMatcher(baseline, strict, documents, clusters)
    new_groups, baselined_groups = [], []
    for group in groups:
        new, baselined = matcher.split_group(group)
        if new:
            new_groups.append(new)
        if baselined:
            baselined_groups.append(baselined)
    return BaselineMatch(new_groups, baselined_groups, matcher.count_missing())


class _BaselineMatcher:
    """Counts the occurrences in one run against the entries of a baseline."""

    def __init__(
        self,
        baseline: Baseline,
        strict: tuple[str, ...],
        documents: DocumentIndex,
        clusters: Container[str],
    ) -> None:
        self._baseline = baseline
        self._strict = strict
        self._documents = documents
        recorded = baseline.clusters | {key.cluster for key in baseline.counts if key.cluster}
        self._absent_clusters = frozenset(name for name in recorded if name not in clusters)
        self._entries: defaultdict[FindingKey, list[FindingKey]] = defaultdict(list)
        """The entries of all clusters, by their key without the cluster."""
        for entry in baseline.counts:
            self._entries[replace(entry, cluster="")].append(entry)
        self._seen: Counter[FindingKey] = Counter()
        self._used: Counter[FindingKey] = Counter()

    def split_group(self, group: Sequence[Violation]) -> tuple[list[Violation], list[Violation]]:
        """Return the new and the baselined violations. Those with one key are one occurrence."""
        occurrences = group_by(group, lambda item: build_finding_key(item, self._documents))
        new, baselined = [], []
        for key, violations in occurrences.items():
            entries = self._find_entries(key, violations[0])
            if self._claim_occurrence(key, entries):
                baselined += violations
            else:
                new += violations
        return new, baselined

    def count_missing(self) -> Mapping[FindingKey, int]:
        """Return how many occurrences of each entry were not found."""
        return Counter(self._baseline.counts) - self._used

    def _find_entries(self, key: FindingKey, violation: Violation) -> list[FindingKey]:
        """Return the entries for the key's cluster, for a former name of it, or for any cluster."""
        if key.rule.startswith(self._strict):
            return []
        names = {key.cluster, ""}
        if key.cluster not in self._baseline.clusters:
            obj = violation.ref.object
            document = self._documents.get((obj.source, obj.document))
            file = document.source.route.file if document else ""
            names |= _guess_former_names(self._absent_clusters, file)
        candidates = self._entries[replace(key, cluster="")]
        return [entry for entry in candidates if entry.cluster in names]

    def _claim_occurrence(self, key: FindingKey, entries: Sequence[FindingKey]) -> bool:
        """Count one more occurrence of `key`, and return whether an entry allows that many."""
        self._seen[key] += 1
        count = self._seen[key]
        for entry in entries:
            # Not the sum: each cluster that an entry applies to may use all of its count.
            self._used[entry] = max(self._used[entry], count)
        return any(self._baseline.counts[entry] >= count for entry in entries)


@lru_cache(maxsize=1024)
def _guess_former_names(absent_clusters: frozenset[str], file: str) -> frozenset[str]:
    """Return the clusters that `file` may have belonged to when the baseline was written.

    A rename or a partial run changes the name, but the path often still has the old one.
    """
    segments = set(file.split("/"))
    in_path = frozenset(name for name in absent_clusters if segments.issuperset(name.split("/")))
    return in_path or absent_clusters


def build_baseline(report: Report, strict: tuple[str, ...]) -> Baseline:
    """Count the findings that a baseline records, by key."""
    counts: Counter[FindingKey] = Counter()
    for finding in report.findings:
        if is_recordable(finding, strict):
            counts.update(finding.occurrences)
    # A cause in the baseline no longer hides these. Several causes can explain the same one.
    for finding in chain.from_iterable(item.explained_errors for item in report.findings):
        if is_recordable(finding, strict):
            counts |= Counter(finding.occurrences)
    return Baseline(counts, report.clusters)


def is_recordable(finding: Finding, strict: tuple[str, ...]) -> bool:
    """Return whether a baseline records a finding. `strict` has the prefixes that it never does.

    An unfetched source says something about this machine's cache, and not about the repository.
    """
    is_unfetched = any(
        cause in (GapCause.REMOTE, GapCause.FETCH_FAILED) for cause, _ in finding.gaps
    )
    return not (is_unfetched or finding.rule.startswith(strict))


def prune_baseline(baseline: Baseline, stale: Mapping[FindingKey, int]) -> Baseline:
    """Return the baseline without its stale entries."""
    return baseline._replace(counts=Counter(baseline.counts) - Counter(stale))


def report_stale_entries(stale: Mapping[FindingKey, int]) -> Iterator[Notice]:
    """Yield a notice if any baseline entries no longer occur."""
    total = sum(stale.values())
    if total:
        key = min(stale)
        verb = "occurs" if total == 1 else "occur"
        first = f"{key.rule} on {key.object}"
        if key.field:
            first += f" at {key.field}"
        if key.cluster:
            first = append_place(first, key.cluster)
        separator = ": " if total == 1 else ", such as "
        yield Notice(
            f"{format_count(total, 'baseline finding')} no longer {verb}"
            f"{separator}{first}. To prune the file, pass it to both "
            "--baseline and --write-baseline."
        )


def find_stale_entries(
    missing: Mapping[FindingKey, int], rules: Container[str], scanned: ScanCoverage
) -> Mapping[FindingKey, int]:
    """Return the `missing` entries whose rule ran and whose object was fully checked.

    An estimate is never stale, because it also ends when its snapshot gets old.
    """
    owners = scanned.checked_labels if missing and not scanned.is_complete else ()
    return {
        key: count
        for key, count in missing.items()
        if not key.field.endswith(ESTIMATE_SUFFIX)
        if key.rule in rules and (scanned.is_complete or (key.cluster, key.object) in owners)
    }
