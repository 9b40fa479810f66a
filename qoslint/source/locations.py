"""Source locations of fields, computed on demand by parsing the document again."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import NamedTuple, TypeAlias

from qoslint.core.progress import stage
from qoslint.core.results.findings import (
    FieldPart,
    FieldRef,
    Location,
    LossKind,
    LostValues,
    ObjectId,
    SourceTextLookup,
)
from qoslint.core.run_cache import cache_for_run
from qoslint.core.span import (
    FieldPath,
    LineIndex,
    Position,
    Span,
    get_at_path,
    get_line_span,
    split_lines,
)
from qoslint.source.document import Document, InvalidDocument, LocationQuery, SourceMap
from qoslint.source.embedded import Fragment, find_string_content, parse_fragment, select_document
from qoslint.source.syntax.nodes import MappingEntry, YamlNode, get_effective_entries, parse_nodes

_OTHER_SECTION: Mapping[str | int, str] = {"requests": "limits", "limits": "requests"}


class _FieldNode(NamedTuple):
    """A field's value and, unless it is a list item or the root, its mapping entry."""

    entry: MappingEntry | None
    value: YamlNode


def locate_field(
    document: Document, path: FieldPath, part: FieldPart = FieldPart.ENTRY
) -> tuple[Span, bool]:
    """Return (span, exact) for one field. See `locate_fields`."""
    return locate_fields(document, [(path, part)])[0]


def locate_fields(
    document: Document, fields: Iterable[tuple[FieldPath, FieldPart]]
) -> list[tuple[Span, bool]]:
    """Return (span, exact) for each field, with line numbers relative to the file.

    A missing field maps to the key of its nearest ancestor and is not exact. For a list item, its
    `name` entry or first key serves as the key. A path may continue into the YAML in a string; see
    `source.embedded`. If that is not possible, the span is the whole entry of the string.
    """
    fields, text = list(fields), document.text
    root, lines = parse_nodes(text, [path for path, _ in fields]), LineIndex(text)
    found = (_find_offsets(text, root, path, part) for path, part in fields)
    return [_convert_offsets(offsets, lines, document.line) for offsets in found]


def find_field_line(document: Document, path: FieldPath) -> int:
    """Return the line of a field. Consecutive calls for one document parse it only once."""
    return locate_in_text(document.text, document.line, path, FieldPart.ENTRY)[0].start.line


@lru_cache(maxsize=8192)  # Every render round and revision looks up the same GitOps objects.
def locate_in_text(text: str, line: int, path: FieldPath, part: FieldPart) -> tuple[Span, bool]:
    """Like `locate_field`, for a document that starts at `line`. Recent parses are reused."""
    root, lines = _parse_fully(text)
    return _convert_offsets(_find_offsets(text, root, path, part), lines, line)


def read_field_text(field: LocationQuery) -> str:
    """Return a value as its own document writes it, without quotes, or "" if it is not there."""
    text = field.document.text if isinstance(field.document, Document) else ""
    start, end, missing_steps = _find_offsets(
        text, _parse_fully(text)[0], field.path, FieldPart.VALUE
    )
    return "" if missing_steps else text[start:end].strip("\"'")


@lru_cache(maxsize=8)
def _parse_fully(text: str) -> tuple[YamlNode, LineIndex]:
    return parse_nodes(text, None), LineIndex(text)


class RepeatedKey(NamedTuple):
    """A key that one mapping has more than once."""

    path: FieldPath
    entries: Sequence[Mapping[FieldPath, str]]
    """For each entry with that key, the text of its scalars by their path in the document."""
    data: object
    """The whole document, in which the last entry counts."""

    def list_discarded(self, kept: int = -1) -> frozenset[tuple[FieldPath, str]]:
        """Return the scalars that the entry at the index `kept` lacks. Usually the last is kept."""
        scalars = {scalar for entry in self.entries for scalar in entry.items()}
        return frozenset(scalars - self.entries[kept].items())

    def find_loss(self, discarded: frozenset[tuple[FieldPath, str]]) -> LostValues:
        """Return the discarded settings or, if there are none, those that one entry may stand for.

        If a block has the same `requests` twice, and no `limits`, the limits are probably meant.
        """
        if discarded or self.path[-1] not in (*_OTHER_SECTION, "cpu", "memory"):
            return LostValues(LossKind.REPEATED_KEY, discarded)
        meant = set()
        for path, value in self.entries[0].items() & self.entries[-1].items():
            if len(path) > 1 and path[-2] in _OTHER_SECTION and path[-1] in ("cpu", "memory"):
                other = (*path[:-2], _OTHER_SECTION[path[-2]], path[-1])
                if get_at_path(self.data, other) is None:
                    meant.add((other, value))
        return LostValues(LossKind.REPEATED_AMOUNT, frozenset(meant))


