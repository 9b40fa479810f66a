"""Terminal layout on rich: wrapped prose and borderless tables.

Strings are always literal text, never rich markup, and their control characters are escaped.
Output is wrapped and truncated if its width is known. Otherwise only very long prose is broken.

    render([join(styled("shop/web", "strong"), ": Burstable"), "", Table(columns, rows)], style)
"""

from __future__ import annotations

import io
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache
from itertools import accumulate
from typing import TYPE_CHECKING, Literal, TypeAlias

from rich.cells import cell_len
from rich.text import Text

from qoslint.core.escaping import escape_hidden
from qoslint.core.style import Style, find_line_starts
from qoslint.core.text import truncate
from qoslint.reports.common.shortening import shorten_names

if TYPE_CHECKING:
    from rich.console import Console, RenderableType

Role: TypeAlias = Literal["", "error", "warning", "note", "good", "strong", "faint"]
Cell: TypeAlias = str | Text
"""A line or table cell. Build a `Text` with `styled` or `join`, which escape it."""

_THEME = {
    "error": "bold red",
    "warning": "bold yellow",
    "note": "bold cyan",
    "good": "green",
    "strong": "bold",
    "faint": "dim",
}
_GAP = "  "
_MIN_WIDTH = 12
_ITEM_INDENT = 4
_HANGING_INDENT = re.compile(r" *(?:[-*>] |[0-9]+\. |help: |note: )?")


@dataclass(frozen=True)
class Column:
    """A table column.

    In a narrow terminal, columns are ellipsized in descending order of `shrink`. Those with
    `shrink=0` are shortened only as a last resort.
    """

    header: str
    justify: Literal["left", "right"] = "left"
    shrink: int = 0
    hide: int = 0
    """If a report leaves out columns to fit, the highest goes first. One with 0 always stays."""
    has_names: bool = False
    """Whether to cut the cells in the middle and keep them distinct, instead of at the end."""
    hidden_names: tuple[str, ...] = ()
    """With `has_names`, the names without a row, from which the cells must differ too."""
    min_width: int = _MIN_WIDTH
    """The width below which it is shortened only as a last resort."""
    wraps: bool = False
    """Whether a cell continues on the next lines instead of being cut. For the last column."""
    overflows: bool = False
    """Whether a long cell takes the rest of its line, and moves the next cells to a new line."""


@dataclass(frozen=True)
class Table:
    """A kubectl-style table. Empty headers print no header line."""

    columns: Sequence[Column | str]
    rows: Sequence[Sequence[Cell]]
    indent: int = 0
    headings: Mapping[int, Cell] = field(default_factory=dict)
    """Lines that span the table, by the index of the row that follows."""
    details: Mapping[int, Cell] = field(default_factory=dict)
    """Lines that span the table, by the index of the row above."""
    max_width: int | None = None
    """The number of columns that it fits, even if the terminal is wider or unknown."""

    def measure_width(self) -> int:
        """Return the number of terminal columns that the table needs without truncation."""
        return max((line.cell_len for line in _lay_out_table(self, Style())), default=0)


@dataclass(frozen=True)
class ListItem:
    """Prose without an empty line before the next item. Its further lines are indented."""

    text: Cell

    def __str__(self) -> str:
        """Return the text without its colors."""
        return str(self.text)


Block: TypeAlias = "RenderableType | Table | ListItem"


def styled(text: str, role: Role = "") -> Text:
    """Return escaped text in the color of `role`."""
    return Text(escape_hidden(text), role)


def join(*parts: Cell, wrap: bool = True) -> Text:
    """Concatenate parts into one line. Use `wrap=False` for source code and commands."""
    return Text.assemble(*map(_to_text, parts), no_wrap=not wrap)


def render(blocks: Iterable[Block], style: Style) -> str:
    """Render blocks to a string in which every line ends with a newline.

    A string or `Text` is one line. On a terminal it wraps at words, aligned after its indentation
    and list marker. Other rich renderables are laid out for `style.width` and are not escaped.
    """
    lines = []
    for block in blocks:
        for line in _lay_out(block, style):
            line.rstrip()
            lines.append(line)
    if not style.has_color:
        return "".join(f"{line.plain}\n" for line in lines)
    console = _get_console(style.width)
    with console.capture() as capture:
        for line in lines:
            console.print(line, soft_wrap=True)
    return capture.get()


@cache
def _get_console(width: int) -> Console:
    from rich.console import Console
    from rich.theme import Theme

    return Console(
        file=io.StringIO(),
        width=width,
        height=25,  # Without both dimensions, rich inspects the real terminal.
        color_system="standard",
        force_terminal=True,
        force_jupyter=False,
        legacy_windows=False,
        no_color=False,
        theme=Theme(_THEME),
        markup=False,
        emoji=False,
        highlight=False,
    )


