"""Fields of source files, found by position or path, and set without disturbing other text.

A field has one identity however it is reached, so that two workloads are seen to share it. Below,
`b.memory` and `a.memory` are the same field. A literal block is treated as a document of its own,
so `values.limits.memory` is a field too, although it does not exist yet.

    a: &shared {memory: 1Gi}
    b: *shared
    values: |
      limits: {cpu: 1}
"""

from __future__ import annotations

import bisect
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache, cached_property
from typing import NamedTuple, TypeAlias

from qoslint.core.fields import as_list
from qoslint.core.results.findings import EditValue, Location
from qoslint.core.span import FieldPath, LineIndex, Position, Span, get_at_path
from qoslint.source.document import load_yaml
from qoslint.source.edit.changes import (
    ChangeTree,
    NewValue,
    UnsafeEditError,
    ValueChange,
    build_change_tree,
    build_new_value,
    is_json_equal,
)
from qoslint.source.edit.replacements import apply_splices
from qoslint.source.edit.splices import Splice, format_block, plan_splices
from qoslint.source.embedded import (
    Fragment,
    find_block,
    is_unmapped_entry,
    parse_fragment,
    split_string,
)
from qoslint.source.files.encoding import is_sops_encrypted
from qoslint.source.syntax.loader import YamlError
from qoslint.source.syntax.nodes import YamlNode, get_effective_entries
from qoslint.source.syntax.stream import split_documents

_DASH = re.compile(r"-[ \t]+")


class NewItem(NamedTuple):
    """A step of a path that appends a mapping to a list. Equal steps share one item."""

    entries: tuple[tuple[str, str], ...]
    """The keys and values that identify the item, such as its name."""
    number: int = 0
    """Tells apart the items that have the same entries."""


SourcePath: TypeAlias = tuple[str | int | NewItem, ...]


@dataclass(frozen=True)
class SourceField:
    """A field that exists, or can be added, in the YAML text between two offsets of a file."""

    file: str
    start: int
    end: int
    path: SourcePath | None
    """None if the text is itself the value, as in a template that cannot be parsed."""

    @property
    def keys(self) -> FieldPath | None:
        """The path, unless there is none or it leads into a new list item."""
        steps = tuple(step for step in self.path or () if not isinstance(step, NewItem))
        return steps if steps == self.path else None


class _Fragment:
    """A document of a file or of a literal block, in which fields can be found and set."""

    def __init__(self, parsed: Fragment) -> None:
        self.text, self.statements = parsed.text, parsed.statements
        self.data, self.root = parsed.data, parsed.root

    @cached_property
    def paths(self) -> dict[int, FieldPath]:
        """The path at which each node is written, by the node's `id`."""
        paths = {}
        pending: list[tuple[FieldPath, YamlNode]] = [((), self.root)]
        while pending:
            path, node = pending.pop()
            paths[id(node)] = path
            pending += [((*path, step), child) for step, _, child in _iter_children(node)]
        return paths

    def follow(self, steps: SourcePath) -> tuple[YamlNode, FieldPath, SourcePath]:
        """Return the last existing node, the path where it is written, and the other steps."""
        node = self.root
        path: FieldPath = ()
        for depth, step in enumerate(steps):
            if isinstance(step, NewItem) or not (child := _find_child(node, step)):
                return node, path, steps[depth:]
            node = child.resolve_alias()
            path = self.paths.get(id(node), (*path, step))
        return node, path, ()

    def plan_splices(self, values: Mapping[SourcePath, str]) -> Sequence[Splice]:
        """Return the splices that set the values, or raise UnsafeEditError."""
        changes, text = self._build_changes(values), self.text
        if self.data is None:  # an empty values file
            mapping = build_new_value(changes)
            assert isinstance(mapping, Mapping)
            lines = "".join(f"{line}\n" for line in format_block(mapping, 0, 2))
            separator = "\n" if text and not text.endswith("\n") else ""
            splices: Sequence[Splice] = [Splice(len(text), len(text), separator + lines)]
        else:
            index = LineIndex(text)
            splices = plan_splices(text, index, self.root, self.data, changes, self.statements)
        try:
            edited = load_yaml(apply_splices(text, splices))
        except YamlError as error:
            raise UnsafeEditError from error
        for path, value in _iter_differences((), self.data, edited):
            if not is_json_equal(self._find_intended(changes, path), value):
                raise UnsafeEditError
        return splices

    def _build_changes(self, values: Mapping[SourcePath, str]) -> ChangeTree:
        edits: list[tuple[FieldPath, NewValue]] = []
        lists: dict[FieldPath, dict[NewItem, list[tuple[FieldPath, NewValue]]]] = {}
        for steps, value in values.items():
            own, path = edits, list[str | int]()
            for step in steps:
                if isinstance(step, NewItem):
                    identity = [((key,), NewValue(text)) for key, text in step.entries]
                    own, path = lists.setdefault(tuple(path), {}).setdefault(step, [*identity]), []
                else:
                    path.append(step)
            own.append((tuple(path), NewValue(value)))
        for parent, by_item in lists.items():
            items: list[EditValue] = [
                build_new_value(build_change_tree(own)) for own in by_item.values()
            ]
            if length := len(as_list(get_at_path(self.data, parent))):
                edits += [((*parent, n), NewValue(item)) for n, item in enumerate(items, length)]
            else:
                edits.append((parent, NewValue(items)))
        return build_change_tree(edits)

    def _find_intended(self, changes: ChangeTree, path: FieldPath) -> EditValue:
        """Return the new value for a path, which may reach the edited field through an alias."""
        _, written, remaining = self.follow(path)
        change: ValueChange = changes
        for step in (*written, *path[len(path) - len(remaining) :]):
            if isinstance(change, NewValue) or step not in change:
                raise UnsafeEditError
            change = change[step]
        return build_new_value(change)


