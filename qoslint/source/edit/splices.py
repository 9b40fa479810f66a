"""Text splices that apply a change to a document in its existing style.

Loading and dumping YAML would reformat the file, so only the text that must differ is replaced.
Adding `memory: 1Gi` to a mapping appends a line to a block, and an entry to a flow mapping:

    limits:                  limits: {cpu: 1, memory: 1Gi}
      cpu: 1  # Kept.
      memory: 1Gi

Splices are only proposals, which `replacements` verifies by parsing the result. Tags, anchors and
multiline scalars are not edited. A removed field takes its trailing comment with it, but standalone
comments are never removed.
"""

from __future__ import annotations

import json
import math
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from qoslint.core.results.findings import EditValue
from qoslint.core.span import LINE_END, LineIndex
from qoslint.source.edit.changes import (
    DELETE,
    ChangeTree,
    NewValue,
    UnsafeEditError,
    build_new_value,
    is_json_equal,
)
from qoslint.source.syntax.nodes import MappingEntry, YamlNode, get_effective_entries
from qoslint.source.syntax.scalars import resolve_plain_scalar

_REST_OF_LINE = re.compile(r"[ \t]*(?:#[^\n\r]*)?(?:\r\n|\n|\r|\Z)")
_STANDALONE_COMMENT = re.compile(r"[\n\r][ \t]*#")
_DASH = re.compile(r" *-[ \t]+")


class Splice(NamedTuple):
    """A range of code point offsets and its replacement text."""

    start: int
    end: int
    text: str


class TextBlock(str):
    """Lines of YAML, each already formatted, to be written as a literal block."""

    __slots__ = ()


class _Range(NamedTuple):
    """The offsets of a list item, or of a mapping entry with its value."""

    start: int
    end: int


def _remove_entry(
    text: str, node: YamlNode, entry: MappingEntry, column: int, *, in_flow: bool
) -> Splice:
    """Return the splice that removes a mapping entry starting at 0-based `column`."""
    ranges = [_Range(item.start, max(item.end, item.value.end)) for item in node.entries]
    index = next((n for n, sibling in enumerate(node.entries) if sibling is entry), None)
    if index is None:  # It comes from a merge key.
        raise UnsafeEditError
    follows_dash = text[entry.start - column : entry.start].strip(" ") != ""
    if index == 0 and follows_dash and not in_flow and len(ranges) > 1:
        # The next entry moves up to follow the item's dash.
        start, end = entry.start, ranges[1].start
        if _STANDALONE_COMMENT.search(text, start, end):
            raise UnsafeEditError
        return Splice(start, end, "")
    return _remove_element(text, ranges, index, column, in_flow=in_flow)


def _remove_item(text: str, node: YamlNode, index: int, column: int, *, in_flow: bool) -> Splice:
    ranges = [_Range(item.start, item.end) for item in node.items]
    return _remove_element(text, ranges, index, column, in_flow=in_flow)


def _remove_element(
    text: str, ranges: list[_Range], index: int, column: int, *, in_flow: bool
) -> Splice:
    if len(ranges) == 1:
        raise UnsafeEditError  # the collection would become null
    if in_flow:
        return _remove_flow_element(text, ranges, index)
    start, end = ranges[index]
    line_prefix = text[start - column : start]
    if line_prefix.strip(" ") and _DASH.fullmatch(line_prefix) is None:
        raise UnsafeEditError
    rest = _REST_OF_LINE.match(text, end)
    if rest is None or _STANDALONE_COMMENT.search(text, start, end):
        raise UnsafeEditError
    return Splice(start - column, rest.end(), "")


def _remove_flow_element(text: str, ranges: list[_Range], index: int) -> Splice:
    """Remove an element and the next comma, or the previous comma if it is last."""
    if index + 1 < len(ranges):
        start, end = ranges[index].start, ranges[index + 1].start
    else:
        start, end = ranges[index - 1].end, ranges[index].end
    if "#" in text[start:end]:
        raise UnsafeEditError
    return Splice(start, end, "")


