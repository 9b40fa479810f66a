"""Lookup of programs on the PATH, excluding those in the checked repository."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple


class RejectedProgram(NamedTuple):
    """A program that is not used. `reason` completes a sentence that starts with `path`."""

    path: str
    version: str
    """A version such as `3.13.9`, or "" if unknown."""
    reason: str

    def __str__(self) -> str:
        """Return the whole sentence, without a final period."""
        return f"{self.path} {self.reason}"


def find_on_path(
    name: str, root: Path, search_path: str | None = None
) -> Iterator[Path | RejectedProgram]:
    """Yield the programs called `name` in PATH order, rejecting those under `root`.

    `search_path` defaults to the PATH of the process. Relative entries are ignored.
    """
    suffix = ".exe" if os.name == "nt" else ""
    resolved_root = root.resolve()
    directories = os.environ.get("PATH", "") if search_path is None else search_path
    seen = set()
    for directory in directories.split(os.pathsep):
        path = Path(directory, f"{name}{suffix}")
        if not path.is_absolute() or not os.access(path, os.X_OK) or not path.is_file():
            continue
        if path.resolve() in seen:
            continue
        seen.add(path.resolve())
        if any(candidate.is_relative_to(resolved_root) for candidate in (path, path.resolve())):
            yield RejectedProgram(
                str(path), "", "is inside the checked repository and is never run"
            )
        else:
            yield path


def fingerprint_programs(name: str, root: Path, search_path: str) -> str:
    """Identify the programs called `name` without running them."""
    found = find_on_path(name, root, search_path)
    return ", ".join(_fingerprint_program(path) for path in found if isinstance(path, Path))


def _fingerprint_program(path: Path) -> str:
    """Identify a binary by content, because each CI job installs its own copy.

    The start of a Go binary holds its build ID and segment sizes. The content of a script does not
    show which version it runs.
    """
    status = path.stat()
    with suppress(OSError), path.open("rb") as stream:
        if not (head := stream.read(64 * 1024)).startswith(b"#!"):
            return f"{status.st_size} {hashlib.sha256(head).hexdigest()}"
    return f"{path} {status.st_size} {status.st_mtime_ns}"