def _iter_differences(
    path: FieldPath, old: object, new: object
) -> Iterator[tuple[FieldPath, object]]:
    """Yield the path and new value of each field that was changed, added or removed."""
    if old and isinstance(old, list) and isinstance(new, list):
        old, new = dict(enumerate(old)), dict(enumerate(new))
    if not (isinstance(old, dict) and isinstance(new, dict)):
        if not is_json_equal(old, new):
            yield path, new
        return
    for step in old | new:
        yield from _iter_differences((*path, step), old.get(step), new.get(step))


def _iter_children(node: YamlNode) -> Iterator[tuple[str | int, int, YamlNode]]:
    """Yield the step, start offset and value of each child, without following aliases."""
    for index, item in enumerate(node.items):
        yield index, item.start, item
    for entry in node.entries:
        if entry.key is not None:
            yield entry.key, entry.start, entry.value


class SourceFiles:
    """The files of one revision, parsed on demand."""

    def __init__(self, read_text: Callable[[str], str | None]) -> None:
        """Use `read_text`, which returns None for an unreadable file."""
        self.read_text = cache(lambda file: read_text(file) or "")
        self._index_lines = cache(lambda file: LineIndex(self.read_text(file)))
        self._split = cache(lambda file: list(split_documents(self.read_text(file))))
        self._parse = cache(self._parse_range)

    def find_document(self, file: str, line: int = 1) -> SourceField:
        """Return the root of the document that contains a line."""
        chunks = self._split(file)
        if not chunks:
            return SourceField(file, 0, len(self.read_text(file)), ())
        index = bisect.bisect_right(chunks, line, key=lambda chunk: chunk.line)
        text, _, start = chunks[max(0, index - 1)]
        return SourceField(file, start, start + len(text), ())

    def list_documents(self, file: str) -> list[SourceField]:
        """Return the root of each document of a file."""
        return [self.find_document(file, chunk.line) for chunk in self._split(file)]

    def find_at(self, file: str, position: Position) -> SourceField | None:
        """Return the innermost field at a position, or None if the text is not YAML.

        If that is an alias, `descend` leads to its anchor.
        """
        offset = self._index_lines(file).index(position)
        if dash := _DASH.match(self.read_text(file), offset):  # The position is that of a line.
            offset = dash.end()
        return self._find_offset(self.find_document(file, position.line), offset)

    def find_literal(self, location: Location, text: str) -> SourceField | None:
        """Return the only occurrence of a word at a location, or None."""
        start, end = map(self._index_lines(location.file).index, location.span)
        if is_unmapped_entry(self.read_text(location.file), start, end):
            return None
        pattern = re.compile(rf"(?<![\w.-]){re.escape(text)}(?![\w.-])")
        matches = list(pattern.finditer(self.read_text(location.file), start, end))
        return SourceField(location.file, *matches[0].span(), None) if len(matches) == 1 else None

    def descend(self, parent: SourceField, steps: SourcePath) -> SourceField | None:
        """Return a field below `parent`, or None if it neither exists nor can be added."""
        fragment = self._parse(parent.file, parent.start, parent.end)
        if fragment is None or parent.path is None:
            return None
        node, path, remaining = fragment.follow((*parent.path, *steps))
        if remaining:
            if blocks := self._list_block_documents(parent, node):
                return self.descend(blocks[0], remaining)
            collection = list if isinstance(remaining[0], NewItem) else dict
            can_hold = isinstance(get_at_path(fragment.data, path), collection | None)
            if not can_hold or any(isinstance(step, int) for step in remaining):
                return None
        return replace(parent, path=(*path, *remaining))

    def enter_block(self, field: SourceField) -> SourceField | None:
        """Return the root of the only document in a literal block, or None for any other field."""
        fragment = self._parse(field.file, field.start, field.end)
        if fragment is None or field.path is None:
            return None
        node, _, remaining = fragment.follow(field.path)
        blocks = [] if remaining else self._list_block_documents(field, node)
        return blocks[0] if len(blocks) == 1 else None

    def get_value(self, field: SourceField) -> object:
        """Return the value of a field, or None if it does not exist."""
        fragment, keys = self._parse(field.file, field.start, field.end), field.keys
        return get_at_path(fragment.data, keys) if fragment and keys is not None else None

    def is_computed(self, field: SourceField) -> bool:
        """Return whether a Flux variable or the expression of a template fills in a scalar."""
        if not isinstance(self.get_value(field), str):
            return False
        start, end = map(self._index_lines(field.file).index, self.locate(field))
        written = self.read_text(field.file)[start:end]
        return "${" in written or "{{" in written

    def locate(self, field: SourceField) -> Span:
        """Return the span of an existing field's key and value."""
        start, end = field.start, field.end
        fragment = self._parse(field.file, start, end)
        if fragment and field.keys:
            node = fragment.root
            for step in field.keys:
                entry = get_effective_entries(node).get(step) if isinstance(step, str) else None
                node = (_find_child(node, step) or node).resolve_alias()
            value = entry.value if entry else node
            start, end = field.start + (entry or value).start, field.start + value.end
        lines = self._index_lines(field.file)
        return Span(lines.position(start), lines.position(end))

    def set_values(self, values: Mapping[SourceField, str]) -> dict[str, str]:
        """Return the new text of each file, after parsing it to see that nothing else changed.

        Raises:
            UnsafeEditError: A field cannot be edited, for example because it has a tag.
        """
        splices: dict[str, list[Splice]] = {field.file: [] for field in values}
        if any(is_sops_encrypted(self.read_text(file)) for file in splices):
            raise UnsafeEditError("an edit would break the file's SOPS checksum")
        by_root: dict[SourceField, dict[SourcePath, str]] = {}
        for field, value in values.items():
            if field.path is None:
                splices[field.file].append(Splice(field.start, field.end, value))
            else:
                by_root.setdefault(replace(field, path=()), {})[field.path] = value
        # A literal block goes first, in case its parent gets a new key at the same offset.
        for root in sorted(by_root, key=lambda root: -root.start):
            fragment = self._parse(root.file, root.start, root.end)
            assert fragment is not None, "fields are found only in valid YAML"
            for start, end, text in fragment.plan_splices(by_root[root]):
                splices[root.file].append(Splice(root.start + start, root.start + end, text))
        return {file: apply_splices(self.read_text(file), splices[file]) for file in splices}

    def _find_offset(self, root: SourceField, offset: int) -> SourceField | None:
        fragment = self._parse(root.file, root.start, root.end)
        if fragment is None:
            return None
        node = fragment.root
        while child := _find_child_at(node, offset - root.start):
            node = child
        for block in self._list_block_documents(root, node):
            if block.start <= offset < block.end:
                return self._find_offset(block, offset)
        return replace(root, path=fragment.paths[id(node)])

    def _list_block_documents(self, parent: SourceField, node: YamlNode) -> list[SourceField]:
        text = self.read_text(parent.file)
        block = find_block(text, parent.start + node.start, parent.start + node.end)
        documents = split_string(text, block) if block else ()
        return [SourceField(parent.file, start, end, ()) for start, end in documents]

    def _parse_range(self, file: str, start: int, end: int) -> _Fragment | None:
        parsed = parse_fragment(self.read_text(file)[start:end])
        return _Fragment(parsed) if isinstance(parsed, Fragment) else None


def _find_child(node: YamlNode, step: str | int) -> YamlNode | None:
    if isinstance(step, int):
        return node.items[step] if step < len(node.items) else None
    entry = get_effective_entries(node).get(step)
    return entry.value if entry else None


def _find_child_at(node: YamlNode, offset: int) -> YamlNode | None:
    for _, start, child in _iter_children(node):
        if start <= offset < child.end:
            return child
    return None
