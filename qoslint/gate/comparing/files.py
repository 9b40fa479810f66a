"""The files and lines that a change edits. A moved or reindented line is not edited."""

from __future__ import annotations

import posixpath
import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cache, cached_property
from itertools import chain, islice, takewhile
from typing import NamedTuple

from qoslint.core.results.findings import SourceTextLookup
from qoslint.core.span import Span, split_lines
from qoslint.source.files.paths import iter_parents
from qoslint.source.line_diff import ChangedLines, LineChange, find_changed_lines, iter_line_changes
from qoslint.source.syntax.stream import split_documents

_MAX_RENAME_CANDIDATES = 50
_MAX_INDEXED_LINES = 2_000_000
"""Old lines indexed for rename detection, at about 200 bytes each."""
_MAX_COMPARED_LINES = 10_000_000
"""Total old lines compared with renamed files; further files count as new."""
_WORD = re.compile(r"[\w./-]*\w")
_IMAGE_FIELD = re.compile(r"[ -]*+(?:image|tag|newTag|digest): .*\w")
_CHART_VERSION_FIELD = re.compile(r"(?:version|appVersion): .*\w")
_MAX_LINE_LENGTH = 500
"""The part of a line that is searched for words."""


class LineEdit(NamedTuple):
    """A line that a change writes, or the line beside a deletion."""

    file: str
    line: int
    words: frozenset[str]
    """The words of the new text, and of the text that it replaces."""
    removed_words: frozenset[str]
    is_comment: bool = False
    """Whether both texts are only comments or blank."""
    indent: int = 0
    """The indentation of the new text, or of the text that it replaces if that is deeper."""
    is_version_bump: bool = False
    """Whether it only replaces an image or a chart's own version, as most changes do."""


class FileEdits(NamedTuple):
    """The edits of one file, as a review shows them. Indentation counts."""

    edits: Sequence[LineEdit]
    written: frozenset[int]
    """The lines of the head that are new or modified."""
    replaced: Mapping[int, LineEdit]
    """By line of the base, the edit that modifies or deletes the line."""


def split_words(text: str) -> frozenset[str]:
    """Return the keys, names and paths in a line."""
    words = _WORD.findall(text[:_MAX_LINE_LENGTH])
    return frozenset(word for word in words if not word.isdigit())


class ChangedFiles:
    """The differences between the files of two revisions, computed on demand."""

    def __init__(
        self,
        base_files: Iterable[str],
        read_base: SourceTextLookup,
        read_head: SourceTextLookup,
        new_files: Iterable[str] = (),
        differs: Callable[[str], bool] = lambda _: True,
    ) -> None:
        """Store both revisions. Nothing is compared yet.

        `base_files` must include every file that the change edits or deletes, and `differs` tells
        which they are. That can read the file. `new_files` are those that only the head has.
        """
        self._base_files, self._new_files = set(base_files), set(new_files)
        self._differs = cache(differs)
        self._read_base, self._read_head = read_base, read_head
        self._line_budget = _MAX_COMPARED_LINES
        self.find_origin = cache(self._find_origin)
        self.index_edits = cache(self._index_edits)
        self._diff_file = cache(self._compute_diff)
        self._split_file = cache(self._split_versions)
        self._list_old_documents = cache(self._split_old_texts)

    @cached_property
    def base_files(self) -> list[str]:
        """The files that the change edits or deletes, sorted. This compares every file."""
        return self.select_base_files(lambda _: True)

    def select_base_files(self, is_wanted: Callable[[str], bool]) -> list[str]:
        """Return the wanted ones among `base_files`, without comparing any other file."""
        return sorted(filter(self._differs, filter(is_wanted, self._base_files)))

    def has_file(self, file: str) -> bool:
        """Return whether the change adds, edits or deletes a file."""
        return file in self._new_files or (file in self._base_files and self._differs(file))

    @cached_property
    def new_files(self) -> list[str]:
        """The files that the change adds, sorted."""
        return sorted(self._new_files)

    def is_edited(self, file: str) -> bool:
        """Return whether the change adds the file or edits its text. A move does not count."""
        return self._read_head(file) != self._read_base(self.find_origin(file))

    def has_edited_line(self, file: str, span: Span) -> bool:
        """Return whether the change adds, modifies or deletes a line inside the span."""
        return self._has_edit(file, span, margin=0)

    def is_near_edit(self, file: str, span: Span) -> bool:
        """Return whether the change edits the span, or deletes an adjacent line."""
        return self._has_edit(file, span, margin=1)

    def _has_edit(self, file: str, span: Span, margin: int) -> bool:
        if not _has_change(self._diff_file(file, _remove_blanks), span, margin):
            return False
        # That diff can pair lines of different depths, and so call an unchanged line edited.
        return _has_change(self._diff_file(file, str), span, margin)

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
        return line in changes.edited and new.count(text) > old.count(text)

    def list_block_edits(self, file: str, line: int) -> list[LineEdit]:
        """Return the edits in the `resources` block that has a line of the head, if one does."""
        edits = [edit for edit in self.index_edits(file).edits if not edit.is_comment]
        lines = split_lines(self._read_head(file) or "") if edits else []
        for first in iter_enclosing_lines(lines, line):
            if "resources" in _get_key(lines[first - 1]).lower():  # Also `proxyResources`.
                break
        else:
            return []
        indent, end = _measure_indent(lines[first - 1]), first + 1
        for text in lines[first:]:
            if _has_content(text) and _measure_indent(text) <= indent:
                break
            end += 1
        # The line after the block belongs to it if the change took it out, by indenting it less.
        inside = (edit for edit in edits if first <= edit.line <= end)
        return [edit for edit in inside if edit.line == first or edit.indent > indent]

    def find_kept_line(self, file: str, line: int) -> int | None:
        """Return the new number of a base line, or None if any copy of the line is gone.

        A line whose only change is its trailing comment is kept.
        """
        old, new = map(_remove_comments, self._split_file(file))
        if not 0 < line <= len(old) or new.count(old[line - 1]) < old.count(old[line - 1]):
            return None
        shift = 0
        for change in iter_line_changes(old, new):
            if change.old < line <= change.old_end:
                return None
            if change.old_end < line:
                shift = change.new_end - change.old_end
        return line + shift

    def find_successor(self, file: str) -> str | None:
        """Return the path that a text file of the base has at the head; None if it is deleted."""
        if self._read_head(file) is not None or self._read_base(file) is None:
            return file
        return self._moved_files.get(file)

    @cached_property
    def _moved_files(self) -> dict[str, str]:
        return {self.find_origin(file): file for file in self.new_files}

    def _index_edits(self, file: str) -> FileEdits:
        new = split_lines(self._read_head(file) or "")
        origin = self.find_origin(file)
        is_copy = origin != file and self._read_head(origin) is not None
        old = [] if is_copy or not new else split_lines(self._read_base(origin) or "")
        edits, written, replaced = [], set[int](), {}
        for change in iter_line_changes(old, new):
            written.update(range(change.new + 1, change.new_end + 1))
            for line, old_lines in _pair_lines(change, old, new).items():
                text = new[line - 1] if change.new < change.new_end else ""
                old_texts = [old[number - 1] for number in old_lines]
                edit = _build_edit(file, line, old_texts, text)
                if text and _is_version_bump(file, old_texts, new, line):
                    edit = edit._replace(is_version_bump=True)
                edits.append(edit)
                replaced.update(dict.fromkeys(old_lines, edit))
        return FileEdits(edits, frozenset(written), replaced)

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

    def _compute_diff(self, file: str, normalize: Callable[[str], str]) -> ChangedLines:
        """Return the edited lines of a file. An archive has none.

        A YAML document that the change only moves, even from another file, has no edited lines.
        """
        new, old = self._read_head(file), self._read_base(self.find_origin(file))
        if new is None:
            return ChangedLines(frozenset(), frozenset())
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
        for file in self.base_files:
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


