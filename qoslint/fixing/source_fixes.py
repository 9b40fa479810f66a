"""The choice of the safe fixes to apply.

A rendered object is fixed in its values file, patch, base or template, by replacing a literal
scalar at its exact source location. That fix is accepted only if rendering again changes the
reported fields, and nothing else that qoslint evaluates.

A fix changes the amounts that take effect, so admission runs again. For example,
`512m` does not become `512Mi` under a LimitRange whose maximum is 256Mi.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from qoslint.analysis.side_effects import find_side_effects
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import Edit, Finding, Replacement, SetField
from qoslint.core.span import LineIndex, Position, Span, get_at_path
from qoslint.engine.fixes import apply_fixes, resolve_edit
from qoslint.fixing.project_sizes import ProjectSizes, Readmit
from qoslint.source.document import Document
from qoslint.source.edit.changes import UnsafeEditError, build_change_tree, is_change_applied
from qoslint.source.embedded import is_unmapped_entry
from qoslint.source.files.encoding import is_sops_encrypted
from qoslint.source.files.paths import PathSet
from qoslint.source.locations import DocumentIndex
from qoslint.usage.guards import is_generated

_MAX_RENDERS = 20
_TOO_MANY = "too many edits to verify; run --fix on fewer paths"
_OTHER_CHANGE = "rendering again did not change exactly the reported fields"
_OTHER_CLUSTER = f"{_OTHER_CHANGE}; if other clusters share this file, leave out --cluster"


class FixPlan(NamedTuple):
    """The findings with verified `fixes`, and the reason why each other proposal is skipped."""

    fixable: list[Finding]
    skipped: dict[Finding, str]


def plan_fixes(
    findings: Iterable[Finding],
    before: ProjectSizes,
    texts: Mapping[str, str],
    editable: PathSet,
    readmit: Readmit,
) -> FixPlan:
    """Decide which proposed edits can be applied to the files under `editable`."""
    plan, documents = FixPlan([], {}), before.documents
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

    def explain_other_change(batch: Sequence[Finding]) -> str:
        after = readmit(apply_fixes(batch, texts)[0])
        if _is_confirmed(batch, before, after.documents):
            return ""
        return _OTHER_CLUSTER if before.selected_cluster else _OTHER_CHANGE

    def explain_harm(batch: Sequence[Finding]) -> str:
        after = readmit(apply_fixes(batch, texts)[0])
        return next(iter(find_side_effects(before, after, {}).values()), "")

    confirmed = _verify_groups([*candidates.values()], explain_other_change)
    by_fix = group_by([*plan.fixable, *confirmed.fixable], lambda finding: finding.fixes)
    harmless = _verify_groups([*by_fix.values()], explain_harm)
    return FixPlan(harmless.fixable, plan.skipped | confirmed.skipped | harmless.skipped)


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
    if is_unmapped_entry(line, start.column - 1, end.column - 1):
        raise UnsafeEditError("the value is inside a string with escapes")
    literal = re.compile(rf"(?<![\w.-]){re.escape(old)}(?![\w.-])")
    matches = [*literal.finditer(line, start.column - 1, end.column - 1)]
    if len(matches) != 1:
        raise UnsafeEditError("the value is computed, not written literally")
    span = Span(*(Position(start.line, offset + 1) for offset in matches[0].span()))
    return Replacement(file, span, edit.value)


def _verify_groups(
    groups: list[list[Finding]], explain_failure: Callable[[Sequence[Finding]], str]
) -> FixPlan:
    """Try each batch on top of the accepted fixes, and bisect the batches that fail."""
    plan = FixPlan([], {})
    batches = [groups] if groups else []
    renders = 0
    while batches:
        batch = batches.pop()
        findings = [finding for group in batch for finding in group]
        renders += 1
        if renders > _MAX_RENDERS:
            plan.skipped.update(dict.fromkeys(findings, _TOO_MANY))
            continue
        reason = explain_failure([*plan.fixable, *findings])
        if not reason:
            plan.fixable.extend(findings)
        elif len(batch) == 1:
            plan.skipped.update(dict.fromkeys(findings, reason))
        else:
            batches += [batch[len(batch) // 2 :], batch[: len(batch) // 2]]
    return plan


def _is_confirmed(findings: Sequence[Finding], before: ProjectSizes, after: DocumentIndex) -> bool:
    edits: defaultdict[tuple[str, int], list[Edit]] = defaultdict(list)
    proposed = [edit for finding in findings for edit in finding.edits]
    for edit in proposed:
        edits[_get_document_key(edit)].append(edit)
    return before.documents.keys() == after.keys() and all(
        _has_only_edits(document, after[key], edits[key])
        for key, document in before.documents.items()
        if isinstance(document, Document) and (edits[key] or not before.carries_values(document))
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