# Characters that need no quotes in YAML 1.1, YAML 1.2 or Kubernetes.
_PLAIN_SCALAR = re.compile(r"[A-Za-z0-9./_][A-Za-z0-9./_+-]*")
# Some parsers read these as numbers or dates, even where Kubernetes reads a string.
_NUMBER_LIKE = re.compile(r"[0-9._+-]*|0[xXoObB][0-9a-fA-F_]*|[0-9._+-]+[eE][0-9._+-]*")
DOUBLE_QUOTE, SINGLE_QUOTE = '"', "'"


def format_scalar(value: EditValue, quote: str = "") -> str:
    """Format a scalar. If `quote` is empty, strings are quoted only when necessary.

    Raises:
        UnsafeEditError: The value is not finite, or has characters invisible in a diff.
    """
    if not isinstance(value, str):
        if isinstance(value, Mapping | list) or (
            isinstance(value, float) and not math.isfinite(value)
        ):
            raise UnsafeEditError
        return json.dumps(value)
    if not value.isprintable():
        raise UnsafeEditError
    if quote == SINGLE_QUOTE:
        return "'" + value.replace("'", "''") + "'"
    if quote == DOUBLE_QUOTE or not _is_safe_unquoted(value):
        return json.dumps(value, ensure_ascii=False)
    return value


def format_flow(value: EditValue, quote: str = "") -> str:
    """Format a value on one line, using `quote` for strings and keys."""
    if isinstance(value, Mapping):
        return "{" + ", ".join(_format_flow_entries(value, quote)) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(format_flow(item, quote) for item in value) + "]"
    if isinstance(value, TextBlock):
        return json.dumps(value, ensure_ascii=False)
    return format_scalar(value, quote)


def _format_flow_entries(mapping: Mapping[str, EditValue], quote: str = "") -> Iterator[str]:
    """Yield `key: value` for each entry of a flow mapping."""
    for key, value in mapping.items():
        yield f"{format_scalar(key, quote)}: {format_flow(value, quote)}"


def format_block(
    mapping: Mapping[str, EditValue], indent: int, step: int, dash_step: int | None = None
) -> Iterator[str]:
    """Yield the lines of a block mapping, indenting each level by `step` more spaces.

    `dash_step` replaces `step` for the dashes of the mapping's own lists.
    """
    for key, value in mapping.items():
        name = " " * indent + format_scalar(key)
        if isinstance(value, Mapping) and value:
            yield f"{name}:"
            yield from format_block(value, indent + step, step)
        elif isinstance(value, list) and value:
            yield f"{name}:"
            yield from format_items(
                value, indent + (step if dash_step is None else dash_step), step
            )
        elif isinstance(value, TextBlock):
            yield f"{name}: |-"
            yield from (" " * (indent + step) + line for line in value.split("\n"))
        else:
            yield f"{name}: {format_flow(value)}"


def format_items(items: Sequence[EditValue], indent: int, step: int) -> Iterator[str]:
    """Yield the lines of a block list of mappings, whose dashes are indented by `indent`."""
    for item in items:
        if not isinstance(item, Mapping):
            raise UnsafeEditError
        first, *rest = format_block(item, indent + 2, step)
        yield f"{' ' * indent}- {first.lstrip()}"
        yield from rest


def _is_safe_unquoted(text: str) -> bool:
    return (
        _PLAIN_SCALAR.fullmatch(text) is not None
        and _NUMBER_LIKE.fullmatch(text) is None
        and isinstance(resolve_plain_scalar(text), str)
    )


_TO_LINE_END = re.compile(r"[ \t]*(?:(?<![^ \t\n\r])#[^\n\r]*)?(?=[\n\r]|\Z)")
_COLON = re.compile(r"[ \t]*:")
_KEEPING_BLOCK = re.compile(r"[|>][1-9]?\+")
_BLANK_LINES = re.compile(r"[ \t]*(?:\r?\n[ \t]*(?=\r?\n))*")
_DEFAULT_INDENT = 2
_MAX_INDENT = 8


class _EditedField(NamedTuple):
    """An existing field. `entry` is None for a list item or the root.

    `column` is the 0-based column of its key, or None outside a block mapping.
    """

    entry: MappingEntry | None
    node: YamlNode
    data: object
    column: int | None = None
    indent_step: int = _DEFAULT_INDENT
    in_flow: bool = False


