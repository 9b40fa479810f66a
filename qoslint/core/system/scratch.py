"""Temporary directories that a later run removes if their process is killed.

They are grouped in a run directory, which the process keeps locked. Unlike a process id, the lock
is meaningful across containers, and the kernel releases it however the process ends.
"""

from __future__ import annotations

import fcntl
import os
import shutil
import tempfile
import weakref
from contextlib import suppress
from pathlib import Path

from qoslint.core.errors import ResourceError, raise_if_exhausted

SHARED_MEMORY = Path("/dev/shm")
_PREFIX = "qoslint-run-"
_OPEN_FLAGS = os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW


class ScratchDirectory:
    """A temporary directory, removed when its context exits or it is garbage collected."""

    def __init__(self, parent: Path | None = None) -> None:
        """Create it below `parent` (default: TMPDIR), or raise ResourceError."""
        try:
            key = os.getpid(), parent or Path(tempfile.gettempdir())
            run = _RUN_DIRECTORIES[key] = _RUN_DIRECTORIES.get(key) or _RunDirectory(key[1])
            self.path = Path(tempfile.mkdtemp(dir=run.path))
        except OSError as error:
            raise_if_exhausted(error)
            raise ResourceError(f"cannot create a temporary directory: {error}") from error
        self._finalizer = weakref.finalize(self, run.remove, self.path)

    def __enter__(self) -> Path:
        """Return the path, which contains no symlinks."""
        return self.path

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        """Remove the directory. Raise ResourceError if the block hit a limit of the machine."""
        self._finalizer()
        raise_if_exhausted(error)


class _RunDirectory:
    """A locked directory that lives as long as any scratch directory in it."""

    def __init__(self, parent: Path) -> None:
        self._pid = os.getpid()
        # Another run may remove the directory before it is locked.
        while True:
            self.path = Path(tempfile.mkdtemp(prefix=_PREFIX, dir=parent)).resolve()
            with suppress(FileNotFoundError):
                descriptor = os.open(self.path, _OPEN_FLAGS)
                with suppress(OSError):  # Where locks are unsupported, nothing is removed either.
                    fcntl.flock(descriptor, fcntl.LOCK_EX)
                if self.path.exists():
                    break
                os.close(descriptor)
        weakref.finalize(self, os.close, descriptor)
        weakref.finalize(self, _remove, self.path, self._pid)

    def remove(self, path: Path) -> None:
        _remove(path, self._pid)


_RUN_DIRECTORIES = weakref.WeakValueDictionary[tuple[int, Path], _RunDirectory]()


def _remove(path: Path, owner: int) -> None:
    if os.getpid() == owner:  # A forked worker must not remove its parent's files.
        shutil.rmtree(path, ignore_errors=True)


def remove_abandoned_directories(*parents: Path) -> None:
    """Remove what killed runs left in `parents` (default: the temporary directories)."""
    with suppress(OSError):
        for parent in parents or (SHARED_MEMORY, Path(tempfile.gettempdir())):
            for path in parent.glob(f"{_PREFIX}{'?' * 8}"):
                with suppress(OSError):
                    _remove_if_unlocked(path)


def _remove_if_unlocked(path: Path) -> None:
    descriptor = os.open(path, _OPEN_FLAGS)
    try:
        if os.fstat(descriptor).st_uid == os.geteuid():
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
            shutil.rmtree(path)
    finally:
        os.close(descriptor)