def _pair_lines(change: LineChange, old: Sequence[str], new: Sequence[str]) -> dict[int, list[int]]:
    """Return, for each new line, the old lines that it replaces. Both are 1-based.

    Lines with the same key belong together, and others by position. The line above a deletion
    stands for it.
    """
    pairs: dict[int, list[int]] = {line: [] for line in range(change.new + 1, change.new_end + 1)}
    by_key = {_get_key(new[line - 1]): line for line in reversed(pairs)}
    for offset, index in enumerate(range(change.old, change.old_end), start=1):
        line = max(1, min(change.new + offset, change.new_end))
        key = _get_key(old[index])
        if key != _get_key(new[line - 1]):
            line = by_key.get(key, line)
        pairs.setdefault(line, []).append(index + 1)
    return pairs


def _get_key(line: str) -> str:
    return line.partition(":")[0].strip()


def _build_edit(file: str, line: int, old_texts: Sequence[str], text: str) -> LineEdit:
    old_words = frozenset[str]().union(*map(split_words, old_texts))
    removed = old_words - split_words(text.partition("#")[0])
    is_comment = not any(map(_has_content, (*old_texts, text)))
    indent = max(map(_measure_indent, (*old_texts[:1], text)))
    return LineEdit(file, line, old_words | split_words(text), removed, is_comment, indent)


def _measure_indent(line: str) -> int:
    return len(line) - len(line.lstrip(" -"))


def _has_content(line: str) -> bool:
    return line.lstrip()[:1] not in ("", "#")


def iter_enclosing_lines(lines: Sequence[str], line: int) -> Iterator[int]:
    """Yield a 1-based line, and then those of the keys above it that contain it.

    This goes by indentation, because templates and patches in strings have no parsed nodes.
    """
    if not 0 < line <= len(lines):
        return
    yield line
    indent = _measure_indent(lines[line - 1])
    for number in range(line - 1, 0, -1):
        if not indent:
            return
        text = lines[number - 1]
        if _has_content(text) and _measure_indent(text) < indent:
            indent = _measure_indent(text)
            yield number


def _is_version_bump(file: str, old_texts: Sequence[str], new: Sequence[str], line: int) -> bool:
    field = _CHART_VERSION_FIELD if posixpath.basename(file) == "Chart.yaml" else _IMAGE_FIELD
    if len(old_texts) != 1 or not (field.match(old_texts[0]) and field.match(new[line - 1])):
        return False
    # The `tag` or `digest` under `ref` of a Flux source selects a chart, which can change anything.
    parents = islice(iter_enclosing_lines(new, line), 1, 2)
    return all(_get_key(new[number - 1]) != "ref" for number in parents)


def _has_change(changes: ChangedLines, span: Span, margin: int) -> bool:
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
    return text.replace(" ", "").replace("\t", "")


def _remove_comments(lines: Sequence[str]) -> list[str]:
    return [line.partition("#")[0] for line in lines]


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
