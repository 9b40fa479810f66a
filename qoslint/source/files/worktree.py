"""Listing and reading of the files in a working tree.

Relative symlinks are followed while they stay inside the root and outside `.git`. The resolved path
is opened one component at a time without following links, so even a link created during the run
cannot lead outside the root.
"""

from __future__ import annotations

import contextlib
import copy
import hashlib
import heapq
import os
import stat
from bisect import bisect_left
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence, Set
from enum import StrEnum
from functools import cache, cached_property, lru_cache
from pathlib import Path
from types import MappingProxyType
from typing import NamedTuple, TypeVar

from qoslint.core.errors import UsageError, raise_if_exhausted
from qoslint.source.files.remote import MOUNT_ROOT, split_mount

_Key = TypeVar("_Key", bound=Hashable)
_Value = TypeVar("_Value")

KUSTOMIZATION_FILE_NAMES = ("kustomization.yaml", "kustomization.yml", "Kustomization")
"""In Kustomize's search order (api/konfig/general.go)."""

GIT_DIRECTORY = ".git"
_DIRECTORY_FLAGS = os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW | os.O_CLOEXEC


class Symlink(NamedTuple):
    """A symbolic link, which a listing has in place of a file size."""

    target: str


def _open_directory_under(root: Path, path: str) -> int:
    """Return a descriptor for `path` ("" is `root`), without following symlinks.

    Raises:
        OSError: The directory cannot be opened.
        ValueError: The path is not a normalized relative path.
    """
    names = path.split("/") if path else []
    if not {"", ".", ".."}.isdisjoint(names):
        raise ValueError(f"'{path}' is not a path inside the tree")
    descriptor = os.open(root, _DIRECTORY_FLAGS)
    try:
        for name in names:
            child_fd = os.open(name, _DIRECTORY_FLAGS, dir_fd=descriptor)
            os.close(descriptor)
            descriptor = child_fd
    except BaseException:
        os.close(descriptor)
        raise
    return descriptor


def walk_files(root: Path, top: str) -> Iterator[tuple[str, int | Symlink | None]]:
    """Yield (path, size) for each regular file and symlink under `top`, sorted by path.

    A directory that cannot be listed is yielded with a trailing "/" and a size of None.
    """
    return _DirectoryWalker(root, top).iter_files()


def _walk_known_files(
    files: Sequence[tuple[str, int | Symlink]], top: str
) -> Iterator[tuple[str, int | Symlink]]:
    """Yield the same as `walk_files`, from a sorted list of paths with their sizes."""
    prefix = _to_prefix(top)
    for index in range(bisect_left(files, (prefix,)), len(files)):
        path, size = files[index]
        if not path.startswith(prefix):
            return
        if GIT_DIRECTORY not in path or GIT_DIRECTORY not in path[len(prefix) :].split("/"):
            yield path, size


class _DirectoryEntry(NamedTuple):
    sort_key: str
    name: str
    size: int | Symlink | None
    """None for a directory."""


class _WalkLevel(NamedTuple):
    """A directory being walked. `pending` is in reverse order."""

    path: str
    identity: tuple[int, int]
    pending: list[_DirectoryEntry]


class _DirectoryWalker:
    """A depth-first walk that keeps only one directory open."""

    def __init__(self, root: Path, top: str) -> None:
        self._root = root
        self._top = top
        self._levels: list[_WalkLevel] = []
        self._descriptor: int | None = None

    def iter_files(self) -> Iterator[tuple[str, int | Symlink | None]]:
        try:
            yield from self._enter("", self._top)
            while self._levels:
                level = self._levels[-1]
                if not level.pending:
                    self._leave()
                    continue
                entry = level.pending.pop()
                if entry.name == GIT_DIRECTORY:
                    continue
                path = f"{level.path}/{entry.name}" if level.path else entry.name
                if entry.size is None:
                    yield from self._enter(entry.name, path)
                else:
                    yield path, entry.size
        finally:
            self._close()

    def _enter(self, name: str, path: str) -> Iterator[tuple[str, None]]:
        """Descend into a directory, or yield it if it cannot be listed."""
        try:
            if self._levels and self._descriptor is not None:
                child_fd = os.open(name, _DIRECTORY_FLAGS, dir_fd=self._descriptor)
            else:
                child_fd = _open_directory_under(self._root, path)
        except OSError:
            yield f"{path}/", None
            return
        try:
            level = _WalkLevel(path, _get_inode_id(child_fd), _list_directory(child_fd))
        except OSError:
            os.close(child_fd)
            yield f"{path}/", None
            return
        self._close()
        self._descriptor = child_fd
        self._levels.append(level)

    def _leave(self) -> None:
        """Return to the parent through `..`, or from the root if the directory has moved."""
        self._levels.pop()
        if not self._levels:
            return
        parent = self._levels[-1]
        parent_fd = _open_parent(self._descriptor, parent.identity)
        self._close()
        if parent_fd is None:
            with contextlib.suppress(OSError):
                parent_fd = _open_directory_under(self._root, parent.path)
        self._descriptor = parent_fd

    def _close(self) -> None:
        if self._descriptor is not None:
            os.close(self._descriptor)
            self._descriptor = None


