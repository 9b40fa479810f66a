"""Operations on repository-relative POSIX paths."""

from __future__ import annotations

import posixpath
from collections.abc import Container, Iterable, Iterator
from functools import lru_cache
from typing import NamedTuple


class PathSet(NamedTuple):
    """A set of files and directories. Both "." and "" mean the root."""

    paths: frozenset[str]

    @classmethod
    def from_paths(cls, paths: Iterable[str]) -> PathSet:
        """Create a set from an iterable of paths."""
        return cls(frozenset(paths))

    def contains(self, file: str) -> bool:
        """Return whether `file` or one of its parent directories is in the set."""
        return bool(self.paths) and (file in self.paths or self.contains_parent(file))

    def contains_any(self, files: Iterable[str]) -> bool:
        """Return whether the set contains at least one of `files`."""
        return bool(self.paths) and any(map(self.contains, files))

    def contains_parent(self, file: str) -> bool:
        """Return whether any parent directory of `file` is in the set."""
        return "." in self.paths or not self.paths.isdisjoint(_list_parents(file))


def is_under_any(paths: Iterable[str], file: str) -> bool:
    """Return whether `file` is at or under any path. Use `PathSet` for repeated queries."""
    return PathSet.from_paths(paths).contains(file)


def has_wildcard(pattern: str) -> bool:
    """Return whether a path is a glob (Argo CD reposerver/repository isGlobPath)."""
    return any(char in pattern for char in "*?[")


def is_under_templates(file: str) -> bool:
    """Return whether `file` is under a directory named `templates`, as a Helm template is."""
    return "/templates/" in f"/{file}"


@lru_cache(maxsize=20_000)
def join_path(directory: str, path: str) -> str:
    """Join and normalize paths. The root is "".

    A result outside the repository is `..` or starts with `../` or `/`.
    """
    normalized = posixpath.normpath(posixpath.join(directory, path))
    return "" if normalized == "." else normalized


def iter_parents(file: str) -> Iterator[str]:
    """Yield the parent directories of `file`, from the nearest to the root ("")."""
    directory = file
    while directory:
        directory = directory.rpartition("/")[0]
        yield directory


def find_enclosing(file: str, directories: Container[str]) -> str | None:
    """Return the innermost of the `directories` that contains `file`, or None. "" is the root."""
    directory = file
    while directory:  # This runs for every file, and `iter_parents` takes three times as long.
        directory = directory.rpartition("/")[0]
        if directory in directories:
            return directory
    return None


@lru_cache(maxsize=20_000)  # The inputs of many targets are the same files.
def _list_parents(file: str) -> tuple[str, ...]:
    return tuple(iter_parents(file))


def join_under_root(*parts: str) -> str | None:
    """Join and normalize a root-relative path: "" for the root, None if it escapes."""
    segments: list[str] = []
    for segment in "/".join(parts).split("/"):
        if segment == "..":
            if not segments:
                return None
            segments.pop()
        elif segment not in ("", "."):
            segments.append(segment)
    return "/".join(segments)


def secure_join(*parts: str) -> str:
    """Join and normalize a path, ignoring `..` at the root (securejoin.SecureJoin)."""
    segments: list[str] = []
    for segment in "/".join(parts).split("/"):
        if segment == "..":
            del segments[-1:]
        elif segment not in ("", "."):
            segments.append(segment)
    return "/".join(segments)
