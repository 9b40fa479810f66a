"""The lines of a text that hold the data of a Secret.

A syntax error must not reveal them either, so they are found by their indentation, without a
parser. That also finds a Secret in a list, an inline patch or a template. A report gets the text
with those lines masked, in which no position moves:

    kind: Secret                kind: Secret
    stringData:                 ***********
      apiKey: @abc                ************
    type: Opaque                type: Opaque
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Set
from typing import TypeAlias

from qoslint.core.span import split_lines
from qoslint.source.syntax.stream import scan_kind, split_documents

_MASK = "*"
# The leading literal makes the search fast, and every plain manifest is searched.
_SECRET_KIND = re.compile(
    r"""kind(?:(?<!\wkind)|(?<=\\nkind))["'\\]*+ *+:[ "'\\]*+Secret(?:Generator)?\b"""
)
_GENERATOR_KEY = re.compile(r"""\bsecretGenerator["']? *+:""", re.IGNORECASE)
_DATA_KEY = re.compile(r"""(?:\b|\\n)(?:data|stringData|(?i:literals))["'\\]*+ *+:""")
_DATA_POINTER = re.compile(r"""\bpath["'\\]*+:[ "'\\]*+/(?:data|stringData)\b""")
_VALUE_KEY = re.compile(r"""\bvalue["'\\]*+ *+:""")
_PUBLIC_FIELD = re.compile(r"(?:apiVersion|kind|metadata|type|immutable):|---")
_ENTRY = re.compile(r""" *+(?P<dashes>(?:- ++)*)(?P<key>["']?[\w.-]++["']?:)?""")
_LINE = re.compile(r"([^\r\n]*+)(\r\n|\r|\n|\Z)")

_NumberedLines: TypeAlias = list[tuple[int, str]]


def find_secret_lines(text: str) -> set[int]:
    """Return the 1-based lines with the data of a Secret, of its generator or of its patch."""
    found: set[int] = set()
    if "secret" not in text.lower():
        return found
    for document in split_documents(text):
        has_secret = _SECRET_KIND.search(document.text)
        if not (has_secret or _GENERATOR_KEY.search(document.text)):
            continue
        lines = list(enumerate(split_lines(document.text), document.line))
        data = select_blocks(_select_mappings(lines, _SECRET_KIND), _DATA_KEY)
        data += select_blocks(select_blocks(lines, _GENERATOR_KEY), _DATA_KEY)
        if has_secret:
            data += select_blocks(_select_mappings(lines, _DATA_POINTER), _VALUE_KEY)
        found.update(number for number, _ in data)
        if scan_kind(document.text) == "Secret":
            found.update(_iter_other_fields(lines))
    return found


def is_last_line_in_generator(lines: Iterable[str]) -> bool:
    """Return whether the first lines of a kustomization end inside its `secretGenerator`."""
    numbered = list(enumerate(lines))
    return select_blocks(numbered, _GENERATOR_KEY)[-1:] == numbered[-1:]


def _match_entry(line: str) -> re.Match[str]:
    entry = _ENTRY.match(line)
    assert entry is not None
    return entry


def select_blocks(lines: _NumberedLines, key: re.Pattern[str]) -> _NumberedLines:
    """Return each line with a key, and those up to the next key that is not indented further."""
    selected, key_column = [], None
    for number, line in lines:
        entry = _match_entry(line)
        column = entry.end("dashes")
        if key_column is not None and entry["key"] and column <= key_column:
            key_column = None
        if key_column is None and key.search(line):
            key_column = column
        if key_column is not None:
            selected.append((number, line))
    return selected


def _select_mappings(lines: _NumberedLines, field: re.Pattern[str]) -> _NumberedLines:
    """Return the lines of the mappings that have a field. A list item starts a new mapping."""
    selected: _NumberedLines = []
    end = 0
    for index, (_, line) in enumerate(lines):
        if index < end or not field.search(line) or line.lstrip().startswith("#"):
            continue
        entry = _match_entry(line)
        column = entry.end("dashes")
        start, previous_end, end = index, end, index + 1
        is_own_field = field.match(line[column:].lstrip("\"'"))
        if is_own_field or not entry["key"]:  # Otherwise, the mapping is the value of that key.
            while start > previous_end and _is_inside(lines[start][1], column):
                start -= 1
        else:
            column += 1
        while end < len(lines) and _is_inside(lines[end][1], column):
            end += 1
        selected += lines[start:end]
    return selected


def _is_inside(line: str, column: int) -> bool:
    entry = _match_entry(line)
    return not (entry["key"] or entry["dashes"]) or entry.start("dashes") >= column


def _iter_other_fields(lines: _NumberedLines) -> Iterator[int]:
    """Yield all but the public fields of a Secret, since data can slip out from under its key."""
    is_public = True
    for number, line in lines:
        if line and not line.startswith((" ", "\t", "#", "{{")):
            is_public = _PUBLIC_FIELD.match(line) is not None
        if not is_public:
            yield number


def mask_lines(text: str, numbers: Set[int]) -> str:
    """Overwrite 1-based lines, except for their indentation."""
    if not numbers:
        return text
    parts = []
    for number, (line, ending) in enumerate(_LINE.findall(text), 1):
        masked = (_MASK * len(line.lstrip())).rjust(len(line))
        parts += [masked if number in numbers else line, ending]
    return "".join(parts)


def is_masked(line: str) -> bool:
    """Return whether `mask_lines` has overwritten a line."""
    return line.endswith(_MASK) and not line.rstrip(_MASK).strip()
