"""The current and the default branch of a repository."""

from __future__ import annotations

import os
import re
from contextlib import suppress
from pathlib import Path

from qoslint.core.errors import UsageError
from qoslint.git.process import find_git, run_git_unchecked
from qoslint.source.files.git_metadata import read_git_file

BRANCH_PREFIXES = {"HEAD": "refs/heads/", "refs/remotes/origin/HEAD": "refs/remotes/origin/"}
"""The symbolic refs of the current and the default branch, and how their targets start."""
_PLACEHOLDER_HEAD = "ref: refs/heads/.invalid"
"""The text of `.git/HEAD` if the refs are in a reftable (Documentation/technical/reftable)."""
_MERGE_QUEUE_BRANCH = re.compile(r"^gh-readonly-queue/(.+)/pr-[^/]+$")
_TARGET_VARIABLES = (
    "GITHUB_BASE_REF",
    "CI_EXTERNAL_PULL_REQUEST_TARGET_BRANCH_NAME",
    "CI_MERGE_REQUEST_TARGET_BRANCH_NAME",
)
_BUILD_VARIABLES = ("GITHUB_REF_NAME", "CI_COMMIT_REF_NAME")


def read_branch(root: Path, ref: str) -> str:
    """Return the branch that a ref of `BRANCH_PREFIXES` names, or "" if that is unknown.

    Git is started only for a reftable, because a full check must work without Git.
    """
    target, prefix = "", BRANCH_PREFIXES[ref]
    if read_git_file(root, "HEAD").strip() == _PLACEHOLDER_HEAD:
        with suppress(UsageError):
            output = run_git_unchecked(find_git(root), "symbolic-ref", ref).stdout
            target = output.decode(errors="replace").strip()
    else:
        target = read_git_file(root, ref).strip().removeprefix("ref: ")
    return target.removeprefix(prefix) if target.startswith(prefix) else ""


def list_checked_revisions(root: Path) -> list[str]:
    """Return the current branch or tag and the default branch, from Git and CI variables.

    For a pull request, its target replaces the current branch, which its author could name after
    any revision to make that count as checked.
    """
    branch, default = (read_branch(root, ref) for ref in BRANCH_PREFIXES)
    targets = [*filter(None, map(os.getenv, _TARGET_VARIABLES))]
    current = [branch, *map(os.getenv, _BUILD_VARIABLES)]
    names = (*(targets or current), default, os.getenv("CI_DEFAULT_BRANCH"))
    return [_MERGE_QUEUE_BRANCH.sub(r"\1", name) for name in names if name]
