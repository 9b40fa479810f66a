"""The place to write a field of a rendered object, whether or not the field exists yet.

Source maps locate fields that exist. A missing field is placed in one of two ways:

- A field that a Helm value controls goes into the values that the fewest releases share.
- Any other field goes next to its nearest relative. If a patch sets `resources.limits.memory`,
  then `resources.requests.memory` is added to that patch.

If other targets read that place too, the environment's own values or patch is preferred.
Inline values never override a values file.
These steps repeat if the values are themselves rendered, as in a HelmRelease that Kustomize builds.
The result is a proposal: only another render shows that an edit has the intended effect.
"""

from __future__ import annotations

import posixpath
from collections import Counter, defaultdict, deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import chain, islice
from operator import itemgetter

from qoslint.core.fields import as_list, as_mapping, get_field, get_str
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import Location
from qoslint.core.span import FieldPath, get_at_path, get_line_span
from qoslint.renderers.helm.values import parse_parameter_path, split_layers
from qoslint.renderers.kustomize.chart_releases import iter_chart_releases
from qoslint.renderers.kustomize.sourcemap.leaves import iter_leaf_values
from qoslint.renderers.parsing import get_kind, get_resource_id
from qoslint.renderers.records import ChartSpec, Overlay, ValuesLayer
from qoslint.renderers.target import RenderTarget
from qoslint.rendering.caching.location_cache import CachedSourceMap
from qoslint.rendering.patches import OverlayPatches
from qoslint.rendering.source_maps import find_copied_layer, follow_layer
from qoslint.source.document import Document, InvalidDocument, LocationQuery, parse_if_text
from qoslint.source.edit.fields import SourceField, SourceFiles
from qoslint.source.files.paths import is_under_any
from qoslint.source.files.remote import is_mounted
from qoslint.source.locations import locate_queries

_MAX_RELATIVES = 4
_MAX_NAME_DEPTH = 3
_EDITABLE_AND_UNSHARED = (False, 1)
"""The best rank of a layer of values."""
_VALUES_KEYS = ("values", "valuesObject")


