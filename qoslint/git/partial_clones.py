"""Downloads of the objects that a partial clone lacks.

Git would fetch them by itself, but with the clone's configuration, which can name programs to run,
and into the clone, which may be read-only. So they go to a temporary repository, which takes only
the remote's URL and HTTP headers from the clone. actions/checkout keeps its token in such a header.
"""

from __future__ import annotations

import os
from collections.abc import Collection

from qoslint.core.system.process import MIB, ProcessLimits, run_process
from qoslint.core.system.scratch import ScratchDirectory
from qoslint.core.system.user_environment import build_user_environment
from qoslint.git.process import Git, GitError, run_git, run_git_unchecked

_LIMITS = ProcessLimits(300, 300, 4096 * MIB, 2048 * MIB, is_isolated=False)
_CONFIG = (
    ("core.hooksPath", os.devnull),
    ("maintenance.auto", "false"),
    ("http.lowSpeedLimit", "1"),
    ("http.lowSpeedTime", "30"),
)


def list_present_objects(git: Git) -> set[str]:
    """Return the ids of all local objects. Some versions of Git fail if asked for any other."""
    options = ("--batch-all-objects", "--unordered", "--batch-check=%(objectname)")
    return set(run_git(git, "cat-file", *options).decode().split())


def list_missing_objects(git: Git, commit_id: str) -> list[str]:
    """Return the ids of the trees and blobs of a commit that the clone lacks."""
    options = ("--objects", "--no-object-names", "--no-walk", "--missing=print")
    lines = run_git(git, "rev-list", *options, commit_id).decode().split()
    return [line[1:] for line in lines if line.startswith("?")]


class FetchedObjects:
    """A temporary repository, which is deleted on garbage collection."""

    def __init__(self, git: Git) -> None:
        """Create it for the clone that `git` reads. Raise GitError if that has no promisor."""
        promisors = _read_config(git, r"^remote\..*\.promisor$")
        urls = dict(reversed(_read_config(git, r"^remote\..*\.url$")))
        section = promisors[0][0].removesuffix(".promisor") if promisors else ""
        self._url = urls.get(f"{section}.url", "")
        if not self._url:
            raise GitError("objects are missing from this repository; run `git fsck`")
        self._scratch = ScratchDirectory()
        self._headers = _read_config(git, r"^http\..*extraheader$")
        self.git = git._replace(more_objects=self._scratch.path / "objects")
        """The clone, completed with the fetched objects."""
        algorithm = run_git(git, "rev-parse", "--show-object-format").decode().strip()
        self._run("init", "--bare", "--template=", f"--object-format={algorithm}")

    def fetch(self, object_ids: Collection[str]) -> None:
        """Download objects, and all that a tree contains. Raise GitError if that fails."""
        options = ("--quiet", "--no-tags", "--no-write-fetch-head", "--stdin")
        self._run("fetch", *options, "--", self._url, stdin="\n".join(object_ids).encode())

    def _run(self, *arguments: str, stdin: bytes = b"") -> None:
        variables = build_user_environment(self.git.root)
        variables |= {
            "GIT_DIR": str(self._scratch.path),
            "GIT_ALLOW_PROTOCOL": "https:http:ssh:file",
        }
        # Unlike arguments, variables do not show a token to other users.
        first = int(variables.get("GIT_CONFIG_COUNT") or 0)
        for number, (key, value) in enumerate((*_CONFIG, *self._headers), first):
            variables |= {f"GIT_CONFIG_KEY_{number}": key, f"GIT_CONFIG_VALUE_{number}": value}
            variables["GIT_CONFIG_COUNT"] = str(number + 1)
        result = run_process(
            [str(self.git.program), *arguments],
            stdin=stdin,
            cwd=self._scratch.path,
            environment=variables,
            limits=_LIMITS,
            summary=arguments[0],
        )
        if result.status:  # Git's message can have a URL with a token.
            raise GitError(
                "cannot fetch the objects that this partial clone lacks; check the network and "
                "your Git credentials, or run `git fetch --refetch --no-filter`"
            )


def _read_config(git: Git, pattern: str) -> list[tuple[str, str]]:
    """Return the keys and values of the clone's own configuration whose key matches."""
    result = run_git_unchecked(
        git, "config", "--local", "--includes", "-z", "--get-regexp", pattern
    )
    entries = (entry.partition("\n") for entry in os.fsdecode(result.stdout).split("\0") if entry)
    return [(key, value) for key, _, value in entries]
