"""A temporary copy of the files that renderers read.

Files are read through the work tree, which excludes symbolic links and paths outside the root. A
renderer that is tricked into reading other repository files finds none.
"""

from __future__ import annotations

import errno
import hashlib
import shutil
import tempfile
import weakref
from collections.abc import Iterable
from functools import cached_property
from pathlib import Path

from qoslint.core.errors import UsageError
from qoslint.render.kustomize.inputs import BuildInputs, KustomizationLoader, collect_build_inputs
from qoslint.render.records import Overlay
from qoslint.source.encoding import NotTextError, decode_text
from qoslint.source.worktree import SkippedFile, SkipReason, UnreadableFileError, WorkTree

MAX_BYTES = 512 * 1024 * 1024
MAX_FILES = 50_000

_CHART_PATHS = (
    *("Chart.yaml", "Chart.lock", "requirements.yaml", "requirements.lock"),
    *("values.yaml", "values.schema.json", "templates/", "crds/", "charts/"),
)


class CopyLimitError(Exception):
    """The render inputs exceed `MAX_BYTES`, `MAX_FILES` or the free disk space."""

    def __init__(self) -> None:
        """State the limits in the message."""
        super().__init__(
            f"render inputs exceed {MAX_FILES:,} files, {MAX_BYTES >> 20} MiB "
            "or the free disk space"
        )


class Checkout:
    """A temporary mirror of selected files, deleted on garbage collection."""

    def __init__(self, tree: WorkTree) -> None:
        """Start with an empty checkout."""
        self._tree = tree
        self._copied_bytes = 0
        self._added: dict[str, bool] = {}
        """Whether the copy succeeded, by path."""
        self._digests: dict[str, str | None] = {}
        self._hashed_bytes = 0
        self._listings: dict[str, tuple[str, ...]] = {}
        self._overlay_inputs: dict[str, BuildInputs] = {}
        self._kustomizations = KustomizationLoader(self.read_text)
        self.has_changed_files = False
        """Whether any file changed between being hashed and being copied."""

    @cached_property
    def directory(self) -> Path:
        """The temporary directory that corresponds to the root of the tree."""
        directory = Path(tempfile.mkdtemp(prefix="qoslint-checkout-")).resolve()
        weakref.finalize(self, shutil.rmtree, directory, ignore_errors=True)
        return directory

    def add(self, files: Iterable[str]) -> None:
        """Copy the files that are not copied yet, skipping unreadable ones.

        Raises:
            CopyLimitError: The files are too many or too large.
        """
        for file in files:
            if file in self._added:
                continue
            self._added[file] = False
            try:
                content = self._tree.read(file)
            except UnreadableFileError:
                continue
            self._copied_bytes += len(content)
            if self._copied_bytes > MAX_BYTES or len(self._added) > MAX_FILES:
                raise CopyLimitError
            self.has_changed_files |= self._digests.get(file, "") not in (
                "",
                _hash_content(content),
            )
            copy = self.directory / file
            try:
                copy.parent.mkdir(parents=True, exist_ok=True)
                copy.write_bytes(content)
            except OSError as error:
                # Skip the file on other errors: its path is too long, or a file became a directory
                # during the run.
                if error.errno == errno.ENOSPC:
                    raise CopyLimitError from error
                continue
            self._added[file] = True

    def add_chart(self, directory: str) -> tuple[str, ...]:
        """Copy a chart's whole directory and return the chart's own files, sorted.

        Other files remain ordinary manifests: a chart at the root contains the whole repository.
        """
        self.add(self.list_files(directory))
        return self.list_chart_files(directory)

    def list_chart_files(self, directory: str) -> tuple[str, ...]:
        """Return the sorted paths of a chart's own files."""
        files = self.list_files(directory)
        start = len(directory) + 1 if directory else 0
        return tuple(file for file in files if file[start:].startswith(_CHART_PATHS))

    def list_files(self, directory: str) -> tuple[str, ...]:
        """Return the sorted paths of all files under a directory, YAML or not."""
        if directory not in self._listings:
            try:
                entries = list(self._tree.walk([directory or "."]))
            except UsageError:
                # The directory disappeared during the run.
                entries = []
            self._listings[directory] = tuple(
                item.path
                for item in entries
                if not isinstance(item, SkippedFile) or item.reason is SkipReason.NOT_YAML
            )
        return self._listings[directory]

    def hash_file(self, file: str) -> str | None:
        """Return the SHA-256 digest of a file, or None if it is unreadable.

        Raises:
            CopyLimitError: The hashed files are too many or too large.
        """
        if file not in self._digests:
            try:
                content = self._tree.read(file)
            except UnreadableFileError:
                self._digests[file] = None
            else:
                self._digests[file] = _hash_content(content)
                self._hashed_bytes += len(content)
            if self._hashed_bytes > MAX_BYTES or len(self._digests) > MAX_FILES:
                raise CopyLimitError
        return self._digests[file]

    def find_inputs(self, overlay: Overlay) -> BuildInputs:
        """Return the inputs of a Kustomize build, without running or copying anything."""
        if overlay.additions:
            return collect_build_inputs(overlay.directory, self._kustomizations, overlay.additions)
        if overlay.directory not in self._overlay_inputs:
            self._overlay_inputs[overlay.directory] = collect_build_inputs(
                overlay.directory, self._kustomizations
            )
        return self._overlay_inputs[overlay.directory]

    def filter_copied(self, files: Iterable[str]) -> tuple[str, ...]:
        """Return those of `files` that were copied successfully."""
        return tuple(file for file in files if self._added.get(file, False))

    def read_text(self, file: str) -> str | None:
        """Return the text of a file in the work tree, or None if it is unreadable."""
        try:
            return decode_text(self._tree.read(file))
        except (UnreadableFileError, NotTextError):
            return None


def _hash_content(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()
