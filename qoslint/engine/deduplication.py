"""Merging of equivalent violations into findings with stable keys.

Ten objects rendered from one line, or one file deployed to three clusters, give one finding;
otherwise code scanning would open an alert for each. Violations of one rule at one field merge
across clusters even if their messages differ, as do violations that share a `group_key`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import replace
from itertools import chain
from typing import TypeAlias

from qoslint.cluster.names import describe_place, rank_environment
from qoslint.core.fields import as_str
from qoslint.core.results.findings import (
    OBJECT,
    Basis,
    Edit,
    FieldRef,
    Finding,
    FindingKey,
    Listing,
    Location,
    RelatedLocation,
    Replacement,
    Wording,
    choose_move,
    describe_values_keys,
)
from qoslint.core.span import FieldPath, Span, format_field_path, get_at_path
from qoslint.core.text import join_with_and
from qoslint.engine.advice import get_list_order
from qoslint.engine.fixes import compute_fixes
from qoslint.engine.locations import find_container_path
from qoslint.engine.runner import Violation
from qoslint.source.document import Document
from qoslint.source.edit.annotated_yaml import format_flow_value
from qoslint.source.locations import DocumentIndex
from qoslint.source.masking.messages import hide_assigned_value

ESTIMATE_SUFFIX = " (estimate)"
"""The end of the key of an unproved lack of room, so that accepting it accepts no proof."""
_NAME: FieldPath = ("name",)
_TEMPLATE_NAME: FieldPath = ("metadata", "name")
_PRESET_WARNING = (
    "The chart may drop its preset or fallback once you set one value, so write all requests and "
    "limits"
)


def build_finding_key(violation: Violation, documents: DocumentIndex) -> FindingKey:
    """Build a violation's key, which survives moved lines and reordered lists."""
    affected = violation.affected
    # For any other subject, stored baselines and fingerprints have the index of a claim template.
    name_paths = (_NAME, _TEMPLATE_NAME) if affected.claim else (_NAME,)
    field = format_stable_field(violation.ref, documents, name_paths)
    if violation.basis is not Basis.PROOF:
        field += ESTIMATE_SUFFIX
    return FindingKey(violation.rule.page.code, affected.label, field, affected.cluster)


def format_stable_field(
    ref: FieldRef, documents: DocumentIndex, name_paths: Sequence[FieldPath] = (_NAME,)
) -> str:
    """Format a field with named list items, as in `spec.containers[app].resources`."""
    document = documents.get((ref.object.source, ref.object.document))
    data = get_at_path(document.data, ref.object.root) if isinstance(document, Document) else None
    text = ""
    for end, step in enumerate(ref.path, start=1):
        part = format_field_path((_mask_step(step),))
        if isinstance(step, int):
            names = (as_str(get_at_path(data, (*ref.path[:end], *path))) for path in name_paths)
            if name := next(filter(None, names), ""):
                part = f"[{_mask_step(name)}]"
        if text and not part.startswith("["):
            text += "."
        text += part
    return text


ViolationGroups: TypeAlias = Sequence[Sequence[Violation]]
"""Groups of violations, each reported as one finding."""


def group_violations(items: Iterable[Violation]) -> ViolationGroups:
    """Group equivalent violations, sorted by location."""
    groups: dict[tuple[object, ...], list[Violation]] = {}
    for item in items:
        # The aliases of a subchart reach the same line through different keys.
        location = replace(item.location, values_key=())
        keys = describe_values_keys(item.location, item.values_keys)
        advice = item.help, item.baseline_remark, keys
        identity = (item.group_key,) if item.group_key else (location, item.template, advice)
        groups.setdefault((*_identify_subject(item), *identity), []).append(item)
    return sorted(_merge_across_clusters(groups.values()), key=_group_sort_key)


def _identify_subject(item: Violation) -> tuple[object, object]:
    """Return the key that separates violations with the same location and message."""
    code = item.rule.page.code, item.basis
    if item.is_separate:
        return code, item.ref
    if item.untraced and not (item.is_chart_default or item.group_key):
        return code, item.affected.label  # All objects of a release have the same declaration.
    return code, None


