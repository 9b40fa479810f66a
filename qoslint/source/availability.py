"""Paths whose content a deployer has, but this clone lacks."""

from __future__ import annotations

import re
from collections.abc import Iterable
from contextlib import suppress
from itertools import islice

from qoslint.source.encoding import identify_stand_in, read_text
from qoslint.source.paths import is_under_any
from qoslint.source.worktree import SkipReason, UnreadableFileError, WorkTree

_REMEDIES = {SkipReason.GIT_CRYPT: "run `git-crypt unlock`", SkipReason.LFS: "run `git lfs pull`"}
_SUBMODULE_PATH = re.compile(r'^[ \t]*path[ \t]*=[ \t]*"?([^"\r\n]+)', re.MULTILINE)
_MAX_SUBMODULES = 1000


def list_empty_submodules(tree: WorkTree) -> list[str]:
    """Return the directories of the submodules that are not initialized."""
    matches = _SUBMODULE_PATH.finditer(read_text(tree, ".gitmodules") or "")
    paths = dict.fromkeys(match[1].rstrip("/ ") for match in islice(matches, _MAX_SUBMODULES))
    return [path for path in paths if tree.resolve(path) and not any(tree.walk_through_links(path))]


def explain_unavailable(tree: WorkTree, paths: Iterable[str]) -> str:
    """Return why the first locked, unpulled or uninitialized path cannot be read, or ""."""
    submodules = list_empty_submodules(tree)
    for path in paths:
        if is_under_any(submodules, path):
            return f"{path} needs a submodule; run `git submodule update --init`"
        if reason := find_stand_in(tree, path):
            # The check of a change reads the work tree only if the file is not edited.
            return f"{path} is {reason}; {_REMEDIES[reason]}, and check the work tree"
    return ""


def find_stand_in(tree: WorkTree, path: str) -> SkipReason | None:
    """Return what a file holds instead of its content: git-crypt's ciphertext or an LFS pointer."""
    with suppress(UnreadableFileError):
        return identify_stand_in(tree.read(path))
    return None
