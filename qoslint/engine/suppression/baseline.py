"""Matching against a baseline of pre-existing findings.

A baseline counts findings by `FindingKey`; occurrences beyond the count are new. Each cluster is
matched independently, so a `--cluster` job gets the same result as a single run.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Container, Iterator, Mapping
from functools import cache
from typing import NamedTuple

from qoslint.core.findings import Baseline, FindingKey, Notice, Report
from qoslint.core.text import format_count
from qoslint.engine.deduplication import ViolationGroups, build_finding_key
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
    recorded = baseline.clusters | {key.cluster for key in baseline.counts if key.cluster}
    absent = {name: {*name.split("/")} for name in recorded if name not in clusters}
    entries = defaultdict(list)
    for entry in baseline.counts:
        entries[entry._replace(cluster="")].append(entry)

    @cache
    def find_former_names(cluster: str, file: str) -> Container[str]:
        # A rename or a partial run changes the name, but the path often still has the old one.
        if cluster in baseline.clusters:
            return ()
        segments = {*file.split("/")}
        return {name for name, parts in absent.items() if parts <= segments} or absent

    def find_entries(key: FindingKey, item: Violation) -> list[FindingKey]:
        document = documents.get((item.ref.object.source, item.ref.object.document))
        former = find_former_names(key.cluster, document.source.route.file if document else "")
        return [
            entry
            for entry in entries[key._replace(cluster="")]
            if entry.cluster in (key.cluster, "") or entry.cluster in former
        ]

    seen: Counter[FindingKey] = Counter()
    used: Counter[FindingKey] = Counter()
    new: list[list[Violation]] = []
    baselined: list[list[Violation]] = []
    for group in groups:
        by_key: dict[FindingKey, list[Violation]] = {}
        for item in group:
            by_key.setdefault(build_finding_key(item, documents), []).append(item)
        parts: tuple[list[Violation], list[Violation]] = ([], [])
        for key, items in by_key.items():
            seen[key] += 1
            matches = [] if key.rule.startswith(strict) else find_entries(key, items[0])
            for entry in matches:
                used[entry] = max(used[entry], seen[key])
            is_baselined = any(baseline.counts[entry] >= seen[key] for entry in matches)
            parts[is_baselined].extend(items)
        new += [parts[False]] if parts[False] else []
        baselined += [parts[True]] if parts[True] else []
    return BaselineMatch(new, baselined, Counter(baseline.counts) - used)


def build_baseline(report: Report, strict: tuple[str, ...]) -> Baseline:
    """Count findings by key, omitting those of `strict` rules."""
    keys = (key for finding in report.findings for key in finding.occurrences)
    return Baseline(
        Counter(key for key in keys if not key.rule.startswith(strict)), report.clusters
    )


def prune_baseline(baseline: Baseline, stale: Mapping[FindingKey, int]) -> Baseline:
    """Return the baseline without its stale entries."""
    return baseline._replace(counts=Counter(baseline.counts) - Counter(stale))


def report_stale_entries(stale: Mapping[FindingKey, int]) -> Iterator[Notice]:
    """Yield a notice if any baseline entries no longer occur."""
    total = sum(stale.values())
    if total:
        rule, label, field, cluster = min(stale)
        verb = "occurs" if total == 1 else "occur"
        first = f"{rule} on {label}{f' at {field}' if field else ''}"
        first += f" in {cluster}" if cluster not in ("", "default") else ""
        yield Notice(
            f"{format_count(total, 'baseline finding')} no longer {verb}"
            f"{': ' if total == 1 else ', such as '}{first}. To prune the file, pass it to both "
            "--baseline and --write-baseline."
        )


def find_stale_entries(
    missing: Mapping[FindingKey, int], rules: Container[str], scanned: ScanCoverage
) -> Mapping[FindingKey, int]:
    """Return the `missing` entries whose rule ran and whose object was fully checked."""
    owners = scanned.checked_labels if missing and not scanned.is_complete else ()
    return {
        key: count
        for key, count in missing.items()
        if key.rule in rules and (scanned.is_complete or (key.cluster, key.object) in owners)
    }