class FieldSources:
    """A search for source fields among the documents of one revision."""

    def __init__(
        self,
        documents: Sequence[Document],
        files: SourceFiles,
        can_edit: Callable[[str], bool],
        vendored: Iterable[str],
        unloaded_inputs: Iterable[str] = (),
    ) -> None:
        """Where there is a choice, prefer the files that `can_edit` accepts.

        The defaults of charts under the `vendored` paths are overridden, not edited.
        `unloaded_inputs` has each file once for every target that reads it, but has no documents.
        """
        self._documents = {(item.source.id, item.number): item for item in documents}
        self._files = files
        self._can_edit = can_edit
        self._vendored = set(vendored)
        self._unloaded_readers = Counter(unloaded_inputs)
        self._patches: dict[str, OverlayPatches] = {}

    def find(self, queries: Iterable[LocationQuery]) -> dict[LocationQuery, list[SourceField]]:
        """Return the fields that can set each scalar, narrowest first. This may render again."""
        sources: dict[LocationQuery, list[SourceField]] = {}
        rendered = []
        for query in dict.fromkeys(queries):
            if query.document.source.rendered is None:
                sources[query] = _list_found(_find_in_file(self._files, query))
            else:
                rendered.append(query)
        in_charts = self._translate_to_charts(rendered)
        in_values = self._find_rendered(list(in_charts.values()))
        sources.update((query, in_values[own]) for query, own in in_charts.items())
        sources.update(self._find_rendered([query for query in rendered if not sources.get(query)]))
        for query in rendered:
            sources[query] = [*self._find_override(query, sources[query]), *sources[query]]
        return sources

    def find_patchable(
        self, queries: Iterable[LocationQuery]
    ) -> dict[LocationQuery, LocationQuery]:
        """Return the field that a Kustomize patch would set for each scalar, if there is one.

        That is the scalar itself, or one of the inline values of a release that an overlay builds.
        """
        fields, in_charts = {}, {}
        for query in queries:
            target = get_document_target(query.document)
            if _is_built(query.document):
                fields[query] = query
            elif target and target.declared_by in self._documents:
                in_charts[query] = target
        for query, location in locate_queries(in_charts).items():
            target, key = in_charts[query], location.values_key
            if not (key and isinstance(chart := target.spec, ChartSpec)):
                continue
            if self._is_set_in_file(chart, key) or _is_parameter(chart, key):
                continue
            for field in self._find_in_declaration(target, key):
                if isinstance(field, LocationQuery) and _is_built(field.document):
                    fields[query] = field
        return {query: field for query, field in fields.items() if not _is_in_text(field)}

    def locate_new_value(self, query: LocationQuery, location: Location) -> Location:
        """Move the location of a remote chart's unset value to the file that would get it."""
        field = next(filter(None, self._find_value(query, location)), None)
        if not isinstance(field, SourceField) or not field.keys or field.file == location.file:
            return location
        root = replace(field, path=())
        existing = field.keys[: _count_steps(self._files.get_value(root), field.keys)]
        line = self._files.locate(replace(field, path=existing)).start.line
        span = get_line_span(self._files.read_text(field.file), line)
        return replace(location, file=field.file, span=span)

    def list_own_patches(self, query: LocationQuery) -> list[SourceField]:
        """Return the field in each of the overlay's patches that is for this object alone."""
        target = get_document_target(query.document)
        source, rendered = query.document.source.id, query.document.source.rendered
        if not (rendered and target and isinstance(target.spec, Overlay)):
            return []
        if source not in self._patches:
            self._patches[source] = OverlayPatches(target, rendered.inputs, self._files)
        is_only_of_kind = self._kind_counts[source, get_kind(query.data)] == 1

        def is_only_user(file: str) -> bool:
            return is_only_of_kind and self._file_readers[file] <= {source}

        return list(self._patches[source].iter_fields(query, is_only_user))

    def _find_override(self, query: LocationQuery, found: list[SourceField]) -> list[SourceField]:
        """Return a place that fewer targets read than the first of `found`, or nothing."""
        target = get_document_target(query.document)
        if target is None:
            return []
        if copied := self._find_copied_values(query, target):
            return [copied]
        source = query.document.source.id
        readers = self._file_readers[found[0].file] | {source} if found else {source}
        is_editable = bool(found) and self._can_edit(found[0].file)
        narrower = []
        for field in self.list_own_patches(query):
            own = self._file_readers[field.file] | {source}
            # Compare sets: a component may have fewer readers than a base, but different ones.
            if self._can_edit(field.file) and (own < readers if is_editable else own <= readers):
                narrower.append((len(own), field))
        if not narrower:
            return []
        _, narrowest = min(reversed(narrower), key=itemgetter(0))  # A later patch wins a tie.
        return [narrowest]

    @cached_property
    def _file_readers(self) -> defaultdict[str, set[str]]:
        """The ids of the rendered sources that read each file."""
        readers = defaultdict(set)
        sources = {item.source.id: item.source for item in self._documents.values()}
        for source in sources.values():
            if not source.rendered:
                continue
            for file in source.rendered.inputs:
                readers[file].add(source.id)
        return readers

    @cached_property
    def _kind_counts(self) -> Counter[tuple[str, str | None]]:
        return Counter((item.source.id, get_kind(item.data)) for item in self._documents.values())

    def _find_copied_values(self, query: LocationQuery, target: RenderTarget) -> SourceField | None:
        """Find a release's values in the app-of-apps chart that declares the release.

        For the release `web`, the chart has a mapping such as `apps.web.values`, whose entries
        are all in the rendered values. If `web` has none yet, a sibling's entry shows where the
        values belong.
        """
        depth = next((n for n, step in enumerate(query.path, 1) if step in _VALUES_KEYS), 0)
        if not depth or not isinstance(target.spec, ChartSpec):
            return None
        source, name = query.document.source, get_resource_id(query.data).name
        for layer in reversed(self._list_layers(target.spec)):
            own = None if layer.document else parse_if_text(_get_nested(layer.text, layer.path))
            path = _find_copy(own, query.data, query.path[:depth])
            if not path and (entries := list(_iter_named_mappings(own, name))):
                siblings = (item for item in self._documents.values() if item.source is source)
                path = _infer_copy(own, entries[-1][0], siblings, query.path[:depth])
            if path:
                field = enter_layer(self._files, layer, (*path, *query.path[depth:]))
                return field if isinstance(field, SourceField) else None
        return None

    def _translate_to_charts(
        self, queries: Iterable[LocationQuery]
    ) -> dict[LocationQuery, LocationQuery]:
        """Return the fields that charts in `helmCharts` control, as those charts render them."""
        translated = {}
        for fields in group_by(queries, lambda query: query.document.source.id).values():
            info = fields[0].document.source.rendered
            if not (info and info.origins and isinstance(info.source_map, CachedSourceMap)):
                continue
            if releases := list(iter_chart_releases(info.inputs, self._files.read_text)):
                self._vendored.update(release.directory for release in releases)
                translated.update(info.source_map.translate_to_charts(fields))
        return translated

    def _find_rendered(
        self, queries: list[LocationQuery]
    ) -> dict[LocationQuery, list[SourceField]]:
        steps: dict[LocationQuery, Sequence[SourceField | LocationQuery | None]] = {}
        missing = []
        for query, location in locate_queries(queries).items():
            if location.values_key:
                steps[query] = self._find_value(query, location)
            elif _get_nested(query.data, query.path) is None:
                missing.append(query)
            else:
                steps[query] = [self._find_existing(query, location)]
        steps.update((query, [field]) for query, field in self._place_missing(missing))
        forwarded = [step for step in chain(*steps.values()) if isinstance(step, LocationQuery)]
        outer = self.find(forwarded) if forwarded else {}
        sources: dict[LocationQuery, list[SourceField]] = {query: [] for query in steps}
        for query, own in steps.items():
            for step in own:
                fields = outer[step] if isinstance(step, LocationQuery) else _list_found(step)
                # An amount must not replace a variable or the parameter of a generator.
                sources[query] += (item for item in fields if not self._files.is_computed(item))
        return sources

    def _find_existing(self, query: LocationQuery, location: Location) -> SourceField | None:
        """Return the field at a location, if the rendered value is written there verbatim."""
        value = _get_nested(query.data, query.path)
        if value is None or not self._is_in_repository(location):
            return None
        field = self._files.find_at(location.file, location.span.start)
        if field and str(self._files.get_value(field)) == str(value):
            return self._files.descend(field, ())
        return self._files.find_literal(location, str(value))

    def _is_in_repository(self, location: Location) -> bool:
        # The location of a field in a remote file is never exact.
        return location.exact and not is_under_any(self._vendored, location.file)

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
        if not self._is_in_repository(location):
            return None
        found = self._files.find_at(location.file, location.span.start)
        if found is None or found.path is None:
            return None
        way_down = relative.path[depth:]
        ancestor = found.path[: max(0, len(found.path) - len(way_down))]
        if (*ancestor, *way_down) != found.path:
            return None  # The source has another structure, as in a JSON patch.
        return self._files.descend(replace(found, path=ancestor), query.path[depth:])

    def _find_value(
        self, query: LocationQuery, location: Location
    ) -> list[SourceField | LocationQuery | None]:
        """Return where to set a Helm value, or the rendered fields that hold the values."""
        target, key = get_document_target(query.document), location.values_key
        if target is None or not isinstance(chart := target.spec, ChartSpec):
            return [self._find_existing(query, location)]
        if _is_parameter(chart, key):
            # A parameter overrides all values.
            return [self._find_parameter(target, key) or self._find_existing(query, location)]
        current = None
        if not (location.remote_file or _is_chart_file(chart, location.file)):
            current = self._find_existing(query, location)
            current = current or self._find_in_parent_chart(chart, location)
        own = split_layers(chart.layers)
        depths = [_count_steps(_get_nested(item.text, item.path), key) for item in own]
        if current and len(key) not in depths:
            return [current]  # The key belongs to the parent chart, not to this chart.
        layers = self._list_layers(chart)
        # New inline values would silently override later edits of the values file.
        is_set_in_file = self._is_set_in_file(chart, key)
        if is_set_in_file:
            layers = list(filter(self._is_values_file, layers))
        layer = self._choose_layer(layers, key)
        places = [layer and enter_layer(self._files, layer, key), current]
        if is_set_in_file:
            return places
        if layer is None or self._rank_layer(layer) > _EDITABLE_AND_UNSHARED:
            return [*self._find_in_declaration(target, key), *places]
        return places

    def _is_set_in_file(self, chart: ChartSpec, key: FieldPath) -> bool:
        """Return whether a values file sets the key, or an unshared file sets its block."""
        for layer in reversed(split_layers(chart.layers)):
            is_own = self._layer_readers[layer] == 1 and self._is_values_file(layer)
            block = key[:-2] or key  # `resources` for `resources.limits.memory`
            path = layer.path + (block if is_own else key)
            if _get_nested(layer.text, path) is not None:
                return self._is_values_file(layer) and not is_mounted(layer.file)
        return False

    def _is_values_file(self, layer: ValuesLayer) -> bool:
        return find_copied_layer(layer, self._files.read_text).is_file

    def _find_parameter(self, target: RenderTarget, key: FieldPath) -> LocationQuery | None:
        """Return the value of the last Helm parameter of an Application that sets a key."""
        application = self._documents.get(target.declared_by) if target.declared_by else None
        if application is None:
            return None
        path = (*_find_source_path(application.data, target), "helm", "parameters")
        for index, item in reversed(list(enumerate(as_list(get_at_path(application.data, path))))):
            if parse_parameter_path(get_str(item, "name")) == key:
                return LocationQuery(application, (*path, index, "value"))
        return None

    def _find_in_parent_chart(self, chart: ChartSpec, location: Location) -> SourceField | None:
        """Return the field of a key in the chart that rendered the release (an app of apps)."""
        if any(layer.file == location.file for layer in chart.layers):
            return None
        key, field = location.values_key, self._files.find_at(location.file, location.span.start)
        if field and field.path and field.path == key[: len(field.path)]:
            return self._files.descend(field, key[len(field.path) :])
        return None

    def _choose_layer(self, layers: Sequence[ValuesLayer], key: FieldPath) -> ValuesLayer | None:
        candidates = []
        for layer in reversed(layers):
            depth = _count_steps(_get_nested(layer.text, layer.path), key)
            # Helm replaces a list as a whole, so an item can be changed only where the list is.
            if not any(isinstance(step, int) for step in key[depth:]):
                candidates.append(((*self._rank_layer(layer), -depth), layer))
            if depth == len(key):
                break  # This layer overrides the remaining layers.
        if not candidates:
            return None
        _, best = min(candidates, key=lambda candidate: candidate[0])
        return best

    def _rank_layer(self, layer: ValuesLayer) -> tuple[bool, int]:
        is_editable = layer.document is not None or self._can_edit(layer.file)
        unloaded = self._unloaded_readers[layer.file] if layer.is_file else 0
        return not is_editable, self._layer_readers[layer] + unloaded

    def _list_layers(self, chart: ChartSpec) -> list[ValuesLayer]:
        """Return the sources of values in the repository, in increasing precedence."""
        layers = list(chart.layers)
        defaults = posixpath.join(chart.directory, "values.yaml")
        is_own = not chart.skip_default_values and not is_under_any(self._vendored, defaults)
        if is_own and (text := self._files.read_text(defaults)):
            layers.insert(0, ValuesLayer(defaults, text))
        return [layer for layer in split_layers(layers) if not is_mounted(layer.file)]

    @cached_property
    def _layer_readers(self) -> Counter[ValuesLayer]:
        """The number of releases that use each layer."""
        charts = {}
        inflated = iter_chart_releases(self._file_readers, self._files.read_text)
        for target in chain(map(get_document_target, self._documents.values()), inflated):
            if target and isinstance(target.spec, ChartSpec):
                charts[target.id] = target.spec
        return Counter(layer for chart in charts.values() for layer in self._list_layers(chart))

    def _find_in_declaration(
        self, target: RenderTarget, key: FieldPath
    ) -> list[SourceField | LocationQuery | None]:
        """Return the key in the inline values of a release, even if neither exists yet."""
        root = self._files.find_document(*target.declared_at)
        data = self._files.get_value(root)
        kind = get_str(data, "kind")
        path: FieldPath
        if any(isinstance(step, int) for step in key):
            return []  # A new list would replace the existing list.
        if kind == "HelmRelease":
            path = ("spec", "values", *key)
        elif kind == "Application":
            helm = (*_find_source_path(data, target), "helm")
            has_text = get_at_path(data, (*helm, "values"))  # valuesObject would hide `values`.
            path = (*helm, "values" if has_text else "valuesObject", *key)
        else:
            return []
        # An overlay that builds the release may have a patch for the release.
        built = self._documents.get(target.declared_by) if target.declared_by else None
        return [LocationQuery(built, path) if built else None, self._files.descend(root, path)]


