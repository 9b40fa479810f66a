"""Paths whose content a deployer has, but this clone lacks."""

from __future__ import annotations

import re
from collections.abc import Iterable
from contextlib import suppress
from itertools import islice
from typing import NamedTuple

from qoslint.core.results.gaps import Advice
from qoslint.source.files.encoding import identify_stand_in, read_text
from qoslint.source.files.paths import is_under_any
from qoslint.source.files.worktree import SkipReason, UnreadableFileError, WorkTree

# The check of a change reads the work tree only if the file has no unstaged edit.
_ADVICE = {
    SkipReason.GIT_CRYPT: Advice(
        "needs a file that git-crypt has locked", "Run `git-crypt unlock`, and stage any edits."
    ),
    SkipReason.LFS: Advice("needs a file from Git LFS", "Run `git lfs pull`, and stage any edits."),
}
_SUBMODULE_ADVICE = Advice("needs a submodule", "Run `git submodule update --init`.")
_SUBMODULE_PATH = re.compile(r'^[ \t]*path[ \t]*=[ \t]*"?([^"\r\n]+)', re.MULTILINE)
_MAX_SUBMODULES = 1000


class UnavailablePath(NamedTuple):
    """Why a path cannot be read. The message names the path, and has no final period."""

    message: str
    advice: Advice


def list_empty_submodules(tree: WorkTree) -> list[str]:
    """Return the directories of the submodules that are not initialized."""
    matches = _SUBMODULE_PATH.finditer(read_text(tree, ".gitmodules") or "")
    paths = dict.fromkeys(match[1].rstrip("/ ") for match in islice(matches, _MAX_SUBMODULES))
    return [path for path in paths if tree.resolve(path) and not any(tree.walk_through_links(path))]


def explain_unavailable(tree: WorkTree, paths: Iterable[str]) -> UnavailablePath | None:
    """Return why the first locked, unpulled or uninitialized path cannot be read, if any."""
    submodules = list_empty_submodules(tree)
    for path in paths:
        if is_under_any(submodules, path):
            return UnavailablePath(f"{path} needs a submodule", _SUBMODULE_ADVICE)
        if reason := find_stand_in(tree, path):
            return UnavailablePath(f"{path} is {reason}", _ADVICE[reason])
    return None


def find_stand_in(tree: WorkTree, path: str) -> SkipReason | None:
    """Return what a file holds instead of its content: git-crypt's ciphertext or an LFS pointer."""
    with suppress(UnreadableFileError):
        return identify_stand_in(tree.read(path))
    return None