@cache_for_run(maxsize=1)  # Every item of a List asks.
def find_repeated_keys(document: Document) -> Sequence[RepeatedKey]:
    """Return the keys that repeat in a mapping of the document."""
    if not document.notices:
        return ()
    repeated = []
    pending: list[tuple[FieldPath, YamlNode]] = [((), parse_root(document, None))]
    while pending:
        path, node = pending.pop()
        pending += [((*path, index), item) for index, item in enumerate(node.items)]
        values: defaultdict[FieldPath, list[YamlNode]] = defaultdict(list)
        for key, _, _, value in node.entries:
            if key is not None:  # Overriding a merged key is deliberate.
                values[*path, key].append(value)
                pending.append(((*path, key), value))
        for field, nodes in values.items():
            if len(nodes) > 1:
                entries = [dict(_iter_scalars(document.text, item, field)) for item in nodes]
                repeated.append(RepeatedKey(field, entries, document.data))
    return repeated


def _iter_scalars(text: str, node: YamlNode, path: FieldPath) -> Iterator[tuple[FieldPath, str]]:
    """Yield the scalars that are not empty. The loader has limited the expansion of aliases."""
    node = node.resolve_alias()
    for index, item in enumerate(node.items):
        yield from _iter_scalars(text, item, (*path, index))
    for key, entry in get_effective_entries(node).items():
        yield from _iter_scalars(text, entry.value, (*path, key))
    if not (node.items or node.entries):
        value = text[node.start : node.end].strip("\"'")
        if value not in ("", "{}", "[]", "null", "~"):
            yield path, value


def parse_root(document: Document, paths: Iterable[FieldPath] | None) -> YamlNode:
    """Return a syntax tree of the document that covers `paths`."""
    return parse_nodes(document.text, paths)


class _Offsets(NamedTuple):
    """The text that stands for a field, and how many steps of the field's path are not there."""

    start: int
    end: int
    missing_steps: int


def _find_offsets(text: str, root: YamlNode, path: FieldPath, part: FieldPart) -> _Offsets:
    field = _FieldNode(None, root)
    for depth, step in enumerate(path):
        node = field.value.resolve_alias()
        if child := _get_child(node, step):
            field = child
            continue
        is_string = text.startswith(("|", ">", '"', "'"), node.start) and not node.entries
        if is_string and (inner := _find_in_string(text, node, path[depth:], part)):
            return inner
        # A string may have the field, so an edit to any of its lines concerns the field.
        nearest = _get_offsets(field, FieldPart.ENTRY if is_string else FieldPart.KEY)
        return _Offsets(*nearest, len(path) - depth)
    return _Offsets(*_get_offsets(field, part), 0)


def _find_in_string(text: str, node: YamlNode, path: FieldPath, part: FieldPart) -> _Offsets | None:
    """Continue a path in the YAML of a string. Return None if that has no step of the path."""
    content = find_string_content(text, node)
    selected = content and select_document(text, content, path)
    if not selected:
        return None
    (start, end), path = selected
    fragment = parse_fragment(text[start:end])
    if not isinstance(fragment, Fragment):
        return None
    inner = _find_offsets(fragment.text, fragment.root, path, part)
    if path and inner.missing_steps == len(path):
        return None
    return inner._replace(start=start + inner.start, end=start + inner.end)


def _convert_offsets(offsets: _Offsets, lines: LineIndex, first_line: int) -> tuple[Span, bool]:
    start, end = lines.position(offsets.start), lines.position(offsets.end)
    span = Span(
        Position(start.line + first_line - 1, start.column),
        Position(end.line + first_line - 1, end.column),
    )
    return span, not offsets.missing_steps


def _get_child(node: YamlNode, step: str | int) -> _FieldNode | None:
    if isinstance(step, str):
        return _get_entry(node, step)
    if 0 <= step < len(node.items):
        return _FieldNode(None, node.items[step])
    return None


def _get_entry(node: YamlNode, key: str) -> _FieldNode | None:
    entry = get_effective_entries(node).get(key)
    return None if entry is None else _FieldNode(entry, entry.value)


def _get_offsets(field: _FieldNode, part: FieldPart) -> tuple[int, int]:
    entry, value = field
    if entry is None:
        return (
            _get_item_offsets(value.resolve_alias())
            if part is FieldPart.KEY
            else (value.start, value.end)
        )
    if part is FieldPart.KEY or (part is FieldPart.VALUE and value.start == value.end):
        # An empty value has no text of its own.
        return entry.start, entry.end
    if part is FieldPart.VALUE:
        return value.start, value.end
    return entry.start, max(entry.end, value.end)


def _get_item_offsets(value: YamlNode) -> tuple[int, int]:
    """Return the offsets of a list item's `name` entry, or else of its first key."""
    name = _get_entry(value, "name")
    if name is not None and name.entry is not None and name.value.end >= name.entry.start:
        return name.entry.start, max(name.entry.end, name.value.end)
    first = next(iter(value.entries), None)
    if first is not None:
        return first.start, first.end
    return value.start, value.end


