"""The Git directory of a work tree, as far as it can be read without starting Git."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from qoslint.core.errors import UsageError
from qoslint.source.files.worktree import UnreadableFileError, WorkTree

_REMOTE_SECTION = re.compile(r'\s*\[\s*remote\s+"([^"]*)"\s*\]', re.IGNORECASE)
_URL = re.compile(r"\s*url\s*=\s*(.*?)\s*", re.IGNORECASE)


def find_git_root(directory: Path) -> Path | None:
    """Return the root of the enclosing Git working tree, or None."""
    return next(iter_git_roots(directory), None)


def iter_git_roots(directory: Path) -> Iterator[Path]:
    """Yield the root of each Git working tree that encloses a directory, innermost first."""
    # `.git` is a file in linked worktrees and submodules.
    return (
        candidate for candidate in (directory, *directory.parents) if (candidate / ".git").exists()
    )


def read_git_file(root: Path, name: str) -> str:
    """Return a file of the Git directory, such as `config` or `HEAD`, or "" if it is missing.

    In a linked worktree or a submodule, `.git` is a file that names the Git directory. A commit
    cannot contain that file, so it is safe to follow.
    """
    private = root / ".git"
    with suppress(OSError, ValueError):
        if private.is_file() and (link := private.read_text("utf-8")).startswith("gitdir:"):
            private = root / link.removeprefix("gitdir:").strip()
    if name in ("HEAD", "config.worktree"):
        return _read(private, name)
    return _read(private / _read(private, "commondir").strip(), name)


def parse_remote_urls(git_config: str, name: str = "") -> tuple[str, ...]:
    """Return the URLs of the remote `name`, or of all remotes, in the text of a `.git/config`."""
    urls = []
    is_wanted = False
    for line in git_config.splitlines():
        if line.lstrip().startswith("["):
            section = _REMOTE_SECTION.match(line)
            is_wanted = section is not None and name in ("", section[1])
        elif is_wanted and (match := _URL.fullmatch(line)):
            urls.append(match[1])
    return tuple(dict.fromkeys(urls))


def is_sparse_checkout(root: Path) -> bool:
    """Return whether the work tree may lack some committed files."""
    config = read_git_file(root, "config") + read_git_file(root, "config.worktree")
    return "sparsecheckout=true" in config.lower().replace(" ", "")


def _read(directory: Path, name: str) -> str:
    try:
        return WorkTree(directory).read(name).decode(errors="replace")
    except (UnreadableFileError, UsageError, OSError):
        return ""
