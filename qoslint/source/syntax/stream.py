"""Splitting of YAML streams into documents, and kind detection without parsing."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import NamedTuple

CRD_KIND = "CustomResourceDefinition"

# YAML 1.1 has more line breaks than "\n". They are rare and slow to search for.
_RARE_BREAKS = ("\r", "\x85", "\u2028", "\u2029")
_BREAK = "[\n\r\x85\u2028\u2029]"
_FIRST_MARKER = re.compile(f"(---|\\.\\.\\.)(?=[ \t]|{_BREAK}|\\Z)")
_MARKER = re.compile("\n(---|\\.\\.\\.)(?=[ \t\n]|\\Z)")
# Compiled on first use, because it is rarely needed.
_ANY_MARKER = f"{_BREAK}(---|\\.\\.\\.)(?=[ \t]|{_BREAK}|\\Z)"
_LINE_END = re.compile(f"\r\n|{_BREAK}|\\Z")
_COMMENT = re.compile(r"\s*+(#[^\n\r]*+)?")
_COMMENT_OR_DIRECTIVE = re.compile(r"\s*+([#%][^\n\r]*+)?")
_EMPTY_END = re.compile(r"(?:\.\.\.\s*+)?\Z")
_KIND = re.compile(r"\nkind[ \t]*:(?:[ \t]+([^\n]*))?(?=\n|\Z)")
_KIND_NAME = re.compile(r"([\"']?)([A-Za-z0-9]+)\1[ \t]*\r?(?:[ \t]#.*)?")
# Such a line may be part of a flow collection, quoted scalar or complex key, in which case the
# scanned kind is unreliable.
_NOT_PLAIN_BLOCK = re.compile(r"\n(?:---[ \t]+[^#\s]|[\"'?!&*{\[<|>}\]])")
_UNUSUAL_LINE_START = re.compile("\r(?!\n)|[\x85\u2028\u2029\ufeff]")


class DocumentChunk(NamedTuple):
    """The text of one document, including its markers, its 1-based line and its offset."""

    text: str
    line: int
    start: int


def split_documents(text: str) -> Iterator[DocumentChunk]:
    """Yield the documents of a stream, skipping those with only blanks and comments."""
    start, line = int(text.startswith("\ufeff")), 1
    for boundary in (*_find_boundaries(text, start), len(text)):
        chunk = text[start:boundary]
        if not _is_empty(chunk):
            yield DocumentChunk(chunk, line, start)
        line += _count_line_ends(chunk)
        start = boundary


def scan_kind(text: str) -> str | None:
    """Return the top-level `kind` of a block-style document, or None if it is unclear."""
    matches = _KIND.findall(f"\n{text}")
    name = _KIND_NAME.fullmatch(matches[0]) if len(matches) == 1 else None
    return name[2] if name is not None else None


def is_plain_crd(text: str, kind: str | None) -> bool:
    """Return whether a document with this scanned kind is certainly a CRD, without parsing it."""
    if kind != CRD_KIND or "\nitems" in f"\n{text}":
        return False
    return not may_hide_keys(text)


def may_hide_keys(text: str) -> bool:
    """Return whether a top-level key may be anything but plain text at the start of a line."""
    start = _skip_matches(_COMMENT_OR_DIRECTIVE, text, 0, len(text))
    if text.startswith("---", start):
        start = skip_blanks_and_comments(text, start + 3)
    is_indented = start > 0 and text[start - 1] != "\n"
    is_ordinary = text.isascii() and "\r" not in text
    return bool(
        is_indented
        or _NOT_PLAIN_BLOCK.search(f"\n{text}")
        or (not is_ordinary and _UNUSUAL_LINE_START.search(text))
    )


def _find_boundaries(text: str, start: int) -> Iterator[int]:
    """Yield the offsets after `start` at which documents begin."""
    for marker in _find_markers(text, start):
        index = marker.start(1)
        if marker[1] == "...":
            line_end = _LINE_END.search(text, index)
            assert line_end is not None
            start = line_end.end()
        elif text.startswith("---", start, index) or not _is_preamble(text, start, index):
            start = index
        else:
            continue
        yield start


def _find_markers(text: str, start: int) -> Iterator[re.Match[str]]:
    first = _FIRST_MARKER.match(text, start)
    if first is not None:
        yield first
    has_rare_breaks = any(character in text for character in _RARE_BREAKS)
    yield from re.finditer(_ANY_MARKER, text) if has_rare_breaks else _MARKER.finditer(text)


def _is_preamble(text: str, start: int, end: int) -> bool:
    """Return whether a range has only comments and directives, for the next document."""
    return _skip_matches(_COMMENT_OR_DIRECTIVE, text, start, end) == end


def _is_empty(chunk: str) -> bool:
    end = skip_blanks_and_comments(chunk, 0)
    if chunk.startswith("---", end) and not chunk[end + 3 : end + 4].strip():
        end = skip_blanks_and_comments(chunk, end + 3)
    return _EMPTY_END.match(chunk, end) is not None


def skip_blanks_and_comments(text: str, start: int) -> int:
    """Return the first offset from `start` that is not whitespace or in a comment."""
    return _skip_matches(_COMMENT, text, start, len(text))


def _skip_matches(pattern: re.Pattern[str], text: str, start: int, end: int) -> int:
    while (match := pattern.match(text, start, end)) and match[1] is not None:
        start = match.end()
    return match.end() if match else start


def _count_line_ends(text: str) -> int:
    """Count LF, CRLF and lone CR, as editors do."""
    ends = text.count("\n")
    if "\r" in text:
        ends += text.count("\r") - text.count("\r\n")
    return ends
