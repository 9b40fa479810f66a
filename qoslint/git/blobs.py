"""Reading of Git blobs on demand.

Starting Git takes as long as reading a hundred files, and most blobs of a revision are in the work
tree too. So that is tried first. A revision that is far from the work tree is read in batches.
"""

from __future__ import annotations

import re
from bisect import bisect_right
from collections import deque
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import accumulate
from typing import NamedTuple

from qoslint.git.copy_directory import MAX_IN_MEMORY_BYTES
from qoslint.git.partial_clones import FetchedObjects, list_present_objects
from qoslint.git.process import PARTIAL_CLONE_ADVICE, Git, GitError, run_git
from qoslint.source.files.worktree import UnreadableFileError, WorkTree, compute_blob_id

_MAX_BATCH_BYTES = 4 << 20
_SHA1_LENGTH = 40
_MAX_SINGLE_READS = 8
_BLOB_HEADER = re.compile(rb"(?P<id>[0-9a-f]+) blob (?P<size>\d+)\n")


class Blob(NamedTuple):
    """A regular file or symlink of a revision."""

    path: str
    id: str
    size: int
    is_symlink: bool = False
    """Whether the content is the target of a link."""
    is_executable: bool = False

    @property
    def has_sha1_id(self) -> bool:
        """Whether its id is what `compute_blob_id` gives."""
        return len(self.id) == _SHA1_LENGTH


class BlobReader:
    """A reader that asks Git once for a blob, however many files and revisions have it."""

    def __init__(self, git: Git, *, may_fetch: bool = False) -> None:
        """Start with an empty cache, which holds at most `MAX_IN_MEMORY_BYTES`."""
        self.git = git
        self.missing: set[str] = set()
        """The listed blobs that a partial clone lacks. That is an error only if one is read."""
        self.trees: dict[str, bytes] = {}
        """The output of `git ls-tree`, by commit id. The index is listed as edits of HEAD."""
        self._may_fetch = may_fetch
        self._fetched: FetchedObjects | None = None
        self._sizes: dict[str, int] = {}
        self._contents: dict[str, bytes] = {}
        self._free_bytes = MAX_IN_MEMORY_BYTES
        self._work_tree = WorkTree(git.root)
        self._misses = 0

    def read_blob(self, blob: Blob) -> bytes:
        """Return the content of a blob. Raise GitError if it is missing."""
        if blob.id in self._contents:
            return self._contents[blob.id]
        with suppress(UnreadableFileError):
            content = self._work_tree.read(blob.path)
            if compute_blob_id(content) == blob.id:
                return content
        self._misses += 1
        if self._misses == _MAX_SINGLE_READS:
            self._fill_cache()
        [(_, content)] = self.read([blob.id])
        return content

    def _fill_cache(self) -> None:
        """Read as many of the listed blobs as the cache holds, starting with the smallest."""
        by_size = sorted(self._sizes.keys() - self.missing, key=self._sizes.__getitem__)
        totals = accumulate(map(self._sizes.__getitem__, by_size))
        deque(self.read(by_size[: bisect_right([*totals], self._free_bytes)]), maxlen=0)

    def find_sizes(self, object_ids: Iterable[str]) -> Mapping[str, int]:
        """Return the size in bytes of at least these blobs; 0 for those that are `missing`."""
        if unknown := set(object_ids) - self._sizes.keys():
            try:
                self._read_sizes(unknown)
            except GitError:
                self.missing |= unknown - list_present_objects(self.git)
                self._sizes |= dict.fromkeys(self.missing, 0)
                self._read_sizes(unknown - self.missing)
        return self._sizes

    def _read_sizes(self, object_ids: Iterable[str]) -> None:
        output = self._cat_file("--batch-check", sorted(object_ids))
        for line in output.decode("ascii").splitlines():
            object_id, kind, *size = line.split(" ")
            if kind != "blob":
                raise _build_missing_object_error(object_id)
            self._sizes[object_id] = int(size[0])

    def fetch(self, object_ids: Collection[str]) -> None:
        """Download objects that a partial clone lacks, if that is allowed. Raises GitError."""
        if not (self._may_fetch and object_ids):
            return
        self._fetched = self._fetched or FetchedObjects(self.git)
        self._fetched.fetch(object_ids)
        self.git = self._fetched.git
        self._read_sizes(self.missing.intersection(object_ids))
        self.missing.difference_update(object_ids)

    def read(self, object_ids: Sequence[str]) -> Iterator[tuple[str, bytes]]:
        """Yield (object id, content), in no fixed order. Raise GitError if a blob is missing."""
        sizes = self.find_sizes(object_ids)
        self.fetch(self.missing.intersection(object_ids))
        batch: list[str] = []
        batch_bytes = 0
        for object_id in object_ids:
            if object_id in self._contents:
                yield object_id, self._contents[object_id]
                continue
            batch.append(object_id)
            batch_bytes += sizes[object_id]
            if batch_bytes > _MAX_BATCH_BYTES:
                yield from self._read_batch(batch)
                batch, batch_bytes = [], 0
        if batch:
            yield from self._read_batch(batch)

    def _read_batch(self, object_ids: Sequence[str]) -> Iterator[tuple[str, bytes]]:
        output = self._cat_file("--batch", object_ids)
        offset = 0
        for object_id in object_ids:
            header = _BLOB_HEADER.match(output, offset)
            if header is None or header["id"].decode() != object_id:
                raise _build_missing_object_error(object_id)
            end = header.end() + int(header["size"])
            content = output[header.end() : end]
            if len(content) <= self._free_bytes:
                self._free_bytes -= len(content)
                self._contents[object_id] = content
            yield object_id, content
            offset = end + 1

    def _cat_file(self, mode: str, object_ids: Iterable[str]) -> bytes:
        stdin = "".join(f"{object_id}\n" for object_id in object_ids).encode()
        return run_git(self.git, "cat-file", "--buffer", mode, stdin=stdin)


def _build_missing_object_error(object_id: str) -> GitError:
    return GitError(
        f"Git object {object_id} is missing (damaged repository or partial clone); "
        f"{PARTIAL_CLONE_ADVICE}"
    )
