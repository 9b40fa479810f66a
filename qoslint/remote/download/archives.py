"""Verification and extraction of untrusted archives."""

from __future__ import annotations

import gzip
import hashlib
import io
import posixpath
import tarfile
import zlib
from pathlib import Path

from qoslint.core.system.process import MIB
from qoslint.remote.causes import FetchCause
from qoslint.remote.download.errors import FetchError
from qoslint.source.files.paths import iter_parents
from qoslint.source.files.worktree import MAX_DIRECTORY_DEPTH, WorkTree

MAX_UNPACKED_BYTES = 256 * MIB
MAX_MEMBERS = 100_000


def verify_digest(content: bytes, expected: str = "") -> str:
    """Return the digest as `sha256:HEX`. Raise FetchError if it differs from `expected`."""
    actual = f"sha256:{hashlib.sha256(content).hexdigest()}"
    if expected and actual != expected:
        raise FetchError(f"digest mismatch: expected {expected[:19]}, got {actual[:19]}")
    return actual


def extract_tgz(content: bytes, directory: Path, *, is_chart: bool) -> None:
    """Unpack a .tgz, without the top directory of a chart. Raise FetchError if it is unsafe."""
    try:
        unpacked = gzip.GzipFile(fileobj=io.BytesIO(content)).read(MAX_UNPACKED_BYTES + 1)
    except (OSError, EOFError, zlib.error) as error:
        raise FetchError("the download is not a gzip archive") from error
    if len(unpacked) > MAX_UNPACKED_BYTES:
        raise FetchError(
            f"the archive unpacks to more than {MAX_UNPACKED_BYTES // MIB} MiB",
            FetchCause.TOO_LARGE,
        )
    if escaping := extract_tar(unpacked, directory, strip=int(is_chart)):
        raise FetchError(f"link {escaping[0]!r} points outside the archive")
    if is_chart and not (directory / "Chart.yaml").is_file():
        raise FetchError("the archive has no Chart.yaml")


def extract_tar(content: bytes, directory: Path, strip: int = 0) -> list[str]:
    """Unpack files and symlinks, and return the links that were skipped because they escape.

    Raises:
        FetchError: The archive is invalid, or has an unsafe path or a special file.
    """
    links = {}
    directories: set[str] = set()
    try:
        with tarfile.open(fileobj=io.BytesIO(content), mode="r:") as archive:
            for count, member in enumerate(archive):
                names = member.name.split("/")
                if count + len(directories) >= MAX_MEMBERS or len(names) > MAX_DIRECTORY_DEPTH:
                    raise FetchError(
                        "the archive has too many files or directories", FetchCause.TOO_LARGE
                    )
                if member.name.startswith("/") or ".." in names:
                    raise FetchError(f"path {member.name!r} points outside the archive")
                name = posixpath.normpath("/".join(filter(None, names[strip:])))
                if member.isdir() or name == ".":
                    continue
                directories.update(iter_parents(name))
                (directory / name).parent.mkdir(parents=True, exist_ok=True)
                if member.issym():
                    links[name] = member.linkname
                elif (
                    member.isreg()
                    and not member.issparse()
                    and (file := archive.extractfile(member))
                ):
                    (directory / name).write_bytes(file.read())
                else:
                    raise FetchError(f"{member.name!r} in the archive is not a regular file")
    except (tarfile.TarError, EOFError, OverflowError) as error:
        raise FetchError("the archive is corrupt") from error
    # Links come last, so that nothing is written through one.
    for name, target in links.items():
        try:
            (directory / name).symlink_to(target)
        except FileExistsError as error:
            raise FetchError(f"{name!r} is in the archive more than once") from error
    tree = WorkTree(directory)
    escaping = [name for name in links if tree.resolve(name) is None]
    for name in escaping:
        (directory / name).unlink()
    return escaping
