"""The locally declared values of remote charts, as documents that rules can check."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from qoslint.core.results.findings import Location, SourceTextLookup
from qoslint.renderers.errors import RenderError
from qoslint.renderers.helm.sourcemap.value_keys import locate_key_in_layers
from qoslint.renderers.helm.values import merge_layers
from qoslint.renderers.records import ValuesLayer, list_values_files
from qoslint.renderers.target import UnresolvedTarget
from qoslint.rendering.source_maps import find_copied_layer, follow_layer
from qoslint.source.document import Document, LocationQuery, RenderInfo, Source
from qoslint.source.locations import guess_query


@dataclass(frozen=True, slots=True, eq=False)
class ValuesSourceMap:
    """The source map from merged Helm values to their layers."""

    layers: Sequence[ValuesLayer]
    read_text: SourceTextLookup

    def locate(self, queries: Sequence[LocationQuery]) -> Sequence[Location]:
        """Return the location of each key in the last layer with that key."""
        return [self.guess_location(query) for query in queries]

    def guess_location(self, query: LocationQuery) -> Location:
        """Return the location of one key."""
        layer, _ = locate_key_in_layers(self.layers, query.path, query.part)
        layer = find_copied_layer(layer, self.read_text)
        if not (layer.document or layer.templates):
            return locate_key_in_layers([layer], query.path, query.part)[1]
        step = follow_layer(layer, query.path, self.read_text)
        assert isinstance(step, LocationQuery), "the values are in another object"
        return guess_query(step._replace(part=query.part))


def build_values_documents(
    unresolved: Iterable[UnresolvedTarget], read_text: SourceTextLookup
) -> Iterator[Document]:
    """Yield the merged values of each unresolved target, unless invalid or empty."""
    for target in unresolved:
        try:
            values = merge_layers(target.release.layers)
        except RenderError:
            continue
        if values:
            render_info = RenderInfo(
                target.name,
                ValuesSourceMap(target.release.layers, read_text),
                (*target.files, *list_values_files(target.release.layers)),
                variant=target.variant,
                destination=target.destination,
                listed=target.listed,
                declared_by=target.declared_by,
            )
            key = f"{target.name}: values, {target.file}:{target.line}, {target.route}"
            yield Document(Source(key, target.files[0], "", render_info), 0, 1, values)
