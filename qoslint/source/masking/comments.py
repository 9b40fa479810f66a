"""Remove the comments from a line that an excerpt shows, since people keep old passwords there.

    memory: 200m  # was hunter2              memory: 200m
    note: "a # b"                            note: "a # b"
    {{/* hunter2 */}} memory: 200m           {{/*********/}} memory: 200m

The line may not parse, so its comments are found without a parser.
"""

from __future__ import annotations

import re

from qoslint.source.masking.values import ACTION, mask_values, subtract_ranges

_TOKEN = re.compile(
    r"""\{\{-?\s*+/\*(?P<template>.*?)(?:\*/|$)
      | \{\{[^{}]*+\}\}                               # An action can have a `#` in a string.
      | (?:^|[:\[{,]|-(?=\s))\s*+                     # A quote starts a string only here.
        (?:"(?>(?:[^"\\]|\\.)*)"|'(?>(?:[^']|'')*)')(?![^\s:,\]}\#])
      | (?<![^\s"'\]}])(?P<yaml>\#)
    """,
    re.VERBOSE,
)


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
