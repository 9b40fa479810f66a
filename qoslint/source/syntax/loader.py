"""Conversion of one YAML or JSON document to the value that the API server receives.

Mirrors sigs.k8s.io/yaml (yaml.go: YAMLToJSON; goyaml.v2/decode.go: unmarshal, mapping, merge,
alias) on top of ruamel's parser events. A later key or merge overrides an earlier one, and aliases
share their value. Depth, node count and alias expansion are limited.
"""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Iterable, Iterator
from sys import intern
from typing import NamedTuple, NoReturn, TypeAlias, TypeVar

from ruamel.yaml import YAML
from ruamel.yaml.error import MarkedYAMLError, YAMLError
from ruamel.yaml.events import (
    AliasEvent,
    DocumentStartEvent,
    Event,
    MappingEndEvent,
    MappingStartEvent,
    ScalarEvent,
    SequenceEndEvent,
    SequenceStartEvent,
    StreamEndEvent,
)

from qoslint.core.span import LineIndex, Position
from qoslint.source.syntax import json_text
from qoslint.source.syntax.scalars import (
    ScalarError,
    format_json_key,
    resolve_plain_scalar,
    resolve_tagged_scalar,
)

ALIAS_NODES_PER_DOCUMENT = 10_000
ALIAS_NODES_PER_RUN = 100_000
_CHARACTERS_PER_NODE = 100


class AliasBudget:
    """A limit on the nodes that YAML aliases may add across all documents of a run.

    Aliases may add one node per character of input, plus 10,000 for a document and 100,000 for the
    run. Real repositories need about one per 100 characters. A per-document limit alone would not
    stop many small alias bombs. Every 100 characters of an aliased string count as another node, so
    callers can walk or serialize a value without looking for aliases.
    """

    __slots__ = ("_left",)

    def __init__(self) -> None:
        """Start with the base budget of a run."""
        self._left = ALIAS_NODES_PER_RUN

    def add_source(self, text: str) -> None:
        """Increase the budget by the length of a source."""
        self._left += len(text)

    def get_limit(self, text: str) -> int:
        """Return the number of nodes that aliases may add in this document."""
        return min(ALIAS_NODES_PER_DOCUMENT + len(text), self._left)

    def spend(self, nodes: int) -> None:
        """Deduct the nodes that a document's aliases added."""
        self._left -= nodes


def _allowed_alias_ratio(nodes: int) -> float:
    """Return the maximum fraction of aliased nodes (goyaml.v2/decode.go: allowedAliasRatio)."""
    if nodes <= 1000:
        return 1.0
    if nodes <= 400_000:
        return 0.99
    return max(0.10, 0.99 - 0.89 * (nodes - 400_000) / 3_600_000)


MAX_DEPTH = 200
MAX_NODES = 2_500_000
"""Per document, with aliases expanded."""


class YamlError(Exception):
    """A document that Kubernetes cannot parse, or that exceeds a limit."""

    def __init__(self, message: str, position: Position) -> None:
        """Store the message and the position relative to the document."""
        super().__init__(message)
        self.message = message
        self.position = position


class AliasLimitError(YamlError):
    """A document that has too many values once its aliases are expanded."""


class LoadWarning(NamedTuple):
    """A problem that only strict parsing rejects, such as a duplicate key."""

    position: Position
    message: str
    duplicate_key: str | None = None
    """The key, if the warning is that a mapping has the same key twice."""


class LoadResult(NamedTuple):
    """The JSON value of a document and its warnings."""

    value: object
    warnings: tuple[LoadWarning, ...]
    aliased_nodes: int = 0
    """The number of nodes added by aliases."""


def load_document(text: str, max_aliased: int | None = None) -> LoadResult:
    """Parse the first document of `text`. Raise YamlError if it is invalid.

    `max_aliased` limits the nodes added by aliases. None uses a new `AliasBudget`.
    """
    text = text.removeprefix("\ufeff")
    from_json = json_text.parse_json(text)
    if from_json is None or not json_text.is_within_limits(from_json.value, MAX_DEPTH, MAX_NODES):
        return load_events(text, max_aliased)
    if not from_json.has_duplicate_keys:
        return LoadResult(from_json.value, ())
    return LoadResult(from_json.value, load_events(json_text.mask_surrogates(text), 0).warnings)


try:
    from _ruamel_yaml import CParser
except ImportError:
    CParser = None

NextEvent: TypeAlias = Callable[[], Event]
_Result = TypeVar("_Result")