def build_findings(groups: ViolationGroups, documents: DocumentIndex) -> tuple[Finding, ...]:
    """Return one finding for each group."""
    fixes = compute_fixes(groups, documents)
    return tuple(
        _build_finding(items, fix, documents) for items, fix in zip(groups, fixes, strict=True)
    )


def _merge_across_clusters(
    groups: Iterable[Sequence[Violation]],
) -> list[list[Violation]]:
    """Merge groups with the same rule and field in different clusters, pairing in order.

    Groups of one cluster stay apart: if a field has the messages A and B in prod, and C in staging,
    the findings are A with C, and B. `counts` has the findings that a field has in each cluster.
    """
    merged: dict[tuple[object, ...], list[Violation]] = {}
    counts: Counter[tuple[object, ...]] = Counter()
    for group in groups:
        first = group[0]
        path = format_field_path(first.ref.path)
        cause = first.template if first.rule.check.kind.has_distinct_causes else ""
        field = (*_identify_subject(first), first.location, path, cause, first.details)
        clusters = {item.affected.cluster for item in group}
        ordinal = max(counts[*field, cluster] for cluster in clusters)
        for cluster in clusters:
            counts[*field, cluster] = ordinal + 1
        merged.setdefault((*field, ordinal), []).extend(group)
    return list(merged.values())


def _mask_step(step: str | int) -> str | int:
    """Hide the value in a key such as `pw=hunter2`."""
    return hide_assigned_value(step) if isinstance(step, str) else step


def _build_finding(
    items: Sequence[Violation], fix: tuple[Replacement, ...], documents: DocumentIndex
) -> Finding:
    first = pick_primary(items)
    to_keep = _describe_inherited(items)
    affected_objects = [item.affected for item in items]
    labels = (affected.label for affected in affected_objects if not affected.is_cluster)
    # A partial fix would leave the finding in place. But a helmfile is also checked as written,
    # without edits, and the fix for its rendered objects corrects that line too.
    rendered = [item for item in items if _is_rendered(item, documents)]
    edits: tuple[Edit, ...] = ()
    if all(item.edits for item in rendered or items):
        edits = tuple(chain.from_iterable(item.edits for item in items))
    explained = dict.fromkeys(chain.from_iterable(item.explained_errors for item in items))
    return Finding(
        explained_errors=tuple(
            _build_finding(group, (), documents) for group in group_violations(explained)
        ),
        rule=first.rule.page.code,
        severity=first.severity,
        message=first.message,
        location=first.location,
        objects=tuple(dict.fromkeys(labels)),
        clusters=tuple(
            dict.fromkeys(affected.cluster for affected in affected_objects if affected.cluster)
        ),
        field=format_field_path(tuple(map(_mask_step, first.ref.path))),
        related=_collect_related(items, first),
        fixes=fix,
        edits=edits,
        is_resizable=first.size is not None and first.size.is_change,
        group_key=first.stable_key or first.group_key,
        help=_format_help(first, _describe_what_to_set(first), to_keep),
        occurrences=tuple(dict.fromkeys(build_finding_key(item, documents) for item in items)),
        targets=_list_targets(items, documents),
        values_keys=first.named_keys,
        details=first.details,
        move=choose_move(item.move for item in items),
        listing=Listing(
            order=get_group_order(items),
            is_chart_default=_is_chart_default(items),
            is_requested=first.rule.is_requested,
            is_traced=not first.untraced,
            is_missing_request=first.rule.page.advice == "sizing",
        ),
        wording=_build_wording(first, to_keep),
        gaps=frozenset(gap for item in items for gap in item.gaps),
    )


def _is_rendered(item: Violation, documents: DocumentIndex) -> bool:
    document = documents.get((item.ref.object.source, item.ref.object.document))
    return document is not None and document.source.rendered is not None


def _build_wording(violation: Violation, amounts_to_keep: str) -> Wording:
    label = violation.affected.label
    return Wording(
        template=violation.template,
        # A check of a whole cluster or change can spell out the label instead of using `OBJECT`.
        subject=label if label in violation.message else "",
        heading=violation.heading,
        entry_text=violation.entry_text,
        cause=violation.cause,
        advice=_format_help(violation),
        field_to_set=_find_field_to_set(violation),
        amounts_to_keep=amounts_to_keep,
    )


