"""The files and lines that a change edits. A moved or reindented line is not edited."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache, cached_property
from itertools import chain, islice, takewhile

from qoslint.core.findings import SourceTextLookup
from qoslint.core.span import Span, split_lines
from qoslint.source.line_diff import ChangedLines, find_changed_lines, iter_line_changes
from qoslint.source.paths import iter_parents
from qoslint.source.stream import split_documents

_MAX_RENAME_CANDIDATES = 50
_MAX_INDEXED_LINES = 2_000_000
"""Old lines indexed for rename detection, at about 200 bytes each."""
_MAX_COMPARED_LINES = 10_000_000
"""Total old lines compared with renamed files; further files count as new."""
_BLANKS = re.compile(r"[ \t]+")


class ChangedFiles:
    """The differences between the files of two revisions, computed on demand."""

    def __init__(
        self,
        base_files: Iterable[str],
        read_base: SourceTextLookup,
        read_head: SourceTextLookup,
    ) -> None:
        """Store both revisions. Nothing is compared yet.

        `base_files` must include every file that the change edits or deletes.
        """
        self._base_files = base_files
        self._read_base, self._read_head = read_base, read_head
        self._line_budget = _MAX_COMPARED_LINES
        self.find_origin = cache(self._find_origin)
        self._diff_file = cache(self._compute_diff)
        self._split_file = cache(self._split_versions)
        self._list_old_documents = cache(self._split_old_texts)

    def is_edited(self, file: str) -> bool:
        """Return whether the change adds the file or edits its text. A move alone is no edit."""
        return self._read_head(file) != self._read_base(self.find_origin(file))

    def has_edited_line(self, file: str, span: Span) -> bool:
        """Return whether the change adds, modifies or deletes a line inside the span."""
        return _has_change(self._diff_file(file, _remove_blanks), span, margin=0)

    def is_near_edit(self, file: str, span: Span) -> bool:
        """Return whether the change edits the span, or deletes an adjacent line."""
        return _has_change(self._diff_file(file, _remove_blanks), span, margin=1)

    def is_near_edit_or_indent(self, file: str, span: Span) -> bool:
        """Return whether the change edits or reindents the span, or deletes an adjacent line.

        Indentation counts here, because indenting a comment can put a suppression into effect.
        """
        return _has_change(self._diff_file(file, str), span, margin=1)

    def has_written_line(self, file: str, line: int) -> bool:
        """Return whether the change adds or edits a line. A moved line does not count."""
        old, new = self._split_file(file)
        if not 0 < line <= len(new):
            return False
        changes, text = self._diff_file(file, _remove_blanks), new[line - 1]
        return bool(changes and line in changes.edited) and new.count(text) > old.count(text)

    def find_kept_line(self, file: str, line: int) -> int | None:
        """Return the new number of a base line, or None if any copy of the line is gone."""
        old, new = self._split_file(file)
        if not 0 < line <= len(old) or new.count(old[line - 1]) < old.count(old[line - 1]):
            return None
        shift = 0
        for change in iter_line_changes(old, new):
            if change.old < line <= change.old_end:
                return None
            if change.old_end < line:
                shift = change.new_end - change.old_end
        return line + shift

    def _split_versions(self, file: str) -> tuple[Sequence[str], Sequence[str]]:
        old, new = self._read_base(self.find_origin(file)), self._read_head(file)
        return split_lines(_remove_blanks(old or "")), split_lines(_remove_blanks(new or ""))

    def translate_name(self, name: str, file: str) -> str:
        """Return the name with the path of `file`, or of a parent, replaced by its old path.

        If `web/a.yaml` moved to `apps/a.yaml`, the target name `apps` gives `web`.
        """
        origin = self.find_origin(file)
        for new, old in zip(
            (file, *iter_parents(file)), (origin, *iter_parents(origin)), strict=False
        ):
            if new and new in name:
                return name.replace(new, old)
        return name

    def _compute_diff(self, file: str, normalize: Callable[[str], str]) -> ChangedLines | None:
        """Return the edited lines of a file, or None if the file is unreadable.

        A YAML document that the change only moves, even from another file, has no edited lines.
        """
        new, old = self._read_head(file), self._read_base(self.find_origin(file))
        if new is None:
            return None
        changes = find_changed_lines(normalize(old or ""), normalize(new))
        if not changes.edited:
            return changes
        moved: set[int] = set()
        for chunk in split_documents(new):
            if normalize(_strip_markers(chunk.text)) in self._list_old_documents(normalize):
                moved.update(range(chunk.line, chunk.line + len(chunk.text.splitlines())))
        return changes._replace(edited=changes.edited - moved)

    def _find_origin(self, file: str) -> str:
        """Return the path that a file had at the base, or `file` if the file did not move.

        A new file counts as moved from the most similar file that the change edits or deletes,
        if that old file had at least half of the new file's lines.
        """
        text = self._read_head(file)
        if text is None or self._read_base(file) is not None:
            return file
        lines = _count_lines(text)
        common_counts = {
            old: (lines & self._old_lines.lines[old]).total()
            for old in self._old_lines.find_candidates(lines)
        }

        def rank(old: str) -> tuple[int, int]:
            # Many kustomizations have the same text, so the end of the path decides.
            same_ending = takewhile(bool, map(str.__eq__, reversed(old), reversed(file)))
            return common_counts[old], sum(same_ending)

        best = max(common_counts, key=rank, default=None)
        if best is None or 2 * common_counts[best] < lines.total():
            return file
        # One large old file can match thousands of small new files.
        self._line_budget -= self._old_lines.lines[best].total()
        return best if self._line_budget >= 0 else file

    @cached_property
    def _old_texts(self) -> Mapping[str, str]:
        """The base text of each file that the change deletes or edits."""
        texts = {}
        budget = _MAX_INDEXED_LINES
        for file in sorted(self._base_files):
            text = self._read_base(file) or ""
            count = text.count("\n") + 1
            if text and text != self._read_head(file) and count <= budget:
                budget -= count
                texts[file] = text
        return texts

    def _split_old_texts(self, normalize: Callable[[str], str]) -> set[str]:
        chunks = chain.from_iterable(map(split_documents, self._old_texts.values()))
        return {normalize(_strip_markers(chunk.text)) for chunk in chunks}

    @cached_property
    def _old_lines(self) -> _LineIndex:
        return _LineIndex(self._old_texts)


def _has_change(changes: ChangedLines | None, span: Span, margin: int) -> bool:
    if changes is None:
        return True
    first, last = span.start.line, span.end.line
    if span.end.column == 1 and last > first:  # The end is exclusive.
        last -= 1
    if not changes.edited.isdisjoint(range(first, last + 1)):
        return True
    return not changes.deleted_after.isdisjoint(range(first - margin, last + margin))


def _remove_blanks(text: str) -> str:
    """Remove all spaces and tabs, so that reindenting a line does not count as an edit.

    If the indentation alters the meaning, the finding differs from the base's and is new anyway.
    """
    return _BLANKS.sub("", text)


def _count_lines(text: str) -> Counter[str]:
    return Counter(split_lines(_remove_blanks(text)))


def _strip_markers(document: str) -> str:
    return document.removeprefix("---").strip()


class _LineIndex:
    """An inverted index from lines to the files that contain them."""

    def __init__(self, texts: Mapping[str, str]) -> None:
        self.lines = {file: _count_lines(text) for file, text in texts.items()}
        self._files_by_line: dict[str, list[str]] = {}
        for file, lines in self.lines.items():
            for line in lines:
                self._files_by_line.setdefault(line, []).append(file)

    def find_candidates(self, lines: Iterable[str]) -> list[str]:
        """Return a bounded, sorted list of the files that share the rarest of `lines`."""
        candidates: set[str] = set()
        file_lists = (self._files_by_line[line] for line in lines if line in self._files_by_line)
        for files in sorted(file_lists, key=len):
            candidates.update(islice(files, _MAX_RENAME_CANDIDATES))
            if len(candidates) >= _MAX_RENAME_CANDIDATES:
                break
        return sorted(candidates)
