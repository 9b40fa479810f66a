"""The place to write a field of a rendered object, whether or not anything sets it yet.

Source maps locate fields that exist. A missing one is placed in one of two ways:

- If a Helm value controls it, it goes into the values that the fewest releases share.
- Otherwise it goes next to its nearest relative. If a patch sets `resources.limits.memory`, then
  `resources.requests.memory` is added to that patch.

Both steps repeat if the values are themselves rendered, as in a HelmRelease that Kustomize builds.
The result is a proposal: only rendering again shows that it has the intended effect.
"""

from __future__ import annotations

import posixpath
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cache, cached_property
from itertools import chain, islice

from qoslint.core.fields import get_field, get_str
from qoslint.core.findings import Location
from qoslint.core.span import FieldPath, get_at_path, get_line_span
from qoslint.render.kustomize.chart_releases import iter_chart_releases
from qoslint.render.kustomize.sourcemap.leaves import iter_leaf_values
from qoslint.render.parsing import get_resource_id
from qoslint.render.records import ChartSpec, ValuesLayer
from qoslint.render.target import RenderTarget
from qoslint.source.document import Document, InvalidDocument, LocationQuery, load_yaml_cached
from qoslint.source.edit.fields import SourceField, SourceFiles
from qoslint.source.loader import YamlError
from qoslint.source.locations import locate_queries
from qoslint.source.paths import PathSet, is_under_any
from qoslint.source.remote import is_mounted
from qoslint.targets.location_cache import CachedSourceMap

_MAX_RELATIVES = 4