def plan_splices(
    text: str,
    lines: LineIndex,
    root: YamlNode,
    data: object,
    changes: ChangeTree,
    statements: Sequence[int] = (),
) -> tuple[Splice, ...]:
    """Return sorted, disjoint splices for `changes` to a document.

    `root` and `data` are the nodes and the value of that document in `text`. `statements` are the
    sorted offsets of the template statements that were blanked out of it. An index just past the
    end of a list appends an item.

    Raises:
        UnsafeEditError: A change does not fit the data, or the text cannot be edited safely.
    """
    planner = _SplicePlanner(text, lines, statements)
    planned = planner.edit_children(_EditedField(None, root, data), changes)
    # Changes through an alias and through its anchor produce the same splice.
    unique = dict.fromkeys(planned)
    merged: list[Splice] = []
    for splice in sorted(unique, key=lambda splice: splice.start):
        if not merged:
            merged.append(splice)
            continue
        last = merged[-1]
        if splice.start < last.end:
            merged[-1] = _replace_removed_lines(last, splice)
        elif splice.start == splice.end == last.start == last.end:  # Insertions at one place.
            merged[-1] = last._replace(text=last.text + splice.text)
        else:
            merged.append(splice)
    return tuple(merged)


def _replace_removed_lines(removal: Splice, addition: Splice) -> Splice:
    """Put lines that were to follow the last removed line in place of the removed ones."""
    newline = LINE_END.match(addition.text)
    if removal.text or newline is None or addition.start + newline.end() != removal.end:
        raise UnsafeEditError
    return removal._replace(text=addition.text[newline.end() :] + newline[0])


def _find_renames(data: Mapping[str, object], changes: ChangeTree) -> dict[str, str]:
    """Map each removed key to an added key that has the same value."""
    added = {
        str(key): build_new_value(change) for key, change in changes.items() if key not in data
    }
    renames = {}
    deleted = [str(key) for key, change in changes.items() if change is DELETE and key in data]
    for old in deleted:
        new = next((key for key in added if is_json_equal(added[key], data[old])), None)
        if new is not None:
            renames[old] = new
            del added[new]
    return renames


