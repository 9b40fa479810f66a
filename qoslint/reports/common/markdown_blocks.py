"""Markdown rendering of the lines and tables that commands print."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator

from rich.text import Text

from qoslint.core.escaping import (
    MAX_MARKDOWN_LENGTH,
    escape_markdown,
    sanitize_text,
    take_fitting_lines,
)
from qoslint.reports.common.console import Cell, Column, Table

_MARKER = re.compile(r" +([->] )")
_TRUNCATED = "\nOutput truncated. Use `--format json` for the full result."


def render_markdown(blocks: Iterable[Cell | Table]) -> str:
    """Render escaped Markdown that fits a pull request comment.

    A `strong` line becomes a heading, and an indented `- ` or `> ` a list item or quotation.
    """
    lines: list[str] = []
    for block in blocks:
        if block != "":
            lines.extend(_convert(block))
            lines.append("")
    shown = list(take_fitting_lines(MAX_MARKDOWN_LENGTH - len(_TRUNCATED) - 1, lines))
    return "\n".join(shown if len(shown) == len(lines) else [*shown, _TRUNCATED, ""])


def escape_cell(cell: Cell) -> str:
    """Escape untrusted text for a paragraph or table cell."""
    return escape_markdown(sanitize_text(str(cell).strip()))


def format_list_item(lines: Iterable[str]) -> str:
    """Escape untrusted lines, and join them as one item of a list."""
    return f"- {'<br>'.join(map(escape_cell, lines))}"


def _format_row(cells: Iterable[Cell]) -> str:
    return f"| {' | '.join(map(escape_cell, cells))} |"


def _convert(block: Cell | Table) -> Iterator[str]:
    if isinstance(block, Table):
        columns = [Column(item) if isinstance(item, str) else item for item in block.columns]
        rule = ["---:" if column.justify == "right" else "---" for column in columns]
        yield _format_row(column.header for column in columns)
        yield _format_row(rule)
        for index, row in enumerate(block.rows):
            if index in block.headings:
                # Markdown has no spanning cells, and the first column is usually narrow.
                yield f"| | **{escape_cell(block.headings[index])}** |"
            yield _format_row(row)
    elif isinstance(block, Text) and block.style == "strong":
        yield f"### {escape_cell(block)}"
    elif marker := _MARKER.match(str(block)):
        yield marker[1] + escape_cell(block[marker.end() :])
    else:
        yield escape_cell(block)
