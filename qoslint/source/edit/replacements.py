"""Conversion of field edits to verified text replacements.

A replacement is accepted only if parsing the edited text shows exactly the requested change.
Disjoint edits are verified together, so thousands of them need only one extra parse.
"""

from __future__ import annotations

import bisect
from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache
from typing import NamedTuple

from qoslint.core.results.findings import Replacement
from qoslint.core.span import FieldPath, LineIndex, Position, Span
from qoslint.source.document import Document
from qoslint.source.edit.changes import (
    NewValue,
    UnsafeEditError,
    build_change_tree,
    is_change_applied,
)
from qoslint.source.edit.splices import Splice, plan_splices
from qoslint.source.locations import parse_root
from qoslint.source.syntax import json_text, loader
from qoslint.source.syntax.loader import YamlError
from qoslint.source.syntax.nodes import YamlNode
from qoslint.source.syntax.stream import split_documents

EditGroup = Sequence[tuple[FieldPath, NewValue]]
"""Edits that are applied together or not at all, as (path, new value) pairs."""

_REPARSE_FACTOR = 4
_REPARSE_BASE_LENGTH = 20_000
"""Extra characters that may be reparsed, so that small documents get enough attempts."""
# YAML 1.1 treats these as line breaks but editors do not, which makes spans unreliable.
_RARE_BREAKS = ("\x85", "\u2028", "\u2029")


class _EditProposal(NamedTuple):
    number: int
    edits: EditGroup
    splices: tuple[Splice, ...]


def compute_replacements(
    document: Document, groups: Sequence[EditGroup]
) -> list[tuple[Replacement, ...]]:
    """Return the replacements for each group, or () if it cannot be applied safely."""
    verified: list[tuple[Replacement, ...]] = [() for _ in groups]
    if not _is_editable(document):
        return verified
    paths = [path for edits in groups for path, _ in edits]
    lines = LineIndex(document.text)
    proposals = _build_proposals(document, lines, parse_root(document, paths), groups)
    for proposal in _verify_proposals(document, proposals):
        verified[proposal.number] = tuple(
            Replacement(
                document.source.path,
                _get_splice_span(lines, splice, document.line - 1),
                splice.text,
            )
            for splice in proposal.splices
        )
    return verified


def select_disjoint(groups: Iterable[Sequence[tuple[int, int]]]) -> Iterator[int]:
    """Yield the indexes of groups whose ranges touch no previously selected group."""
    occupied: list[tuple[int, int]] = []
    for index, ranges in enumerate(groups):
        positions = [bisect.bisect_left(occupied, (start, -1)) for start, _ in ranges]
        is_free = all(
            (position == len(occupied) or occupied[position][0] > end)
            and (position == 0 or occupied[position - 1][1] < start)
            for position, (start, end) in zip(positions, ranges, strict=True)
        )
        if is_free:
            for offsets in ranges:
                bisect.insort(occupied, offsets)
            yield index


def apply_splices(text: str, splices: Iterable[Splice]) -> str:
    """Return `text` with disjoint splices applied."""
    parts, offset = [], 0
    for splice in sorted(splices, key=lambda splice: (splice.start, splice.end)):
        parts += [text[offset : splice.start], splice.text]
        offset = splice.end
    return "".join([*parts, text[offset:]])


def _is_editable(document: Document) -> bool:
    source = document.source
    # Rendered text has no file to edit.
    if source.id != source.path or _has_rare_breaks(source.text):
        return False
    return not _is_flow(document.text) or json_text.parse_json(document.text) is not None


@lru_cache(maxsize=1)
def _has_rare_breaks(text: str) -> bool:
    return not text.isascii() and any(character in text for character in _RARE_BREAKS)


def _is_flow(text: str) -> bool:
    return text.lstrip()[:1] in ("{", "[")


def _build_proposals(
    document: Document, lines: LineIndex, root: YamlNode, groups: Sequence[EditGroup]
) -> list[_EditProposal]:
    proposals = []
    for index, edits in enumerate(groups):
        try:
            proposed = plan_splices(
                document.text, lines, root, document.data, build_change_tree(edits)
            )
        except UnsafeEditError:
            continue
        if proposed:
            proposals.append(_EditProposal(index, edits, proposed))
    return proposals


def _verify_proposals(
    document: Document, proposals: Sequence[_EditProposal]
) -> Iterator[_EditProposal]:
    """Yield the correct proposals, bisecting failed batches within the reparse budget."""
    remaining = _REPARSE_FACTOR * len(document.text) + _REPARSE_BASE_LENGTH
    batches = [list(proposals)]
    while batches and remaining > 0:
        batch, deferred = _split_conflicting(batches.pop())
        if deferred:
            batches.append(deferred)
        remaining -= len(document.text)
        if _is_batch_correct(document, batch):
            yield from batch
        elif len(batch) > 1:
            batches += [batch[: len(batch) // 2], batch[len(batch) // 2 :]]


def _split_conflicting(
    batch: list[_EditProposal],
) -> tuple[list[_EditProposal], list[_EditProposal]]:
    ranges = [[(splice.start, splice.end) for splice in proposal.splices] for proposal in batch]
    chosen = set(select_disjoint(ranges))
    return (
        [proposal for index, proposal in enumerate(batch) if index in chosen],
        [proposal for index, proposal in enumerate(batch) if index not in chosen],
    )


def _is_batch_correct(document: Document, batch: Sequence[_EditProposal]) -> bool:
    text = apply_splices(
        document.text, (splice for proposal in batch for splice in proposal.splices)
    )
    try:
        changes = build_change_tree(edit for proposal in batch for edit in proposal.edits)
        loaded = loader.load_document(text)
    except (UnsafeEditError, YamlError):
        return False
    if _is_flow(text) and json_text.parse_json(text) is None:
        return False
    return (
        [chunk.text for chunk in split_documents(text)] == [text]
        and len(loaded.warnings) == len(document.notices)
        and is_change_applied(changes, document.data, loaded.value)
    )


def _get_splice_span(lines: LineIndex, splice: Splice, line_offset: int) -> Span:
    start, end = lines.position(splice.start), lines.position(splice.end)
    return Span(
        Position(start.line + line_offset, start.column),
        Position(end.line + line_offset, end.column),
    )
