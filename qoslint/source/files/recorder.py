"""The stored plan: rows that record what they read, and are reused while that is unchanged.

A *row* is one step of discovery, such as finding the inputs of a build. While it is computed, the
recorder notes each *read*, which is a question about the repository with its answer:

    content apps/web/kustomization.yaml    3f2a...         a file, by its Git blob id
    content apps/web/patch.yaml            not readable    an absent file
    listing charts/web                     91c0...         a directory, by its file names

A later run asks these questions again, and computes the row only if an answer differs. So it does
not matter how the files came to be as they are: by an edit, a commit or a switch of branches.
Whatever else a row depends on, such as the result of another row, must be part of its key.

A cold run has an empty store, and computes every row in the same way.
"""

from __future__ import annotations

import sys
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator
from contextlib import contextmanager
from itertools import islice
from typing import Any, NamedTuple, NoReturn, TypeVar

from qoslint.core.errors import QoslintError
from qoslint.core.serialization import compute_digest, decode_record, encode_record
from qoslint.core.system.cache import NO_CACHE, Cache
from qoslint.source.files.encoding import read_text
from qoslint.source.files.remote import MOUNT_ROOT, split_mount
from qoslint.source.files.worktree import ManifestFile, SkippedFile, WorkTree

_Key = TypeVar("_Key", bound=Hashable)
_Value = TypeVar("_Value")

_MIN_SPARE_ROWS = 500
"""Rows that a run did not use are kept for other branches: this many, plus one for every four."""


class StalePlanError(QoslintError):
    """A stored row cannot be reproduced, as when a chart's output is random."""

    def __init__(self) -> None:
        """Give the remedy, in case discovery cannot start again."""
        super().__init__(
            "a chart or overlay rendered differently than before; run the command again"
        )


class _Row(NamedTuple):
    key: str
    reads: tuple[int, ...]
    """Indexes into `PlanStore.reads`."""
    result: str
    """The encoded result."""


