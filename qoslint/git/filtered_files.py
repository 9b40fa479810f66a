"""The real content of git-crypt and LFS files, of which Git stores only ciphertext or a pointer.

A filter is a program that the repository names, so none is run. But the work tree already has the
filter's output. That stands for the blob in the index if the file has no unstaged edit. After a
staged edit, only the head is therefore readable.
"""

from __future__ import annotations

import hashlib
import os
import re
from collections.abc import Sequence
from contextlib import suppress
from functools import cache

from qoslint.git.blobs import Blob
from qoslint.git.listing import find_target_directories, is_harmless_file
from qoslint.git.process import Git, run_git
from qoslint.git.revision_tree import RevisionTree
from qoslint.source.files.attributes import ATTRIBUTES_FILE, find_filter
from qoslint.source.files.encoding import identify_stand_in
from qoslint.source.files.worktree import SkipReason, UnreadableFileError, WorkTree

_INDEX_ENTRY = re.compile(
    rb"\d+ (?P<id>\w+) \d\t(?P<path>[^\0]+)\0"
    rb"  ctime: .*\n  mtime: (?P<seconds>\d+):(?P<nanoseconds>\d+)\n.*\n.*\n"
    rb"  size: (?P<size>\d+).*\n"
)
"""An entry of `git ls-files --stage --debug -z`."""


def restore_filtered_files(git: Git, trees: Sequence[RevisionTree]) -> None:
    """Give the compared revisions the real content of each filtered file that the work tree has.

    The newest revision is the last of `trees`.
    """
    work_tree = WorkTree(git.root)
    read_index = cache(lambda: _read_index_status(git))
    for blob, owners in _index_filtered_blobs(trees).items():
        if work_tree.resolve(blob.path) != blob.path:
            continue  # A link has replaced the file.
        with suppress(UnreadableFileError, OSError):
            stored, content = owners[0].read(blob.path), work_tree.read(blob.path)
            kind, is_unedited = identify_stand_in(stored), False
            if kind is SkipReason.LFS:
                is_unedited = f"oid sha256:{hashlib.sha256(content).hexdigest()}".encode() in stored
            elif kind is SkipReason.GIT_CRYPT:
                # Comparing would take the key. Like `git status`, rely on the size and the time.
                status = (git.root / blob.path).lstat()
                current = blob.id, status.st_size, status.st_mtime_ns
                is_unedited = read_index().get(blob.path) == current
            if is_unedited:
                for tree in owners:
                    tree.replace_blob(blob.path, content)


def _index_filtered_blobs(trees: Sequence[RevisionTree]) -> dict[Blob, list[RevisionTree]]:
    """Return the filtered files of the newest revision, each with the revisions that have it."""
    newest = trees[-1]
    attributes = (path for path in newest.blobs if path.endswith(ATTRIBUTES_FILE))
    if not any(b"filter=" in newest.read(path) for path in attributes):
        return {}
    targets = find_target_directories(newest.blobs)
    filtered = {}
    for path, blob in newest.blobs.items():
        if is_harmless_file(path, targets):
            continue
        owners = [tree for tree in trees if tree.blobs.get(path) == blob]
        # Only the filter marks decrypted content as secret, so each revision must name it.
        if all(find_filter(tree, path).startswith(("lfs", "git-crypt")) for tree in owners):
            filtered[blob] = owners
    return filtered


def _read_index_status(git: Git) -> dict[str, tuple[str, int, int]]:
    """Return the blob id of each path, and the size and mtime (ns) at which the file matched it."""
    entries = {}
    for entry in _INDEX_ENTRY.finditer(run_git(git, "ls-files", "--stage", "--debug", "-z")):
        modified = int(entry["seconds"]) * 10**9 + int(entry["nanoseconds"])
        entries[os.fsdecode(entry["path"])] = entry["id"].decode(), int(entry["size"]), modified
    return entries
