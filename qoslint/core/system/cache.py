"""On-disk cache of JSON values.

Each file holds a SHA-256 checksum on its first line, followed by the value. An entry that fails
its checksum, is too large or belongs to another user is a cache miss. An unusable cache directory
never fails a run.

A value can be sealed with a secret, which is not stored. Only a run that has that secret again can
read it.
"""

from __future__ import annotations

import base64
import contextlib
import hashlib
import json
import os
import re
import stat
import tempfile
import time
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any, NamedTuple, TypeAlias

from qoslint.core.system.scratch import ScratchDirectory

CachedJson: TypeAlias = Any
"""A JSON value. Its checksum ensures that it has the shape in which it was stored."""

MAX_BYTES = 256 * 1024 * 1024
MAX_FILE_BYTES = 32 * 1024 * 1024

ENTRY_NAME = r"[0-9a-f]{64}\.json|qoslint-new-\w+"
"""Matches entries, and the temporary files of interrupted writes."""

_SUFFIX = ".json"
_HOUR = 3600
_SALT_BYTES = 16
_OPEN_FLAGS = os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC


class CacheEntry(NamedTuple):
    """A file or directory; `last_used` is a Unix time, accurate to one hour."""

    last_used: float
    size: int
    path: Path


class Cache:
    """A persistent key-value store, disabled if it has no directory."""

    def __init__(self, directory: Path | None = None) -> None:
        """Initialize the cache; the directory is created on the first write."""
        self._directory = directory
        self._is_ready = False

    @property
    def is_enabled(self) -> bool:
        """Whether it has a directory."""
        return self._directory is not None

    def get(self, key: str, secret: str = "") -> CachedJson:
        """Return the cached value, or None if it is missing, unreadable or has another secret."""
        if self._directory is None:
            return None
        try:
            entry = _read_entry(self._entry_path(self._directory, key))
            checksum, _, content = entry.partition(b"\n")
            if checksum != _compute_checksum(key, content):
                return None
            return json.loads(_unseal(content, secret) if secret else content)
        except (OSError, ValueError, RecursionError):
            return None

    def put(self, key: str, value: object, secret: str = "") -> None:
        """Store a JSON value atomically; skip it if it is too large or cannot be written."""
        if self._directory is None:
            return
        content = json.dumps(value, ensure_ascii=False, separators=(",", ":")).encode(
            "utf-8", "surrogatepass"
        )
        if secret:
            content = _seal(content, secret)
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
        with contextlib.suppress(FileNotFoundError), os.scandir(directory) as files:
            if sum(file.stat(follow_symlinks=False).st_size for file in files) > MAX_BYTES:
                # Prune to half the limit so that later runs rarely need to prune.
                prune_entries(iter_entries(directory, ENTRY_NAME), MAX_BYTES // 2)
        self._is_ready = True


NO_CACHE = Cache()


def _compute_checksum(key: str, content: bytes) -> bytes:
    # Including the key also detects an intact entry under the wrong name.
    return hashlib.sha256(key.encode() + b"\0" + content).hexdigest().encode()


def _seal(content: bytes, secret: str) -> bytes:
    # The salt keeps two entries with the same secret from sharing a keystream.
    salt = os.urandom(_SALT_BYTES)
    return base64.b64encode(salt + _apply_keystream(content, salt, secret))


def _unseal(sealed: bytes, secret: str) -> bytes:
    content = base64.b64decode(sealed)
    return _apply_keystream(content[_SALT_BYTES:], content[:_SALT_BYTES], secret)


def _apply_keystream(content: bytes, salt: bytes, secret: str) -> bytes:
    """Encrypt or decrypt with SHAKE256 (FIPS 202) as a stream cipher."""
    seed = salt + secret.encode("utf-8", "surrogatepass")
    keystream = hashlib.shake_256(seed).digest(len(content))
    return (int.from_bytes(content) ^ int.from_bytes(keystream)).to_bytes(len(content))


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
    descriptor, name = tempfile.mkstemp(dir=path.parent, prefix="qoslint-new-")
    try:
        with open(descriptor, "wb") as stream:  # noqa: PTH123 - a descriptor has no Path
            stream.write(content)
        Path(name).replace(path)
    except BaseException:
        Path(name).unlink(missing_ok=True)
        raise


def mark_used(path: Path) -> None:
    """Record the use of an entry, so that it is pruned last."""
    with contextlib.suppress(OSError):
        os.utime(path)


def iter_entries(directory: Path, pattern: str) -> Iterator[CacheEntry]:
    """Yield the files and directories whose name matches a regular expression."""
    if not directory.is_dir():
        return
    for path in directory.iterdir():
        if re.fullmatch(pattern, path.name):
            with contextlib.suppress(FileNotFoundError):  # Another run removed it.
                status = path.lstat()
                size = _measure_tree(path) if stat.S_ISDIR(status.st_mode) else status.st_size
                yield CacheEntry(status.st_mtime, size, path)


def _measure_tree(root: Path) -> int:
    files = (Path(parent, name) for parent, _, names in os.walk(root) for name in names)
    return sum(file.lstat().st_size for file in files)


def prune_entries(
    entries: Iterable[CacheEntry], max_bytes: int, *, keep_recent: bool = False
) -> int:
    """Remove the least recently used entries above `max_bytes`; return the bytes removed.

    `keep_recent` spares the entries of the last two hours, which a running check may need.
    """
    total = removed = 0
    for last_used, size, path in sorted(entries, reverse=True):
        total += max(size, 1)
        if total <= max_bytes or (keep_recent and time.time() - last_used < 2 * _HOUR):
            continue
        with contextlib.suppress(FileNotFoundError):
            if path.is_dir():
                # Rename it first, so that an interruption leaves no partial entry.
                with ScratchDirectory(path.parent) as scratch:
                    path.rename(scratch / path.name)
            else:
                path.unlink()
            removed += size
    return removed
