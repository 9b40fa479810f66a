"""Escaping and truncation of untrusted text for terminals, CI logs, Markdown and XML.

A name or source line from a pull request may contain terminal escape sequences, or bidirectional
overrides that disguise its content (CVE-2021-42574).
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from qoslint.core.text import truncate

if TYPE_CHECKING:
    from xml.etree import ElementTree as ET

MAX_MARKDOWN_ROWS = 100

MAX_MARKDOWN_LENGTH = 60_000
"""GitHub allows 65,536 characters in a comment and 1 MiB in a job summary."""

_MARKDOWN_SYNTAX = re.compile(r"([\\`*_{}\[\]<>|#~$&!])")
# Forges find mentions, references, addresses and emoji after rendering, so backslashes do not help.
_AUTOLINKS = re.compile(
    r"(?i)(?:@|\\#)(?=\w)|\\!(?=\d)|(?<=\bgh)-(?=\d)|(?<=www)\.|:(?=//|[\w+\\-]{1,40}:)"
)
# Only spans whose extent is unambiguous, and that cannot end a table cell or contain HTML.
# A `#` before a space starts a YAML comment, and cannot refer to an issue.
_CODE_SPAN = re.compile(r"(?<!\S)(`(?:[^`|\\<(@#]|#(?= ))+`)(?!`)")


def escape_markdown(text: str) -> str:
    """Escape markup, autolinks and mentions in a line of sanitized text, keeping code spans."""
    parts = _CODE_SPAN.split(text)
    prose = parts[::2]
    if any("`" in part for part in prose):
        return _escape_markup(text)
    parts[::2] = map(_escape_markup, prose)
    return "".join(parts)


def _escape_markup(text: str) -> str:
    escaped = _MARKDOWN_SYNTAX.sub(r"\\\1", text)
    return _AUTOLINKS.sub(r"<span>\g<0></span>", escaped)


def take_fitting_lines(budget: int, lines: Iterable[str]) -> Iterator[str]:
    """Yield the leading lines that fit in `budget` characters, counting newlines."""
    for line in lines:
        budget -= len(line) + 1
        if budget < 0:
            return
        yield line


# Control, zero-width and bidirectional characters, soft hyphen, line separators, byte order mark,
# lone surrogates and tags. Listed explicitly because `unicodedata` differs between Python versions.
# Rarely needed, so compiled on first use.
_HIDDEN_CHARACTERS = (
    "[\x00-\x1f\x7f-\x9f\xad\u061c\u180e\u200b-\u200f\u2028-\u202e\u2060-\u206f\ufeff"
    "\ufff9-\ufffb\ufffe\uffff\ud800-\udfff\U000e0000-\U000e007f]"
)
# A command may be preceded by any whitespace and by our own color codes.
_CI_COMMAND = r"(?m)^(?:[^\S\n]|\x1b\[[0-9;]*m)*:(?=:)|##(?=\w*\[)"
_MAX_TEXT_LENGTH = 2000


def escape_hidden(text: str) -> str:
    r"""Replace control and invisible characters with escapes: `\x1b`, `\n`, `\u202e`."""
    if text.isascii() and text.isprintable():
        return text
    return re.sub(_HIDDEN_CHARACTERS, _escape_character, text)


def escape_hidden_multiline(text: str) -> str:
    """Escape hidden characters other than newlines."""
    return "\n".join(map(escape_hidden, text.split("\n")))


def sanitize_text(text: str) -> str:
    """Escape hidden characters and truncate to 2,000 characters."""
    escaped = escape_hidden(text[: _MAX_TEXT_LENGTH + 1])
    return truncate(escaped, _MAX_TEXT_LENGTH)


def escape_ci_commands(text: str) -> str:
    """Insert a space into anything that a CI service would run as a logging command.

    GitHub acts on `::error::` at the start of a line and on `##[error]` anywhere, Azure on
    `##vso[...]`, and TeamCity on `##teamcity[...]`. A crafted file name could otherwise set job
    variables.
    """
    return re.sub(_CI_COMMAND, r"\g<0> ", text)


def _escape_character(match: re.Match[str]) -> str:
    code = ord(match[0])
    # A non-UTF-8 byte of a file name (surrogateescape).
    if 0xDC80 <= code <= 0xDCFF:
        return f"\\x{code - 0xDC00:02x}"
    return match[0].encode("unicode_escape").decode("ascii")


def serialize_xml(root: ET.Element) -> str:
    """Serialize an indented XML document. Hidden characters must already be escaped."""
    from xml.etree import ElementTree as ET

    ET.indent(root)
    text = ET.tostring(root, encoding="unicode")
    return f'<?xml version="1.0" encoding="UTF-8"?>\n{text}\n'