def _find_field_to_set(violation: Violation) -> str:
    """Return the field for a missing request if it is not in a container, as for an operator."""
    path, location = violation.ref.path, violation.location
    if violation.rule.page.advice != "sizing" or location.values_key or location.cause:
        return ""
    is_resources = any("resource" in str(step).lower() for step in path)
    return format_field_path(path) if is_resources and not find_container_path(path) else ""


def _describe_what_to_set(violation: Violation) -> str:
    if field := _find_field_to_set(violation):
        return f"The field to set is `{field}`."
    return describe_values_keys(violation.location, violation.named_keys)


def _describe_inherited(items: Sequence[Violation]) -> str:
    """Warn that setting one amount may drop the others, and list those as YAML to paste."""
    is_uniform = all(item.inherited == items[0].inherited for item in items)
    blocks: dict[str, dict[str, None]] = {}
    for item in items:
        owner = f" of {item.affected.label} in {describe_place(item.affected.cluster)}"
        for key, amounts in item.inherited.items():
            fields = (f"`{name}: {format_flow_value(value)}`" for name, value in amounts.items())
            block = f"`{format_field_path(key)}`{'' if is_uniform else owner}"
            blocks.setdefault(join_with_and(fields), {})[block] = None
    blocks.pop("", None)  # No single list fits the containers of these blocks.
    lists = [f"For {join_with_and(names)}, they are now {text}." for text, names in blocks.items()]
    edit_places = {item.edit_place for item in items if item.inherited}
    if not edit_places:
        return ""
    if None in edit_places:
        return " ".join([f"{_PRESET_WARNING}, in values that no other environment uses.", *lists])
    sentences = [f"{_PRESET_WARNING}.", *lists]
    if places := join_with_and(sorted(filter(None, edit_places))):
        sentences.append(
            f"Another environment or release shares the Helm values, so make the edit in {places}."
        )
    return " ".join(sentences)


def _format_help(violation: Violation, *to_set: str) -> str:
    advice = violation.help.replace(OBJECT, violation.affected.label)
    sentences = violation.baseline_remark, *to_set, violation.verdict.explanation
    if additions := [text for text in sentences if text]:
        return " ".join([advice or violation.rule.describe().help, *additions])
    return advice


def get_group_order(items: Sequence[Violation]) -> tuple[int, ...]:
    """Return the key by which the default text orders a finding."""
    return min(
        get_list_order(item.rule.page, item.severity, item.affected.evaluated, item.location)
        for item in items
    )


def _is_chart_default(items: Sequence[Violation]) -> bool:
    return all(item.is_chart_default for item in items)


def _collect_related(items: Sequence[Violation], primary: Violation) -> tuple[RelatedLocation, ...]:
    """Return the other members of a keyed group, then each violation's own related locations."""
    own = list(chain.from_iterable(item.related for item in items))
    if not primary.group_key:
        return tuple(dict.fromkeys(own))
    described = {primary.location, *(related.location for related in own)}
    members = []
    for item in items:
        if item.location not in described:
            members.append(RelatedLocation(item.location, f"also affects {item.affected.label}"))
    # The members can refer to each other, and so to the finding's own location.
    own = [item for item in own if item.location != primary.location or item in primary.related]
    return tuple(dict.fromkeys((*members, *own)))


def _list_targets(items: Sequence[Violation], documents: DocumentIndex) -> tuple[str, ...]:
    names = set()
    for item in items:
        document = documents.get((item.ref.object.source, item.ref.object.document))
        if document and document.source.rendered:
            names.add(document.source.rendered.target)
    return tuple(sorted(names))


def pick_primary(items: Sequence[Violation]) -> Violation:
    """Choose the violation that the message describes. At one line, production comes first."""
    return min(
        items,
        key=lambda item: (
            -item.severity,
            *_location_sort_key(item.location),
            item.rule.check.kind.has_overriding_help and not item.help,
            rank_environment(item.affected.cluster),
        ),
    )


def _group_sort_key(items: Sequence[Violation]) -> tuple[object, ...]:
    first = pick_primary(items)
    return (
        *_location_sort_key(first.location),
        first.rule.page.code,
        first.message,
    )


def _location_sort_key(location: Location) -> tuple[str, Span]:
    return location.file, location.span
