"""The files of a Git directory that name its remotes and branches."""

from __future__ import annotations

import os
import re
from contextlib import suppress
from pathlib import Path

from qoslint.core.errors import UsageError
from qoslint.source.worktree import UnreadableFileError, WorkTree

_DEFAULT_HEAD = "refs/remotes/origin/HEAD"
_MERGE_QUEUE_BRANCH = re.compile(r"^gh-readonly-queue/(.+)/pr-[^/]+$")
CI_REVISION_VARIABLES = (
    "GITHUB_BASE_REF",
    "GITHUB_HEAD_REF",
    "GITHUB_REF_NAME",
    "CI_COMMIT_REF_NAME",
    "CI_DEFAULT_BRANCH",
    "CI_EXTERNAL_PULL_REQUEST_TARGET_BRANCH_NAME",
    "CI_MERGE_REQUEST_TARGET_BRANCH_NAME",
)


def read_git_metadata(root: Path) -> dict[str, str]:
    """Return the config files and the local and remote `HEAD` by name; "" for a missing file.

    In a linked worktree or a submodule, `.git` is a file that names the Git directory. A commit
    cannot contain that file, so it is safe to follow.
    """
    private = root / ".git"
    with suppress(OSError, ValueError):
        if private.is_file() and (link := private.read_text("utf-8")).startswith("gitdir:"):
            private = root / link.removeprefix("gitdir:").strip()
    common = private / _read(private, "commondir").strip()
    shared = {name: _read(common, name) for name in ("config", _DEFAULT_HEAD)}
    return shared | {name: _read(private, name) for name in ("HEAD", "config.worktree")}


def is_sparse_checkout(metadata: dict[str, str]) -> bool:
    """Return whether the work tree may lack some committed files."""
    config = metadata["config"] + metadata["config.worktree"]
    return "sparsecheckout=true" in config.lower().replace(" ", "")


def list_head_branches(metadata: dict[str, str]) -> list[str]:
    """Return the checked-out branch and the default branch of `origin`, where known."""
    prefixes = {"HEAD": "ref: refs/heads/", _DEFAULT_HEAD: "ref: refs/remotes/origin/"}
    return [
        metadata[name].removeprefix(prefix).strip()
        for name, prefix in prefixes.items()
        if metadata[name].startswith(prefix)
    ]


def list_ci_revisions() -> list[str]:
    """Return the branches and tags that a GitHub or GitLab job builds or merges into.

    The checkout of such a job is often detached, so Git does not name them.
    """
    names = filter(None, map(os.environ.get, CI_REVISION_VARIABLES))
    return [_MERGE_QUEUE_BRANCH.sub(r"\1", name) for name in names]


def _read(directory: Path, name: str) -> str:
    try:
        return WorkTree(directory).read(name).decode(errors="replace")
    except (UnreadableFileError, UsageError, OSError):
        return ""
