"""Directive comments in YAML and Helm templates, and the lines they apply to.

A trailing comment applies to its own line, and a standalone comment to the next content line. The
scope includes whatever starts on that line: a list item, a key's value or a whole object. Text
inside quoted and block scalars is never a comment.
"""

from __future__ import annotations

import bisect
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import NamedTuple

from ruamel.yaml.events import (
    CollectionEndEvent,
    CollectionStartEvent,
    MappingStartEvent,
    NodeEvent,
    ScalarEvent,
    StreamEndEvent,
)

from qoslint.core.span import LineIndex, Position, Span
from qoslint.source.syntax.loader import MAX_DEPTH, NextEvent, YamlError, read_events
from qoslint.source.syntax.stream import skip_blanks_and_comments, split_documents

_OBJECT_KEYS = {"apiVersion", "kind"}


class _CommentScope(NamedTuple):
    """The offsets of the first and last character of a collection or a block scalar.

    A comment on the line of `head` covers the collection. That is its key or, for a list item, its
    first key or its `name`.
    """

    head: int
    start: int
    last: int


class _DocumentOutline(NamedTuple):
    """The (start, end) offsets of quoted and block scalars, and the comment scopes."""

    strings: list[tuple[int, int]]
    scopes: list[_CommentScope]


@dataclass(slots=True)
class _OpenCollection:
    start: int
    is_mapping: bool
    key_offset: int | None
    """None unless the collection is a mapping value."""
    is_item: bool
    heads: list[int]
    object_keys: set[str]
    nodes: int = 0
    last_key: int = 0


def _build_document_outline(text: str) -> _DocumentOutline:
    return read_events(text, lambda next_event: _read_outline(text, next_event))


def _read_outline(text: str, next_event: NextEvent) -> _DocumentOutline:
    strings: list[tuple[int, int]] = []
    scopes: list[_CommentScope] = []
    stack: list[_OpenCollection] = []
    last = 0
    while not isinstance(event := next_event(), StreamEndEvent):
        if isinstance(event, CollectionEndEvent):
            closed = stack.pop()
            if event.end_mark.index > event.start_mark.index:  # closing bracket
                last = event.end_mark.index - 1
            scopes += (
                _CommentScope(head, closed.start, last)
                for head in _get_scope_heads(closed, not stack)
            )
            continue
        if not isinstance(event, NodeEvent):
            continue
        start, end = event.start_mark.index, event.end_mark.index
        parent = stack[-1] if stack else None
        is_key = parent is not None and parent.is_mapping and parent.nodes % 2 == 0
        if parent is not None:
            parent.nodes += 1
            if is_key:
                _add_key(parent, start, event)
        if isinstance(event, CollectionStartEvent):
            is_value = parent is not None and parent.is_mapping and not is_key
            key = parent.last_key if parent is not None and is_value else None
            is_item = parent is not None and not parent.is_mapping
            is_mapping = isinstance(event, MappingStartEvent)
            scope_start = start if key is None else key
            stack.append(_OpenCollection(scope_start, is_mapping, key, is_item, [], set()))
            if len(stack) > MAX_DEPTH:
                raise YamlError("nested too deeply", Position(1, 1))
            last = max(last, start)
            continue
        if isinstance(event, ScalarEvent) and event.style:
            if event.style in ("|", ">"):
                # Exclude trailing line breaks, and the header line, which may have a comment.
                end = start + len(text[start:end].rstrip())
                scopes.append(_CommentScope(start, start, end - 1))
                start = min(text.find("\n", start) % (len(text) + 1), end)
            strings.append((start, end))
        last = max(last, end - 1)
    return _DocumentOutline(strings, scopes)


def _add_key(parent: _OpenCollection, start: int, event: NodeEvent) -> None:
    name = event.value if isinstance(event, ScalarEvent) else ""
    parent.last_key = start
    if not parent.heads or name == "name":
        parent.heads.append(start)
    if name in _OBJECT_KEYS:
        parent.object_keys.add(name)


def _get_scope_heads(closed: _OpenCollection, is_root: bool) -> list[int]:
    """Return the offsets at which a comment applies to the whole collection."""
    if closed.key_offset is not None:
        return [closed.key_offset]
    if closed.is_item:
        return closed.heads
    return closed.heads[:1] if is_root and closed.object_keys == _OBJECT_KEYS else []


_MAX_COMMENT_LENGTH = 500
_MAX_COMMENTS_PER_LINE = 20
"""Avoids quadratic time on a very long line with many comments."""
_DOCUMENT_MARKER = re.compile(r"(?:---|\.\.\.)(?=[ \t\r\n]|\Z)")
_REST_OF_LINE = re.compile(r"[^\r\n]*+")
_CONTROL_LINE = re.compile(r"\s*(?:\{\{-?\s*(?:if|else|end|with|range|define|block|/\*|\$)|#|\Z)")
# The lookbehind avoids quadratic time on a run of whitespace.
_TEMPLATE_COMMENT_END = re.compile(r"(?<!\s)\s*+\*/\s*+-?\}\}.*\Z")


class _CommentMatch(NamedTuple):
    """Offsets of a comment, of its text after the prefix, and of the end of its line."""

    start: int
    text_start: int
    end: int


