"""Resolution of user-supplied paths and globs, confined to the project root."""

from __future__ import annotations

import fnmatch
import os
import posixpath
import stat
from collections.abc import Iterator
from pathlib import Path

from qoslint.source.files.git_metadata import iter_git_roots
from qoslint.source.files.paths import has_wildcard


class ConfigPathError(ValueError):
    """An unusable path; the message is a clause that follows the config field's name."""


class MissingPathError(ConfigPathError):
    """A path that does not exist."""


def make_absolute(path: str | Path) -> Path:
    """Return the absolute path without resolving symlinks."""
    return Path(os.path.abspath(path))  # noqa: PTH100 - Path.resolve would follow links


def escapes_repository(path: Path) -> bool:
    """Return whether a symlinked parent directory takes `path` out of its repository."""
    directory = make_absolute(path).parent
    # A symlink to another repository must not count as the root.
    root = next(
        (candidate for candidate in iter_git_roots(directory) if not candidate.is_symlink()), None
    )
    real = os.path.realpath(directory)
    return root is not None and not Path(real).is_relative_to(os.path.realpath(root))


def resolve_in_root(root: Path, directory: str, raw_path: str) -> str:
    """Resolve `raw_path` against `directory` to a root-relative path ("." for the root).

    Raises:
        ConfigPathError: The path is missing, is outside the root or contains a symlink.
    """
    path = _join_in_root(directory, raw_path)
    prefix = ""
    for step in path.split("/"):
        prefix = posixpath.join(prefix, step)
        if step.lower() == ".git":
            raise ConfigPathError(f"refers to {raw_path!r}, which is in the Git directory")
        if _get_file_type(root, prefix, raw_path) == stat.S_IFLNK:
            raise ConfigPathError(f"refers to {raw_path!r}, but {prefix!r} is a symbolic link")
    return path


def resolve_file(root: Path, directory: str, raw_path: str) -> str:
    """Resolve a path like `resolve_in_root`, and require a regular file."""
    path = resolve_in_root(root, directory, raw_path)
    if _get_file_type(root, path, raw_path) != stat.S_IFREG:
        raise ConfigPathError(f"refers to {raw_path!r}, which is not a file")
    return path


def is_regular_file(root: Path, path: str) -> bool:
    """Return whether a root-relative path is a regular file reached without symlinks."""
    try:
        resolve_file(root, "", path)
    except ConfigPathError:
        return False
    return True


def glob_environment_files(root: Path, directory: str, pattern: str) -> Iterator[tuple[str, str]]:
    """Yield (file, text matched by `*`) for each match of `pattern`, sorted.

    The `*` matches one or more characters within a path segment.

    Raises:
        ConfigPathError: The pattern leaves the root, or its wildcards are not one `*`.
    """
    path = _join_in_root(directory, pattern)
    before, _, after = path.partition("*")
    if not pattern.count("*") == path.count("*") == 1 or has_wildcard(before + after):
        raise ConfigPathError(
            f"is {pattern!r}; it must contain exactly one *, which matches the environment name"
        )
    parent, _, start = before.rpartition("/")
    end, slash, rest = after.partition("/")
    names = _list_names(root, parent)
    for name in sorted(names):
        middle = name[len(start) : len(name) - len(end)]
        file = posixpath.join(parent, name) + slash + rest
        if middle and f"{start}{middle}{end}" == name and is_regular_file(root, file):
            yield file, middle


def list_files(root: Path, directory: str) -> list[str]:
    """Return the names of the regular files in a directory; empty if it is unreadable."""
    return [
        name
        for name in _list_names(root, directory)
        if is_regular_file(root, posixpath.join(directory, name))
    ]


def glob_directories(root: Path, directory: str, pattern: str) -> Iterator[str]:
    """Yield the matching directories, relative to the root and sorted.

    `*`, `?` and `[]` match within a path segment. Symlinks never match, and hidden directories need
    an explicit leading dot.

    Raises:
        ConfigPathError: The pattern leaves the root or uses `**`.
    """
    if "**" in pattern:
        raise ConfigPathError(f"is {pattern!r}; ** is not supported, use one * per directory level")
    matches = [""]
    for step in _join_in_root(directory, pattern).split("/"):
        children = []
        for parent in matches:
            for name in _list_directories(root, parent, pattern):
                # As in a shell, a wildcard does not match a leading dot.
                is_hidden = name.startswith(".") and not step.startswith(".")
                if fnmatch.fnmatchcase(name, step) and not is_hidden:
                    children.append(posixpath.join(parent, name))
        matches = children
    yield from sorted(matches)


def _join_in_root(directory: str, raw_path: str) -> str:
    if posixpath.isabs(raw_path) or Path(raw_path).is_absolute():
        raise ConfigPathError(f"must be a relative path, not {raw_path!r}")
    path = posixpath.normpath(posixpath.join(directory, raw_path))
    if path.split("/")[0] == "..":
        raise ConfigPathError(f"refers to {raw_path!r}, which is outside the project root")
    return path


def _get_file_type(root: Path, path: str, raw_path: str) -> int:
    try:
        return stat.S_IFMT((root / path).lstat().st_mode)
    except (FileNotFoundError, NotADirectoryError):
        raise MissingPathError(f"refers to {raw_path!r}, which does not exist") from None
    except (OSError, ValueError):
        raise ConfigPathError(f"refers to {raw_path!r}, which cannot be read") from None


def _list_directories(root: Path, directory: str, pattern: str) -> list[str]:
    try:
        with os.scandir(root / directory) as entries:
            return [entry.name for entry in entries if entry.is_dir(follow_symlinks=False)]
    except OSError:
        raise ConfigPathError(f"is {pattern!r}, but {directory!r} cannot be read") from None


def _list_names(root: Path, directory: str) -> list[str]:
    try:
        with os.scandir(root / directory) as entries:
            return [entry.name for entry in entries]
    except OSError:
        return []


def format_relative_path(file: str, root: Path) -> str:
    """Return the path relative to `root`, or the absolute path if it is outside."""
    path = make_absolute(file)
    return path.relative_to(root).as_posix() if path.is_relative_to(root) else str(path)