def _open_parent(descriptor: int | None, identity: tuple[int, int]) -> int | None:
    """Open `..`. Return None if that fails or it is not the expected directory."""
    if descriptor is None:
        return None
    try:
        parent_fd = os.open("..", _DIRECTORY_FLAGS, dir_fd=descriptor)
    except OSError:
        return None
    if _get_inode_id(parent_fd) == identity:
        return parent_fd
    os.close(parent_fd)
    return None


def _get_inode_id(descriptor: int) -> tuple[int, int]:
    status = os.fstat(descriptor)
    return status.st_dev, status.st_ino


def _list_directory(descriptor: int) -> list[_DirectoryEntry]:
    """Return the files and subdirectories in reverse path order."""
    with os.scandir(descriptor) as listing:
        entries = [
            entry for item in listing if (entry := _read_entry(item, descriptor)) is not None
        ]
    return sorted(entries, reverse=True)


def _read_entry(item: os.DirEntry[str], directory_fd: int) -> _DirectoryEntry | None:
    """Return None for special files."""
    if item.is_symlink():
        with contextlib.suppress(OSError):
            link = Symlink(os.readlink(item.name, dir_fd=directory_fd))
            return _DirectoryEntry(item.name, item.name, link)
    if item.is_dir(follow_symlinks=False):
        return _DirectoryEntry(f"{item.name}/", item.name, None)
    if not item.is_file(follow_symlinks=False):
        return None
    try:
        size = item.stat(follow_symlinks=False).st_size
    except OSError:
        # Deleted since the listing. Reading it will report the error.
        size = 0
    return _DirectoryEntry(item.name, item.name, size)


MAX_FILE_BYTES = 20 * 1024 * 1024
_MAX_CACHE_BYTES = 32 * 1024 * 1024
STDIN = "<stdin>"
"""The pseudo-path of standard input."""
MAX_DIRECTORY_DEPTH = 128
"""Limited because reading a file opens each of its parent directories."""
_MAX_LINK_HOPS = 40
"""The limit of Linux (MAXSYMLINKS)."""
_MAX_LINK_STEPS = 2 * MAX_DIRECTORY_DEPTH
"""Path components in a chain of links. Limited because any number of links can share a chain."""
_MAX_LINKED_PATHS = 100_000
"""Limited because nested links to directories multiply."""

MANIFEST_SUFFIXES = (".yaml", ".yml", ".json")
TEMPLATE_SUFFIXES = (
    *(".tpl", ".tmpl", ".template", ".gotmpl", ".tftpl", ".envsubst"),
    *(".j2", ".jinja", ".jinja2", ".erb", ".in"),
)
# Kustomize also reads this name, which has no suffix.
_MANIFEST_NAMES = frozenset({"Kustomization"})
# O_NONBLOCK: a file that was replaced by a FIFO after the walk must not block the run.
_FILE_FLAGS = os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC


class SkipReason(StrEnum):
    """The reason a file is skipped, worded to follow a count: "3 files not YAML or JSON"."""

    NOT_YAML = "not YAML or JSON"
    EXCLUDED = "excluded"
    GIT = "inside .git"
    TOO_LARGE = "larger than 20 MiB"
    TOO_DEEP = "nested more than 128 directories deep"
    UNREADABLE = "not readable"
    UNREADABLE_DIRECTORY = "directory not readable"
    NOT_REGULAR = "no longer a regular file"
    BROKEN_LINK = "linked to a path that is not in the repository"
    TOO_MANY_LINKS = "reached through too many symbolic links"
    BINARY = "binary"
    GIT_CRYPT = "encrypted with git-crypt"
    LFS = "a Git LFS pointer"
    NOT_UTF8 = "not UTF-8 text"
    UTF32 = "UTF-32 text, which Kubernetes does not read"
    SOPS = "encrypted with SOPS"
    TEMPLATE = "a template, not plain YAML"