class DirectiveComment(NamedTuple):
    """A comment's text after the prefix, its span, and the inclusive range it applies to."""

    text: str
    span: Span
    first_line: int
    last_line: int


def find_yaml_comments(text: str, prefix: str) -> Iterator[DirectiveComment]:
    """Yield the comments that start with `prefix`. Raise YamlError for invalid YAML."""
    matches = [*_scan_comments(text, rf"(?<!\S)#[ \t]*+{re.escape(prefix)}")]
    if not matches:
        return
    lines = LineIndex(text)
    outline = _build_file_outline(text, lines, prefix)
    content_offsets = _find_content_offsets(text, (match.start for match in matches))
    for match, content_offset in zip(matches, content_offsets, strict=True):
        if not outline.is_in_string(match.start):
            yield _build_comment(text, match, content_offset, lines, outline)


def _scan_comments(text: str, pattern: str) -> Iterator[_CommentMatch]:
    end = remaining = 0
    for match in re.finditer(pattern, text):
        if match.start() >= end:
            line = _REST_OF_LINE.match(text, match.end())
            assert line is not None
            end, remaining = line.end(), _MAX_COMMENTS_PER_LINE
        if remaining:
            remaining -= 1
            yield _CommentMatch(match.start(), match.end(), end)


def _get_comment_text(text: str, match: _CommentMatch) -> str:
    return text[match.text_start : min(match.text_start + _MAX_COMMENT_LENGTH, match.end)]


def find_template_comments(text: str, prefix: str) -> Iterator[DirectiveComment]:
    """Yield the `#` and `{{/* */}}` comments of a template that start with `prefix`.

    A standalone comment applies to all lines up to and including the next content line.
    """
    lines = LineIndex(text)
    pattern = rf"(?:(?<!\S)#|\{{\{{-?\s?/\*)[ \t]*+{re.escape(prefix)}"
    for match in _scan_comments(text, pattern):
        start = lines.position(match.start)
        body = _TEMPLATE_COMMENT_END.sub("", _get_comment_text(text, match))
        span = Span(start, lines.position(match.text_start + len(body)))
        if lines.line(start.line)[: start.column - 1].strip():
            yield DirectiveComment(body.strip(), span, start.line, start.line)
        else:
            last = _find_next_content_line(lines, start.line)
            yield DirectiveComment(body.strip(), span, start.line, last)


def _find_next_content_line(lines: LineIndex, line: int) -> int:
    """Skip a limited number of comments and control actions."""
    for number in range(line + 1, line + 20):
        if not _CONTROL_LINE.match(lines.line(number)):
            return number
    return line


def _build_comment(
    text: str, match: _CommentMatch, content_offset: int, lines: LineIndex, outline: _FileOutline
) -> DirectiveComment:
    start = lines.position(match.start)
    line = start.line
    if not lines.line(line)[: start.column - 1].strip():
        line = lines.position(content_offset).line
    first, last = outline.scopes.get(line, (line, line))
    return DirectiveComment(
        _get_comment_text(text, match).strip(), Span(start, lines.position(match.end)), first, last
    )


def _find_content_offsets(text: str, starts: Iterable[int]) -> Iterator[int]:
    """Yield the offset of the content after each comment, or its own offset if none.

    A comment in column 1 may precede its document's `---`. `starts` must be sorted, so that the
    text is scanned only once.
    """
    content_offset = after_marker = -1
    for start in starts:
        if start >= content_offset:
            content_offset = after_marker = skip_blanks_and_comments(text, start)
            if (marker := _DOCUMENT_MARKER.match(text, content_offset)) and marker[0] == "---":
                after_marker = skip_blanks_and_comments(text, marker.end())
        in_first_column = text[max(start - 1, 0) : start] in ("", "\n", "\r", "\ufeff")
        offset = after_marker if in_first_column else content_offset
        yield start if offset >= len(text) or _DOCUMENT_MARKER.match(text, offset) else offset


class _FileOutline(NamedTuple):
    """The string ranges and comment scopes of a file."""

    string_starts: list[int]
    string_ends: list[int]
    scopes: Mapping[int, tuple[int, int]]
    """The first and last line of the scope that each line introduces."""

    def is_in_string(self, index: int) -> bool:
        """Return whether an offset is inside a quoted or block scalar."""
        candidate = bisect.bisect_right(self.string_starts, index) - 1
        return candidate >= 0 and index < self.string_ends[candidate]


def _build_file_outline(text: str, lines: LineIndex, prefix: str) -> _FileOutline:
    starts: list[int] = []
    ends: list[int] = []
    scopes: dict[int, tuple[int, int]] = {}
    has_prefix = False
    for chunk in split_documents(text):
        # A comment may apply to the next document.
        previous_has_prefix, has_prefix = has_prefix, prefix in chunk.text
        if not (previous_has_prefix or has_prefix):
            continue
        offset = chunk.start
        outline = _build_document_outline(chunk.text)
        starts += (start + offset for start, _ in outline.strings)
        ends += (end + offset for _, end in outline.strings)
        for head, start, end in outline.scopes:
            line = lines.position(head + offset).line
            first, last = lines.position(start + offset).line, lines.position(end + offset).line
            previous = scopes.get(line, (first, last))
            scopes[line] = min(first, previous[0]), max(last, previous[1])
    return _FileOutline(starts, ends, scopes)
