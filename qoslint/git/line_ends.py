"""The work tree with the line ends that Git stores.

With `core.autocrlf`, `core.eol` or the attribute `eol`, Git checks out CRLF for the LF in a blob.
Compared with a commit, every such file would count as edited.

The index tells which files these are, whichever setting converted them, and without running a
filter. A file whose CRLF is staged keeps it, so a commit that changes line ends is still an edit.
"""

from __future__ import annotations

from collections.abc import Mapping, Set
from functools import cached_property

from qoslint.git.blobs import Blob, BlobReader
from qoslint.git.listing import REGULAR_MODES, GitTreeEntry, read_index
from qoslint.git.process import Git
from qoslint.source.files.encoding import identify_stand_in
from qoslint.source.files.worktree import WorkTree, compute_blob_id


class _Index:
    """The regular files of the index, which is read only if a file has CRLF."""

    def __init__(self, git: Git) -> None:
        self._git = git

    @cached_property
    def files(self) -> Mapping[str, GitTreeEntry]:
        entries = read_index(self._git)
        return {path: entry for path, entry in entries.items() if entry.mode in REGULAR_MODES}

    @cached_property
    def blob_ids(self) -> Set[str]:
        return {entry.id for entry in self.files.values()}


class NormalizedWorkTree(WorkTree):
    """A work tree that gives LF for CRLF in each text file that the index has with LF."""

    def __init__(self, reader: BlobReader) -> None:
        """Open the work tree of the reader's repository."""
        super().__init__(reader.git.root)
        self._reader = reader
        self._index = _Index(reader.git)

    def _read_file(self, path: str) -> bytes:
        content = super()._read_file(path)
        if b"\r\n" not in content or b"\0" in content:  # Git does not convert binary files.
            return content
        normalized = content.replace(b"\r\n", b"\n")
        return normalized if self._is_stored_with_lf(path, normalized) else content

    def _is_stored_with_lf(self, path: str, normalized: bytes) -> bool:
        blob_id = compute_blob_id(normalized)
        entry = self._index.files.get(path)
        if entry is None:  # It may have been moved without `git mv`.
            return blob_id in self._index.blob_ids
        if entry.id == blob_id:
            return True
        stored = self._reader.read_blob(Blob(path, entry.id, len(normalized)))
        # Ciphertext and LFS pointers say nothing about the line ends of the real content.
        return b"\r\n" not in stored and identify_stand_in(stored) is None
