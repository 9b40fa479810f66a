"""Hide the comments in an excerpt or a diff, since people keep old passwords there.

    memory: 200m  # was hunter2              memory: 200m
    note: "a # b"                            note: "a # b"
    {{/* hunter2 */}} memory: 200m           {{/*********/}} memory: 200m

The line may not parse, so its comments are found without a parser.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from qoslint.source.masking.values import ACTION, Range, mask_values, subtract_ranges

_TOKEN = re.compile(
    r"""\{\{-?\s*+/\*(?P<template>.*?)(?:\*/|$)
      | \{\{[^{}]*+\}\}                               # An action can have a `#` in a string.
      | (?:^|[:\[{,]|-(?=\s))\s*+                     # A quote starts a string only here.
        (?:"(?>(?:[^"\\]|\\.)*)"|'(?>(?:[^']|'')*)')(?![^\s:,\]}\#])
      | (?<![^\s"'\]}])(?P<yaml>\#)
    """,
    re.VERBOSE,
)
_TEMPLATE_COMMENT_END = "*/"


def hide_comments(line: str, kept: int | None, *, keeps_actions: bool) -> str:
    """Cut off the comment of a line, and overwrite those of a template. No position moves.

    A comment stays if it has the offset `kept`. With `keeps_actions`, the actions in a YAML comment
    stay too, because Helm runs them.
    """
    hidden = []
    for token in _TOKEN.finditer(line):
        if token["template"] and not (kept is not None and token.start() <= kept < token.end()):
            hidden.append(token.span("template"))
        elif token["yaml"]:
            start = token.start()
            if kept is not None and kept >= start:
                break
            if not (keeps_actions and ACTION.search(line, start)):
                return mask_values(line[:start], hidden).rstrip()
            actions = [action.span() for action in ACTION.finditer(line, start)]
            hidden += subtract_ranges(token.end(), len(line), actions)
            break
    return mask_values(line, hidden)


def find_comments(lines: Sequence[str], public: str, *, is_template: bool) -> Iterator[list[Range]]:
    """Yield the text of the comments on each line of a file, except for the comment `public`."""
    # The comment of a template can have several lines, provided that a later line ends it.
    ends = (number for number, line in enumerate(lines) if _TEMPLATE_COMMENT_END in line)
    last_end = max(ends, default=0) if is_template else 0
    is_open = False
    for number, line in enumerate(lines):
        offset = 0
        if is_open:
            offset = len(line.partition(_TEMPLATE_COMMENT_END)[0])
            is_open = offset == len(line)
        hidden = [(0, offset)]
        for token in _TOKEN.finditer(line, offset):
            if token["template"] is not None:
                hidden.append(token.span("template"))
                is_open = token.end("template") == len(line) and number < last_end
            elif token["yaml"]:
                if line[token.start() :] != public:
                    hidden.append((len(line) - len(line[token.end() :].lstrip()), len(line)))
                break
        yield hidden
