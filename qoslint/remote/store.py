"""The cache of fetched sources.

`trees/` holds unpacked content by digest, and `refs/` maps references to it. Both are written by
renaming a complete temporary copy, so readers never see a partial entry.
"""

from __future__ import annotations

import base64
import errno
import hashlib
import json
import time
import zlib
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from types import MappingProxyType
from typing import NamedTuple

from qoslint.core.system.cache import Cache, mark_used
from qoslint.core.system.scratch import ScratchDirectory
from qoslint.remote.causes import GENERAL_REMEDIES, FetchCause
from qoslint.remote.lock import ResolvedSource
from qoslint.remote.packages import RendererPackage
from qoslint.source.files.worktree import WorkTree

MAX_NEW_BYTES = 4 << 30
"""The most that fetching one revision may add to the cache."""


class StoredSource(NamedTuple):
    """A source in the cache."""

    resolved: ResolvedSource
    directory: Path
    is_pinned: bool
    """Whether the reference names one version, which is assumed never to change."""
    has_stale_digest: bool = False
    """Whether it differs from the digest in its repository's index."""


class StoredIndex(NamedTuple):
    """The index of a chart repository, with the ETag that tells whether it is still current."""

    etag: str
    content: bytes


class SourceStore:
    """The fetched sources in a cache directory."""

    def __init__(self, directory: Path, mirrors: Mapping[str, str]) -> None:
        """Open the cache.

        References are kept apart for each set of configured `mirrors`, so that one repository's
        configuration cannot supply the content for another's.
        """
        self._directory = directory
        self._refs = Cache(directory / "refs")
        self._new_sizes: list[int] = []
        self._mirrors = sorted(mirrors.items())

    def find(self, source_id: str, locked: ResolvedSource | None = None) -> StoredSource | None:
        """Return the `locked` version of a source, or else the latest one; None if not cached."""
        data = self._refs.get(self._build_key(source_id, locked))
        if data is None:
            return None
        resolved, name, *flags = data
        stored = StoredSource(ResolvedSource(*resolved), self._directory / "trees" / name, *flags)
        mark_used(stored.directory)
        return stored if stored.directory.is_dir() else None

    def record(self, stored: StoredSource, *, is_latest: bool) -> None:
        """Remember what a reference resolved to. A version from a lock file is not the latest."""
        resolved = stored.resolved
        for locked in (resolved, None) if is_latest else (resolved,):
            data = [resolved, stored.directory.name, stored.is_pinned, stored.has_stale_digest]
            self._refs.put(self._build_key(resolved.id, locked), data)

    def find_index(self, url: str) -> StoredIndex | None:
        """Return the index that was last downloaded from `url`, or None."""
        data = self._refs.get(f"index {url}")
        if data is None:
            return None
        etag, packed = data
        return StoredIndex(etag, zlib.decompress(base64.b64decode(packed)))

    def record_index(self, url: str, index: StoredIndex) -> None:
        """Remember an index. It is compressed, because it can have tens of megabytes."""
        packed = base64.b64encode(zlib.compress(index.content, level=1)).decode()
        self._refs.put(f"index {url}", [index.etag, packed])

    def find_outage(self, host: str) -> tuple[float, str]:
        """Return the Unix time at which a host was last found unreachable and why, or (0, "")."""
        since, problem = self._refs.get(json.dumps(["outage", self._mirrors, host])) or (0, "")
        return since, problem

    def record_outage(self, host: str, problem: str) -> None:
        """Remember why a host is unreachable now. "" means that it has answered."""
        if problem or self.find_outage(host)[1]:
            self._refs.put(json.dumps(["outage", self._mirrors, host]), [time.time(), problem])

    def add_tree(self, key: str, write: Callable[[Path], object]) -> Path:
        """Return the directory for the content that `key` identifies, calling `write` if new.

        Raises:
            OSError: The cache is not writable, or `MAX_NEW_BYTES` is exceeded.
        """
        directory = self._directory / "trees" / hashlib.sha256(key.encode()).hexdigest()
        if not directory.is_dir():
            if sum(self._new_sizes) > MAX_NEW_BYTES:
                raise OSError(errno.EDQUOT, "this run has already fetched more than 4 GiB")
            with self.create_scratch() as scratch:
                (scratch / "tree").mkdir()
                write(scratch / "tree")
                self._new_sizes.append(
                    sum(max(path.lstat().st_size, 4096) for path in scratch.rglob("*"))
                )
                directory.parent.mkdir(exist_ok=True)
                try:
                    (scratch / "tree").rename(directory)
                except OSError:
                    if not directory.is_dir():  # Otherwise another process was faster.
                        raise
        mark_used(directory)
        return directory

    @contextmanager
    def create_scratch(self) -> Iterator[Path]:
        """Yield a temporary directory on the file system of the cache."""
        for directory in (self._directory.parent, self._directory):
            directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        with ScratchDirectory(self._directory) as scratch:
            yield scratch

    def _build_key(self, source_id: str, locked: ResolvedSource | None) -> str:
        return json.dumps([self._mirrors, source_id, locked])


class FetchFailure(NamedTuple):
    """Why a source was not fetched. The texts have no credentials and no final period."""

    cause: FetchCause
    host: str
    """The server that failed. After a redirect or with a mirror, it is not the source's own."""
    problem: str
    advice: str = ""
    """What to do, where the problem does not make that obvious. It names no host or source."""

    @property
    def message(self) -> str:
        """The problem, followed by any advice."""
        return f"{self.problem}; {self.advice}" if self.advice else self.problem

    @property
    def remedy(self) -> str:
        """What to do about all failures of this kind. It is never empty."""
        return self.advice or GENERAL_REMEDIES[self.cause]

    @property
    def is_unreachable(self) -> bool:
        """Whether the server did not answer, so that a later attempt may succeed."""
        return self.cause in (FetchCause.TIMEOUT, FetchCause.UNREACHABLE)

    @property
    def is_missing(self) -> bool:
        """Whether the server says that the version does not exist."""
        return self.cause is FetchCause.MISSING_VERSION


class Mounts(NamedTuple):
    """The remote sources that are available to a run."""

    find: Callable[[str], StoredSource | None] = lambda _: None
    errors: Mapping[str, FetchFailure] = MappingProxyType({})
    """The reason why a source could not be fetched, by id."""
    install: Callable[[RendererPackage], str] | None = None
    """While fetching, a function that installs a renderer and returns an error message or ""."""

    def open(self, source_id: str) -> WorkTree | None:
        """Return the files of a source, or None if it is not available."""
        stored = self.find(source_id)
        return WorkTree(stored.directory) if stored else None
