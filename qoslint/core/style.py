"""Colors and line width of human-readable output."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass

_QUOTED = r"(?<![^\s(])`(?:[^`]{1,70}|(?!\w+: )[^`]+)`"
"""Matches text to copy. A setting that fits on no line may be broken, and is still valid YAML."""
_WORD = re.compile(rf"(?:{_QUOTED}|\S)+")
_CLAUSE_BOUNDARY = re.compile(r"(?<=[.;] )(?!\()|(?<=, )(?=or |then )")
MAX_PIPED_LENGTH = 160
"""The length above which a line of prose is broken, even if the width is unknown."""
_MIN_WIDTH = 12


@dataclass(frozen=True, slots=True)
class Style:
    """The colors, width in columns and level of detail of human-readable output."""

    has_color: bool = False
    width: int = 100
    verbosity: int = 0
    """-1 for --quiet, 1 for --verbose."""
    is_terminal: bool = False
    """Whether a terminal or COLUMNS states `width`. Prose and tables are then made to fit."""


PLAIN_STYLE = Style()


def find_line_starts(
    text: str, indent: int, style: Style, measure: Callable[[str], int] = len
) -> Iterator[int]:
    """Yield the offsets at which to break prose whose further lines are indented by `indent`.

    Words and quoted commands stay whole, so that they can be copied. If the width is unknown,
    clauses stay whole too, so that `grep` finds a phrase.
    """
    if measure(text) <= (style.width if style.is_terminal else MAX_PIPED_LENGTH):
        return
    start = candidate = open_parentheses = 0
    room = style.width
    for word in _WORD.finditer(text):
        is_clause = open_parentheses <= 0 and _CLAUSE_BOUNDARY.match(text, word.start())
        # The first word stays with its marker, such as `help:`.
        if word.start() > indent and (style.is_terminal or is_clause):
            candidate = word.start()
        open_parentheses += word[0].count("(") - word[0].count(")")
        if candidate > start and measure(text[start : word.end()]) > room:
            start, room = candidate, max(style.width - indent, _MIN_WIDTH)
            yield start
