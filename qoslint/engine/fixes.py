"""Automatic fixes: conversion of proposed field edits into text replacements.

A rule proposes "set `limits.memory` to 512Mi". That becomes "replace line 14, columns 21 to 25",
which keeps the comments and layout of the file. A finding gets a fix only if all its edits are in
one plain document. Of two fixes that overlap, the first is applied, and the other waits for the
next pass.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import chain

from qoslint.cluster.manifests.placeholders import has_placeholder
from qoslint.core.fields import as_str
from qoslint.core.results.findings import Edit, Finding, Replacement, SetField
from qoslint.core.span import FieldPath, LineIndex, get_at_path
from qoslint.engine.runner import Violation
from qoslint.source.document import Document, load_yaml
from qoslint.source.edit.changes import DELETE, NewValue
from qoslint.source.edit.replacements import apply_splices, compute_replacements, select_disjoint
from qoslint.source.edit.splices import Splice
from qoslint.source.locations import DocumentIndex


def compute_fixes(
    groups: Iterable[Sequence[Violation]], documents: DocumentIndex
) -> list[tuple[Replacement, ...]]:
    """Return for each violation group the replacements that fix all of it, if any."""
    fixes: list[tuple[Replacement, ...]] = []
    # The edits of one document are verified together, so that it is parsed only a few times.
    by_document: defaultdict[tuple[str, int], dict[int, list[Edit]]] = defaultdict(dict)
    for index, group in enumerate(groups):
        fixes.append(())
        if not all(violation.edits for violation in group):
            continue
        edits = list(chain.from_iterable(violation.edits for violation in group))
        document_keys = {(edit.ref.object.source, edit.ref.object.document) for edit in edits}
        if len(document_keys) == 1:
            by_document[document_keys.pop()][index] = edits
    for key, edits_by_group in sorted(by_document.items()):
        document = documents[key]
        # Rendered objects are handled by `source_fixes`.
        if not isinstance(document, Document) or document.source.rendered is not None:
            continue
        changes = [list(map(resolve_edit, edits)) for edits in edits_by_group.values()]
        verified = compute_replacements(_as_plain_yaml(document), changes)
        for index, change, replacements in zip(edits_by_group, changes, verified, strict=True):
            # A literal must not replace the reference to a Template parameter.
            if not any(_is_placeholder(document, path) for path, _ in change):
                fixes[index] = replacements
    return fixes


def _is_placeholder(document: Document, path: FieldPath) -> bool:
    return has_placeholder(as_str(get_at_path(document.data, path)))


def _as_plain_yaml(document: Document) -> Document:
    """Make the data of a template match its masked text, against which edits are verified."""
    if not document.source.is_template:
        return document
    return replace(document, data=load_yaml(document.text))


def apply_fixes(
    findings: Iterable[Finding], texts: Mapping[str, str]
) -> tuple[Mapping[str, str], tuple[Finding, ...]]:
    """Apply non-overlapping fixes; return the new texts by file and the fixed findings."""
    by_file: defaultdict[str, list[Finding]] = defaultdict(list)
    for finding in findings:
        for file in {replacement.file for replacement in finding.fixes}:
            by_file[file].append(finding)
    changed = {}
    fixed = []
    for file, fixable in by_file.items():
        changed[file], applied = _apply_to_text(texts[file], fixable)
        fixed += applied
    return changed, tuple(fixed)


def _apply_to_text(text: str, findings: Sequence[Finding]) -> tuple[str, list[Finding]]:
    lines = LineIndex(text)
    splices, ranges = [], []
    for finding in findings:
        own = [_convert_to_offsets(lines, replacement) for replacement in finding.fixes]
        splices.append(own)
        ranges.append([(splice.start, splice.end) for splice in own])
    selected = list(select_disjoint(ranges))
    new_text = apply_splices(text, chain.from_iterable(splices[index] for index in selected))
    # Findings with identical fixes overlap, yet applying one of them fixes all.
    applied = {findings[index].fixes for index in selected}
    return new_text, [finding for finding in findings if finding.fixes in applied]


def _convert_to_offsets(lines: LineIndex, replacement: Replacement) -> Splice:
    start, end = replacement.span
    return Splice(lines.index(start), lines.index(end), replacement.text)


def resolve_edit(edit: Edit) -> tuple[FieldPath, NewValue]:
    """Return an edit's path from the document root, and its new value."""
    path = (*edit.ref.object.root, *edit.ref.path)
    return path, NewValue(edit.value) if isinstance(edit, SetField) else DELETE