def enter_layer(
    files: SourceFiles, layer: ValuesLayer, key: FieldPath
) -> SourceField | LocationQuery | None:
    """Return the field of a key in a layer or, for a rendered layer, a query for the key."""
    layer = find_copied_layer(layer, files.read_text)
    if not (layer.document or layer.is_generated):
        return files.descend(files.find_document(layer.file, layer.line), (*layer.path, *key))
    step = follow_layer(layer, key, files.read_text)
    if isinstance(step, Location):
        return None
    return step if step.document.source.rendered else _find_in_file(files, step)


def _find_in_file(files: SourceFiles, query: LocationQuery) -> SourceField | None:
    """Return a field of a document that is not rendered."""
    document = query.document
    if not isinstance(document, Document):
        return None
    return files.descend(files.find_document(document.source.path, document.line), query.path)


def get_document_target(document: Document | InvalidDocument) -> RenderTarget | None:
    """Return the target that rendered a document, if any."""
    rendered = document.source.rendered
    if rendered and isinstance(rendered.source_map, CachedSourceMap):
        return rendered.source_map.find_target(document)
    return None


def _is_built(document: Document | InvalidDocument) -> bool:
    target = get_document_target(document)
    return target is not None and isinstance(target.spec, Overlay)


def _is_in_text(field: LocationQuery) -> bool:
    """Return whether a field is in a string of YAML, into which no patch can reach."""
    parents = (get_at_path(field.data, field.path[:depth]) for depth in range(len(field.path)))
    return any(isinstance(parent, str) for parent in parents)