class PlanStore:
    """The rows of one project and its settings. The revisions of a comparison share them."""

    def __init__(self, cache: Cache = NO_CACHE, key: str = "") -> None:
        """Read the entry `key`. If it is missing or damaged, the store starts empty."""
        self._cache, self._key = cache, key
        reads, rows, searches = cache.get(key) or ((), (), {})
        self.reads: list[tuple[str, str]] = [(question, answer) for question, answer in reads]
        self._read_numbers = {read: number for number, read in enumerate(self.reads)}
        self.rows: dict[str, list[_Row]] = defaultdict(list)
        """The versions of each row, by key. Two revisions can differ in what it reads."""
        for row_key, numbers, result in rows:
            self.rows[row_key].append(_Row(row_key, tuple(numbers), result))
        self.searches: dict[str, dict[int, bool]] = defaultdict(dict)
        """For each search, whether the content that a read identifies is a match."""
        for name, (misses, matches) in searches.items():
            self.searches[name] = dict.fromkeys(misses, False) | dict.fromkeys(matches, True)
        self.used_rows: dict[_Row, None] = {}
        self.used_reads: set[int] = set()
        self.is_modified = False
        self.is_reliable = True
        """False if a limit or a failure that may not recur has affected a row of this run."""
        self._results: dict[str, Any] = {}

    def number_read(self, question: str, answer: str) -> int:
        """Return the index of a read, adding it if it is new."""
        read = question, answer
        if read not in self._read_numbers:
            self._read_numbers[read] = len(self.reads)
            self.reads.append(read)
        return self._read_numbers[read]

    def use_row(self, row: _Row) -> Any:  # noqa: ANN401 - the caller knows what it stored
        """Return the result of a row, and keep the row at the next save."""
        self.used_rows[row] = None
        if row.result not in self._results:
            self._results[row.result] = decode_record(row.result)
        return self._results[row.result]

    def discard(self) -> NoReturn:
        """Forget all rows, in the cache too, and raise StalePlanError."""
        self.rows.clear()
        self.used_rows.clear()
        self._cache.put(self._key, None)
        raise StalePlanError

    def save(self) -> None:
        """Replace the cache entry, if there are new rows. Of concurrent runs, the last one wins."""
        if not (self.is_modified and self.is_reliable and self._cache.is_enabled):
            return
        spare = (row for rows in self.rows.values() for row in rows if row not in self.used_rows)
        rows = [*self.used_rows, *islice(spare, _MIN_SPARE_ROWS + len(self.used_rows) // 4)]
        kept = sorted(self.used_reads.union(*(row.reads for row in rows)))
        numbers = {old: new for new, old in enumerate(kept)}
        searches: dict[str, tuple[list[int], list[int]]] = defaultdict(lambda: ([], []))
        for name, results in self.searches.items():
            for read in results.keys() & numbers:
                searches[name][results[read]].append(numbers[read])
        reads = [self.reads[number] for number in kept]
        renumbered = []
        for key, old_reads, result in rows:
            renumbered.append((key, [numbers[read] for read in old_reads], result))
        self._cache.put(self._key, [reads, renumbered, searches])
        self.is_modified = False


class Recorder:
    """The rows of one revision."""

    def __init__(self, store: PlanStore | None = None) -> None:
        """Start with no questions. Without a `store`, rows last only as long as the recorder."""
        self.store = store or PlanStore()
        self._answer_functions: dict[str, Callable[[str], str]] = {}
        self._reads: dict[str, int] = {}
        """The read of each question that was asked in this revision."""
        self._content_reads: dict[str, int] = {}
        """The read of each searched file. A revision searches the same files many times."""
        self._current: set[int] = set()
        """The values of `_reads`."""
        self._asked: set[str] | None = None
        """The questions of the row that is being computed."""

    def define_question(self, name: str, answer: Callable[[str], str]) -> None:
        """Set the function that answers a kind of question, and forget any earlier answers."""
        if name == "content":
            self._content_reads.clear()
        if name in self._answer_functions:
            for question in [item for item in self._reads if item.startswith(f"{name} ")]:
                self._current.discard(self._reads.pop(question))
        self._answer_functions[name] = answer

    def record(self, name: str, argument: str = "") -> None:
        """Make the row that is being computed, if any, depend on the answer to a question."""
        if self._asked is not None:
            self._asked.add(sys.intern(f"{name} {argument}"))

    def observe(self, name: str, function: Callable[[str], _Value]) -> Callable[[str], _Value]:
        """Return a cached function. A row depends on its result, and not on what it reads."""
        results: dict[str, _Value] = {}

        def call(argument: str) -> _Value:
            self.record(name, argument)
            if argument not in results:
                with self.pause():
                    results[argument] = function(argument)
            return results[argument]

        self.define_question(name, lambda argument: compute_digest(call(argument)))
        return call

    def memoize(self, function: Callable[[_Key], _Value]) -> Callable[[_Key], _Value]:
        """Return a cached function. Unlike with `functools.cache`, every call records its reads."""
        results: dict[_Key, tuple[_Value, tuple[str, ...]]] = {}

        def call(argument: _Key) -> _Value:
            if argument not in results:
                value, asked = self._call_recorded(lambda: function(argument))
                results[argument] = value, tuple(asked)
            value, questions = results[argument]
            if self._asked is not None:
                self._asked.update(questions)
            return value

        return call

    @contextmanager
    def pause(self) -> Iterator[None]:
        """Record nothing, for work that the key or another question of the row accounts for."""
        outer, self._asked = self._asked, None
        try:
            yield
        finally:
            self._asked = outer

    def find_row(self, key: str) -> Any:  # noqa: ANN401 - the caller knows what it stored
        """Return the result of a row whose reads are all unchanged, or None."""
        for row in self.store.rows.get(key, ()):
            if self._current.issuperset(row.reads) or all(map(self._is_unchanged, row.reads)):
                return self.store.use_row(row)
        return None

    def add_row(self, key: str, compute: Callable[[], _Value]) -> _Value:
        """Compute and store a row. Return its result as a later run will decode it."""
        value, asked = self._call_recorded(compute)
        row = _Row(key, tuple(map(self._ask, asked)), encode_record(value))
        self.store.rows[key].append(row)
        self.store.is_modified = True
        result: _Value = self.store.use_row(row)
        return result

    def get_row(self, key: tuple[object, ...], compute: Callable[[], _Value]) -> _Value:
        """Return the result of a row, and compute it only if needed. It must not be None."""
        digest = compute_digest(*key)
        result: _Value | None = self.find_row(digest)
        return self.add_row(digest, compute) if result is None else result

    def search_files(
        self, name: str, files: Iterable[str], is_match: Callable[[str], object]
    ) -> list[str]:
        """Return the files for which `is_match`, which may read only that file, is true.

        One row would read all files again after an edit to any. This reads only the edited one.
        """
        known, matches = self.store.searches[name], []
        with self.pause():
            for file in files:
                read = self._content_reads.get(file)
                if read is None:
                    read = self._content_reads[file] = self._ask(f"content {file}")
                    self.store.used_reads.add(read)
                if read not in known:
                    known[read] = bool(is_match(file))
                    self.store.is_modified = True
                if known[read]:
                    matches.append(file)
        return matches

    def _call_recorded(self, function: Callable[[], _Value]) -> tuple[_Value, set[str]]:
        outer, asked = self._asked, set[str]()
        self._asked = asked
        try:
            return function(), asked
        finally:
            self._asked = outer

    def _is_unchanged(self, read: int) -> bool:
        return read in self._current or self._ask(self.store.reads[read][0]) == read

    def _ask(self, question: str) -> int:
        read = self._reads.get(question)
        if read is None:
            name, _, argument = question.partition(" ")
            outer, self._asked = self._asked, None  # `pause` is too slow for every read.
            try:
                answer = self._answer_functions[name](argument)
            finally:
                self._asked = outer
            read = self._reads[question] = self.store.number_read(question, answer)
            self._current.add(read)
        return read


class RecordingTree(WorkTree):
    """A view of a tree that records every read. Discovery has no other access to files."""

    def __init__(self, tree: WorkTree, recorder: Recorder) -> None:
        """Define the questions about `tree`. The view has no state of its own."""
        self.root, self.recorder, self._tree = tree.root, recorder, tree
        recorder.define_question("content", tree.identify)
        recorder.define_question("link", self._describe_link)
        recorder.define_question("directory", lambda path: str(tree.is_directory(path)))
        recorder.define_question("listing", self._identify_listing)
        recorder.define_question("symlinks", lambda path: compute_digest(tree.list_symlinks(path)))

    def _describe_link(self, path: str) -> str:
        real = self._tree.resolve(path)
        return "" if real == path else repr(real)

    def _identify_listing(self, directory: str) -> str:
        entries = self._tree.walk_through_links(directory)
        return compute_digest(
            [item if isinstance(item, SkippedFile) else item.path for item in entries]
        )

    def _record(self, name: str, path: str) -> None:
        # A fetched source never changes, so one read stands for all of its files.
        if path.startswith(MOUNT_ROOT) and (source_id := split_mount(path)[0]):
            name, path = "content", f"{MOUNT_ROOT}/{source_id}"
        self.recorder.record(name, path)

    def read(self, path: str) -> bytes:
        """Record the content of the file, or that it is absent."""
        self._record("content", path)
        return self._tree.read(path)

    def identify(self, path: str) -> str:
        """Record the same as `read`."""
        self._record("content", path)
        return self._tree.identify(path)

    def resolve(self, path: str) -> str | None:
        """Record where the path leads."""
        self._record("link", path)
        return self._tree.resolve(path)

    def is_directory(self, path: str) -> bool:
        """Record the answer."""
        self._record("directory", path)
        return self._tree.is_directory(path)

    def walk(self, paths: Iterable[str]) -> Iterator[ManifestFile | SkippedFile]:
        """Record the names of all files."""
        self._record("listing", "")
        return self._tree.walk(paths)

    def walk_through_links(self, directory: str) -> Iterator[ManifestFile | SkippedFile]:
        """Record the names of the files."""
        self._record("listing", directory)
        return self._tree.walk_through_links(directory)

    def list_symlinks(self, directory: str) -> list[str]:
        """Record the paths of the links."""
        self._record("symlinks", directory)
        return self._tree.list_symlinks(directory)

    def list_subdirectories(self, path: str) -> list[str]:
        """Record the names of the files."""
        self._record("listing", path)
        return self._tree.list_subdirectories(path)

    def memoize(self, function: Callable[[_Key], _Value]) -> Callable[[_Key], _Value]:
        """See `Recorder.memoize`."""
        return self.recorder.memoize(function)

    def search_texts(
        self, name: str, files: Iterable[str], is_match: Callable[[str], object]
    ) -> list[str]:
        """Return the files whose text matches; that of an unreadable one is "".

        `name` identifies `is_match` in the store.
        """
        return self.recorder.search_files(
            name, files, lambda file: is_match(read_text(self._tree, file) or "")
        )
