"""The cache of source locations for rendered fields."""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from typing import Literal, NamedTuple, TypeAlias

from qoslint.core.results.findings import FieldPart, Location
from qoslint.core.span import FILE_START, Position, Span
from qoslint.core.system.cache import Cache, CachedJson
from qoslint.renderers.target import RenderResult, RenderTarget
from qoslint.rendering.shared_renders import RenderKey
from qoslint.rendering.source_maps import OverlaySourceMap, move_to_release_values
from qoslint.source.document import Document, InvalidDocument, LocationQuery, SourceMap

_Precision: TypeAlias = Literal["exact", "likely"]
_RenderInFull: TypeAlias = Callable[
    [Mapping[RenderKey, RenderTarget]], Mapping[RenderKey, RenderResult]
]


class RenderedTextRef(NamedTuple):
    """A rendered text, identified by its render's cache key and its name in that render."""

    key: RenderKey
    target: RenderTarget
    name: str


class CachedSourceMap:
    """The source map for all renders of a run. Cache misses are located in batches."""

    def __init__(
        self,
        render: Callable[[Sequence[RenderTarget]], list[RenderResult]],
        render_in_full: _RenderInFull,
        relocate: Callable[[RenderTarget, Location, bool], Location],
        cache: Cache,
        locations: dict[RenderKey, dict[str, Location]],
    ) -> None:
        """Start from the known `locations`, indexed by cache key and then by field.

        `render_in_full` returns unredacted results, with their source maps, by cache key.
        `relocate` is `RenderContext.relocate`. Its result depends on more than the cache key.
        """
        self.render = render
        """Renders further targets, whose fields can then be located too."""
        self._render_in_full = render_in_full
        self._relocate = relocate
        self._cache = cache
        self._text_refs: dict[str, RenderedTextRef] = {}
        self._locations = locations
        self._dirty_keys: set[RenderKey] = set()

    def register(self, key: RenderKey, result: RenderResult) -> None:
        """Associate the texts of a result with its cache key."""
        for source in result.sources:
            self._text_refs[source.id] = RenderedTextRef(key, result.target, source.name)

    def get_text_ref(self, document: Document | InvalidDocument) -> RenderedTextRef:
        """Return the rendered text that contains the document."""
        return self._text_refs[document.source.id]

    def find_target(self, document: Document | InvalidDocument) -> RenderTarget | None:
        """Return the target whose output contains the document, if any."""
        text_ref = self._text_refs.get(document.source.id)
        return text_ref.target if text_ref else None

    def locate(self, queries: Sequence[LocationQuery]) -> Sequence[Location]:
        """Return the location to edit for each field, and cache the new locations."""
        locations = self._look_up(queries, "exact")
        self.save()
        return locations

    def guess_location(self, query: LocationQuery) -> Location:
        """Return the most likely location of a field."""
        [location] = self._look_up([query], "likely")
        return location

    def translate_to_charts(
        self, queries: Sequence[LocationQuery]
    ) -> dict[LocationQuery, LocationQuery]:
        """Map each field that a chart in `helmCharts` controls to the field in that release."""
        translated = {}
        for source_map, fields in self._group_by_source_map(queries).items():
            if isinstance(source_map, OverlaySourceMap):
                in_charts = source_map.translate_to_charts(list(fields.values()), self.render)
                for query, field in fields.items():
                    if field in in_charts:
                        translated[query] = in_charts[field]
        return translated

    def save(self) -> None:
        """Write newly found locations to the cache."""
        for key in sorted(self._dirty_keys):
            encoded = {
                field: _encode_location(location)
                for field, location in self._locations[key].items()
                if not location.is_provisional
            }
            self._cache.put(f"{key.digest} locations", encoded)
        self._dirty_keys.clear()

    def _look_up(self, queries: Sequence[LocationQuery], precision: _Precision) -> list[Location]:
        locations = self._find_locations(queries, precision)
        return [
            self._relocate(self.get_text_ref(document).target, location, part is FieldPart.VERSION)
            for (document, _, part), location in zip(queries, locations, strict=True)
        ]

    def _find_locations(
        self, queries: Sequence[LocationQuery], precision: _Precision
    ) -> list[Location]:
        """Return the locations as they are cached, which may be in remote sources."""
        missing = [
            query
            for query in queries
            if self._build_field_key(query, precision) not in self._load_locations(query, precision)
        ]
        if missing:
            self._locate_missing(missing, precision)
        return [
            self._load_locations(query, precision)[self._build_field_key(query, precision)]
            for query in queries
        ]

    def _get_key(self, query: LocationQuery, precision: _Precision) -> RenderKey:
        key = self.get_text_ref(query.document).key
        # A guess points at a template, wherever the values come from.
        return key._replace(origin="") if precision == "likely" else key

    def _load_locations(self, query: LocationQuery, precision: _Precision) -> dict[str, Location]:
        key = self._get_key(query, precision)
        if key not in self._locations:
            cached = self._cache.get(f"{key.digest} locations") if key.is_cacheable else None
            self._locations[key] = {
                field: _decode_location(data) for field, data in (cached or {}).items()
            }
        return self._locations[key]

    def _build_field_key(self, query: LocationQuery, precision: _Precision) -> str:
        name = self.get_text_ref(query.document).name
        return json.dumps([precision, name, query.document.number, query.path, query.part])

    def _locate_missing(self, missing: Sequence[LocationQuery], precision: _Precision) -> None:
        in_charts = self.translate_to_charts(missing) if precision == "exact" else {}
        traced = self._find_locations(list(in_charts.values()), precision)
        found = {}
        for (query, field), location in zip(in_charts.items(), traced, strict=True):
            release = self.get_text_ref(field.document).target
            found[query] = move_to_release_values(location, field, release)
        others = [query for query in missing if query not in found]
        for source_map, fields in self._group_by_source_map(others).items():
            locations = (
                source_map.locate(list(fields.values()))
                if precision == "exact"
                else map(source_map.guess_location, fields.values())
            )
            found.update(zip(fields, locations, strict=True))
        for query in missing:
            file = self.get_text_ref(query.document).target.file
            self._record(
                query, precision, found.get(query) or Location(file, FILE_START, exact=False)
            )

    def _group_by_source_map(
        self, queries: Sequence[LocationQuery]
    ) -> Mapping[SourceMap, Mapping[LocationQuery, LocationQuery]]:
        """Pair each field with that of the unredacted render, if the render can be reproduced."""
        text_refs = [self.get_text_ref(item.document) for item in queries]
        results = self._render_in_full({item.key: item.target for item in text_refs})
        groups: dict[SourceMap, dict[LocationQuery, LocationQuery]] = defaultdict(dict)
        for query, (key, _, name) in zip(queries, text_refs, strict=True):
            result = results.get(key)
            if result and result.source_map and (field := _translate_query(query, name, result)):
                groups[result.source_map][query] = field
        return groups

    def _record(self, query: LocationQuery, precision: _Precision, location: Location) -> None:
        self._load_locations(query, precision)[self._build_field_key(query, precision)] = location
        key = self._get_key(query, precision)
        if key.is_cacheable:
            self._dirty_keys.add(key)


def _translate_query(query: LocationQuery, name: str, result: RenderResult) -> LocationQuery | None:
    """Return the query for the same field in the unredacted result, or None if absent."""
    document = query.document
    for source, parsed_file in zip(result.sources, result.parsed_files, strict=True):
        if source.name != name:
            continue
        if (source.id, source.text) == (document.source.id, document.source.text):
            return query
        items: list[Document | InvalidDocument] = [*parsed_file.invalid, *parsed_file.documents]
        for item in items:
            if item.number == document.number:
                return query._replace(document=item)
    return None


def _encode_location(location: Location) -> object:
    (start, end) = location.span
    helm = location.values_key, location.cause, location.inherited
    return [location.file, *start, *end, location.exact, *helm]


def _decode_location(data: CachedJson) -> Location:
    file, line, column, end_line, end_column, exact, values_key, cause, inherited = data
    return Location(
        file,
        Span(Position(line, column), Position(end_line, end_column)),
        exact,
        values_key=tuple(values_key),
        cause=cause,
        inherited=inherited,
    )