_FLOW_COLON_ERROR = "found unexpected ':'"
_NOT_PRINTABLE = re.compile(
    "[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x84\x86-\x9f\ud800-\udfff\ufffe\uffff]"
)
# Skips colons in tags, anchors, aliases and directives, and those that may be indicators.
_PLAIN_COLON = re.compile(r"[!&*]\S*|^%.*$|(?<=[^\s,\[\]{}\"'?:]):(?=\S)", re.MULTILINE)
_MAX_COLON_RETRIES = 20
MAX_DIRECTIVES = 100
# Also matches lines of quoted strings, but those are as rare as real directives.
_DIRECTIVE = "(?:^|[\n\r\x85\u2028\u2029])%"
_MERGE_TAG = "tag:yaml.org,2002:merge"


def read_events(text: str, reader: Callable[[NextEvent], _Result]) -> _Result:
    """Run `reader` on the parser events of `text` and return its result.

    The C parser rejects colons in plain flow scalars (`{image: nginx:1.25}`), which Kubernetes
    accepts. They are then masked and `reader` is restarted, so it may be called several times.

    Raises:
        YamlError: The text is not valid YAML.
    """
    if text.count("%") > MAX_DIRECTIVES and len(re.findall(_DIRECTIVE, text)) > MAX_DIRECTIVES:
        # The C parser takes quadratic time in the number of directives.
        raise YamlError(f"more than {MAX_DIRECTIVES} directives in one document", Position(1, 1))
    placeholder = ""
    patched = text
    for _ in range(_MAX_COLON_RETRIES):
        try:
            return reader(_create_parser(patched, placeholder))
        except MarkedYAMLError as error:
            placeholder = placeholder or _find_unused_character(text)
            if error.problem != _FLOW_COLON_ERROR or not placeholder:
                raise _convert_parser_error(error, text) from error
            patched = _mask_colons(patched, error.problem_mark.index, placeholder)
        except (YAMLError, UnicodeEncodeError) as error:
            raise _convert_character_error(error, text) from error
    raise YamlError("flow collection has too many colons", Position(1, 1))


def create_python_parser(text: str) -> NextEvent:
    """Return an event source that uses ruamel's pure Python parser."""
    events: Iterable[Event] = YAML(typ="safe", pure=True).parse(text)
    return iter(events).__next__


def is_merge_key(key: ScalarEvent) -> bool:
    """Return whether a key is the merge key `<<` (goyaml.v2/decode.go: isMerge)."""
    return key.value == "<<" and (key.implicit[0] or key.tag == _MERGE_TAG)


def _create_parser(text: str, placeholder: str) -> NextEvent:
    if CParser is None:
        return create_python_parser(text)
    next_event: NextEvent = CParser(text).get_event
    if not placeholder:
        return next_event
    return lambda: _restore_colons(next_event(), placeholder)


def _restore_colons(event: Event, placeholder: str) -> Event:
    if isinstance(event, ScalarEvent):
        event.value = event.value.replace(placeholder, ":")
    return event


def _find_unused_character(text: str) -> str:
    """Return a private-use character that is not in `text`, or "" if none is found."""
    return next((chr(code) for code in range(0xE000, 0xE100) if chr(code) not in text), "")


def _mask_colons(text: str, index: int, placeholder: str) -> str:
    """Mask the colon at `index` and, on the first call, all that are clearly in scalars."""
    if placeholder not in text:
        text = _PLAIN_COLON.sub(lambda match: placeholder if match[0] == ":" else match[0], text)
    return text[:index] + placeholder + text[index + 1 :]


def _convert_parser_error(error: MarkedYAMLError, text: str) -> YamlError:
    index = min(error.problem_mark.index, len(text))
    if text[index : index + 1] == "\t" and "cannot start any token" in error.problem:
        return YamlError(
            "tabs are not allowed in YAML indentation", LineIndex(text).position(index)
        )
    message = f"{error.context}: {error.problem}" if error.context else error.problem
    if not text[index:].strip() and error.context_mark is not None:
        # Report an unterminated construct where it starts.
        index = error.context_mark.index
    last = len(text.rstrip()) - 1
    return YamlError(message, LineIndex(text).position(max(min(index, last), 0)))


def _convert_character_error(error: Exception, text: str) -> YamlError:
    """Locate a forbidden character, for which the C parser gives only a byte offset."""
    match = _NOT_PRINTABLE.search(text)
    if match is None:
        return YamlError(str(error).partition("\n")[0], Position(1, 1))
    message = f"the character U+{ord(match[0]):04X} is not allowed in YAML"
    return YamlError(message, LineIndex(text).position(match.start()))


MAX_WARNINGS = 100
_MAX_NAME_LENGTH = 100


def load_events(text: str, max_aliased: int | None = None) -> LoadResult:
    """Parse like `load_document`, but always with the YAML parser, even for JSON."""
    limit = AliasBudget().get_limit(text) if max_aliased is None else max_aliased

    def read(next_event: NextEvent) -> LoadResult:
        return _YamlDecoder(text, next_event, limit).read_document()

    try:
        return read_events(text, read)
    except _DecodeError as error:
        raise YamlError(error.message, LineIndex(text).position(error.index)) from error


