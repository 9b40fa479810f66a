"""Atomic rewriting of fixed files in their original encoding."""

from __future__ import annotations

import contextlib
import os
import stat
from pathlib import Path
from typing import NamedTuple

from qoslint.core.errors import UsageError
from qoslint.source.files.encoding import NotTextError, decode_text, encode_text
from qoslint.source.files.worktree import UnreadableFileError, WorkTree

_NEW_FILE_FLAGS = os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_NOFOLLOW | os.O_CLOEXEC


class FileRewrite(NamedTuple):
    """The old and new content of a file."""

    path: str
    before: bytes
    after: bytes


def is_read_only(file: Path) -> bool:
    """Return whether a file is protected from writing, or its directory lets nothing replace it."""
    try:
        real = file.resolve(strict=True)
        return not (real.stat().st_mode & stat.S_IWUSR and os.access(real.parent, os.W_OK))
    except (OSError, RuntimeError, ValueError):
        return False


def prepare_rewrite(tree: WorkTree, path: str, before: str, after: str) -> FileRewrite:
    """Encode the new text. Raise UsageError if the file no longer contains `before`."""
    try:
        content = tree.read(path)
        if decode_text(content) == before:
            return FileRewrite(path, content, encode_text(after, like=content))
    except (UnreadableFileError, NotTextError):
        pass
    raise _build_conflict_error(path)


def apply_rewrite(tree: WorkTree, rewrite: FileRewrite) -> None:
    """Replace a file atomically, keeping its permissions. For a symlink, replace its target.

    Raises:
        UsageError: The file has changed since it was read, or cannot be written.
    """
    try:
        if tree.read(rewrite.path) != rewrite.before:
            raise _build_conflict_error(rewrite.path)
        directory, _, name = (tree.resolve(rewrite.path) or rewrite.path).rpartition("/")
        parent = tree.open_directory(directory)
        try:
            _replace_file(parent, name, rewrite.after)
        finally:
            os.close(parent)
    except UnreadableFileError as error:
        raise _build_conflict_error(rewrite.path) from error
    except OSError as error:
        raise UsageError(f"cannot write '{rewrite.path}': {error.strerror}") from error


def _build_conflict_error(path: str) -> UsageError:
    return UsageError(f"'{path}' changed during the check and was not fixed")


def _replace_file(directory_fd: int, name: str, content: bytes) -> None:
    mode = stat.S_IMODE(os.stat(name, dir_fd=directory_fd, follow_symlinks=False).st_mode)
    # The temporary file is in the same directory so that the rename is atomic.
    temp_name = f".qoslint-{os.urandom(8).hex()}"
    descriptor = os.open(temp_name, _NEW_FILE_FLAGS, mode=0o600, dir_fd=directory_fd)
    try:
        with open(descriptor, "wb") as stream:  # noqa: PTH123 - a descriptor has no Path
            stream.write(content)
            os.fchmod(descriptor, mode)
        os.replace(temp_name, name, src_dir_fd=directory_fd, dst_dir_fd=directory_fd)
    except BaseException:
        with contextlib.suppress(OSError):
            os.unlink(temp_name, dir_fd=directory_fd)
        raise
