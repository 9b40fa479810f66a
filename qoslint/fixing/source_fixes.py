"""Fixes for rendered objects, made in the values file, patch, base or template.

A fix replaces a literal scalar at its exact source location. It is accepted only if rendering
again changes the reported fields, and nothing else that qoslint evaluates.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple, TypeAlias

from qoslint.core.findings import Edit, Finding, Replacement, SetField
from qoslint.core.span import LineIndex, Position, Span, get_at_path
from qoslint.engine.fixes import apply_fixes, resolve_edit
from qoslint.gitops.objects import DEPLOYING_KINDS
from qoslint.renderers.parsing import get_kind
from qoslint.source.document import Document
from qoslint.source.edit.changes import UnsafeEditError, build_change_tree, is_change_applied
from qoslint.source.encoding import is_sops_encrypted
from qoslint.source.locations import DocumentIndex
from qoslint.source.paths import PathSet
from qoslint.usage.guards import is_generated

Rerender: TypeAlias = Callable[[Mapping[str, str]], DocumentIndex]
"""A function that loads the project again with new texts for some files."""

_MAX_RENDERS = 20
VALUE_CARRIERS = frozenset({*DEPLOYING_KINDS, "ConfigMap", "Secret"})
"""Kinds that pass values and patches on to other objects, and so change along with them."""


class FixPlan(NamedTuple):
    """The findings with verified `fixes`, and the reason why each other proposal is skipped."""

    fixable: list[Finding]
    skipped: dict[Finding, str]


def plan_fixes(
    findings: Iterable[Finding],
    documents: DocumentIndex,
    texts: Mapping[str, str],
    editable: PathSet,
    rerender: Rerender,
) -> FixPlan:
    """Decide which proposed edits can be applied to the files under `editable`."""
    plan = FixPlan([], {})
    # Several findings may need the same edit of a shared value.
    candidates: defaultdict[Replacement, list[Finding]] = defaultdict(list)
    for finding in (finding for finding in findings if finding.edits):
        files = {fix.file for fix in finding.fixes} or {finding.location.file}
        if not all(map(editable.contains, files)):
            plan.skipped[finding] = "the file is outside the paths being checked"
        elif any(is_sops_encrypted(texts.get(file, "")) for file in files):
            plan.skipped[finding] = "an edit would break the file's SOPS checksum"
        elif any(is_generated(texts.get(file, "")) for file in files):
            plan.skipped[finding] = "the file is generated, so its tool would undo an edit"
        elif finding.fixes:
            plan.fixable.append(finding)
        else:
            try:
                fix = _propose_replacement(finding, documents, texts)
            except UnsafeEditError as error:
                plan.skipped[finding] = str(error)
            else:
                candidates[fix].append(replace(finding, fixes=(fix,)))
    for group, reason in _verify_groups([*candidates.values()], documents, texts, rerender):
        if reason:
            plan.skipped.update(dict.fromkeys(group, reason))
        else:
            plan.fixable.extend(group)
    return plan


def _propose_replacement(
    finding: Finding, documents: DocumentIndex, texts: Mapping[str, str]
) -> Replacement:
    """Return the unverified source edit, or raise UnsafeEditError with the reason for none."""
    edit, file = finding.edits[0], finding.location.file
    start, end = finding.location.span
    document = documents[_get_document_key(edit)]
    if all(documents[_get_document_key(item)].source.rendered is None for item in finding.edits):
        raise UnsafeEditError("unsafe to edit (for example an anchor, tag or block scalar)")
    path, _ = resolve_edit(edit)
    old = get_at_path(document.data, path) if isinstance(document, Document) else None
    if not (isinstance(edit, SetField) and isinstance(edit.value, str) and isinstance(old, str)):
        raise UnsafeEditError("only existing string values of a rendered object can be fixed")
    if not finding.location.exact or start.line != end.line or file not in texts:
        raise UnsafeEditError("the exact source of the value is unknown")
    line = LineIndex(texts[file]).line(start.line)
    literal = re.compile(rf"(?<![\w.-]){re.escape(old)}(?![\w.-])")
    matches = [*literal.finditer(line, start.column - 1, end.column - 1)]
    if len(matches) != 1:
        raise UnsafeEditError("the value is computed, not written literally")
    span = Span(*(Position(start.line, offset + 1) for offset in matches[0].span()))
    return Replacement(file, span, edit.value)


def _verify_groups(
    groups: list[list[Finding]],
    documents: DocumentIndex,
    texts: Mapping[str, str],
    rerender: Rerender,
) -> Iterator[tuple[list[Finding], str]]:
    """Yield (findings, reason to skip them or ""), bisecting batches that fail."""
    batches = [groups] if groups else []
    renders = 0
    while batches:
        batch = batches.pop()
        findings = [finding for group in batch for finding in group]
        renders += 1
        if renders > _MAX_RENDERS:
            yield findings, "too many edits to verify; run --fix on fewer paths"
        elif _is_confirmed(findings, documents, rerender(apply_fixes(findings, texts)[0])):
            yield findings, ""
        elif len(batch) == 1:
            yield findings, "rendering again did not change exactly the reported fields"
        else:
            batches += [batch[len(batch) // 2 :], batch[: len(batch) // 2]]


def _is_confirmed(findings: Sequence[Finding], before: DocumentIndex, after: DocumentIndex) -> bool:
    edits: defaultdict[tuple[str, int], list[Edit]] = defaultdict(list)
    proposed = [edit for finding in findings for edit in finding.edits]
    for edit in proposed:
        edits[_get_document_key(edit)].append(edit)
    return before.keys() == after.keys() and all(
        _has_only_edits(document, after[key], edits[key])
        for key, document in before.items()
        if isinstance(document, Document)
        and (edits[key] or get_kind(document.data) not in VALUE_CARRIERS)
    )


def _has_only_edits(before: Document, after: object, edits: Iterable[Edit]) -> bool:
    try:
        changes = build_change_tree(map(resolve_edit, edits))
    except UnsafeEditError:
        return False
    return isinstance(after, Document) and is_change_applied(
        changes, _drop_checksums(before.data), _drop_checksums(after.data)
    )


def _drop_checksums(data: object) -> object:
    """Omit annotations such as `checksum/config`, which charts derive from their values."""
    if not isinstance(data, dict):
        return data
    return {key: _drop_checksums(value) for key, value in data.items() if "checksum" not in key}


def _get_document_key(edit: Edit) -> tuple[str, int]:
    return edit.ref.object.source, edit.ref.object.document
