"""Search for the input leaf that sets a built field, by rebuilding with sentinel values.

Suppose that the output has `memory: 1Gi`, and so do the base and a patch. Each candidate is given
its own *sentinel*, and the one that reaches the output is the source:

    base     memory: zq00000x
    patch    memory: zq00001x
    output   memory: zq00001x    the patch sets the field

One build tests many candidates for many fields. Leaves with the same key and value are tried first,
then those with the same value, then those with the same key. Leaves that can change the structure
of the output come last, a few at a time.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cache
from typing import NamedTuple, TypeAlias

from qoslint.core.results.findings import EditValue, FieldPart
from qoslint.core.span import FieldPath, LineIndex, Span, get_at_path
from qoslint.renderers.kustomize import documents as kustomize_documents
from qoslint.renderers.kustomize.sourcemap.leaves import InputDocument, InputLeaf, get_last_key
from qoslint.renderers.parsing import ResourceId
from qoslint.source.document import Document, try_load_yaml
from qoslint.source.edit.replacements import apply_splices
from qoslint.source.edit.splices import Splice
from qoslint.source.locations import locate_field, locate_fields
from qoslint.source.syntax.json_text import dump_json

_ANCHOR = re.compile(r"&[^\s,\[\]{}]+\s+")
_SENTINEL = re.compile(r"zq(\d{5})x|\b(173\d{7})\b")
_IMAGE_TAG = re.compile(r":[\w.-]+\Z")
_FIRST_NUMERIC_SENTINEL = 1_730_000_000
"""Numeric sentinels must fit in an int32."""


def _create_sentinel(number: int, leaf: InputLeaf) -> EditValue:
    """Return a replacement value for `leaf` that encodes `number`.

    An image keeps its name, which Kustomize matches on, and gets a new tag. A boolean becomes a
    number, since Kustomize does not check the types in an object.
    """
    if isinstance(leaf.value, int | float):
        return _FIRST_NUMERIC_SENTINEL + number
    token = f"zq{number:05}x"
    if leaf.key == "image" and isinstance(leaf.value, str) and _IMAGE_TAG.search(leaf.value):
        return _IMAGE_TAG.sub(f":{token}", leaf.value)
    return token


def _find_sentinel_number(value: object) -> int | None:
    """Return the number of the last sentinel in `value`, or None."""
    matches = _SENTINEL.findall(str(value))
    if not matches:
        return None
    token, number = matches[-1]
    return int(token) if token else int(number) - _FIRST_NUMERIC_SENTINEL


def _has_sentinel(document: str) -> bool:
    """Return whether a document's text contains a sentinel."""
    return _SENTINEL.search(document) is not None


def insert_sentinels(
    texts: Mapping[str, str], values: Mapping[InputLeaf, EditValue]
) -> dict[str, str]:
    """Replace leaves with `values` and return the new text of each affected file."""
    by_source: dict[InputDocument, dict[InputLeaf, EditValue]] = defaultdict(dict)
    for leaf, value in values.items():
        by_source[leaf.source][leaf] = value
    splices: dict[_EditBuffer, list[Splice]] = defaultdict(list)
    for source, sentinels in by_source.items():
        splices[_get_buffer(source)] += _splice_leaves(source.document, sentinels)

    result = {}
    # Edit the innermost documents first, because each is a string in its parent.
    while splices:
        buffer = max(splices, key=lambda item: item.depth)
        disjoint = _drop_overlaps(splices.pop(buffer))
        if buffer.parent is None:
            result[buffer.file] = apply_splices(texts[buffer.file], disjoint)
        else:
            source, path = buffer.parent
            replacement = dump_json(apply_splices(buffer.text, disjoint))
            splices[_get_buffer(source)].append(_splice_scalar(source.document, path, replacement))
    return result


class _EditBuffer(NamedTuple):
    """A text that is edited as a unit: a file or an embedded YAML string."""

    file: str
    depth: int
    text: str
    parent: tuple[InputDocument, FieldPath] | None


def _get_buffer(source: InputDocument) -> _EditBuffer:
    depth, ancestor = 0, source
    while ancestor.parent is not None:
        ancestor, _ = ancestor.parent
        depth += 1
    embedded_text = source.document.source.text if source.parent is not None else ""
    return _EditBuffer(source.file, depth, embedded_text, source.parent)


def _splice_scalar(document: Document, path: FieldPath, replacement: str) -> Splice:
    """Replace a scalar with JSON text, which is valid in any YAML context."""
    span, _ = locate_field(document, path, FieldPart.VALUE)
    lines = LineIndex(document.source.text)
    return Splice(lines.index(span.start), lines.index(span.end), replacement)


def _splice_leaves(document: Document, sentinels: Mapping[InputLeaf, EditValue]) -> list[Splice]:
    lines = LineIndex(document.source.text)
    # The leaves of a Helm template know their spans. Those of a YAML document must be located.
    spans: Sequence[tuple[Span, bool]] = [(leaf.span, True) for leaf in sentinels if leaf.span]
    if not spans:
        spans = locate_fields(document, [(leaf.path, FieldPart.VALUE) for leaf in sentinels])
    splices = []
    for leaf, (span, exact) in zip(sentinels, spans, strict=True):
        start, end = lines.index(span.start), lines.index(span.end)
        if anchor := _ANCHOR.match(document.source.text, start, end):
            start = anchor.end()  # Aliases still need the anchor.
        if exact:
            splices.append(Splice(start, end, _format_sentinel(leaf.value, sentinels[leaf])))
    return splices