def _is_parameter(chart: ChartSpec, key: FieldPath) -> bool:
    return any(parse_parameter_path(item.name) == key for item in chart.parameters)


def _find_source_path(application: object, target: RenderTarget) -> FieldPath:
    if get_field(application, "spec", "sources"):
        return "spec", "sources", target.application.source_index
    return "spec", "source"


def _list_found(field: SourceField | None) -> list[SourceField]:
    return [field] if field else []


def _find_copy(values: object, release: object, values_path: FieldPath) -> FieldPath:
    """Return the path of the mapping in `values` that was copied into the release, or ()."""
    rendered = as_mapping(parse_if_text(get_at_path(release, values_path)))
    for path, mapping in _iter_named_mappings(values, get_resource_id(release).name):
        if mapping and all(rendered.get(key) == value for key, value in mapping.items()):
            return path
    return ()


def _infer_copy(
    values: object, entry: FieldPath, siblings: Iterable[Document], values_path: FieldPath
) -> FieldPath:
    """Return where the values belong in `entry`, judging by a sibling's entry, or ()."""
    for sibling in siblings:
        if copy := _find_copy(values, sibling.data, values_path):
            is_whole_entry = copy[-1] == get_resource_id(sibling.data).name
            return entry if is_whole_entry else (*entry, copy[-1])
    return ()