class _SplicePlanner:
    def __init__(self, text: str, lines: LineIndex, statements: Sequence[int]) -> None:
        self._statements = statements
        self._text = text
        self._lines = lines
        self._is_json = text.lstrip().startswith(("{", "["))

    def edit_children(self, field: _EditedField, changes: ChangeTree) -> Iterator[Splice]:
        """Yield the splices for changes nested in `field`."""
        data = field.data
        if data is None or data == {}:
            value = build_new_value(changes)
            if isinstance(value, Mapping) and value is not DELETE.value:
                yield from self._fill_empty(field, value)
        elif isinstance(data, dict):
            yield from self._edit_mapping(field, field.node.resolve_alias(), data, changes)
        elif isinstance(data, list):
            yield from self._edit_list(field, field.node.resolve_alias(), data, changes)
        else:
            raise UnsafeEditError

    def _edit_mapping(
        self, field: _EditedField, node: YamlNode, data: dict[str, object], changes: ChangeTree
    ) -> Iterator[Splice]:
        in_flow = field.in_flow or self._is_flow(node)
        column, indent_step = self._detect_indentation(field, node, in_flow=in_flow)
        entries = get_effective_entries(node)
        missing: dict[str, EditValue] = {}
        renames = _find_renames(data, changes)
        for key, change in changes.items():
            if not isinstance(key, str):
                raise UnsafeEditError
            if key not in data:
                value = build_new_value(change)
                if value is not DELETE.value and key not in renames.values():
                    missing[key] = value
                continue
            entry = entries.get(key)
            if entry is None:
                raise UnsafeEditError
            child = _EditedField(entry, entry.value, data[key], column, indent_step, in_flow)
            if key in renames:
                name = format_scalar(renames[key], self._get_default_quote())
                yield Splice(entry.start, entry.end, name)
            elif change is DELETE:
                start_column = self._get_column(entry.start)
                yield _remove_entry(self._text, node, entry, start_column, in_flow=in_flow)
            elif isinstance(change, NewValue):
                yield from self._replace_value(child, change.value)
            else:
                yield from self.edit_children(child, change)
        if missing and self._is_flow(node):
            yield self._append_flow_entries(node, missing)
        elif missing:
            if in_flow or column is None:
                raise UnsafeEditError
            lines = format_block(missing, column, indent_step, self._detect_dash_step(node, column))
            yield self._append_lines(self._find_place_for_keys(field, node), lines)

    def _find_place_for_keys(self, field: _EditedField, node: YamlNode) -> int:
        """Return the offset after which a block mapping can get more keys."""
        start = field.entry.end if field.entry else node.start
        statement = next((offset for offset in self._statements if offset > start), None)
        if statement is None or self._text[node.end : statement].strip():
            return self._find_end(node)
        # A statement may make what follows conditional, or continue the key before it.
        for *_, value in reversed(node.entries):
            text = self._text[value.start : value.end]
            is_scalar = text and not (value.entries or value.items or text[0] in "|>")
            if is_scalar and value.end < statement:
                return value.end
        if field.entry is None:
            raise UnsafeEditError
        return self._find_colon_end(field.entry)

    def _find_end(self, node: YamlNode) -> int:
        """Return the end of a block collection, with the blank lines that a final `|+` keeps."""
        last = node
        while last.entries or last.items:
            last = last.entries[-1].value if last.entries else last.items[-1]
        blank = _BLANK_LINES.match(self._text, node.end)
        return blank.end() if blank and _KEEPING_BLOCK.match(self._text, last.start) else node.end

    def _edit_list(
        self, field: _EditedField, node: YamlNode, data: list[object], changes: ChangeTree
    ) -> Iterator[Splice]:
        in_flow = field.in_flow or self._is_flow(node)
        added: list[EditValue] = []
        for index, change in changes.items():
            if index == len(data) + len(added):
                added.append(build_new_value(change))
                continue
            if not isinstance(index, int) or not 0 <= index < min(len(data), len(node.items)):
                raise UnsafeEditError
            item = _EditedField(
                None, node.items[index], data[index], None, field.indent_step, in_flow
            )
            if change is DELETE:
                start_column = self._get_column(node.items[index].start)
                yield _remove_item(self._text, node, index, start_column, in_flow=in_flow)
            elif isinstance(change, NewValue):
                yield from self._replace_value(item, change.value)
            else:
                yield from self.edit_children(item, change)
        if added:
            yield self._append_items(node, added, field.indent_step)

    def _append_items(self, node: YamlNode, items: list[EditValue], indent_step: int) -> Splice:
        if not node.items:
            raise UnsafeEditError
        if self._is_flow(node):
            end, quote = node.items[-1].end, self._get_default_quote()
            return Splice(end, end, "".join(f", {format_flow(item, quote)}" for item in items))
        column = self._get_dash_column(node)
        return self._append_lines(self._find_end(node), format_items(items, column, indent_step))

    def _replace_value(self, field: _EditedField, value: EditValue) -> Iterator[Splice]:
        data, node = field.data, field.node
        if is_json_equal(data, value):
            return
        if isinstance(value, Mapping) and value and (data is None or data == {}):
            yield from self._fill_empty(field, value)
            return
        if isinstance(data, dict | list) and data:
            raise UnsafeEditError
        is_empty_in_block = data in (None, []) and field.column is not None
        if is_empty_in_block and isinstance(value, list) and value and isinstance(value[0], dict):
            yield from self._nest_block(field, format_items(value, (field.column or 0) + 2, 2))
            return
        if node.start == node.end:
            yield self._insert_after_colon(field, format_flow(value, self._get_default_quote()))
            return
        old = self._text[node.start : node.end]
        if LINE_END.search(old) or old[0] in "!&|>":  # A tag, an anchor or a block scalar.
            raise UnsafeEditError
        if old[0] in (SINGLE_QUOTE, DOUBLE_QUOTE) and isinstance(value, str):
            yield Splice(node.start, node.end, format_scalar(value, old[0]))
        else:
            yield Splice(node.start, node.end, format_flow(value, self._get_default_quote()))

    def _fill_empty(self, field: _EditedField, value: Mapping[str, EditValue]) -> Iterator[Splice]:
        """Add the first entries to a field that is null or an empty mapping."""
        entry, node = field.entry, field.node
        old = self._text[node.start : node.end]
        if old.startswith(("!", "&", "*")):  # A tag, an anchor or an alias.
            raise UnsafeEditError
        if old.startswith("{") and (field.in_flow or entry is None or old.strip("{ }")):
            yield self._append_flow_entries(node, value)
        elif field.in_flow or entry is None or field.column is None:
            new = format_flow(value, self._get_default_quote())
            if old:
                yield Splice(node.start, node.end, new)
            else:
                yield self._insert_after_colon(field, new)
        else:  # `key:`, `key: null` or `key: {}` in a block becomes a nested block.
            lines = format_block(value, field.column + field.indent_step, field.indent_step)
            yield from self._nest_block(field, lines)

    def _nest_block(self, field: _EditedField, lines: Iterator[str]) -> Iterator[Splice]:
        """Replace the empty value of a key with lines below that key."""
        if field.entry is None:
            raise UnsafeEditError
        node, colon = field.node, self._find_colon_end(field.entry)
        if self._text[colon : max(colon, node.start)].strip(" \t"):
            raise UnsafeEditError
        if node.start < node.end:
            yield Splice(colon, node.end, "")
        yield self._append_lines(max(colon, node.end), lines)

    def _insert_after_colon(self, field: _EditedField, new: str) -> Splice:
        if field.entry is None:
            raise UnsafeEditError
        end = self._find_colon_end(field.entry)
        return Splice(end, end, f" {new}")

    def _find_colon_end(self, entry: MappingEntry) -> int:
        colon = _COLON.match(self._text, entry.end)
        if colon is None:
            raise UnsafeEditError
        return colon.end()

    def _append_lines(self, index: int, lines: Iterator[str]) -> Splice:
        """Insert lines after the line that contains offset `index`."""
        rest = _TO_LINE_END.match(self._text, index)
        if rest is None:
            raise UnsafeEditError
        end = rest.end()
        line_end = LINE_END.match(self._text, end) or LINE_END.search(self._text)
        newline = line_end[0] if line_end else "\n"
        return Splice(end, end, "".join(newline + line for line in lines))

    def _append_flow_entries(self, node: YamlNode, missing: Mapping[str, EditValue]) -> Splice:
        """Add entries to a flow mapping, one per line if that is its style."""
        if not node.entries:
            new = ", ".join(_format_flow_entries(missing, self._get_default_quote()))
            return Splice(node.start + 1, node.start + 1, new)
        first, last = node.entries[0], node.entries[-1]
        end = max(last.end, last.value.end)
        if "#" in self._text[end : node.end]:
            raise UnsafeEditError
        has_quoted_keys = self._text.startswith(DOUBLE_QUOTE, first.start)
        quote = DOUBLE_QUOTE if has_quoted_keys else self._get_default_quote()
        leading_text = self._text[node.start + 1 : first.start]
        breaks = list(LINE_END.finditer(leading_text))
        indent = leading_text[breaks[-1].start() :] if breaks else " "
        if indent.strip(" \t\r\n"):
            raise UnsafeEditError
        new = "".join(f",{indent}{entry}" for entry in _format_flow_entries(missing, quote))
        return Splice(end, end, new)

    def _detect_indentation(
        self, field: _EditedField, node: YamlNode, *, in_flow: bool
    ) -> tuple[int | None, int]:
        """Return the key column of a block mapping and its indentation from the parent."""
        if in_flow or not node.entries:
            return None, field.indent_step
        column = self._get_column(node.entries[0].start)
        if field.column is not None and 0 < column - field.column <= _MAX_INDENT:
            return column, column - field.column
        return column, field.indent_step

    def _detect_dash_step(self, node: YamlNode, column: int) -> int | None:
        """Return how far a block mapping indents the dashes of its lists, if it has any."""
        for *_, value in node.entries:
            if value.items and not self._is_flow(value):
                return self._get_dash_column(value) - column
        return None

    def _get_dash_column(self, node: YamlNode) -> int:
        return self._get_column(self._text.rfind("-", 0, node.items[0].start))

    def _get_column(self, index: int) -> int:
        """Return the 0-based column of an offset."""
        return self._lines.position(index).column - 1

    def _is_flow(self, node: YamlNode) -> bool:
        return self._text.startswith(("{", "["), node.start)

    def _get_default_quote(self) -> str:
        return DOUBLE_QUOTE if self._is_json else ""
