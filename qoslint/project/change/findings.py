"""Restriction of findings to those that a change introduces or whose lines it touches."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import cached_property
from itertools import islice
from types import MappingProxyType
from typing import NamedTuple, TypeAlias

from qoslint.core.findings import Finding
from qoslint.core.span import Span, split_lines
from qoslint.source.line_diff import find_changed_lines

SpanChangedPredicate: TypeAlias = Callable[[str, Span], bool]
"""A test of whether a change touches a (file, span) of the head revision."""


def filter_changed_findings(
    findings: Iterable[Finding],
    base_findings: Iterable[Finding],
    touches: SpanChangedPredicate,
    cluster_renames: Mapping[str, str] = MappingProxyType({}),
) -> Iterator[Finding]:
    """Yield the findings that are new since the base revision or are on changed lines.

    Findings are matched by key and cluster. Each occurrence at the base excuses only one, so a
    second copy of an old finding is new. `cluster_renames` maps old names to new ones.
    """
    base_counts = Counter(
        replace(key, cluster=cluster_renames.get(key.cluster, key.cluster))
        for finding in base_findings
        for key in finding.occurrences
    )
    for finding in findings:
        # Unreadable input has no cluster at a base revision whose clusters are inferred.
        keys = {
            key if key in base_counts else replace(key, cluster="") for key in finding.occurrences
        }
        is_new = any(base_counts[key] <= 0 for key in keys)
        base_counts.subtract(keys)
        if is_new or touches(finding.location.file, finding.location.span):
            yield finding


_MAX_RENAME_CANDIDATES = 50
_MAX_INDEXED_LINES = 2_000_000
"""Lines of deleted files indexed for rename detection, at about 200 bytes each."""
_MAX_COMPARED_LINES = 10_000_000
"""Total old lines compared with renamed files; further files count as new."""


class RevisionTexts(NamedTuple):
    """Access to the file contents of one revision."""

    read: Callable[[str], str | None]
    """A function that returns a file's text, or None if it is unreadable."""
    manifests: Mapping[str, str]
    """Plain manifest texts by file, used for rename detection."""


class ChangedLineIndex:
    """The lines changed between two revisions, computed lazily per file."""

    def __init__(self, before: RevisionTexts, after: RevisionTexts) -> None:
        """Store both revisions without comparing them yet."""
        self._before = before
        self._after = after
        self._lines: dict[str, frozenset[int] | None] = {}
        self._line_budget = _MAX_COMPARED_LINES

    def touches(self, file: str, span: Span) -> bool:
        """Return whether `span` includes a changed line; always true in a new file."""
        if file not in self._lines:
            self._lines[file] = self._diff_file(file)
        lines = self._lines[file]
        if lines is None:
            return True
        start, end = span
        last_line = end.line
        if end.column == 1 and end.line > start.line:  # The end is exclusive.
            last_line -= 1
        return any(line in lines for line in range(start.line, last_line + 1))

    def _diff_file(self, file: str) -> frozenset[int] | None:
        """Return the changed line numbers, or None for a new file."""
        new, old = self._after.read(file), self._before.read(file)
        if old is None and new is not None:
            old = self._find_text_before_rename(new)
        return None if old is None or new is None else find_changed_lines(old, new)

    def _find_text_before_rename(self, new: str) -> str | None:
        """Return the most similar deleted text, if it has at least half the lines of `new`."""
        lines = Counter(split_lines(new))
        common_counts = {
            file: (lines & self._deleted.lines[file]).total()
            for file in self._deleted.find_candidates(lines)
        }
        best = max(common_counts, key=common_counts.__getitem__, default=None)
        if best is None or 2 * common_counts[best] < lines.total():
            return None
        # One large deleted file can match thousands of small new ones.
        self._line_budget -= self._deleted.lines[best].total()
        return self._before.manifests[best] if self._line_budget >= 0 else None

    @cached_property
    def _deleted(self) -> _DeletedFileIndex:
        manifests = self._before.manifests
        texts = {}
        budget = _MAX_INDEXED_LINES
        for file in sorted(manifests.keys() - self._after.manifests):
            count = manifests[file].count("\n") + 1
            if count <= budget:
                budget -= count
                texts[file] = manifests[file]
        return _DeletedFileIndex(texts)


class _DeletedFileIndex:
    """An inverted index from lines to the deleted files that contain them."""

    def __init__(self, texts: Mapping[str, str]) -> None:
        self.lines = {file: Counter(split_lines(text)) for file, text in texts.items()}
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
