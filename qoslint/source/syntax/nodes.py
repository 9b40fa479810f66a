"""The syntax tree of a YAML document, with the offsets of keys and values."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple, TypeAlias

from ruamel.yaml.events import (
    AliasEvent,
    CollectionEndEvent,
    CollectionStartEvent,
    Event,
    MappingEndEvent,
    MappingStartEvent,
    NodeEvent,
    ScalarEvent,
    SequenceEndEvent,
    StreamEndEvent,
)

from qoslint.core.span import FieldPath
from qoslint.source.syntax import json_text
from qoslint.source.syntax.loader import NextEvent, YamlError, is_merge_key, read_events
from qoslint.source.syntax.scalars import (
    ScalarError,
    format_json_key,
    resolve_plain_scalar,
    resolve_tagged_scalar,
)
from qoslint.source.syntax.stream import skip_blanks_and_comments


@dataclass(slots=True)
class YamlNode:
    """A value's range in code point offsets. For an alias, `target` is the anchored node."""

    start: int
    end: int
    items: Sequence[YamlNode] = ()
    entries: Sequence[MappingEntry] = ()
    target: YamlNode | None = None
    by_key: Mapping[str, MappingEntry] | None = None
    """Cache for `get_effective_entries`."""

    def resolve_alias(self) -> YamlNode:
        """Return the anchored node for an alias, or else this node."""
        return self if self.target is None else self.target


class MappingEntry(NamedTuple):
    """A key, its offsets and its value. `key` is None for the merge key `<<`."""

    key: str | None
    start: int
    end: int
    value: YamlNode


def get_effective_entries(node: YamlNode) -> Mapping[str, MappingEntry]:
    """Return a mapping's entries by key, including merged ones. The last duplicate wins."""
    if node.by_key is None:
        by_key: dict[str, MappingEntry] = {}
        for entry in node.entries:
            if entry.key is not None:
                by_key[entry.key] = entry
                continue
            merged = entry.value.resolve_alias()
            # In a merged list, the first mapping with the key wins.
            for mapping in reversed(merged.items or [merged]):
                by_key.update(get_effective_entries(mapping.resolve_alias()))
        node.by_key = by_key
    return node.by_key


_ANCHOR = re.compile(r"&[^\s,\[\]{}]++")
# A step that no path uses. It keeps the children of the node where a path ends.
_PATH_END = -1

_PathTrie: TypeAlias = dict[str | int, "_PathTrie"]


def parse_nodes(text: str, paths: Iterable[FieldPath] | None) -> YamlNode:
    """Return a syntax tree that covers `paths` (None: all), for a text that the loader accepts."""
    masked = text
    if text.lstrip()[:1] in ("{", "["):
        # Only JSON has escaped surrogates.
        masked = json_text.mask_surrogates(text)
    try:
        return read_events(masked, lambda next_event: read_nodes(text, next_event, paths))
    except YamlError:
        # Valid JSON that the YAML parser rejects, such as keys over 1024 characters.
        return YamlNode(0, 0)


def read_nodes(text: str, next_event: NextEvent, paths: Iterable[FieldPath] | None) -> YamlNode:
    """Return the root node, building only anchored nodes and those along `paths` (None: all)."""
    next_event()
    if isinstance(next_event(), StreamEndEvent):
        return YamlNode(0, 0)
    steps = None if paths is None else _build_path_trie(paths)
    return _NodeReader(text, next_event).read_node(next_event(), steps)