def _format_sentinel(value: object, sentinel: EditValue) -> str:
    text = dump_json(sentinel)
    if isinstance(value, dict):
        return f"{{{text}: {text}}}"
    return f"[{text}]" if isinstance(value, list) else text


def _drop_overlaps(splices: Iterable[Splice]) -> list[Splice]:
    """Keep the first of overlapping splices. Aliased leaves share one position."""
    disjoint: list[Splice] = []
    for splice in sorted(splices):
        if not disjoint or splice.start >= disjoint[-1].end:
            disjoint.append(splice)
    return disjoint


MAX_BUILDS = 40
"""Per search. Fields still unresolved are located in their source document."""

_MAX_ROUNDS = 12
_SUBSTRING_KEYS = frozenset({"newTag", "newName", "digest", "namePrefix", "nameSuffix"})


class OutputLeaf(NamedTuple):
    """A scalar or empty collection in an output document."""

    document: int
    path: FieldPath


class _LeafQuery(NamedTuple):
    """A key and value to find candidates for. An empty collection is stored as a string."""

    key: str
    value: str | int | float | bool
    comparable: Hashable


def _build_query(target: OutputLeaf, value: object) -> _LeafQuery:
    scalar = value if isinstance(value, str | int | float | bool) else str(value)
    return _LeafQuery(get_last_key(target.path), scalar, make_comparable(value))


Rebuild: TypeAlias = Callable[[Mapping[InputLeaf, EditValue]], "Sequence[str] | None"]
"""A function that builds with replaced leaves. It returns documents, or None on failure."""


