"""Generation of YAML in which every line has an explanatory comment."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from qoslint.core.escaping import sanitize_text
from qoslint.core.schema import Json
from qoslint.source.edit.changes import UnsafeEditError
from qoslint.source.edit.splices import format_scalar

_MAX_WIDTH = 80


class AnnotatedLine(NamedTuple):
    """A line of YAML with a trailing comment."""

    text: str
    comment: str
    enabled: bool = True
    """False if the line is commented out."""

    def __str__(self) -> str:
        """Format the line, collapsing any line breaks in its comment."""
        column = len(self.text) - len(self.text.lstrip(" "))
        text = self.text if self.enabled else f"{self.text[:column]}# {self.text[column:]}"
        return f"{text} # {sanitize_text(' '.join(self.comment.split()))}"


def format_flow_value(value: Json) -> str:
    """Format a value as single-line YAML, escaping unprintable characters."""
    if isinstance(value, list | tuple):
        return f"[{', '.join(map(format_flow_value, value))}]"
    if isinstance(value, Mapping):
        entries = (
            f"{format_flow_value(key)}: {format_flow_value(entry)}" for key, entry in value.items()
        )
        return "{" + ", ".join(entries) + "}"
    try:
        return format_scalar(value)
    except UnsafeEditError:
        return json.dumps(value).replace("\x7f", "\\x7f")


def iter_block_lines(fields: Mapping[str, Json], indent: str = "") -> Iterator[str]:
    """Yield a mapping as YAML, in which each value that fits on its line is in flow style."""
    for key, value in fields.items():
        head = f"{indent}{format_flow_value(key)}:"
        line = f"{head} {format_flow_value(value)}"
        if len(line) <= _MAX_WIDTH or not value or not isinstance(value, Mapping | list):
            yield line
        elif isinstance(value, Mapping):
            yield from (head, *iter_block_lines(value, f"{indent}  "))
        else:
            yield head
            for item in value:
                if item and isinstance(item, Mapping):
                    first, *rest = iter_block_lines(item, f"{indent}    ")
                    yield from (f"{indent}  - {first.lstrip()}", *rest)
                else:
                    yield f"{indent}  - {format_flow_value(item)}"


def is_yaml_safe(*texts: str) -> bool:
    """Return whether all texts can be written as YAML scalars without escapes."""
    try:
        for text in texts:
            format_scalar(text)
    except UnsafeEditError:
        return False
    return True