class _NodeReader:
    """A builder of nodes from parser events. If `steps` is None, it builds a full subtree."""

    def __init__(self, text: str, next_event: NextEvent) -> None:
        self._text = text
        self._next = next_event
        self._anchors: dict[str, YamlNode] = {}
        self._anchored_keys: dict[str, str] = {}

    def read_node(self, event: Event, steps: _PathTrie | None) -> YamlNode:
        """Read the node that starts with `event`."""
        if isinstance(event, AliasEvent):
            target = self._anchors.get(event.anchor)
            return YamlNode(event.start_mark.index, event.end_mark.index, target=target)
        assert isinstance(event, NodeEvent)
        node = YamlNode(self._find_value_start(event), event.end_mark.index)
        if event.anchor is not None:
            self._anchors[event.anchor] = node
            steps = None
        if isinstance(event, CollectionStartEvent):
            self._read_collection(node, event, steps)
        elif isinstance(event, ScalarEvent):
            self._read_scalar(node, event)
        return node

    def _read_scalar(self, node: YamlNode, event: ScalarEvent) -> None:
        node.start = min(node.start, node.end)
        if event.anchor is not None:
            self._anchored_keys[event.anchor] = _decode_scalar_key(event)
        if event.style in ("|", ">"):
            # The end mark includes trailing line breaks.
            node.end = node.start + len(self._text[node.start : node.end].rstrip())

    def _read_collection(
        self, node: YamlNode, start: CollectionStartEvent, steps: _PathTrie | None
    ) -> None:
        if steps == {}:
            end_event = self._skip_children(node)
        elif isinstance(start, MappingStartEvent):
            end_event = self._read_mapping(node, steps)
        else:
            end_event = self._read_sequence(node, steps)
        end = end_event.end_mark.index
        # The end mark of a block collection is at the next token, so only use it for flow style.
        if start.flow_style and self._text[end - 1 : end] in ("}", "]"):
            node.end = end

    def _skip_children(self, node: YamlNode) -> Event:
        """Find the end of a collection that no path enters, and record the anchors in it."""
        while not isinstance(event := self._next(), CollectionEndEvent):
            node.end = max(node.end, self.read_node(event, {}).end)
        return event

    def _read_mapping(self, node: YamlNode, steps: _PathTrie | None) -> Event:
        entries: list[MappingEntry] = []
        node.entries = entries
        while not isinstance(event := self._next(), MappingEndEvent):
            key = self._read_key(event)
            key_node = self.read_node(event, {})
            # Merged keys belong to this mapping, so the same steps apply.
            child_steps = steps if key is None or steps is None else steps.get(key, {})
            value = self.read_node(self._next(), child_steps)
            entries.append(MappingEntry(key, key_node.start, key_node.end, value))
            node.end = max(key_node.end, value.end)
        return event

    def _read_sequence(self, node: YamlNode, steps: _PathTrie | None) -> Event:
        items: list[YamlNode] = []
        node.items = items
        # The list may be merged into a mapping, so key steps also apply to its items.
        key_steps = {} if steps is None else _select_key_steps(steps)
        while not isinstance(event := self._next(), SequenceEndEvent):
            child_steps = None if steps is None else key_steps | steps.get(len(items), {})
            item = self.read_node(event, child_steps)
            items.append(item)
            node.end = max(node.end, item.end)
        return event

    def _find_value_start(self, event: NodeEvent) -> int:
        start: int = event.start_mark.index
        if event.anchor is None:
            return start
        anchor = _ANCHOR.match(self._text, start)
        return start if anchor is None else skip_blanks_and_comments(self._text, anchor.end())

    def _read_key(self, event: Event) -> str | None:
        """Return the JSON key, or None for a merge key."""
        if isinstance(event, AliasEvent):
            return self._anchored_keys.get(event.anchor, "")
        if not isinstance(event, ScalarEvent):
            return ""
        if event.style == '"' and "\ufffd" in event.value:
            # U+FFFD may be a masked surrogate, which only the JSON parser can decode.
            quoted = self._text[event.start_mark.index : event.end_mark.index]
            return json_text.parse_json_string(quoted) or event.value
        return None if is_merge_key(event) else _decode_scalar_key(event)


def _decode_scalar_key(event: ScalarEvent) -> str:
    try:
        if event.tag is not None:
            return format_json_key(resolve_tagged_scalar(event.tag, event.value))
        return event.value if event.style else format_json_key(resolve_plain_scalar(event.value))
    except ScalarError:
        return ""


def _build_path_trie(paths: Iterable[FieldPath]) -> _PathTrie:
    root: _PathTrie = {}
    for path in paths:
        step = root
        for name in path:
            step = step.setdefault(name, {})
        step[_PATH_END] = {}
    return root


def _select_key_steps(steps: _PathTrie) -> _PathTrie:
    return {name: child_steps for name, child_steps in steps.items() if isinstance(name, str)}