class ManifestFile(NamedTuple):
    """A YAML or JSON file, with its root-relative path and its size in bytes."""

    path: str
    size: int


class SkippedFile(NamedTuple):
    """A skipped file or, if the path ends in `/`, a directory that cannot be listed."""

    path: str
    reason: SkipReason


class UnreadableFileError(Exception):
    """A file that cannot be read."""

    def __init__(self, path: str, reason: SkipReason) -> None:
        """Store the reason for the summary of skipped files."""
        super().__init__(f"{path}: {reason}")
        self.reason = reason


class WalkRoot(NamedTuple):
    """A resolved PATH argument. `size` is None for a directory."""

    sort_key: str
    path: str
    size: int | None

    def contains(self, other: WalkRoot) -> bool:
        """Return whether this is a directory whose walk also visits `other`."""
        return self.size is None and other.sort_key.startswith(self.sort_key)


class _LinkedDirectory(NamedTuple):
    """A directory as it is reached through symlinks. The root is ""."""

    alias: str
    real: str
    links: tuple[str, ...]
    """The real paths of the links that lead to it."""


class WorkTree:
    """The files under a root directory, addressed by relative POSIX paths."""

    def __init__(
        self,
        root: Path,
        edited: Mapping[str, bytes] = MappingProxyType({}),
        stdin: bytes | None = None,
        *,
        files: Mapping[str, int | Symlink] | None = None,
    ) -> None:
        """Open the tree. Raise UsageError if `root` is not a directory.

        `edited` overrides the content of files, or adds files to existing directories. `stdin` is
        exposed as the file `STDIN`. `files` maps all paths to their sizes and replaces the
        directory walk.
        """
        if not root.is_dir():
            raise UsageError(f"'{root}' is not a directory")
        self.root = root.resolve()
        self._edited = edited if stdin is None else {**edited, STDIN: stdin}
        self._stdin = stdin
        self._file_sizes = files
        self._links: dict[str, Symlink | None] = {}
        self._resolved: dict[str, str | None] = {}
        self._directory_links: dict[str, dict[str, str]] = {}
        """For each walked directory, its links to directories and their resolved targets."""
        self._symlinks: dict[str, list[str]] = {}
        """For each walked directory, all its links."""
        self._read_cache: dict[str, bytes | SkipReason] = {}
        """Contents and failures by path. Both are usually requested several times."""
        self._cache_bytes_left = _MAX_CACHE_BYTES
        self._walk_cache: dict[str, Mapping[str, ManifestFile | SkippedFile]] = {}
        """Listings by directory, so that a run sees one consistent set of files.

        Once the root is listed, names are case-sensitive on every file system, as they are for
        GitOps controllers.
        """
        self._open_mount: Callable[[str], WorkTree | None] = lambda _: None

    def with_mounts(self, open_mount: Callable[[str], WorkTree | None]) -> WorkTree:
        """Return a view that also has the remote sources that `open_mount` finds by id.

        They can be read and listed by their paths, but are not part of a walk of the root.
        """
        view = copy.copy(self)
        view._open_mount = cache(open_mount)
        return view

    def with_edits(self, contents: Mapping[str, bytes]) -> WorkTree:
        """Return a view in which some of its files have other content."""
        view = copy.copy(self)
        view._edited = {**self._edited, **contents}
        return view

    def walk(self, paths: Iterable[str]) -> Iterator[ManifestFile | SkippedFile]:
        """Yield each regular file under `paths` once, sorted by path, with `STDIN` first.

        Paths are absolute or relative to the root. As in `kubectl apply -R`, a symlink to a file
        counts as that file and a symlink to a directory is not entered. `.git` is ignored unless a
        path points into it.

        Raises:
            UsageError: A path is missing, a symlink, a special file or outside the root.
        """
        requested = {*paths}
        if self._stdin is not None:
            if STDIN in requested:
                yield ManifestFile(STDIN, len(self._stdin))
            # A repository file named "<stdin>" must not be mistaken for standard input.
            entries = self._walk_paths(requested - {STDIN})
            yield from (item for item in entries if item.path != STDIN)
        else:
            yield from self._walk_paths(requested)

    def _walk_paths(self, paths: Iterable[str]) -> Iterator[ManifestFile | SkippedFile]:
        roots = sorted({self._resolve_walk_root(path) for path in paths})
        previous: WalkRoot | None = None
        for root in roots:
            # Sorting puts the paths inside a directory right after it.
            if previous is not None and previous.contains(root):
                continue
            previous = root
            if root.size is None:
                yield from self._walk_directory(root.path)
            else:
                yield _classify_file(root.path, root.size)

    def _walk_directory(self, directory: str) -> Iterator[ManifestFile | SkippedFile]:
        if directory in self._walk_cache:
            yield from self._walk_cache[directory].values()
            return
        entries: dict[str, ManifestFile | SkippedFile] = {}
        directory_links = self._directory_links[directory] = {}
        symlinks = []
        for path, size in self._iter_sizes(directory):
            if isinstance(size, Symlink):
                symlinks.append(path)
            if size is None:
                entries[path] = SkippedFile(path, SkipReason.UNREADABLE_DIRECTORY)
            elif isinstance(size, int):
                entries[path] = _classify_file(path, size)
                self._links.setdefault(path, None)  # Reading it then needs one system call less.
            elif (target := self.resolve(path)) is not None and self.is_directory(target):
                directory_links[path] = target
                continue
            else:
                entries[path] = self._classify_link(path)
            yield entries[path]
        self._walk_cache[directory] = entries
        self._symlinks[directory] = symlinks

    @cached_property
    def _sorted_files(self) -> Sequence[tuple[str, int | Symlink]]:
        return sorted((self._file_sizes or {}).items())

    def _iter_sizes(self, directory: str) -> Iterator[tuple[str, int | Symlink | None]]:
        if self._file_sizes is not None:
            return _walk_known_files(self._sorted_files, directory)
        added = {}
        for path, content in self._edited.items():
            if path != STDIN and not os.path.lexists(self.root / path):
                added[path] = len(content)
        on_disk = walk_files(self.root, directory)
        if not added:
            return on_disk
        in_memory = _walk_known_files(sorted(added.items()), directory)
        return heapq.merge(on_disk, in_memory, key=lambda item: item[0])

    def _classify_link(self, path: str) -> ManifestFile | SkippedFile:
        # The name alone decides first, so that only links to manifests are read.
        item = _classify_file(path, 0)
        if isinstance(item, SkippedFile):
            return item
        try:
            return ManifestFile(path, len(self.read(path)))
        except UnreadableFileError as error:
            if error.reason is SkipReason.TOO_LARGE:
                return SkippedFile(path, error.reason)
            return SkippedFile(path, SkipReason.BROKEN_LINK)

    def walk_through_links(self, directory: str) -> Iterator[ManifestFile | SkippedFile]:
        """Yield the files under a directory ("" is the root), entering links to directories.

        Paths start with `directory`, in no fixed order: if chart/common links to ../lib, then
        lib/a.yaml is yielded as chart/common/a.yaml. A link that would form a loop is skipped.
        """
        source_id, inner = split_mount(directory)
        if source_id:
            if mount := self._open_mount(source_id):
                for item in mount.walk_through_links(inner):
                    yield item._replace(path=f"{MOUNT_ROOT}/{source_id}/{item.path}")
            return
        resolved = self.resolve(directory)
        if resolved is None or not self.is_directory(resolved):
            return

        pending = [_LinkedDirectory(directory, resolved, ())]
        remaining = _MAX_LINKED_PATHS
        for alias, real, followed in pending:
            if remaining < 0:
                yield SkippedFile(f"{alias}/", SkipReason.TOO_MANY_LINKS)
                return
            alias_prefix, real_prefix = _to_prefix(alias), _to_prefix(real)
            items = list(self._walk_directory(real))
            if alias == real:
                yield from items
            else:
                for item in items:
                    yield item._replace(path=alias_prefix + item.path.removeprefix(real_prefix))

            links = self._directory_links[real]
            if followed:
                remaining -= len(items) + len(links)
            for link, target in links.items():
                chain = (*followed, link)
                if len(chain) <= _MAX_LINK_HOPS and not _is_loop(target, chain):
                    link_alias = alias_prefix + link.removeprefix(real_prefix)
                    pending.append(_LinkedDirectory(link_alias, target, chain))

    def list_symlinks(self, directory: str) -> list[str]:
        """Return the sorted paths of the symlinks under a directory, relative to that directory."""
        source_id, inner = split_mount(directory)
        if source_id:
            mount = self._open_mount(source_id)
            return mount.list_symlinks(inner) if mount else []
        real = self.resolve(directory)
        if real is None:
            return []
        if real not in self._symlinks:
            list(self._walk_directory(real))
        return [path.removeprefix(_to_prefix(real)) for path in self._symlinks[real]]

    def resolve(self, path: str) -> str | None:
        """Return a normalized relative path with its symlinks resolved. It need not exist.

        Return None if a link is absolute, loops or leaves the root, and for any path in `.git`,
        where CI systems store their token.
        """
        source_id, inner = split_mount(path)
        if source_id:
            mount = self._open_mount(source_id)
            real = mount.resolve(inner) if mount else None
            return None if real is None else f"{MOUNT_ROOT}/{source_id}/{real}".rstrip("/")
        if path not in self._resolved:
            self._resolved[path] = self._follow_links(path)
        return self._resolved[path]

    def _follow_links(self, path: str) -> str | None:
        """Resolve one component at a time. A link's target takes its place in `pending`."""
        pending = path.split("/")[::-1] if path else []  # The next component is last.
        if not {"", ".", ".."}.isdisjoint(pending):
            return None
        names: list[str] = []
        hops = steps = 0
        while pending:
            name = pending.pop()
            if name == "..":
                if not names:
                    return None
                names.pop()
                continue
            link = None
            if len(names) <= MAX_DIRECTORY_DEPTH:
                link = self._read_link("/".join((*names, name)))
            if link is None:
                names.append(name)
                continue
            hops += 1
            steps += link.target.count("/")
            if hops > _MAX_LINK_HOPS or steps > _MAX_LINK_STEPS or link.target.startswith("/"):
                return None
            pending += [step for step in reversed(link.target.split("/")) if step not in ("", ".")]
        return None if GIT_DIRECTORY in map(str.lower, names) else "/".join(names)

    def _read_link(self, path: str) -> Symlink | None:
        if self._file_sizes is not None:
            entry = self._file_sizes.get(path)
            return entry if isinstance(entry, Symlink) else None
        if path not in self._links:
            try:
                self._links[path] = Symlink(os.readlink(f"{self.root}/{path}"))  # noqa: PTH115 - slower
            except (OSError, ValueError):
                self._links[path] = None
        return self._links[path]

    def read(self, path: str) -> bytes:
        """Return the content of a regular file up to 20 MiB, or raise UnreadableFileError."""
        source_id, inner = split_mount(path)
        if source_id:
            if mount := self._open_mount(source_id):
                return mount.read(inner)
            raise UnreadableFileError(path, SkipReason.UNREADABLE)
        if path in self._edited:
            return self._edited[path]
        result = self._read_cache.get(path)
        if result is None:
            try:
                result = self._read_uncached(path)
            except UnreadableFileError as error:
                result = error.reason
            size = len(path) + (len(result) if isinstance(result, bytes) else 0)
            if size <= self._cache_bytes_left:
                self._cache_bytes_left -= size
                self._read_cache[path] = result
        if isinstance(result, SkipReason):
            raise UnreadableFileError(path, result)  # a cached error would retain frames
        return result

    def identify(self, path: str) -> str:
        """Return the Git blob id of a file's content, or the reason why it cannot be read.

        Any path in a remote source is identified by the digest of that source.
        """
        source_id, _ = split_mount(path)
        if source_id:
            mount = self._open_mount(source_id)
            return mount.root.name if mount else SkipReason.UNREADABLE.value
        try:
            return compute_blob_id(self.read(path))
        except UnreadableFileError as error:
            return error.reason.value

    def list_unfetched_files(self) -> Set[str]:
        """Return the files that a partial clone lacks. Reading one downloads it, or fails."""
        return frozenset()

    def memoize(self, function: Callable[[_Key], _Value]) -> Callable[[_Key], _Value]:
        """Return a cached version of a function that reads this tree."""
        return cache(function)

    def _read_uncached(self, path: str) -> bytes:
        resolved = self.resolve(path)
        if resolved is None:
            raise UnreadableFileError(path, SkipReason.UNREADABLE)
        if resolved != path:
            return self.read(resolved)
        all_files = self._walk_cache.get("") if self._file_sizes is None else self._file_sizes
        if all_files is not None and path not in all_files:
            raise UnreadableFileError(path, SkipReason.UNREADABLE)
        return self._read_file(path)

    def _read_file(self, path: str) -> bytes:
        directory, _, name = path.rpartition("/")
        try:
            parent = self.open_directory(directory)
            try:
                descriptor = os.open(name, _FILE_FLAGS, dir_fd=parent)
            finally:
                os.close(parent)
        except (OSError, ValueError) as error:
            raise_if_exhausted(error)
            raise UnreadableFileError(path, SkipReason.UNREADABLE) from error
        status = os.fstat(descriptor)
        if not stat.S_ISREG(status.st_mode):
            os.close(descriptor)  # `open` would fail on a directory and leak it
            raise UnreadableFileError(path, SkipReason.NOT_REGULAR)
        # read(n) allocates n bytes up front, so requesting 20 MiB for every file exhausts memory.
        size = min(status.st_size, MAX_FILE_BYTES) + 1
        with open(descriptor, "rb") as stream:  # noqa: PTH123 - a descriptor has no Path
            try:
                content = stream.read(size)
                if len(content) == size:  # the file has grown
                    content += stream.read(MAX_FILE_BYTES + 1 - size)
            except OSError as error:
                raise UnreadableFileError(path, SkipReason.UNREADABLE) from error
        if len(content) > MAX_FILE_BYTES:
            raise UnreadableFileError(path, SkipReason.TOO_LARGE)
        return content

    def _resolve_walk_root(self, path: str) -> WalkRoot:
        absolute = self.root / path
        try:
            if absolute.is_symlink():
                raise UsageError(f"'{path}' is a symbolic link; pass its target instead")
            relative = absolute.resolve(strict=True).relative_to(self.root).as_posix()
            status = absolute.stat()
        except (OSError, RuntimeError) as error:
            raise UsageError(f"'{path}' does not exist or cannot be read") from error
        except ValueError as error:
            raise UsageError(f"'{path}' is outside of '{self.root}'") from error
        if stat.S_ISREG(status.st_mode):
            return WalkRoot(relative, relative, status.st_size)
        if not stat.S_ISDIR(status.st_mode):
            raise UsageError(f"'{path}' is neither a file nor a directory")
        if relative == ".":
            return WalkRoot("", "", None)
        return WalkRoot(f"{relative}/", relative, None)

    def is_directory(self, path: str) -> bool:
        """Return whether `path` is a directory, without following symlinks."""
        source_id, inner = split_mount(path)
        if source_id:
            mount = self._open_mount(source_id)
            return mount is not None and mount.is_directory(inner)
        return self._is_local_directory(path)

    def _is_local_directory(self, path: str) -> bool:
        try:
            os.close(self.open_directory(path))
        except (OSError, ValueError):
            return False
        return True

    def list_subdirectories(self, path: str) -> list[str]:
        """Return the names of the directories in `path`, or nothing if it cannot be read."""
        try:
            descriptor = self.open_directory(path)
        except OSError:
            return []
        try:
            return [
                entry.name
                for entry in os.scandir(descriptor)
                if entry.is_dir(follow_symlinks=False)
            ]
        finally:
            os.close(descriptor)

    def open_directory(self, path: str) -> int:
        """Return a descriptor that the caller must close. See `_open_directory_under`."""
        return _open_directory_under(self.root, path)


