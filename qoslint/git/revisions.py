"""Commits, merge bases and the index.

The index is never written as a tree, because the repository may be read-only.
"""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Iterable, Iterator
from contextlib import ExitStack
from functools import cached_property
from typing import NamedTuple

from qoslint.core.errors import UsageError
from qoslint.git.process import Git, run_git, run_git_in_background, run_git_unchecked

_MAX_NAME_LENGTH = 200
_CHECKOUT_ADVICE = "set `fetch-depth: 0` for actions/checkout"
_UNSHALLOW_ADVICE = f"run `git fetch --unshallow`, or {_CHECKOUT_ADVICE}"


class Commit(NamedTuple):
    """A commit: the revision name that the user gave, and its object id."""

    name: str
    id: str


def resolve_revision(git: Git, name: str) -> Commit:
    """Resolve a revision name to a commit. Raise UsageError if there is none."""
    short_name = name[:_MAX_NAME_LENGTH]
    if not name or name.startswith("-") or not name.isprintable():
        raise UsageError(f"{short_name!r} is not a valid revision name")
    commit_id = find_commit(git, name)
    if commit_id is None:
        raise UsageError(f"unknown revision {short_name!r}{_suggest_remedy(git, short_name)}")
    return Commit(name, commit_id)


def find_merge_base(git: Git, base: Commit, head: Commit, unrelated_advice: str) -> Commit:
    """Return the commit at which `head` diverged from `base`.

    Raises:
        UsageError: The clone is too shallow, or the histories are unrelated. In the second case the
            message ends with `unrelated_advice`.
    """
    if base.id == head.id:
        return base
    result = run_git_unchecked(git, "merge-base", base.id, head.id)
    commit_ids = result.stdout.decode("ascii", "replace").split()
    if result.status == 0 and commit_ids:
        return Commit(base.name, commit_ids[0])
    if result.status != 1:
        run_git(git, "merge-base", base.id, head.id)
    if _is_shallow(git):
        raise UsageError(
            f"the merge base of {head.name} and {base.name} is not in this shallow clone; "
            f"{_UNSHALLOW_ADVICE}"
        )
    raise UsageError(f"{base.name} and {head.name} have no commit in common: {unrelated_advice}")


def _is_shallow(git: Git) -> bool:
    """Return whether the repository is a shallow clone."""
    return run_git(git, "rev-parse", "--is-shallow-repository").strip() == b"true"


def find_commit(git: Git, name: str) -> str | None:
    """Return the object id of a revision's commit, or None if there is none."""
    result = run_git_unchecked(
        git, "rev-parse", "--verify", "--quiet", "--end-of-options", f"{name}^{{commit}}"
    )
    if result.status == 1 and not result.stderr.strip():
        return None
    if result.status:
        stderr = result.stderr
        if b"dubious" in stderr or b"not a git repository" in stderr:
            run_git(git, "rev-parse", "--is-shallow-repository")
        return None
    return result.stdout.decode("ascii", "replace").strip()


def _suggest_remedy(git: Git, name: str) -> str:
    if find_commit(git, f"refs/remotes/origin/{name}"):
        return f"; did you mean 'origin/{name}'?"
    if os.path.lexists(name):
        return ": this is a path; `qoslint diff` takes paths with --path"
    if name == "HEAD":
        return ": the repository has no commit yet"
    is_shallow = _is_shallow(git)
    ref = re.split(r"[~^]|@\{", name)[0] or "HEAD"  # `main` in `main~2`
    if ref == "HEAD" or find_commit(git, ref):
        return f": this clone is shallow; {_UNSHALLOW_ADVICE}" if is_shallow else ""
    remotes = os.fsdecode(run_git(git, "remote")).split()
    if not remotes:
        return ": the repository has no such branch or tag, and no remote"
    if is_shallow:  # The comparison will need the merge base too.
        advice = _suggest_fetch("git fetch --unshallow", remotes, ref)
        return f": this clone is shallow; {advice}, or {_CHECKOUT_ADVICE}"
    return f": {_suggest_fetch('git fetch', remotes, ref)}"


