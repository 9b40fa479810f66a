"""Unified diffs for `--fix --dry-run`, as accepted by `git apply` and `patch -p1`."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from qoslint.core.escaping import escape_hidden

_CONTEXT_LINES = 3
_MAX_LOOKAHEAD = 200
_NO_NEWLINE_MARKER = "\\ No newline at end of file"


class _LineChange(NamedTuple):
    """A replacement of the lines `[old, old_end)` with `[new, new_end)`."""

    old: int
    old_end: int
    new: int
    new_end: int


def format_unified_diff(file: str, before: str, after: str) -> Iterator[str]:
    """Yield the lines of a unified diff, or nothing if the texts are equal.

    Hidden characters are escaped, so a hunk that contains any will not apply.
    """
    old, new = _split_lines(before), _split_lines(after)
    name = escape_hidden(file)
    hunks = _group_into_hunks(list(_find_changes(old, new)))
    for number, hunk in enumerate(hunks):
        if number == 0:
            yield f"--- a/{name}"
            yield f"+++ b/{name}"
        yield from _format_hunk(hunk, old, new)


def _split_lines(text: str) -> list[str]:
    """Split at line feeds only, as Git does, keeping the line endings."""
    lines = [f"{line}\n" for line in text.split("\n")]
    last = lines.pop().removesuffix("\n")
    return [*lines, last] if last else lines


def _find_changes(old: Sequence[str], new: Sequence[str]) -> Iterator[_LineChange]:
    """Find changed ranges by resynchronizing at the nearest matching line.

    Fixes are small, and a general diff is quadratic on the repetitive lines of manifests.
    """
    old_pos, new_pos = 0, 0
    while old_pos < len(old) or new_pos < len(new):
        if old[old_pos : old_pos + 1] == new[new_pos : new_pos + 1]:
            old_pos, new_pos = old_pos + 1, new_pos + 1
            continue
        old_end, new_end = _find_next_match(old, new, old_pos, new_pos)
        yield _LineChange(old_pos, old_end, new_pos, new_end)
        old_pos, new_pos = old_end, new_end


def _find_next_match(
    old: Sequence[str], new: Sequence[str], old_pos: int, new_pos: int
) -> tuple[int, int]:
    for distance in range(1, _MAX_LOOKAHEAD):
        for skipped in range(distance + 1):
            old_end, new_end = old_pos + skipped, new_pos + distance - skipped
            if old_end < len(old) and new_end < len(new) and old[old_end] == new[new_end]:
                return old_end, new_end
    return len(old), len(new)


def _group_into_hunks(changes: Sequence[_LineChange]) -> Iterator[Sequence[_LineChange]]:
    group: list[_LineChange] = []
    for change in changes:
        if group and change.old - group[-1].old_end > 2 * _CONTEXT_LINES:
            yield group
            group = []
        group.append(change)
    if group:
        yield group


def _format_hunk(
    changes: Sequence[_LineChange], old: Sequence[str], new: Sequence[str]
) -> Iterator[str]:
    old_start = max(changes[0].old - _CONTEXT_LINES, 0)
    old_end = min(changes[-1].old_end + _CONTEXT_LINES, len(old))
    new_start = changes[0].new - (changes[0].old - old_start)
    new_end = changes[-1].new_end + (old_end - changes[-1].old_end)
    yield f"@@ -{_format_range(old_start, old_end)} +{_format_range(new_start, new_end)} @@"
    old_pos = old_start
    for change in changes:
        yield from _prefix_lines(" ", old[old_pos : change.old])
        yield from _prefix_lines("-", old[change.old : change.old_end])
        yield from _prefix_lines("+", new[change.new : change.new_end])
        old_pos = change.old_end
    yield from _prefix_lines(" ", old[old_pos:old_end])


def _format_range(start: int, end: int) -> str:
    return f"{start + 1 if end > start else start},{end - start}"


def _prefix_lines(prefix: str, lines: Sequence[str]) -> Iterator[str]:
    for line in lines:
        text = line.removesuffix("\n")
        ending = "\r" if text.endswith("\r") else ""
        escaped = "\t".join(map(escape_hidden, text.removesuffix("\r").split("\t")))
        yield f"{prefix}{escaped}{ending}"
        if text == line:
            yield _NO_NEWLINE_MARKER