def _iter_named_mappings(
    values: object, name: str
) -> Iterator[tuple[FieldPath, Mapping[str, object]]]:
    """Yield the mappings at and directly below each entry that has `name` as its key or name."""
    pending: deque[tuple[FieldPath, object]] = deque([((), values)])
    while pending:
        path, value = pending.popleft()
        children = dict(enumerate(value)) if isinstance(value, list) else as_mapping(value)
        if path[-1:] == (name,) or get_str(value, "name") == name:
            for step, child in children.items():
                yield (*path, step), as_mapping(child)
            yield path, as_mapping(value)
        elif len(path) < _MAX_NAME_DEPTH:
            pending += [((*path, step), child) for step, child in children.items()]


def _is_chart_file(chart: ChartSpec, file: str) -> bool:
    """Return whether a file is a template, or holds the defaults of the chart or a subchart."""
    first = posixpath.relpath(file, chart.directory or ".").partition("/")[0]
    return first in ("values.yaml", "templates", "charts")


def _iter_relatives(query: LocationQuery) -> Iterator[tuple[int, LocationQuery]]:
    """Yield (depth of the common ancestor, existing leaf) for a missing field, nearest first."""
    for depth in range(len(query.path) - 1, 0, -1):
        path = query.path[:depth]
        ancestor = parse_if_text(_get_nested(query.data, path))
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
        data = get_at_path(parse_if_text(data), (step,))
    return data


def _count_steps(values: object, key: FieldPath) -> int:
    """Return the length of the longest prefix of `key` that is set."""
    depth = 0
    while depth < len(key) and _get_nested(values, key[: depth + 1]) is not None:
        depth += 1
    return depth
