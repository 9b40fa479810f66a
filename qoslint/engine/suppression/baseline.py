"""Matching against a baseline of pre-existing findings.

A baseline counts findings by `FindingKey`; occurrences beyond the count are new.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Container, Iterable, Iterator, Mapping
from typing import NamedTuple

from qoslint.core.findings import Finding, FindingKey, Notice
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
    baseline: Mapping[FindingKey, int] | None,
    strict: tuple[str, ...],
    documents: DocumentIndex,
) -> BaselineMatch:
    """Split violation groups into new and baselined ones.

    A group with several objects can end up partly in both. Rules that match a `strict` code prefix
    are never baselined.
    """
    if not baseline:
        return BaselineMatch(groups, (), {})
    remaining = Counter(baseline)
    new: list[list[Violation]] = []
    baselined: list[list[Violation]] = []
    for group in groups:
        by_key: dict[FindingKey, list[Violation]] = {}
        for item in group:
            by_key.setdefault(build_finding_key(item, documents), []).append(item)
        parts: tuple[list[Violation], list[Violation]] = ([], [])
        for key, items in by_key.items():
            is_baselined = remaining[key] > 0 and not key.rule.startswith(strict)
            remaining[key] -= is_baselined
            parts[is_baselined].extend(items)
        new += [parts[False]] if parts[False] else []
        baselined += [parts[True]] if parts[True] else []
    return BaselineMatch(new, baselined, +remaining)


def build_baseline(
    findings: Iterable[Finding], strict: tuple[str, ...]
) -> Mapping[FindingKey, int]:
    """Count findings by key, omitting those of `strict` rules."""
    keys = (key for finding in findings for key in finding.stable_keys)
    return Counter(key for key in keys if not key.rule.startswith(strict))


def prune_baseline(
    baseline: Mapping[FindingKey, int], stale: Mapping[FindingKey, int]
) -> Mapping[FindingKey, int]:
    """Return the baseline without its stale entries."""
    return Counter(baseline) - Counter(stale)


def report_stale_entries(stale: Mapping[FindingKey, int]) -> Iterator[Notice]:
    """Yield a notice if any baseline entries no longer occur."""
    total = sum(stale.values())
    if total:
        rule, label, field = min(stale)
        verb = "occurs" if total == 1 else "occur"
        first = f"{rule} on {label}{f' at {field}' if field else ''}"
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
        if key.rule in rules and (scanned.is_complete or key.object in owners)
    }