def compute_blob_id(content: bytes) -> str:
    """Return the id that Git gives a file with this content, in a SHA-1 repository."""
    digest = hashlib.sha1(b"blob %d\0" % len(content), usedforsecurity=False)
    digest.update(content)
    return digest.hexdigest()


def _to_prefix(directory: str) -> str:
    """Return the text that the paths in a directory start with."""
    return f"{directory}/" if directory else ""


def _is_loop(target: str, links: Iterable[str]) -> bool:
    """Return whether a directory contains one of the links that lead to it."""
    return any(link.startswith(_to_prefix(target)) for link in links)


@lru_cache(maxsize=100_000)  # Both revisions of a comparison have nearly the same files.
def _classify_file(path: str, size: int) -> ManifestFile | SkippedFile:
    names = path.split("/")
    name = names[-1]
    if GIT_DIRECTORY in names:
        return SkippedFile(path, SkipReason.GIT)
    if name not in _MANIFEST_NAMES and not name.lower().endswith(MANIFEST_SUFFIXES):
        return SkippedFile(path, SkipReason.NOT_YAML)
    if size > MAX_FILE_BYTES:
        return SkippedFile(path, SkipReason.TOO_LARGE)
    if len(names) - 1 > MAX_DIRECTORY_DEPTH:
        return SkippedFile(path, SkipReason.TOO_DEEP)
    return ManifestFile(path, size)