def _to_text(cell: Cell) -> Text:
    return styled(cell) if isinstance(cell, str) else cell.copy()


def _lay_out(block: Block, style: Style) -> Iterable[Text]:
    if isinstance(block, Table):
        return _lay_out_table(block, style)
    if isinstance(block, ListItem):
        return _break_lines(_to_text(block.text), _ITEM_INDENT, style)
    if isinstance(block, str | Text):
        line = _to_text(block)
        return [line] if line.no_wrap else _wrap(line, style)
    return (
        Text.assemble(*((segment.text, segment.style or "") for segment in segments))
        for segments in _get_console(style.width).render_lines(block, pad=False)
    )


def _wrap(line: Text, style: Style) -> Iterator[Text]:
    prefix = _HANGING_INDENT.match(line.plain)
    indent = prefix.end() if prefix else 0
    if not style.is_terminal and not line.plain[:indent].strip():
        indent += _ITEM_INDENT  # A whole sentence would otherwise look like the next item.
    return _break_lines(line, indent, style)


def _break_lines(line: Text, indent: int, style: Style) -> Iterator[Text]:
    starts = list(find_line_starts(line.plain, indent, style, cell_len))
    for index, part in enumerate(line.divide(starts)):
        yield Text.assemble(" " * indent if index else "", part)


def _lay_out_table(table: Table, style: Style) -> Iterator[Text]:
    # rich.table.Table cannot choose which column to shorten first.
    columns = [Column(column) if isinstance(column, str) else column for column in table.columns]
    rows = [[_to_text(cell) for cell in row] for row in table.rows]
    has_header = any(column.header for column in columns)
    if has_header:
        rows.insert(0, [styled(column.header, "strong") for column in columns])
    widths = [max(cell.cell_len for cell in cells) for cells in zip(*rows, strict=True)]
    if table.max_width:
        _shrink_widths(widths, columns, table.max_width - table.indent)
    elif style.is_terminal:
        _shrink_widths(widths, columns, style.width - table.indent)
    continued: list[list[Text]] = [[] for _ in rows]
    if style.is_terminal and columns[-1].wraps:
        for row, parts in zip(rows, continued, strict=True):
            row[-1], *rest = _fold_cell(row[-1], widths[-1])
            parts.extend(rest)
    starts = list(accumulate((width + len(_GAP) for width in widths[:-1]), initial=table.indent))
    for index, width in enumerate(widths):
        room = max(style.width - starts[index], width) if columns[index].overflows else width
        _fit_cells([row[index] for row in rows], columns[index], width, room)
    numbered = enumerate(zip(rows, continued, strict=True), start=-1 if has_header else 0)
    for index, (row, parts) in numbered:
        if index in table.headings:
            yield from _lay_out(table.headings[index], style)
        yield from _join_cells(row, starts)
        yield from (Text.assemble(" " * starts[-1], part) for part in parts)
        if index in table.details:
            yield from _lay_out(table.details[index], style)


def _join_cells(cells: Sequence[Text], starts: Sequence[int]) -> Iterator[Text]:
    line = Text()
    for cell, start in zip(cells, starts, strict=True):
        if line and line.cell_len + len(_GAP) > start:
            yield line
            line = Text()
        line = Text.assemble(line, " " * (start - line.cell_len), cell)
    yield line


def _fold_cell(cell: Text, width: int) -> Iterator[Text]:
    # A name that is wider than the column continues after punctuation, if it has any.
    piece = re.compile(rf".{{1,{width}}}$|.{{0,{width - 1}}}\W|.{{{width}}}")
    for part in _wrap(cell, Style(width=width, is_terminal=True)):
        part.rstrip()
        ends = [match.end() for match in piece.finditer(part.plain)]
        yield from part.divide(ends[:-1])


def _shrink_widths(widths: list[int], columns: Sequence[Column], available: int) -> None:
    for _ in range(sum(widths) + len(_GAP) * (len(widths) - 1) - available):
        # The widest column with the highest `shrink` gives way, until it reaches its minimum.
        priorities = [
            (column.shrink if width > column.min_width else 0, width)
            for column, width in zip(columns, widths, strict=False)
        ]
        index = priorities.index(max(priorities))
        widths[index] = max(widths[index] - 1, 1)


def _fit_cells(cells: Sequence[Text], column: Column, width: int, room: int) -> None:
    if column.has_names:
        shortened = shorten_names([*(cell.plain for cell in cells), *column.hidden_names], room)
        for cell in cells:
            cell.plain = shortened[cell.plain]
    for cell in cells:
        if cell.cell_len > room:
            cell.plain = truncate(cell.plain, room)
            cell.truncate(room, overflow="ellipsis")  # A character can take two columns.
        cell.align(column.justify, max(width, cell.cell_len))
