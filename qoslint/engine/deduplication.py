"""Merging of equivalent violations into findings with stable keys.

Ten objects rendered from one line, or one file deployed to three clusters, give one finding;
otherwise code scanning would open an alert for each. Violations of one rule at one field merge
across clusters even if their messages differ, as do violations that share a `group_key`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import TypeAlias

from qoslint.core.findings import Finding, FindingKey, Location, RelatedLocation, Replacement
from qoslint.core.span import FieldPath, Span, format_field_path, get_at_path
from qoslint.engine.fixes import compute_fixes
from qoslint.engine.locations import LocatedViolation
from qoslint.engine.runner import Violation
from qoslint.source.document import Document
from qoslint.source.locations import DocumentIndex


def build_finding_key(violation: Violation, documents: DocumentIndex) -> FindingKey:
    """Build a violation's key, which survives moved lines and reordered lists."""
    ref = violation.ref
    document = documents.get((ref.object.source, ref.object.document))
    data = get_at_path(document.data, ref.object.root) if isinstance(document, Document) else None
    return FindingKey(
        violation.rule.page.code, violation.affected.label, _format_stable_path(data, ref.path)
    )


def _format_stable_path(data: object, path: FieldPath) -> str:
    """Format a field path, identifying list items by name where possible."""
    text = ""
    for end, step in enumerate(path, start=1):
        name = get_at_path(data, (*path[:end], "name")) if isinstance(step, int) else None
        part = f"[{name}]" if isinstance(name, str) and name else format_field_path((step,))
        text += part if part.startswith("[") or not text else f".{part}"
    return text


ViolationGroups: TypeAlias = Sequence[Sequence[LocatedViolation]]
"""Groups of violations, each reported as one finding."""


def group_violations(items: Iterable[LocatedViolation]) -> ViolationGroups:
    """Group equivalent violations, sorted by location."""
    groups: dict[tuple[object, ...], list[LocatedViolation]] = {}
    for item in items:
        violation = item.violation
        identity = (
            (violation.group_key,) if violation.group_key else (item.location, violation.template)
        )
        groups.setdefault((violation.rule.page.code, *identity), []).append(item)
    return sorted(_merge_across_clusters(groups.values()), key=_group_sort_key)


def build_findings(groups: ViolationGroups, documents: DocumentIndex) -> tuple[Finding, ...]:
    """Return one finding for each group."""
    fixes = _compute_group_fixes(groups, documents)
    return tuple(
        _build_finding(items, fix, documents) for items, fix in zip(groups, fixes, strict=True)
    )


def _merge_across_clusters(
    groups: Iterable[Sequence[LocatedViolation]],
) -> list[list[LocatedViolation]]:
    """Merge groups with the same rule and field in different clusters, pairing in order."""
    merged: dict[tuple[object, ...], list[LocatedViolation]] = {}
    counts: Counter[tuple[object, ...]] = Counter()
    for group in groups:
        first = group[0]
        path = format_field_path(first.violation.ref.path)
        field = (first.violation.rule.page.code, first.location, path)
        clusters = {item.violation.affected.cluster for item in group}
        ordinal = max(counts[*field, cluster] for cluster in clusters)
        for cluster in clusters:
            counts[*field, cluster] = ordinal + 1
        merged.setdefault((*field, ordinal), []).extend(group)
    return list(merged.values())


def _compute_group_fixes(
    groups: ViolationGroups, documents: DocumentIndex
) -> Sequence[tuple[Replacement, ...]]:
    if not any(item.violation.edits for items in groups for item in items):
        return [()] * len(groups)
    # Imported lazily: most runs have nothing to fix.

    return compute_fixes([[item.violation for item in items] for items in groups], documents)


def _build_finding(
    items: Sequence[LocatedViolation], fix: tuple[Replacement, ...], documents: DocumentIndex
) -> Finding:
    first = _pick_primary(items)
    affected_objects = [item.violation.affected for item in items]
    others = (
        RelatedLocation(item.location, f"the same of {item.violation.affected.label}")
        for item in items
        if item.violation.group_key and item.location != first.location
    )
    related = (*others, *(related for item in items for related in item.related))
    return Finding(
        rule=first.violation.rule.page.code,
        severity=first.violation.severity,
        message=first.violation.message,
        location=first.location,
        objects=tuple(dict.fromkeys(affected.label for affected in affected_objects)),
        clusters=tuple(
            dict.fromkeys(affected.cluster for affected in affected_objects if affected.cluster)
        ),
        field=format_field_path(first.violation.ref.path),
        related=tuple(dict.fromkeys(related)),
        fixes=fix,
        group_key=first.violation.group_key,
        help=first.violation.help,
        occurrences=tuple(
            dict.fromkeys(
                (build_finding_key(item.violation, documents), item.violation.affected.cluster)
                for item in items
            )
        ),
    )


def _pick_primary(items: Sequence[LocatedViolation]) -> LocatedViolation:
    return min(
        items, key=lambda item: (-item.violation.severity, *_location_sort_key(item.location))
    )


def _group_sort_key(items: Sequence[LocatedViolation]) -> tuple[object, ...]:
    first = _pick_primary(items)
    return (
        *_location_sort_key(first.location),
        first.violation.rule.page.code,
        first.violation.message,
    )


def _location_sort_key(location: Location) -> tuple[str, Span]:
    return location.file, location.span
