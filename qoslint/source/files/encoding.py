"""Text encodings, and detection of binary and encrypted files."""

from __future__ import annotations

import codecs
import re

from qoslint.source.files.worktree import SkipReason, UnreadableFileError, WorkTree

_UTF16_BOMS = {codecs.BOM_UTF16_LE: "utf-16-le", codecs.BOM_UTF16_BE: "utf-16-be"}
_UTF32_BOMS = (codecs.BOM_UTF32_LE, codecs.BOM_UTF32_BE)
_GIT_CRYPT_HEADER = b"\0GITCRYPT\0"
_LFS_HEADER = b"version https://git-lfs.github.com/spec/"
_SOPS_SECTION = re.compile(r'^(?:sops|[ \t]*"sops")[ \t]*:', re.MULTILINE)
_WRONG_ENCODINGS = (SkipReason.NOT_UTF8, SkipReason.UTF32, SkipReason.BINARY)


class NotTextError(Exception):
    """File content that cannot be decoded as text."""

    def __init__(self, reason: SkipReason) -> None:
        """Store the reason for the summary of skipped files."""
        super().__init__(reason)
        self.reason = reason


def identify_stand_in(content: bytes) -> SkipReason | None:
    """Return the reason to skip git-crypt ciphertext or an LFS pointer, or else None."""
    if content.startswith(_GIT_CRYPT_HEADER):
        return SkipReason.GIT_CRYPT
    return SkipReason.LFS if content.startswith(_LFS_HEADER) else None


def decode_text(content: bytes) -> str:
    """Decode a file and remove its byte order mark (BOM), or raise NotTextError.

    Like Kubernetes, accept UTF-8, and UTF-16 with a BOM (yaml_parser_determine_encoding).
    """
    if reason := identify_stand_in(content):
        raise NotTextError(reason)
    if content.startswith(_UTF32_BOMS):
        # Checked first because the UTF-32 LE BOM starts with the UTF-16 LE BOM.
        raise NotTextError(SkipReason.UTF32)
    encoding = _UTF16_BOMS.get(content[:2])
    if encoding is None and b"\0" in content:
        raise NotTextError(SkipReason.BINARY)
    try:
        return content.decode(encoding or "utf-8").removeprefix("\ufeff")
    except UnicodeDecodeError as error:
        raise NotTextError(SkipReason.NOT_UTF8) from error


def find_misencoded_line(tree: WorkTree, path: str) -> int | None:
    """Return the first line of a file that is not UTF-8, or None if the encoding is no problem."""
    try:
        decode_text(content := tree.read(path))
    except UnreadableFileError:
        return None
    except NotTextError as error:
        offset = error.__cause__.start if isinstance(error.__cause__, UnicodeDecodeError) else 0
        return content.count(b"\n", 0, offset) + 1 if error.reason in _WRONG_ENCODINGS else None
    return None


def encode_text(text: str, like: bytes) -> bytes:
    """Encode `text` with the encoding and byte order mark of `like`."""
    encoding = _UTF16_BOMS.get(like[:2])
    if encoding is not None:
        return like[:2] + text.encode(encoding)
    bom = codecs.BOM_UTF8 if like.startswith(codecs.BOM_UTF8) else b""
    return bom + text.encode("utf-8")


def is_sops_encrypted(text: str) -> bool:
    """Return whether the values in `text` are encrypted with SOPS."""
    return "ENC[AES256_GCM," in text and _SOPS_SECTION.search(text) is not None


def read_text(tree: WorkTree, path: str) -> str | None:
    """Return the text of a file, or None if it is unreadable or binary."""
    try:
        return decode_text(tree.read(path))
    except (UnreadableFileError, NotTextError):
        return None