def _suggest_fetch(command: str, remotes: list[str], ref: str) -> str:
    """Return the advice after which `ref` resolves.

    Each refspec names its destination, because a single-branch clone would not store the branch.
    """

    def quote(*arguments: str) -> str:
        return f"`{command} {shlex.join(arguments)}`"

    remote, _, branch = ref.removeprefix("refs/").removeprefix("remotes/").partition("/")
    if branch and remote in remotes:
        return f"run {quote(remote, f'+{branch}:refs/remotes/{remote}/{branch}')}"
    remote = "origin" if "origin" in remotes else remotes[0]
    if re.fullmatch(r"[0-9a-f]{40,64}", ref):
        return f"run {quote(remote, ref)}"
    if re.fullmatch(r"[0-9a-f]{7,39}", ref):  # Servers do not resolve abbreviated object ids.
        return f"run {quote(remote, f'+refs/heads/*:refs/remotes/{remote}/*')}"
    return f"run {quote(remote, f'{ref}:{ref}')} (for a tag, {quote(remote, 'tag', ref)})"


_IGNORED_OPTIONS = ("--others", "--ignored", "--exclude-standard")

INDEX = Commit("the index", "")
"""The pseudo-commit for the staged content."""


class StagedChange(NamedTuple):
    """A file that the next commit would add, change or delete."""

    path: str
    old_mode: str
    mode: str
    id: str | None
    """The blob id; None for a deletion."""


def resolve_head(git: Git) -> Commit:
    """Return HEAD, or the empty tree if there is no commit yet.

    Git knows the empty tree without it being written.
    """
    hash_empty_tree = ("hash-object", "-t", "tree", "--stdin")
    return Commit(
        "HEAD", find_commit(git, "HEAD") or run_git(git, *hash_empty_tree).decode().strip()
    )


def require_no_conflicts(git: Git) -> None:
    """Raise UsageError if the index has unmerged files."""
    if run_git(git, "ls-files", "--unmerged"):
        raise UsageError("the index has conflicts: resolve them and stage the result")


def iter_staged_changes(git: Git, head: Commit) -> Iterator[StagedChange]:
    """Yield the differences between `head` and the index. A rename is two changes.

    Files from `git add --intent-to-add` are excluded, because they would not be committed.
    """
    options = ["--cached", "--raw", "--no-abbrev", "--no-renames", "--ita-invisible-in-index"]
    # Otherwise `ignore = all` in .gitmodules would hide a changed submodule.
    options += ("--ignore-submodules=none", "--no-ext-diff", "--no-textconv")
    output = run_git(git, "diff-index", "-z", *options, head.id)
    parts = output.removesuffix(b"\0").split(b"\0") if output else []
    for fields, path in zip(parts[::2], parts[1::2], strict=True):
        old_mode, mode, _, object_id, status = fields.decode("ascii").removeprefix(":").split(" ")
        yield StagedChange(os.fsdecode(path), old_mode, mode, None if status == "D" else object_id)


class WorktreeFiles:
    """The tracked and ignored files of the work tree, listed in the background."""

    def __init__(self, git: Git, stack: ExitStack) -> None:
        """Start `git ls-files`. Closing `stack` stops any command that is still running."""
        self._index = stack.enter_context(
            run_git_in_background(git, "ls-files", "-z", "-t", "--stage")
        )
        self._ignored = stack.enter_context(
            run_git_in_background(git, "ls-files", "-z", *_IGNORED_OPTIONS)
        )

    @cached_property
    def index(self) -> bytes:
        """The output of `git ls-files -z -t --stage`."""
        return self._index()

    @property
    def tracked(self) -> tuple[str, ...]:
        """The files in the index."""
        return tuple(_decode_paths(line.partition(b"\t")[2] for line in self.index.split(b"\0")))

    @cached_property
    def ignored(self) -> tuple[str, ...]:
        """The ignored files in the work tree."""
        return tuple(_decode_paths(self._ignored().split(b"\0")))


def list_tracked_files(git: Git) -> tuple[str, ...]:
    """Return the files in the index."""
    return tuple(_decode_paths(run_git(git, "ls-files", "-z").split(b"\0")))


def list_untracked_files(git: Git) -> tuple[str, ...]:
    """Return the files that are neither tracked nor ignored."""
    output = run_git(git, "ls-files", "-z", "--others", "--exclude-standard")
    return tuple(_decode_paths(output.split(b"\0")))


def _decode_paths(parts: Iterable[bytes]) -> Iterator[str]:
    return (os.fsdecode(name) for name in parts if name)
