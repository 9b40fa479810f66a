"""Listing of the files in a revision, and the files that cannot affect pods."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Mapping
from functools import lru_cache
from typing import NamedTuple

from qoslint.core.errors import UsageError
from qoslint.git.blobs import Blob, BlobReader
from qoslint.git.partial_clones import list_missing_objects
from qoslint.git.process import Git, GitError, run_git
from qoslint.git.revisions import INDEX, Commit, WorktreeFiles, iter_staged_changes, resolve_head
from qoslint.source.files.paths import iter_parents
from qoslint.source.files.worktree import (
    KUSTOMIZATION_FILE_NAMES,
    MAX_DIRECTORY_DEPTH,
    MAX_FILE_BYTES,
)

_HARMLESS_SUFFIXES = (
    *(".md", ".mdx", ".rst", ".adoc", ".pdf", ".drawio"),
    *(".png", ".jpg", ".jpeg", ".gif", ".svg", ".webp", ".ico", ".woff", ".woff2", ".ttf"),
    *(".c", ".cc", ".cpp", ".h", ".hpp", ".cs", ".fs", ".go", ".java", ".kt", ".scala", ".rs"),
    *(".py", ".pyi", ".rb", ".php", ".ex", ".exs", ".swift", ".dart", ".sql", ".proto"),
    *(".js", ".jsx", ".mjs", ".cjs", ".ts", ".tsx", ".vue", ".svelte", ".html", ".css", ".scss"),
    *("/license", "/codeowners", "/dockerfile", "/go.mod", "/go.sum"),
)
"""How the lowercase paths of documentation, images and the sources of programs end."""
_TARGET_FILES = {*KUSTOMIZATION_FILE_NAMES, "Chart.yaml", "Pulumi.yaml", "Pulumi.yml", "cdk8s.yaml"}


def find_target_directories(all_files: Iterable[str]) -> frozenset[str]:
    """Return the directories of charts, kustomizations and programs that deploy; "" is the root."""
    split = (name.rpartition("/") for name in all_files)
    return frozenset(directory for directory, _, name in split if name in _TARGET_FILES)


def is_harmless_file(path: str, target_directories: frozenset[str]) -> bool:
    """Return whether the content of a file is known not to affect pods, judging by its path."""
    is_in_target = not target_directories.isdisjoint(iter_parents(path))
    return not is_in_target and f"/{path}".lower().endswith(_HARMLESS_SUFFIXES)


_MAX_FILES = 200_000
"""The limit for files and, separately, for directories."""
MAX_REVISION_BYTES = 2 << 30
REGULAR_MODES = ("100644", "100755", "100664")
SYMLINK_MODE = "120000"
SUBMODULE_MODE = "160000"
_FILE_MODES = (*REGULAR_MODES, SYMLINK_MODE)
_SKIP_WORKTREE_TAG = "S "
"""The prefix of `git ls-files -t` for a file with the `skip-worktree` bit."""
_UNSAFE_NAME = re.compile(r"/(?:\.{0,2}|\.git[. ]*)/", re.IGNORECASE)
_LINE = re.compile(r"(?<![^\0])(\w )?(\d{6}) (?:\w{1,6} )?([0-9a-f]{40,})(?: [0-3])?\t([^\0]+)")
"""The tag, mode, id and path in a line of `git ls-tree -z` or of `git ls-files -z --stage`."""


class RevisionListing(NamedTuple):
    """The files and submodules of a revision."""

    blobs: tuple[Blob, ...]
    submodules: Mapping[str, str]
    """The commit id of each submodule, by directory."""
    directory_count: int = 0


class GitTreeEntry(NamedTuple):
    """An entry of a Git tree or of the index."""

    mode: str
    id: str
    is_skipped: bool = False
    """Whether a sparse checkout leaves it out of the work tree."""


def list_revision(reader: BlobReader, commit: Commit) -> RevisionListing:
    """List the files of a commit or of `INDEX`, except oversized ones.

    Raises:
        UsageError: The revision exceeds the size limits.
        GitError: An object is missing.
    """
    if commit == INDEX:
        entries = _read_index_entries(reader)
    else:
        try:
            entries = _read_tree_entries(reader, commit)
        except GitError:  # A partial clone can lack trees too.
            reader.fetch(list_missing_objects(reader.git, commit.id))
            entries = _read_tree_entries(reader, commit)
    return _build_listing(reader, entries, f"revision {commit.name}")


def _read_index_entries(reader: BlobReader) -> Mapping[str, GitTreeEntry]:
    """Apply the staged changes to HEAD, which leaves out intent-to-add entries."""
    head = resolve_head(reader.git)
    entries = dict(_read_tree_entries(reader, head))
    for change in iter_staged_changes(reader.git, head):
        entries.pop(change.path, None)
        if change.id is not None:
            entries[change.path] = GitTreeEntry(change.mode, change.id)
    return entries


def list_sparse_exclusions(
    reader: BlobReader, worktree_files: WorktreeFiles
) -> RevisionListing | None:
    """List the index files that a sparse checkout omits, and all submodules.

    Return None if the checkout is not sparse.
    """
    output = worktree_files.index
    if f"\0{_SKIP_WORKTREE_TAG}".encode() not in b"\0" + output:
        return None
    entries = _parse_entries(output)
    # A skipped file that exists anyway is read from the work tree.
    excluded = {
        path: entry
        for path, entry in entries.items()
        if entry.mode == SUBMODULE_MODE
        or (entry.is_skipped and not os.path.lexists(reader.git.root / path))
    }
    return _build_listing(reader, excluded, "the tree outside the sparse checkout")


def list_work_tree_submodules(git: Git, worktree_files: WorktreeFiles) -> dict[str, str]:
    """Return the staged commit of each submodule, or "" if another one is checked out."""
    if f" {SUBMODULE_MODE} ".encode() not in worktree_files.index:
        return {}
    entries = _parse_entries(worktree_files.index)
    commits = {path: entry.id for path, entry in entries.items() if entry.mode == SUBMODULE_MODE}
    checked_out = [path for path in commits if os.path.lexists(git.root / path / ".git")]
    if checked_out:
        # Git would run filters to compare files, and itself to see whether a submodule is dirty.
        options = ("-z", "--name-only", "--ignore-submodules=dirty", "--")
        output = run_git(git, "diff-files", *options, *checked_out)
        commits.update((os.fsdecode(path), "") for path in output.split(b"\0") if path)
    return commits


def read_index(git: Git) -> Mapping[str, GitTreeEntry]:
    """Return the entries of the index by path, including those of `git add --intent-to-add`."""
    return _parse_entries(run_git(git, "ls-files", "-z", "--stage"))


def _read_tree_entries(reader: BlobReader, commit: Commit) -> Mapping[str, GitTreeEntry]:
    if commit.id not in reader.trees:
        options = ("-r", "-z", "--full-tree")
        reader.trees[commit.id] = run_git(reader.git, "ls-tree", *options, commit.id)
    return _parse_entries(reader.trees[commit.id])


@lru_cache(maxsize=1)  # The hook lists HEAD as the base, and again to apply the staged changes.
def _parse_entries(output: bytes) -> Mapping[str, GitTreeEntry]:
    return {
        path: GitTreeEntry(mode, object_id, tag == _SKIP_WORKTREE_TAG)
        for tag, mode, object_id, path in _LINE.findall(os.fsdecode(output))
    }


def _build_listing(
    reader: BlobReader, entries: Mapping[str, GitTreeEntry], name: str
) -> RevisionListing:
    """Look up blob sizes and enforce the limits. `name` is the subject of the error."""
    regular = {
        path: entry.id
        for path, entry in entries.items()
        if entry.mode in _FILE_MODES and _is_safe_path(path)
    }
    sizes = reader.find_sizes(regular.values())
    if reader.missing:  # One download is much faster than one for each file that is read.
        targets = find_target_directories(regular)
        needed = (blob for path, blob in regular.items() if not is_harmless_file(path, targets))
        reader.fetch(reader.missing.intersection(needed))
        sizes = reader.find_sizes(regular.values())
    blobs = tuple(
        Blob(path, object_id, sizes[object_id], mode == SYMLINK_MODE, mode == "100755")
        for path, (mode, object_id, _) in entries.items()
        if path in regular and sizes[object_id] <= MAX_FILE_BYTES
    )
    total = sum(blob.size for blob in blobs)
    directories = _count_directories(blob.path for blob in blobs)
    if max(len(blobs), directories) > _MAX_FILES or total > MAX_REVISION_BYTES:
        raise UsageError(
            f"{name} is too large: {len(blobs):,} files, {total >> 20:,} MiB and {directories:,} "
            f"directories (maximum: {_MAX_FILES:,} files, {MAX_REVISION_BYTES >> 20:,} MiB and "
            f"{_MAX_FILES:,} directories)"
        )
    submodules = {path: entry.id for path, entry in entries.items() if entry.mode == SUBMODULE_MODE}
    return RevisionListing(blobs, submodules, directories)


def _count_directories(paths: Iterable[str]) -> int:
    """Count the directories of the paths; an upper bound if they are not sorted.

    One tree object can appear at any number of paths.
    """
    count = 0
    previous = ""
    for path in paths:
        directory = path.rpartition("/")[0]
        while directory and not previous.startswith(f"{directory}/"):
            count += 1
            directory = directory.rpartition("/")[0]
        previous = path
    return count


def _is_safe_path(path: str) -> bool:
    """Return whether the path stays under the root, avoids `.git` and is not too deep."""
    enclosed = f"/{path}/"
    is_suspect = "/." in enclosed or "//" in enclosed  # Much faster than the pattern.
    return path.count("/") <= MAX_DIRECTORY_DEPTH and not (
        is_suspect and _UNSAFE_NAME.search(enclosed)
    )
