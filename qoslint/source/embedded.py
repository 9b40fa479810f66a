"""YAML inside a string, such as an inline patch or the `values: |` of an Application.

The lines of a literal block are YAML where they stand, only further indented. So they are parsed
in place, and an offset in the result is an offset in the file. Below, the path `values.limits.cpu`
leads to the third line:

    values: |
      limits:
        cpu: 1
      team: {{ .team }}

The expressions of a template are masked, so the literal values around them are found too. If a
string has several documents, a path continues with the number of the document. The text of a
folded or escaped string differs from its value, so a path ends at such a string.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from functools import cache, cached_property, lru_cache
from typing import NamedTuple

from qoslint.core.span import FieldPath, split_lines, walk_fields
from qoslint.source.document import parse_valid_documents
from qoslint.source.syntax.loader import AliasBudget, AliasLimitError, YamlError, load_document
from qoslint.source.syntax.nodes import YamlNode, parse_nodes
from qoslint.source.syntax.stream import skip_blanks_and_comments
from qoslint.source.syntax.templates import blank_statements, mask_expressions

MAX_NESTED_STRINGS = 3
"""The depth to which strings are searched for settings, such as the values in an inline patch."""

_INDENT = re.compile(r"^( *+)\S", re.MULTILINE)
_UNMAPPED_ENTRY = re.compile(r'[\w.-]++: ++(?:>|"[^"\\]*+\\)')
_VERBATIM_QUOTED = re.compile(r"""'[^'\r\n]*+'|"[^"\\\r\n]*+\"""")


class TextRange(NamedTuple):
    """A part of a text, in code point offsets. `end` is exclusive."""

    start: int
    end: int


class Fragment:
    """A parsed document, which may be indented. `statements` has the offsets of template lines."""

    def __init__(self, text: str, statements: Sequence[int] = ()) -> None:
        """Parse the text, or raise YamlError."""
        self.text, self.statements = text, statements
        self.data, _, self.aliased_nodes = load_document(text)

    @cached_property
    def root(self) -> YamlNode:
        """The syntax tree."""
        return parse_nodes(self.text, None)


@lru_cache(maxsize=256)
def parse_fragment(text: str) -> Fragment | YamlError:
    """Parse a document as YAML or, failing that, as a template. Return the error if both fail."""
    try:
        return Fragment(text)
    except YamlError as error:
        template, statements = blank_statements(text)
        try:
            return Fragment(mask_expressions(template), statements)
        except YamlError:
            return error.with_traceback(None)


def find_block(text: str, start: int, end: int) -> TextRange | None:
    """Return the lines of the scalar between two offsets, or None if it is not a literal block."""
    header_end = text.find("\n", start, end) if text.startswith("|", start) else -1
    return TextRange(header_end + 1, end) if header_end >= 0 else None


def find_string_content(text: str, node: YamlNode) -> TextRange | None:
    """Return where the value of a literal block or a quoted string is written verbatim, or None."""
    if _VERBATIM_QUOTED.fullmatch(text, node.start, node.end):
        return TextRange(node.start + 1, node.end - 1)
    return find_block(text, node.start, node.end)


def is_unmapped_entry(text: str, start: int, end: int) -> bool:
    """Return whether the text between two offsets is a key with a folded or escaped string."""
    return _UNMAPPED_ENTRY.match(text, start, end) is not None


@lru_cache(maxsize=8)  # Each field in a string asks.
def split_string(text: str, content: TextRange | None = None) -> Sequence[TextRange]:
    """Return the nonempty documents in the `content` of a string, which defaults to all text."""
    start, end = content or (0, len(text))
    string = text[start:end]
    first_line = _INDENT.search(string)
    indent = first_line[1] if first_line else ""
    separator = re.compile(rf"^{indent}(?:---|\.\.\.)(?!\S)", re.MULTILINE)
    starts, ends = [0], []
    for match in separator.finditer(string):
        ends.append(match.start())
        starts.append(match.end())
    documents = []
    for first, last in zip(starts, (*ends, len(string)), strict=True):
        if skip_blanks_and_comments(string[first:last], 0) < last - first:
            documents.append(TextRange(start + first, start + last))
    return documents


def select_document(
    text: str, content: TextRange, path: FieldPath
) -> tuple[TextRange, FieldPath] | None:
    """Return the document of a string that a path leads to, and the path within that document."""
    documents, number = split_string(text, content), 0
    if len(documents) > 1 and path and isinstance(path[0], int):
        number, path = path[0], path[1:]
    return (documents[number], path) if number < len(documents) else None


def build_string_path(string: str, number: int, path: FieldPath) -> FieldPath:
    """Return the steps from a string to a field of one of its documents; see `select_document`."""
    return (number, *path) if len(split_string(string)) > 1 else path


def find_string_line(text: str, key_line: int, string: str, number: int) -> int:
    """Return the line of a file that has line `number` of a string, which need not parse.

    `key_line` is the line of the string's key, and is the result if the line cannot be found. In a
    template, other lines may come between the two.
    """
    lines = dict(enumerate(split_lines(text), 1))
    if "|" not in lines.get(key_line, ""):
        return key_line
    wanted = "".join(split_lines(string)[number - 1 : number]).strip()
    equal = (index for index, line in lines.items() if index > key_line and line.strip() == wanted)
    return min(equal, key=lambda index: abs(index - key_line - number), default=key_line)


class StringReader:
    """A parser for the strings of one file, which share one budget for aliases.

    An alias can repeat a string that has aliases itself, so a budget for each string would allow
    millions of values in a few hundred bytes. Equal strings give the same `Fragment`, so a caller
    can remember what it found in one.
    """

    def __init__(self) -> None:
        """Start with the whole budget."""
        self._budget = AliasBudget()
        self._parse = cache(parse_fragment)
        self.has_skipped = False
        """Whether a document was left out, because its aliases exceed the budget."""

    def read(self, text: str, content: TextRange | None = None) -> Iterator[tuple[int, Fragment]]:
        """Yield each valid document of a string, with its offset. See `split_string`."""
        for start, end in split_string(text, content):
            fragment = self._parse(text[start:end])
            if isinstance(fragment, YamlError):
                self.has_skipped |= isinstance(fragment, AliasLimitError)
            elif fragment.aliased_nodes > self._budget.get_limit(fragment.text):
                self.has_skipped = True
            else:
                self._budget.spend(fragment.aliased_nodes)
                yield start, fragment

    def spend_budget(self, text: str) -> bool:
        """Account for a string that the caller parses itself. Return False if it must not."""
        return "*" not in text or len(list(self.read(text))) == len(split_string(text))


def has_excessive_strings(text: str, is_read: Callable[[str], bool]) -> bool:
    """Return whether the strings of a file that `is_read` selects exceed their budget."""
    if not ("&" in text and "*" in text and is_read(text)):
        return False
    reader, seen = StringReader(), set[str]()
    values = [document.data for document in parse_valid_documents("", text)]
    for _ in range(MAX_NESTED_STRINGS):
        strings = {item for _, item in walk_fields(values) if isinstance(item, str)} - seen
        seen |= strings
        values = []
        for string in filter(is_read, sorted(strings)):
            values += [fragment.data for _, fragment in reader.read(string)]
    return reader.has_skipped
