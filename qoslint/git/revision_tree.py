"""The files of a Git revision, each read when it is first needed.

Writing thousands of files and deleting them again takes longer than checking a small change. The
root of a `RevisionTree` is therefore an empty directory, and `extract` writes only the files that
must be opened by name, such as `.qoslint.yaml`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping
from functools import cached_property

from qoslint.git.blobs import Blob, BlobReader
from qoslint.git.copy_directory import MAX_IN_MEMORY_BYTES, CopyDirectory
from qoslint.git.listing import find_target_directories, is_harmless_file
from qoslint.source.files.remote import is_mounted
from qoslint.source.files.worktree import SkipReason, Symlink, WalkRoot, WorkTree

_PATH_MAX = 4096


class RevisionTree(WorkTree):
    """A tree to which all files are added before the first one is read."""

    def __init__(self, directory: CopyDirectory, reader: BlobReader) -> None:
        """Start without files. `directory` receives those that are extracted."""
        self.files: dict[str, int | Symlink] = {}
        """File sizes in bytes, by path."""
        self._directory = directory
        self._reader = reader
        self.blobs: dict[str, Blob] = {}
        self.ignored: set[str] = set()
        """The files that were added from the work tree, where Git ignores them."""
        self._contents: dict[str, bytes] = {}
        self._free_bytes = MAX_IN_MEMORY_BYTES
        super().__init__(directory.root, self._contents, files=self.files)
        self._cache_bytes_left = 0  # The reader has a cache for all revisions.

    def add_blob(self, blob: Blob) -> None:
        """Add a regular file of the revision, without reading it."""
        self.files[blob.path] = blob.size
        self.blobs[blob.path] = blob

    def add_file(self, path: str, content: bytes) -> None:
        """Add a file that Git lacks, unless it exists. Beyond the memory limit, it is on disk."""
        if path in self.files:
            return
        self.files[path] = len(content)
        if len(content) <= self._free_bytes:
            self._free_bytes -= len(content)
            self._contents[path] = content
        else:
            self._directory.write(path, content)

    def replace_blob(self, path: str, content: bytes) -> None:
        """Give a file of the revision other content."""
        del self.blobs[path], self.files[path]
        self.add_file(path, content)

    def add_symlink(self, path: str, target: str) -> None:
        """Add a link, which is resolved in memory and never created on disk."""
        if len(target) < _PATH_MAX:
            self.files[path] = Symlink(target)

    def extract(self, paths: Iterable[str]) -> None:
        """Create those of `paths` that exist under `root`. A directory is created empty."""
        for path in paths:
            if blob := self.blobs.get(path):
                self._directory.write(path, self.read(path), is_executable=blob.is_executable)
            elif path in self._contents:
                self._directory.write(path, self._contents[path])
            elif self.is_directory(path):
                self._directory.make_directory(path)

    def extract_all(self) -> None:
        """Create all directories and regular files under `root`."""
        self.extract(sorted(self._subdirectories))
        targets = find_target_directories(self.files)
        missing = self.list_unfetched_files()
        unneeded = {path for path in missing if is_harmless_file(path, targets)}
        self.extract(path for path in self.files if path not in unneeded)

    def list_unfetched_files(self) -> set[str]:
        """See `WorkTree.list_unfetched_files`."""
        return {path for path, blob in self.blobs.items() if blob.id in self._reader.missing}

    def identify(self, path: str) -> str:
        """Return the id of a blob without reading it, if the work tree would give the same."""
        blob = self.blobs.get(path)
        if blob and blob.has_sha1_id and path not in self._edited:
            return blob.id
        return SkipReason.UNREADABLE.value if self._is_absent(path) else super().identify(path)

    def resolve(self, path: str) -> str | None:
        """See `WorkTree.resolve`. No parent of a file is a link."""
        is_known = path in self.blobs or path in self._subdirectories
        return path if is_known else super().resolve(path)

    def _is_absent(self, path: str) -> bool:
        """Return whether a directory lacks the file. The plan asks about thousands of those."""
        is_local = path.rpartition("/")[0] in self._subdirectories and not is_mounted(path)
        return is_local and path not in self.files

    def _read_file(self, path: str) -> bytes:
        blob = self.blobs.get(path)
        return self._reader.read_blob(blob) if blob else super()._read_file(path)

    def list_subdirectories(self, path: str) -> list[str]:
        """Return the names of the directories in `path`."""
        return sorted(self._subdirectories.get(path, ()))

    def _is_local_directory(self, path: str) -> bool:
        return path in self._subdirectories

    def _resolve_walk_root(self, path: str) -> WalkRoot:
        self.extract([path])
        return super()._resolve_walk_root(path)

    @cached_property
    def _subdirectories(self) -> Mapping[str, set[str]]:
        """The names of the subdirectories of every directory; the root is ""."""
        children: dict[str, set[str]] = defaultdict(set, {"": set()})
        for file in self.files:
            directory = file.rpartition("/")[0]
            is_known = directory in children
            children.setdefault(directory, set())
            while not is_known:
                directory, _, name = directory.rpartition("/")
                is_known = directory in children
                children[directory].add(name)
        return dict(children)