class FieldSources:
    """A search for source fields among the documents of one revision."""

    def __init__(
        self,
        documents: Sequence[Document],
        files: SourceFiles,
        editable: PathSet,
        vendored: Iterable[str],
    ) -> None:
        """Where there is a choice, prefer the files under `editable`.

        The defaults of charts under the `vendored` paths are overridden, not edited.
        """
        self._documents = documents
        self._files = files
        self._editable = editable
        self._vendored = set(vendored)
        self._find_inflated = cache(self._render_inflated)

    def find(self, queries: Iterable[LocationQuery]) -> dict[LocationQuery, SourceField | None]:
        """Return the source of each scalar field, if there is one. This may render again."""
        sources: dict[LocationQuery, SourceField | None] = {}
        rendered = []
        for query in queries:
            document = query.document
            if isinstance(document, Document) and document.source.rendered is None:
                root = self._files.find_document(document.source.path, document.line)
                sources[query] = self._files.descend(root, query.path)
            else:
                rendered.append(query)
        in_charts = {query: own for query in rendered if (own := self._translate_to_chart(query))}
        in_values = dict(self._find_rendered(list(in_charts.values())))
        sources.update((query, in_values[own]) for query, own in in_charts.items())
        sources.update(self._find_rendered([query for query in rendered if not sources.get(query)]))
        return sources

    def _translate_to_chart(self, query: LocationQuery) -> LocationQuery | None:
        """Return the field as a chart in `helmCharts` renders it, unless a patch changes it."""
        assert isinstance(query.document, Document), "only a valid document has fields"
        original = self._find_inflated(query.document)
        if original and get_at_path(original.data, query.path) == get_at_path(
            query.data, query.path
        ):
            return query._replace(document=original)
        return None

    def _render_inflated(self, built: Document) -> Document | None:
        info = built.source.rendered
        if not (info and info.origins and isinstance(info.source_map, CachedSourceMap)):
            return None
        origin, identity = info.origins[built.number], get_resource_id(built.data)
        if "/templates/" not in origin and not origin.endswith(".tgz"):
            return None
        releases = [
            release
            for release in iter_chart_releases(info.inputs, self._files.read_text)
            if origin.startswith(f"{release.directory}/")
        ]
        self._vendored.update(release.directory for release in releases)
        by_name = {}
        for result in info.source_map.render(releases):
            for document in chain(*(parsed.documents for parsed in result.parsed_files)):
                own = get_resource_id(document.data)
                # The build may add a prefix or suffix to the name.
                if own.kind == identity.kind and own.name in identity.name:
                    by_name[own.name] = document
        return by_name[max(by_name, key=len)] if by_name else None

    def _find_rendered(
        self, queries: list[LocationQuery]
    ) -> Iterator[tuple[LocationQuery, SourceField | None]]:
        forwarded, missing = {}, []
        for query, location in locate_queries(queries).items():
            if location.values_key:
                step = self._find_value(query, location)
                if isinstance(step, LocationQuery):
                    forwarded[query] = step
                else:
                    yield query, step
            elif _get_nested(query.data, query.path) is None:
                missing.append(query)
            else:
                yield query, self._find_existing(query, location)
        outer = self.find(forwarded.values()) if forwarded else {}
        for query, step in forwarded.items():
            yield query, outer[step]
        yield from self._place_missing(missing)

    def _find_existing(self, query: LocationQuery, location: Location) -> SourceField | None:
        """Return the field at a location, if the rendered value is written there literally."""
        value = _get_nested(query.data, query.path)
        if value is None or not location.exact:
            return None
        field = self._files.find_at(location.file, location.span.start)
        if field and str(self._files.get_value(field)) == str(value):
            return field
        return self._files.find_literal(location, str(value))

    def _place_missing(
        self, queries: list[LocationQuery]
    ) -> Iterator[tuple[LocationQuery, SourceField | None]]:
        relatives = {
            query: list(islice(_iter_relatives(query), _MAX_RELATIVES)) for query in queries
        }
        locations = locate_queries(leaf for pairs in relatives.values() for _, leaf in pairs)
        for query, pairs in relatives.items():
            fields = (self._place_beside(query, *pair, locations[pair[1]]) for pair in pairs)
            yield query, next(filter(None, fields), None)

    def _place_beside(
        self, query: LocationQuery, depth: int, relative: LocationQuery, location: Location
    ) -> SourceField | None:
        """Go from a relative's source up to the common ancestor at `depth`, and down again."""
        found = self._find_existing(relative, location)
        if found is None or found.path is None:
            return None
        way_down = relative.path[depth:]
        ancestor = found.path[: max(0, len(found.path) - len(way_down))]
        if (*ancestor, *way_down) != found.path:
            return None  # The source has another structure, as in a JSON patch.
        return self._files.descend(replace(found, path=ancestor), query.path[depth:])

    def _find_value(
        self, query: LocationQuery, location: Location
    ) -> SourceField | LocationQuery | None:
        """Return where to set a Helm value, or the rendered field that holds the values."""
        target, key = get_document_target(query.document), location.values_key
        if target is None or not isinstance(chart := target.spec, ChartSpec):
            return self._find_existing(query, location)
        is_default = location.remote_file or _is_chart_file(chart, location.file)
        if not is_default and (existing := self._find_existing(query, location)):
            return existing
        if not is_default and (inherited := self._find_in_parent_chart(chart, location)):
            return inherited
        if layer := self._choose_layer(chart, key):
            return enter_layer(self._files, layer, key)
        return self._find_in_declaration(target, key)

    def _find_in_parent_chart(self, chart: ChartSpec, location: Location) -> SourceField | None:
        """Handle a key of the chart that rendered the release, as in an app of apps."""
        if any(layer.file == location.file for layer in chart.layers):
            return None
        key, field = location.values_key, self._files.find_at(location.file, location.span.start)
        if field and field.path and field.path == key[: len(field.path)]:
            return self._files.descend(field, key[len(field.path) :])
        return None

    def _choose_layer(self, chart: ChartSpec, key: FieldPath) -> ValuesLayer | None:
        candidates = []
        for layer in reversed(self._list_layers(chart)):
            depth = _count_steps(_get_nested(layer.text, layer.path), key)
            # Helm replaces a list as a whole, so an item can be changed only where the list is.
            if not any(isinstance(step, int) for step in key[depth:]):
                is_editable = layer.document is not None or self._editable.contains(layer.file)
                candidates.append(((not is_editable, self._readers[layer], -depth), layer))
            if depth == len(key):
                break  # It overrides the remaining layers.
        return min(candidates, key=lambda candidate: candidate[0])[1] if candidates else None

    def _list_layers(self, chart: ChartSpec) -> list[ValuesLayer]:
        """Return the sources of values in the repository, in increasing precedence."""
        layers = list(chart.layers)
        defaults = posixpath.join(chart.directory, "values.yaml")
        is_own = not chart.skip_default_values and not is_under_any(self._vendored, defaults)
        if is_own and (text := self._files.read_text(defaults)):
            layers.insert(0, ValuesLayer(defaults, text))
        return [layer for layer in layers if not is_mounted(layer.file)]

    @cached_property
    def _readers(self) -> Counter[ValuesLayer]:
        """The number of releases that use each layer."""
        charts = {}
        for target in map(get_document_target, self._documents):
            if target and isinstance(target.spec, ChartSpec):
                charts[target.id] = target.spec
        return Counter(layer for chart in charts.values() for layer in self._list_layers(chart))

    def _find_in_declaration(self, target: RenderTarget, key: FieldPath) -> SourceField | None:
        """Start the inline values of a release that has none."""
        root = self._files.find_document(*(target.declaration or (target.file, target.line)))
        data = self._files.get_value(root)
        kind = get_str(data, "kind")
        if kind == "HelmRelease":
            return self._files.descend(root, ("spec", "values", *key))
        if kind == "Application":
            has_list = get_field(data, "spec", "sources")
            source = ("sources", max(0, target.source_number - 1)) if has_list else ("source",)
            return self._files.descend(root, ("spec", *source, "helm", "valuesObject", *key))
        return None


