"""Temporary directories for the files of a revision."""

from __future__ import annotations

import contextlib
import errno
import os
from collections.abc import Iterable, Iterator
from pathlib import Path

from qoslint.core.errors import UsageError
from qoslint.core.system.scratch import SHARED_MEMORY, ScratchDirectory
from qoslint.git.branches import BRANCH_PREFIXES, read_branch
from qoslint.source.files.git_metadata import read_git_file
from qoslint.source.files.paths import iter_parents
from qoslint.source.files.worktree import MAX_DIRECTORY_DEPTH

MAX_IN_MEMORY_BYTES = 64 << 20
_FILE_OVERHEAD = 4 << 10
"""The bytes reserved for a file's name and its last, partly used page."""
_INVALID_NAME_ERRNOS = (errno.ENAMETOOLONG, errno.EILSEQ, errno.EINVAL)
_CREATE_FLAGS = os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC


class CopyDirectory:
    """A directory that records the files written to it."""

    def __init__(self, root: Path) -> None:
        """Wrap an existing, empty directory."""
        self.root = root
        self.files: list[str] = []

    def write(self, path: str, content: bytes, *, is_executable: bool = False) -> None:
        """Write a new file, unless its path exists, is invalid or is nested too deeply.

        Raises:
            UsageError: Writing fails for another reason, such as a full disk.
        """
        if path.count("/") > MAX_DIRECTORY_DEPTH:
            return
        target = f"{self.root}/{path}"
        mode = 0o700 if is_executable else 0o600
        try:
            try:
                _write_new_file(target, content, mode)
            except FileNotFoundError:
                _make_directories(target.rpartition("/")[0])
                _write_new_file(target, content, mode)
        except (FileExistsError, NotADirectoryError, IsADirectoryError, ValueError):
            return
        except OSError as error:
            if error.errno in _INVALID_NAME_ERRNOS:
                return
            raise UsageError(
                f"cannot extract the revision into '{self.root}': cannot write '{path}': "
                f"{error.strerror}; set TMPDIR to a directory with more space"
            ) from error
        self.files.append(path)

    def make_directory(self, path: str) -> None:
        """Create a directory and its parents, unless it exists or its path is invalid."""
        with contextlib.suppress(OSError, ValueError):
            _make_directories(f"{self.root}/{path}")

    def mark_as_root(self, repository: Path) -> None:
        """Create `.git`, which ends upward searches and names the remotes and branches."""
        for name in ("config", "config.worktree"):
            self.write(f".git/{name}", read_git_file(repository, name).encode())
        for ref, prefix in BRANCH_PREFIXES.items():
            self.write(f".git/{ref}", f"ref: {prefix}{read_branch(repository, ref)}".encode())

    def clear(self) -> None:
        """Remove the recorded files, which is faster than walking the directory."""
        for file in self.files:
            with contextlib.suppress(OSError):
                os.unlink(f"{self.root}/{file}")  # noqa: PTH108 - pathlib is slower
        for file in reversed(self.files):
            # Stop at the first directory that is not empty or is already gone.
            with contextlib.suppress(OSError):
                for directory in iter_parents(file):
                    os.rmdir(f"{self.root}/{directory}")  # noqa: PTH106 - pathlib is slower


@contextlib.contextmanager
def create_copy_directory(sizes: Iterable[int]) -> Iterator[CopyDirectory]:
    """Yield a temporary directory for files of these sizes in bytes."""
    with ScratchDirectory(choose_temp_root(sizes)) as path:
        directory = CopyDirectory(path)
        try:
            yield directory
        finally:
            directory.clear()


def choose_temp_root(sizes: Iterable[int]) -> Path | None:
    """Return /dev/shm, which is faster, if the files fit and TMPDIR is not set.

    None selects the default temporary directory.
    """
    needed = sum(size + _FILE_OVERHEAD for size in sizes)
    if (
        "TMPDIR" in os.environ
        or needed > MAX_IN_MEMORY_BYTES
        or not os.access(SHARED_MEMORY, os.W_OK)
    ):
        return None
    free = os.statvfs(SHARED_MEMORY)
    return SHARED_MEMORY if free.f_bavail * free.f_frsize > 2 * needed else None


def _make_directories(directory: str) -> None:
    try:
        os.mkdir(directory)  # noqa: PTH102 - pathlib is slower
    except FileNotFoundError:
        _make_directories(directory.rpartition("/")[0])
        os.mkdir(directory)  # noqa: PTH102 - pathlib is slower


def _write_new_file(target: str, content: bytes, mode: int) -> None:
    descriptor = os.open(target, _CREATE_FLAGS, mode)
    try:
        while content:
            content = content[os.write(descriptor, content) :]
    finally:
        os.close(descriptor)
