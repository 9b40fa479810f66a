"""Detection of the changed lines between two versions of a text."""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from collections.abc import Iterator, Sequence
from difflib import SequenceMatcher
from typing import NamedTuple

from qoslint.core.span import split_lines

_MAX_GAP_LINES = 200
"""Longer gaps between anchors are treated as entirely changed."""


class ChangedLines(NamedTuple):
    """The 1-based lines of the newer text that differ."""

    edited: frozenset[int]
    """The new and modified lines."""
    deleted_after: frozenset[int]
    """The lines after which others were deleted; 0 is the start of the text."""


class LineChange(NamedTuple):
    """A replacement of the 0-based lines `[old, old_end)` with `[new, new_end)`."""

    old: int
    old_end: int
    new: int
    new_end: int


def find_changed_lines(before: str, after: str) -> ChangedLines:
    """Compare two versions of a text."""
    edited: set[int] = set()
    deleted_after = set()
    for change in iter_line_changes(split_lines(before), split_lines(after)):
        edited.update(range(change.new + 1, change.new_end + 1))
        if change.new == change.new_end:
            deleted_after.add(change.new)
    return ChangedLines(frozenset(edited), frozenset(deleted_after))


def iter_line_changes(old: Sequence[str], new: Sequence[str]) -> Iterator[LineChange]:
    """Yield the ranges in which two lists of lines differ, in order."""
    old_index = new_index = 0
    for old_end, new_end, size in (*_find_matching_blocks(old, new), (len(old), len(new), 0)):
        if old_end > old_index or new_end > new_index:
            yield LineChange(old_index, old_end, new_index, new_end)
        old_index, new_index = old_end + size, new_end + size


def _find_matching_blocks(old: Sequence[str], new: Sequence[str]) -> Iterator[tuple[int, int, int]]:
    """Yield (old start, new start, length) using patience diff, which is O(n log n)."""
    start, max_common = 0, min(len(old), len(new))
    while start < max_common and old[start] == new[start]:
        start += 1
    end = 0
    while end < max_common - start and old[-1 - end] == new[-1 - end]:
        end += 1
    if start:
        yield 0, 0, start
    yield from _match_range(old, new, start, len(old) - end, start, len(new) - end)
    if end:
        yield len(old) - end, len(new) - end, end


def _match_range(
    old: Sequence[str], new: Sequence[str], lo: int, hi: int, new_lo: int, new_hi: int
) -> Iterator[tuple[int, int, int]]:
    old_index, new_index = lo, new_lo
    for old_match, new_match in (
        *_find_anchors(old[lo:hi], new[new_lo:new_hi]),
        (hi - lo, new_hi - new_lo),
    ):
        old_match, new_match = old_match + lo, new_match + new_lo
        yield from _match_gap(old, new, old_index, old_match, new_index, new_match)
        if old_match < hi:
            yield old_match, new_match, 1
        old_index, new_index = old_match + 1, new_match + 1


def _match_gap(
    old: Sequence[str], new: Sequence[str], lo: int, hi: int, new_lo: int, new_hi: int
) -> Iterator[tuple[int, int, int]]:
    if not (0 < hi - lo <= _MAX_GAP_LINES and 0 < new_hi - new_lo <= _MAX_GAP_LINES):
        return
    matcher = SequenceMatcher(None, old[lo:hi], new[new_lo:new_hi], autojunk=False)
    for old_match, new_match, size in matcher.get_matching_blocks():
        if size:
            yield old_match + lo, new_match + new_lo, size


def _find_anchors(old: Sequence[str], new: Sequence[str]) -> Sequence[tuple[int, int]]:
    """Return the longest ordered sequence of lines that are unique in both texts."""
    old_counts, new_counts = Counter(old), Counter(new)
    new_indexes = {line: index for index, line in enumerate(new) if new_counts[line] == 1}
    pairs = [
        (index, new_indexes[line])
        for index, line in enumerate(old)
        if old_counts[line] == 1 and line in new_indexes
    ]
    return _find_longest_increasing(pairs)


def _find_longest_increasing(pairs: Sequence[tuple[int, int]]) -> Sequence[tuple[int, int]]:
    """Return the longest subsequence in which the second element increases."""
    ends: list[int] = []
    last: list[int] = []
    previous: list[int | None] = []
    for index, (_, new_index) in enumerate(pairs):
        length = bisect_left(ends, new_index)
        previous.append(last[length - 1] if length else None)
        if length < len(ends):
            ends[length], last[length] = new_index, index
        else:
            ends.append(new_index)
            last.append(index)
    subsequence: list[tuple[int, int]] = []
    current = last[-1] if last else None
    while current is not None:
        subsequence.append(pairs[current])
        current = previous[current]
    return subsequence[::-1]
