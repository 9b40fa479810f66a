"""The real content of git-crypt and LFS files, of which Git stores only ciphertext or a pointer.

A filter is a program that the repository names, so none is run. But the work tree already has the
filter's output. That stands for a blob if the change does not touch the file, all compared
revisions name the filter, and the file has no unstaged edit.
"""

from __future__ import annotations

import hashlib
import os
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import cache

from qoslint.git.blobs import Blob
from qoslint.git.listing import find_target_directories, is_harmless_file
from qoslint.git.process import Git, run_git
from qoslint.git.revision_tree import RevisionTree
from qoslint.source.attributes import ATTRIBUTES_FILE, find_filter
from qoslint.source.encoding import identify_stand_in
from qoslint.source.worktree import SkipReason, UnreadableFileError, WorkTree

_INDEX_ENTRY = re.compile(
    rb"\d+ (?P<id>\w+) \d\t(?P<path>[^\0]+)\0"
    rb"  ctime: .*\n  mtime: (?P<seconds>\d+):(?P<nanoseconds>\d+)\n.*\n.*\n"
    rb"  size: (?P<size>\d+).*\n"
)
"""An entry of `git ls-files --stage --debug -z`."""


def restore_filtered_files(git: Git, trees: Sequence[RevisionTree]) -> None:
    """Give the compared revisions the real content of the filtered files that they share."""
    work_tree = WorkTree(git.root)
    read_index = cache(lambda: _read_index_status(git))
    for blob in list(_iter_shared_filtered_blobs(trees)):
        if work_tree.resolve(blob.path) != blob.path:
            continue  # A link has replaced the file.
        with suppress(UnreadableFileError, OSError):
            stored, content = trees[0].read(blob.path), work_tree.read(blob.path)
            kind, is_unedited = identify_stand_in(stored), False
            if kind is SkipReason.LFS:
                is_unedited = f"oid sha256:{hashlib.sha256(content).hexdigest()}".encode() in stored
            elif kind is SkipReason.GIT_CRYPT:
                # Comparing would take the key. Like `git status`, rely on the size and the time.
                status = (git.root / blob.path).lstat()
                current = blob.id, status.st_size, status.st_mtime_ns
                is_unedited = read_index().get(blob.path) == current
            if is_unedited:
                for tree in trees:
                    tree.replace_blob(blob.path, content)


def _iter_shared_filtered_blobs(trees: Sequence[RevisionTree]) -> Iterator[Blob]:
    base = trees[0]
    attributes = (path for path in base.blobs if path.endswith(ATTRIBUTES_FILE))
    if not any(b"filter=" in base.read(path) for path in attributes):
        return
    targets = find_target_directories(base.blobs)
    for path, blob in base.blobs.items():
        if is_harmless_file(path, targets) or any(tree.blobs.get(path) != blob for tree in trees):
            continue
        filters = (find_filter(tree, path) for tree in trees)
        if all(name.startswith(("lfs", "git-crypt")) for name in filters):
            yield blob


def _read_index_status(git: Git) -> dict[str, tuple[str, int, int]]:
    """Return the blob id of each path, and the size and mtime (ns) at which the file matched it."""
    entries = {}
    for entry in _INDEX_ENTRY.finditer(run_git(git, "ls-files", "--stage", "--debug", "-z")):
        modified = int(entry["seconds"]) * 10**9 + int(entry["nanoseconds"])
        entries[os.fsdecode(entry["path"])] = entry["id"].decode(), int(entry["size"]), modified
    return entries
