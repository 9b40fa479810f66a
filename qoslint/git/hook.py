"""What a Git hook must check. This imports little, so that most commits can exit at once."""

from __future__ import annotations

import os
from collections.abc import Sequence
from enum import Enum, auto
from pathlib import Path
from typing import NamedTuple

from qoslint.git.listing import (
    REGULAR_MODES,
    SYMLINK_MODE,
    find_target_directories,
    is_harmless_file,
    read_index,
)
from qoslint.git.process import Git, find_git, run_git
from qoslint.git.revisions import (
    Commit,
    StagedChange,
    find_commit,
    iter_staged_changes,
    resolve_head,
)

_ABSENT_MODE = "000000"
NOTHING_STAGED = "qoslint: no staged file affects pods"


class HookScope(Enum):
    """The part of the repository that a Git hook must check."""

    NOTHING = auto()
    CHANGE = auto()
    EVERYTHING = auto()


class HookRun(NamedTuple):
    """The scope and revision range of a hook run. `since` is None for staged changes."""

    scope: HookScope
    since: str | None = None
    until: str | None = None
    """None for the working tree."""
    messages: tuple[str, ...] = ()
    """The lines that tell the user what is not checked."""


def detect_hook_run(root: Path) -> HookRun:
    """Work out what to check from the environment set by Git, pre-commit or prek.

    On a push, pre-commit and prek pass a revision range, which may belong to another branch and
    excludes staged changes. During a commit, Git sets GIT_INDEX_FILE. If that is unset and nothing
    is staged, the hook was run manually (`pre-commit run --all-files`).

    Raises:
        UsageError: Git is missing or fails, or `root` is not a repository.
    """
    git = find_git(root)
    head = resolve_head(git)
    changes = list(iter_staged_changes(git, head))
    if since := os.environ.get("PRE_COMMIT_FROM_REF"):
        until = os.environ.get("PRE_COMMIT_TO_REF") or "HEAD"
        is_checked_out = find_commit(git, until) == find_commit(git, "HEAD") and not changes
        return HookRun(HookScope.CHANGE, since, None if is_checked_out else until)
    is_manual = "GIT_INDEX_FILE" not in os.environ
    if is_manual and not changes:
        return HookRun(HookScope.EVERYTHING)
    messages: tuple[str, ...] = ()
    if is_manual and "PRE_COMMIT" in os.environ:  # It does not tell hooks about --all-files.
        messages = ("qoslint: checking only the staged changes; --all-files needs a clean index",)
    scope = HookScope.NOTHING if _are_harmless(git, head, changes) else HookScope.CHANGE
    return HookRun(scope, messages=messages)


def _are_harmless(git: Git, head: Commit, changes: Sequence[StagedChange]) -> bool:
    """Return whether each change edits a harmless file, or adds one to an existing directory.

    Any file makes a directory exist, which is all that a generator or a deployed path asks.
    """
    for change in changes:
        is_edit = change.old_mode in (_ABSENT_MODE, *REGULAR_MODES) and change.mode in REGULAR_MODES
        if not is_edit or not is_harmless_file(change.path, frozenset()):
            return False

    index = read_index(git)
    targets = find_target_directories(index)
    if not all(is_harmless_file(change.path, targets) for change in changes):
        return False

    added = {change.path for change in changes if change.old_mode == _ABSENT_MODE}
    committed = run_git(git, "ls-tree", "-r", "-d", "-z", "--name-only", head.id) if added else b""
    directories = {"", *os.fsdecode(committed).split("\0")}
    if any(path.rpartition("/")[0] not in directories for path in added):
        return False

    # A link gives a file another name, or puts it into a chart.
    links = (path for path, entry in index.items() if entry.mode == SYMLINK_MODE)
    edited = [Path(os.path.realpath(git.root), change.path) for change in changes]
    return not any(
        _may_lead_to(git.root / link, edited)
        for link in links
        if not is_harmless_file(link, targets)
    )


def _may_lead_to(link: Path, files: Sequence[Path]) -> bool:
    if not link.is_symlink():  # A sparse checkout lacks it.
        return True
    destination = os.path.realpath(link)
    return any(file.is_relative_to(destination) for file in files)
