"""On-disk cache of JSON values.

Each file holds a SHA-256 checksum on its first line, followed by the value. An entry that fails
its checksum, is too large or belongs to another user is a cache miss. An unusable cache directory
never fails a run.
"""

from __future__ import annotations

import contextlib
import hashlib
import json
import os
import stat
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple, TypeAlias

CachedJson: TypeAlias = Any
"""A JSON value. Its checksum ensures that it has the shape in which it was stored."""

MAX_BYTES = 256 * 1024 * 1024
MAX_FILE_BYTES = 32 * 1024 * 1024

_SUFFIX = ".json"
_HOUR = 3600
_OPEN_FLAGS = os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC


class _CacheEntry(NamedTuple):
    """A cache file; `last_used` is a Unix time, accurate to one hour."""

    last_used: float
    size: int
    path: Path


class Cache:
    """A persistent key-value store, disabled if it has no directory."""

    def __init__(self, directory: Path | None = None) -> None:
        """Initialize the cache; the directory is created on the first write."""
        self._directory = directory
        self._is_ready = False

    def get(self, key: str) -> CachedJson:
        """Return the cached value, or None if it is missing or unreadable."""
        if self._directory is None:
            return None
        try:
            entry = _read_entry(self._entry_path(self._directory, key))
            checksum, _, content = entry.partition(b"\n")
            return json.loads(content) if checksum == _compute_checksum(key, content) else None
        except (OSError, ValueError, RecursionError):
            return None

    def put(self, key: str, value: object) -> None:
        """Store a JSON value atomically; skip it if it is too large or cannot be written."""
        if self._directory is None:
            return
        content = json.dumps(value, ensure_ascii=False, separators=(",", ":")).encode(
            "utf-8", "surrogatepass"
        )
        content = _compute_checksum(key, content) + b"\n" + content
        if len(content) > MAX_FILE_BYTES:
            return
        with contextlib.suppress(OSError):
            self._prepare(self._directory)
            _write_atomically(self._entry_path(self._directory, key), content)

    def _entry_path(self, directory: Path, key: str) -> Path:
        return directory / (hashlib.sha256(key.encode()).hexdigest() + _SUFFIX)

    def _prepare(self, directory: Path) -> None:
        """Create the directory and prune the least recently used entries, once per run."""
        if self._is_ready:
            return
        directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        entries = sorted(_list_entries(directory), reverse=True)
        if sum(entry.size for entry in entries) > MAX_BYTES:
            # Prune to half the limit so that later runs rarely need to prune.
            total = 0
            for entry in entries:
                total += entry.size
                if total > MAX_BYTES // 2:
                    entry.path.unlink(missing_ok=True)
        self._is_ready = True


NO_CACHE = Cache()


def _compute_checksum(key: str, content: bytes) -> bytes:
    # Including the key also detects an intact entry under the wrong name.
    return hashlib.sha256(key.encode() + b"\0" + content).hexdigest().encode()


def _read_entry(path: Path) -> bytes:
    """Read a regular file owned by the current user, or raise OSError."""
    descriptor = os.open(path, _OPEN_FLAGS)
    with open(descriptor, "rb", buffering=0) as stream:  # noqa: PTH123 - a descriptor has no Path
        status = os.fstat(descriptor)
        if not stat.S_ISREG(status.st_mode) or status.st_uid != os.geteuid():
            raise PermissionError(f"'{path}' is not a regular file owned by this user")
        if status.st_size > MAX_FILE_BYTES:
            raise PermissionError(f"'{path}' exceeds the maximum entry size")
        if abs(time.time() - status.st_mtime) > _HOUR:
            os.utime(descriptor)
        return stream.read(status.st_size)


def _write_atomically(path: Path, content: bytes) -> None:
    descriptor, name = tempfile.mkstemp(dir=path.parent, prefix="new-")
    try:
        with open(descriptor, "wb") as stream:  # noqa: PTH123 - a descriptor has no Path
            stream.write(content)
        Path(name).replace(path)
    except BaseException:
        Path(name).unlink(missing_ok=True)
        raise


def _list_entries(directory: Path) -> Iterator[_CacheEntry]:
    """Yield the cache files, including temporary files left by interrupted runs."""
    with os.scandir(directory) as entries:
        for entry in entries:
            if entry.name.endswith(_SUFFIX) or entry.name.startswith("new-"):
                status = entry.stat(follow_symlinks=False)
                yield _CacheEntry(status.st_mtime, status.st_size, Path(entry.path))