class _DecodeError(Exception):
    def __init__(self, message: str, index: int) -> None:
        super().__init__(message)
        self.message = message
        self.index = index


class _Anchor:
    """An anchored value and its size. `nodes` is None until it has been fully read."""

    __slots__ = ("height", "nodes", "text_nodes", "value")

    def __init__(self, value: object) -> None:
        self.value = value
        self.nodes: int | None = None
        self.text_nodes = 0
        self.height = 0


class _YamlDecoder:
    """A recursive decoder of the events of one document."""

    __slots__ = (
        "_aliased",
        "_aliased_text",
        "_anchors",
        "_deepest",
        "_depth",
        "_max_aliased",
        "_next",
        "_nodes",
        "_non_finite",
        "_text",
        "_text_nodes",
        "_warnings",
    )

    def __init__(self, text: str, next_event: NextEvent, max_aliased: int) -> None:
        self._text = text
        self._max_aliased = max_aliased
        self._next = next_event
        self._anchors: dict[str, _Anchor] = {}
        self._warnings: list[tuple[int, str, str | None]] = []
        # Like goyaml's decodeCount, this includes the document node.
        self._nodes = 1
        self._aliased = 0
        # The extra nodes for long strings, which goyaml does not count; see `AliasBudget`.
        self._text_nodes = 0
        self._aliased_text = 0
        self._depth = 0
        self._deepest = 0
        self._non_finite: int | None = None

    def read_document(self) -> LoadResult:
        """Decode the first document. An empty stream is null."""
        next_event = self._next
        next_event()
        start = next_event()
        if isinstance(start, StreamEndEvent):
            return LoadResult(None, ())
        if isinstance(start, DocumentStartEvent) and start.version not in (None, (1, 1)):
            raise _build_decode_error(
                "found incompatible YAML document, only %YAML 1.1 is read", start
            )
        value = self._read_value(next_event())
        if self._non_finite is not None and _has_non_finite(value):
            raise _DecodeError("NaN and infinity are not valid in JSON", self._non_finite)
        end = next_event()
        self._check_limits(end)
        self._check_trailing_content(end)
        return LoadResult(value, tuple(self._locate_warnings()), self._aliased + self._aliased_text)

    def _locate_warnings(self) -> Iterator[LoadWarning]:
        if self._warnings:
            lines = LineIndex(self._text)
            for index, message, duplicate_key in self._warnings:
                yield LoadWarning(lines.position(index), message, duplicate_key)

    def _check_trailing_content(self, end: Event) -> None:
        """Warn about content after the document, which Kubernetes ignores even if invalid."""
        try:
            rest = self._next()
        except YAMLError:
            rest = None
        if not isinstance(rest, StreamEndEvent):
            self._warn("content after the end of the document is ignored", end)

    def _read_value(self, event: Event) -> object:
        self._nodes += 1
        if type(event) is ScalarEvent:
            self._text_nodes += len(event.value) // _CHARACTERS_PER_NODE
            if event.ctag is None and event.anchor is None:
                if event.style:
                    return event.value
                if type(value := resolve_plain_scalar(event.value)) is str:
                    return intern(value)  # Most keys and names recur in many documents.
            return self._read_scalar(event)
        if type(event) is MappingStartEvent or type(event) is SequenceStartEvent:
            return self._read_collection(event)
        assert isinstance(event, AliasEvent)
        return self._read_alias(event)

    def _read_scalar(self, event: ScalarEvent) -> object:
        if event.ctag is not None:
            value: object = _decode_tagged(event)
        else:
            value = event.value if event.style else resolve_plain_scalar(event.value)
        if isinstance(value, float) and not math.isfinite(value):
            # This is an error only if no later key overrides it.
            self._non_finite = event.start_mark.index
        if event.anchor is not None:
            anchor = self._anchors[event.anchor] = _Anchor(value)
            anchor.nodes = 1
            anchor.text_nodes = len(event.value) // _CHARACTERS_PER_NODE
        return value

    def _read_collection(self, start: MappingStartEvent | SequenceStartEvent) -> object:
        nodes, text_nodes, deepest, anchor = self._nodes, self._text_nodes, self._deepest, None
        if start.anchor is not None:
            anchor = self._anchors[start.anchor] = _Anchor(None)
        self._depth += 1
        self._deepest = self._depth
        self._check_limits(start)
        value = self._read_mapping() if type(start) is MappingStartEvent else self._read_sequence()
        self._depth -= 1
        if anchor is not None:
            anchor.value = value
            anchor.nodes = self._nodes - nodes + 1  # The collection itself was already counted.
            anchor.text_nodes = self._text_nodes - text_nodes
            anchor.height = self._deepest - self._depth
        self._deepest = max(self._deepest, deepest)
        return value

    def _read_mapping(self) -> dict[str, object]:
        mapping: dict[str, object] = {}
        # Keys of different types, such as 1 and "1", can become the same JSON key.
        types: dict[str, type] = {}
        next_event = self._next
        while type(event := next_event()) is not MappingEndEvent:
            if type(event) is ScalarEvent and event.value == "<<" and is_merge_key(event):
                self._merge(next_event(), mapping)
                continue
            raw_key = self._read_value(event)
            key = raw_key if type(raw_key) is str else _decode_key(raw_key, event)
            if key in mapping:
                self._warn_of_duplicate(key, types.get(key, str), type(raw_key), event)
            if types or type(raw_key) is not str:
                types[key] = type(raw_key)
            mapping[key] = self._read_value(next_event())
        return mapping

    def _read_sequence(self) -> list[object]:
        items: list[object] = []
        next_event = self._next
        while type(event := next_event()) is not SequenceEndEvent:
            items.append(self._read_value(event))
        return items

    def _merge(self, event: Event, target: dict[str, object]) -> None:
        """Merge a mapping or a list of mappings. Earlier list items take precedence."""
        value = self._read_value(event)
        merged = value if type(event) is SequenceStartEvent else [value]
        if not isinstance(merged, list) or not all(isinstance(item, dict) for item in merged):
            raise _build_decode_error(
                "map merge requires map or sequence of maps as the value", event
            )
        for mapping in reversed(merged):
            for key in mapping.keys() & target.keys():
                self._warn_of_duplicate(key, str, str, event)
            target.update(mapping)

    def _read_alias(self, event: AliasEvent) -> object:
        anchor = self._anchors.get(event.anchor)
        if anchor is None:
            raise _build_decode_error(
                f"unknown anchor '{_truncate_name(event.anchor)}' referenced", event
            )
        if anchor.nodes is None:
            raise _build_decode_error(
                f"anchor '{_truncate_name(event.anchor)}' value contains itself", event
            )
        self._nodes += anchor.nodes
        self._aliased += anchor.nodes
        self._text_nodes += anchor.text_nodes
        self._aliased_text += anchor.text_nodes
        self._deepest = max(self._deepest, self._depth + anchor.height)
        self._check_limits(event)
        return anchor.value

    def _check_limits(self, event: Event) -> None:
        if self._deepest > MAX_DEPTH:
            raise _build_decode_error(f"nested deeper than {MAX_DEPTH} levels", event)
        if self._nodes + self._aliased_text > MAX_NODES:
            self._reject_aliases(f"more than {MAX_NODES:,} values after expanding aliases", event)
        if self._aliased > 100 and self._aliased > self._nodes * _allowed_alias_ratio(self._nodes):
            self._reject_aliases("document contains excessive aliasing", event)
        if self._aliased + self._aliased_text > self._max_aliased:
            self._reject_aliases(f"aliases expand to more than {self._max_aliased:,} values", event)

    def _reject_aliases(self, message: str, event: Event) -> NoReturn:
        raise AliasLimitError(message, LineIndex(self._text).position(event.start_mark.index))

    def _warn_of_duplicate(self, key: str, old_type: type, new_type: type, event: Event) -> None:
        name = _truncate_name(key)
        if old_type is new_type:
            self._warn(f'key "{name}" already set in map', event, duplicate_key=key)
        else:
            self._warn(f'key "{name}" appears with two types; the result is undefined', event)

    def _warn(self, message: str, event: Event, duplicate_key: str | None = None) -> None:
        if len(self._warnings) < MAX_WARNINGS:
            self._warnings.append((event.start_mark.index, message, duplicate_key))


def _build_decode_error(message: str, event: Event) -> _DecodeError:
    return _DecodeError(message, event.start_mark.index)


def _decode_key(raw_key: object, event: Event) -> str:
    try:
        return intern(format_json_key(raw_key))
    except ScalarError as error:
        raise _build_decode_error(str(error), event) from error


def _decode_tagged(event: ScalarEvent) -> object:
    try:
        return resolve_tagged_scalar(event.tag or "", event.value)
    except ScalarError as error:
        raise _build_decode_error(str(error), event) from error


def _truncate_name(name: str) -> str:
    return name if len(name) <= _MAX_NAME_LENGTH else f"{name[:_MAX_NAME_LENGTH]}…"


def _has_non_finite(value: object) -> bool:
    pending, seen = [value], set[int]()
    while pending:
        current = pending.pop()
        if isinstance(current, float) and not math.isfinite(current):
            return True
        if isinstance(current, dict | list) and id(current) not in seen:
            seen.add(id(current))
            pending.extend(current.values() if isinstance(current, dict) else current)
    return False