@dataclass(frozen=True, slots=True, eq=False)
class FileSourceMap:
    """The source map of files that are deployed unchanged."""

    files: Mapping[str, str]
    """File paths by source id."""

    def locate(self, queries: Sequence[LocationQuery]) -> Sequence[Location]:
        """Return the location of each field, or of its nearest existing parent."""
        return [self.guess_location(query) for query in queries]

    def guess_location(self, query: LocationQuery) -> Location:
        """Return the location of one field."""
        document, path, part = query
        file = self.files[document.source.id]
        if isinstance(document, InvalidDocument):
            return Location(file, document.span)
        return Location(file, *locate_field(document, path, part))


DocumentIndex: TypeAlias = Mapping[tuple[str, int], Document | InvalidDocument]
"""Documents by (source ID, document number)."""


@stage("mapping results to source lines")
def locate_refs(refs: Iterable[FieldRef], documents: DocumentIndex) -> dict[FieldRef, Location]:
    """Return the location of each reference, using one call per document or source map.

    A reference into an invalid document maps to the parse error.
    """
    by_document: defaultdict[tuple[str, int], dict[FieldRef, None]] = defaultdict(dict)
    for ref in refs:
        by_document[ref.object.source, ref.object.document][ref] = None
    locations: dict[FieldRef, Location] = {}
    by_source_map: defaultdict[SourceMap, dict[FieldRef, LocationQuery]] = defaultdict(dict)
    for key, document_refs in by_document.items():
        document = documents[key]
        file = document.source.path
        if document.source.rendered is not None:
            by_source_map[document.source.rendered.source_map].update(
                (ref, LocationQuery(document, _get_document_path(ref), ref.part))
                for ref in document_refs
            )
            continue
        if isinstance(document, InvalidDocument):
            locations.update((ref, Location(file, document.span)) for ref in document_refs)
            continue
        paths = [(_get_document_path(ref), ref.part) for ref in document_refs]
        spans = locate_fields(document, paths)
        for ref, (span, exact) in zip(document_refs, spans, strict=True):
            locations[ref] = Location(file, span, exact)
    for source_map, queries in by_source_map.items():
        locations.update(zip(queries, source_map.locate(tuple(queries.values())), strict=True))
    return locations


def locate_query(query: LocationQuery) -> Location:
    """Return the location to edit for one field. This may render its document again."""
    return locate_queries([query])[query]


def guess_query(query: LocationQuery) -> Location:
    """Return the most likely location of one field, without rendering its document again."""
    rendered = query.document.source.rendered
    return rendered.source_map.guess_location(query) if rendered else locate_query(query)


def locate_queries(queries: Iterable[LocationQuery]) -> dict[LocationQuery, Location]:
    """Return the location to edit for each field, in batches like `locate_refs`."""
    refs, documents = {}, {}
    for query in queries:
        document, path, part = query
        refs[query] = FieldRef(ObjectId(document.source.id, document.number, ()), path, part)
        documents[document.source.id, document.number] = document
    locations = locate_refs(refs.values(), documents) if refs else {}
    return {query: locations[ref] for query, ref in refs.items()}


def narrow_to_line(
    location: Location, line_text: str, inputs: Iterable[str], read_text: SourceTextLookup
) -> Location:
    """Return the last line with `line_text` in a field that holds a file, or else the field.

    Lines are compared in lower case, without quotes and extra spaces. If the field lacks the text,
    as when a generator or a template fills it, the line can be in the only one of `inputs` with it.
    A line also matches if it has the text as an option, as in a script or a list of flags.
    """
    pattern = re.compile(rf"{re.escape(line_text)}$|[^#]*--{re.escape(line_text)}\b")

    def list_lines(file: str) -> list[str]:
        text = (read_text(file) or "").lower().replace('"', "").replace("'", "")
        return [" ".join(line.split()) for line in split_lines(text)]

    def list_numbers(file: str) -> list[int]:
        return [number for number, line in enumerate(list_lines(file), 1) if pattern.match(line)]

    file, (start, end) = location.file, location.span
    numbers = [number for number in list_numbers(file) if start.line <= number <= end.line]
    if line_text not in " ".join(list_lines(file)[start.line - 1 : end.line]):
        others = [other for other in inputs if list_numbers(other)]
        if len(others) == 1:
            file, numbers = others[0], list_numbers(others[0])
    if not numbers:
        return location
    span = get_line_span(read_text(file) or "", numbers[-1])
    return replace(location, file=file, span=span, exact=True)


def _get_document_path(ref: FieldRef) -> FieldPath:
    """Return the field's path from the document root, which may be a List."""
    return (*ref.object.root, *ref.path)