class LeafSearch:
    """A search for the sources of several fields of one build."""

    def __init__(
        self, leaves: Sequence[InputLeaf], documents: Sequence[str], rebuild: Rebuild
    ) -> None:
        """Index the leaves. `documents` is the output of the unmodified build."""
        self._identities = [kustomize_documents.scan_built_id(document) for document in documents]
        self._rebuild = rebuild
        self._remaining_builds = MAX_BUILDS
        self._by_value: defaultdict[Hashable, list[InputLeaf]] = defaultdict(list)
        self._by_key: defaultdict[str, list[InputLeaf]] = defaultdict(list)
        for leaf in leaves:
            self._by_value[make_comparable(leaf.value)].append(leaf)
            self._by_key[leaf.key].append(leaf)
        self._asserted_values = frozenset(_iter_asserted_values(leaves))
        self._untested: set[InputLeaf] = set()
        self.matches: dict[OutputLeaf, InputLeaf] = {}

    def run(self, targets: Mapping[OutputLeaf, object]) -> None:
        """Fill `matches` for `targets`, which maps each field to its built value."""
        self.matches = {}
        for find in (self._find_by_key_and_value, self._find_by_value, self._find_by_key):
            unresolved = self._get_unresolved(targets)
            if not unresolved:
                return
            self._try_candidates(self._list_safe_candidates(unresolved, find), unresolved)
        self._try_individually(self._get_unresolved(targets))

    def run_on_equal_values(self, targets: Mapping[OutputLeaf, object]) -> None:
        """Fill `matches` only from the leaves that have the value of a field."""
        candidates = self._list_safe_candidates(
            targets, lambda query: self._by_value[query.comparable]
        )
        self._try_candidates(candidates, targets)

    def find_undecided(self, targets: Mapping[OutputLeaf, object]) -> set[OutputLeaf]:
        """Return the unmatched fields with a candidate that no build could test."""
        untested = {make_comparable(leaf.value) for leaf in self._untested}
        unresolved = self._get_unresolved(targets)
        return {
            target for target, value in unresolved.items() if make_comparable(value) in untested
        }

    def _list_safe_candidates(
        self, targets: Mapping[OutputLeaf, object], find: Callable[[_LeafQuery], list[InputLeaf]]
    ) -> list[InputLeaf]:
        """Return the candidates that can all be replaced at once without breaking the build."""
        queries = {_build_query(target, value) for target, value in targets.items()}
        candidates: dict[InputLeaf, None] = {}
        for query in sorted(queries, key=repr):
            for leaf in find(query):
                is_asserted = make_comparable(leaf.value) in self._asserted_values
                if not is_asserted and not leaf.is_structural:
                    candidates[leaf] = None
        return list(candidates)

    def _get_unresolved(self, targets: Mapping[OutputLeaf, object]) -> dict[OutputLeaf, object]:
        return {target: value for target, value in targets.items() if target not in self.matches}

    def _find_by_key_and_value(self, query: _LeafQuery) -> list[InputLeaf]:
        return [leaf for leaf in self._by_value[query.comparable] if leaf.key == query.key]

    def _find_by_value(self, query: _LeafQuery) -> list[InputLeaf]:
        """Return the leaves that equal the value or are a substring of it."""
        candidates = list(self._by_value[query.comparable])
        if not isinstance(query.value, str):
            return candidates + self._by_value[str(query.value)]
        length = len(query.value)
        for value, leaves in self._by_value.items():
            if not (isinstance(value, str) and len(value) < length and value in query.value):
                continue
            if len(value) > 1:
                candidates += leaves
            else:  # Single characters match too often, but an image tag may be one digit.
                candidates += [leaf for leaf in leaves if leaf.key in _SUBSTRING_KEYS]
        return candidates

    def _find_by_key(self, query: _LeafQuery) -> list[InputLeaf]:
        return self._by_key[query.key]

    def _try_individually(self, targets: Mapping[OutputLeaf, object]) -> None:
        """Try one candidate per field in each build, including structural leaves.

        A unique match of key and value is accepted without a build, unless its trial has failed.
        """
        queues: dict[_LeafQuery, list[InputLeaf]] = {}
        for target, value in targets.items():
            query = _build_query(target, value)
            if query not in queues:
                queues[query] = self._rank_candidates(query)
            same_key = [leaf for leaf in queues[query] if leaf.key == query.key]
            is_unique = (
                len(same_key) == 1 and make_comparable(same_key[0].value) == query.comparable
            )
            if is_unique and same_key[0] not in self._untested:
                self.matches[target] = same_key[0]

        for rank in range(_MAX_ROUNDS):
            candidates: dict[InputLeaf, None] = {}
            for target, value in self._get_unresolved(targets).items():
                queue = queues[_build_query(target, value)]
                if rank < len(queue):
                    candidates[queue[rank]] = None
            self._try_candidates(list(candidates), targets)

    def _rank_candidates(self, query: _LeafQuery) -> list[InputLeaf]:
        candidates = [*self._find_by_key_and_value(query), *self._find_by_value(query)]
        return sorted(dict.fromkeys(candidates), key=lambda leaf: leaf.key != query.key)

    def _try_candidates(
        self, candidates: Sequence[InputLeaf], targets: Mapping[OutputLeaf, object]
    ) -> None:
        """Replace all candidates in one build, and bisect them if the build fails."""
        if not candidates or self._remaining_builds <= 0:
            self._untested.update(candidates)
            return
        self._remaining_builds -= 1
        sentinels = {leaf: _create_sentinel(number, leaf) for number, leaf in enumerate(candidates)}
        documents = self._rebuild(sentinels)
        if documents is not None:
            self._record_matches(documents, candidates, targets)
        elif len(candidates) > 1:
            middle = len(candidates) // 2
            self._try_candidates(candidates[:middle], targets)
            self._try_candidates(candidates[middle:], targets)
        else:
            self._untested.update(candidates)

    def _record_matches(
        self,
        documents: Sequence[str],
        candidates: Sequence[InputLeaf],
        targets: Mapping[OutputLeaf, object],
    ) -> None:
        """Match each field to the candidate whose sentinel it has in the rebuilt `documents`."""
        identities = [kustomize_documents.scan_built_id(document) for document in documents]
        indexes = _match_documents(self._identities, identities)

        @cache
        def load_if_changed(index: int) -> object:
            text = documents[index]
            return try_load_yaml(text) if _has_sentinel(text) else None

        for target in targets:
            index = indexes.get(target.document)
            if index is None or target in self.matches:
                continue
            after = get_at_path(load_if_changed(index), target.path)
            number = _find_sentinel_number(after)
            if number is not None and number < len(candidates):
                self.matches[target] = candidates[number]


def _iter_asserted_values(leaves: Iterable[InputLeaf]) -> Iterator[object]:
    """Yield the values of JSON patch `test` operations."""
    for leaf in leaves:
        if leaf.path[-1:] == ("value",):
            operation = get_at_path(leaf.source.document.data, leaf.path[:-1])
            if isinstance(operation, dict) and operation.get("op") == "test":
                yield make_comparable(leaf.value)


def _match_documents(before: Sequence[ResourceId], after: Sequence[ResourceId]) -> dict[int, int]:
    """Map the document indexes of one build to those of another."""
    if before == after:
        return {number: number for number in range(len(before))}
    numbers = {identity: number for number, identity in enumerate(after)}
    by_identity = {
        number: numbers[identity] for number, identity in enumerate(before) if identity in numbers
    }
    return by_identity | _match_by_position(before, after)


def _match_by_position(before: Sequence[ResourceId], after: Sequence[ResourceId]) -> dict[int, int]:
    """Match renamed documents (e.g. a new hash suffix) if the order of kinds is unchanged."""
    if [identity.kind for identity in before] != [identity.kind for identity in after]:
        return {}
    return {
        number: number
        for number, (old, new) in enumerate(zip(before, after, strict=True))
        if old == new or old not in after
    }


def make_comparable(value: object) -> Hashable:
    """Return a hashable key that distinguishes 1 from true."""
    if isinstance(value, bool | dict | list):
        return type(value).__name__, bool(value)
    # Kustomize trims an inline patch, and with it a literal block at its end.
    return value.rstrip("\n") if isinstance(value, str) else value