def enter_layer(
    files: SourceFiles, layer: ValuesLayer, key: FieldPath
) -> SourceField | LocationQuery | None:
    """Return the field of a key in a layer or, if the layer was rendered, the query for it."""
    if layer.is_generated:
        start = get_line_span(files.read_text(layer.file), layer.line).start
        template = files.find_at(layer.file, start)
        return template and files.descend(template, key)
    if layer.document is None:
        return files.descend(files.find_document(layer.file, layer.line), (*layer.path, *key))
    # A ConfigMap generator copies a values file verbatim.
    values, rendered = (
        get_at_path(layer.document.data, layer.path),
        layer.document.source.rendered,
    )
    for file in rendered.inputs if rendered and isinstance(values, str) else ():
        if files.read_text(file) == values:
            return files.descend(files.find_document(file), key)
    return LocationQuery(layer.document, (*layer.path, *key))


def get_document_target(document: Document | InvalidDocument) -> RenderTarget | None:
    """Return the target that rendered a document, if any."""
    rendered = document.source.rendered
    if rendered and isinstance(rendered.source_map, CachedSourceMap):
        return rendered.source_map.find_target(document)
    return None


def _is_chart_file(chart: ChartSpec, file: str) -> bool:
    """Return whether a file is a template, or holds the defaults of the chart or a subchart."""
    first = posixpath.relpath(file, chart.directory or ".").partition("/")[0]
    return first in ("values.yaml", "templates", "charts")


def _iter_relatives(query: LocationQuery) -> Iterator[tuple[int, LocationQuery]]:
    """Yield (depth of the common ancestor, existing leaf) for a missing field, nearest first."""
    for depth in range(len(query.path) - 1, 0, -1):
        path = query.path[:depth]
        ancestor = _parse_if_text(_get_nested(query.data, path))
        if not isinstance(ancestor, dict):
            continue
        if isinstance(path[-1], int) and "name" in ancestor:
            yield depth, query._replace(path=(*path, "name"))
            return  # Outside this list item, its index may mean another item.
        # Source maps cannot trace booleans.
        leaves = [
            leaf for leaf, value in iter_leaf_values(path, ancestor) if not isinstance(value, bool)
        ]
        for leaf in sorted(leaves, key=len)[:2]:
            yield depth, query._replace(path=leaf)


def _get_nested(data: object, path: FieldPath) -> object:
    """Return the value at a path that may continue into a string of YAML."""
    for step in path:
        data = get_at_path(_parse_if_text(data), (step,))
    return data


def _count_steps(values: object, key: FieldPath) -> int:
    """Return the length of the longest prefix of `key` that is set."""
    depth = 0
    while depth < len(key) and _get_nested(values, key[: depth + 1]) is not None:
        depth += 1
    return depth


def _parse_if_text(value: object) -> object:
    try:
        return load_yaml_cached(value) if isinstance(value, str) else value
    except YamlError:
        return None
