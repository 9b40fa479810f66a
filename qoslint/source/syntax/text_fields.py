"""The values of a field in text that need not parse: a template, a patch or broken YAML.

    kind: Deployment               Deployment
    ref: {"kind": "Service"}       Service
    kind: {{ .Values.kind }}       unknown
    kind: Limit${SUFFIX}           unknown

The patterns list the spellings that are understood. Any other value is unknown.
"""

from __future__ import annotations

import re
from functools import cache

UNKNOWN = "*"
"""Stands for a value that is computed, or written in a way that only a parser can read."""

_COMMENT_LINE = re.compile(r"^[ \t]*+#.*", re.MULTILINE)
_ESCAPED_KEY = re.compile(r'\\[xuU]\w++"[ \t]*+:')
_VALUE = re.compile(
    r"""[ \t]*+ (?:&[\w-]++[ \t]*+)? (?:
        (?:\\?["'])? (?P<word>\w[\w.-]*+)
        (?= \\?["'] | \\n | [ \t]*+(?:[\r\n,}\]#]|\Z) | [ \t]++\w )
        (?! \s*+\{\{-[^{}]{0,999}(?:-\}\}|\}\}\S) )  # An action can join the next line to it.
    | "" | '' | ~ | \[ | \{(?![{%])
    | (?:\#.{0,999}+)? \s*+  # The value is missing, or is a block that is not a scalar.
        (?: \Z | (?<=\s)(?:---|-\s|["']?[\w./$-]++["']?:(?:\s|\Z)) )
    )""",
    re.VERBOSE,
)


def find_kinds(text: str) -> frozenset[str]:
    """Return the kinds that a text states at any level, with `UNKNOWN` if one cannot be read."""
    return find_field_values(text, "kind")


def find_field_values(text: str, key: str) -> frozenset[str]:
    """Return the words that a key has as its value, with `UNKNOWN` if one cannot be read."""
    values = {UNKNOWN} if _ESCAPED_KEY.search(text) else set()
    if key not in text:
        return frozenset(values)
    text = _COMMENT_LINE.sub("", text)
    for field in _compile_key(key).finditer(text):
        value = _VALUE.match(text, field.end()) if field["colon"] else None
        if value is None:
            values.add(UNKNOWN)
        elif value["word"]:
            values.add(value["word"])
    return frozenset(values)


@cache
def _compile_key(key: str) -> re.Pattern[str]:
    """Match a key, also inside a quoted string or after `?`. A leading literal is the fastest."""
    is_whole = rf"(?:(?<![\w$./-]{key})|(?<=\\n{key}))"
    return re.compile(rf"""{key}{is_whole}(?:(?P<colon>(?:\\?["'])?[ \t]*+:(?!=))|(?<=\? {key}))""")
