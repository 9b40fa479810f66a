"""What a Git hook must check. This imports little, so that most commits can exit at once."""

from __future__ import annotations

import os
from enum import Enum, auto
from pathlib import Path
from typing import NamedTuple

from qoslint.git.listing import SUBMODULE_MODE, SYMLINK_MODE, select_relevant_files
from qoslint.git.process import find_git
from qoslint.git.revisions import find_commit, iter_staged_changes, list_tracked_files, resolve_head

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
    changes = list(iter_staged_changes(git, resolve_head(git)))
    staged = [change.path for change in changes]
    if since := os.environ.get("PRE_COMMIT_FROM_REF"):
        until = os.environ.get("PRE_COMMIT_TO_REF") or "HEAD"
        is_checked_out = find_commit(git, until) == find_commit(git, "HEAD") and not staged
        return HookRun(HookScope.CHANGE, since, None if is_checked_out else until)
    is_manual = "GIT_INDEX_FILE" not in os.environ
    if is_manual and not staged:
        return HookRun(HookScope.EVERYTHING)
    messages: tuple[str, ...] = ()
    if is_manual and "PRE_COMMIT" in os.environ:  # It does not tell hooks about --all-files.
        messages = ("qoslint: checking only the staged changes; --all-files needs a clean index",)
    modes = {mode for change in changes for mode in (change.old_mode, change.mode)}
    is_relevant = (
        select_relevant_files(staged, staged)
        or modes & {SYMLINK_MODE, SUBMODULE_MODE}  # Either may stand for a directory.
        or select_relevant_files(staged, list_tracked_files(git))
    )
    return HookRun(HookScope.CHANGE if is_relevant else HookScope.NOTHING, messages=messages)
