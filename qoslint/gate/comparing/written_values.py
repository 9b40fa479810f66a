"""The scalars of a file as they are written, and what a change does to the keys above them.

    base   web: {resources: {limits: {memory: 2Gi}}}    web.resources.limits.memory
    head   web: {resorces: {limits: {memory: 2Gi}}}     web.resorces.limits.memory

The amount is still written, and one key above it differs. Comments, quotes and the layout of the
file do not count. Neither do list indexes, because items move.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from functools import lru_cache
from typing import NamedTuple

from qoslint.cluster.manifests.objects import RESOURCE_LISTS
from qoslint.core.span import FieldPath, LineIndex
from qoslint.diff.records import KeyMove
from qoslint.k8s.api.quantity import QuantityError, parse_quantity
from qoslint.renderers.parsing import has_setting, is_setting_path
from qoslint.source.document import Document, InvalidDocument, Source, parse_documents
from qoslint.source.embedded import MAX_NESTED_STRINGS, StringReader, TextRange, find_block
from qoslint.source.locations import parse_root
from qoslint.source.syntax.nodes import YamlNode


class WrittenValue(NamedTuple):
    """A scalar with its 1-based line. `key_lines` has the line of each of the `keys` above it."""

    keys: tuple[str, ...]
    key_lines: tuple[int, ...]
    text: str
    line: int

    @property
    def identity(self) -> tuple[tuple[str, ...], str]:
        """What stays the same if the value only moves to another line."""
        return self.keys, self.text

    def has_key(self, path: FieldPath) -> bool:
        """Return whether its keys end with those of a path, such as a key of the Helm values."""
        keys = tuple(step for step in path if isinstance(step, str))
        return self.keys[len(self.keys) - len(keys) :] == keys


_ROOT = WrittenValue((), (), "", 0)


def is_same_setting(value: str, other: str | None) -> bool:
    """Return whether two values are the same class name or quantity, such as 1Gi and 1024Mi."""
    try:
        return parse_quantity(value).nanos == parse_quantity(other or "").nanos
    except QuantityError:
        return value == other


@lru_cache(maxsize=16)
def list_written_values(text: str) -> Sequence[WrittenValue] | None:
    """Return the scalars of a file, or None if it does not parse.

    A repeated key counts each time. An alias repeats the values of its anchor, with their lines,
    and the loader has limited how often. A literal block with a setting is read as YAML, but only
    once, and only if its aliases fit in the budget of the file.
    """
    documents = list(parse_documents(Source("", "", text)))
    if any(isinstance(document, InvalidDocument) for document in documents):
        return None
    reader = _ValueReader(text)
    values: list[WrittenValue] = []
    for document in documents:
        if isinstance(document, Document):
            root = parse_root(document, None)
            values += reader.iter_values(root, document.start, _ROOT, MAX_NESTED_STRINGS)
    return values


class _ValueReader:
    """A reader of the scalars of one file, including those in its strings."""

    def __init__(self, text: str) -> None:
        self._text, self._lines = text, LineIndex(text)
        self._strings = StringReader()
        self._entered: set[TextRange] = set()

    def iter_values(
        self, root: YamlNode, offset: int, parent: WrittenValue, depth: int
    ) -> Iterator[WrittenValue]:
        """Yield the scalars of a document that starts at `offset`, below the keys of `parent`."""
        pending = [(root, parent.keys, parent.key_lines)]
        while pending:
            node, keys, key_lines = pending.pop()
            node = node.resolve_alias()
            pending += [(item, keys, key_lines) for item in reversed(node.items)]
            for entry in reversed(node.entries):
                line = self._lines.position(offset + entry.start).line
                if entry.key is None:  # A merge key adds no level.
                    pending.append((entry.value, keys, key_lines))
                else:
                    pending.append((entry.value, (*keys, entry.key), (*key_lines, line)))
            if node.items or node.entries:
                continue
            start, end = offset + node.start, offset + node.end
            text = self._text[start:end].strip("\"'")
            value = WrittenValue(keys, key_lines, text, self._lines.position(start).line)
            block = find_block(self._text, start, end)
            if depth and block and block not in self._entered and has_setting(text):
                self._entered.add(block)
                for inner_offset, fragment in self._strings.read(self._text, block):
                    yield from self.iter_values(fragment.root, inner_offset, value, depth - 1)
            else:
                yield value


class FileValues(NamedTuple):
    """The scalars of a file at both revisions, and those that one revision has more often."""

    base: Sequence[WrittenValue]
    head: Sequence[WrittenValue]
    removed: Sequence[WrittenValue]
    added: Sequence[WrittenValue]

    def find_successor(self, old: WrittenValue) -> WrittenValue | None:
        """Return the added copy of a removed value whose keys differ in one key."""
        return _find_similar(old, self.added)

    def find_move_under(self, line: int) -> KeyMove | None:
        """Return how the change moves a setting under the key on a line of the head, if it does."""
        for new in self.added:
            old = _find_similar(new, self.removed) if line in new.key_lines else None
            if old and is_setting_path(old.keys):
                return KeyMove(old.keys, new.keys)
        return None


@lru_cache(maxsize=16)
def compare_texts(old_text: str, new_text: str) -> FileValues | None:
    """Compare two revisions of a file. The result is None if either does not parse."""
    base, head = list_written_values(old_text), list_written_values(new_text)
    if base is None or head is None:
        return None
    counts = Counter(item.identity for item in head)
    counts.subtract(item.identity for item in base)
    removed = [item for item in base if counts[item.identity] < 0]
    return FileValues(base, head, removed, [item for item in head if counts[item.identity] > 0])


def _find_similar(value: WrittenValue, others: Sequence[WrittenValue]) -> WrittenValue | None:
    copies = (item for item in others if item.text == value.text)
    similar = (item for item in copies if _differ_in_one_key(item.keys, value.keys))
    return min(similar, key=lambda item: abs(item.line - value.line), default=None)


def _differ_in_one_key(first: tuple[str, ...], second: tuple[str, ...]) -> bool:
    """Return whether exactly one key is renamed, added or removed."""
    if first[-1:] != second[-1:]:
        # Elsewhere, another last key is another kind of value, as if `memory` becomes `heapSize`.
        return len(first) > 1 and first[:-1] == second[:-1] and first[-2] in RESOURCE_LISTS
    while first and first[:1] == second[:1]:
        first, second = first[1:], second[1:]
    return first != second and (first[1:] in (second, second[1:]) or first == second[1:])
