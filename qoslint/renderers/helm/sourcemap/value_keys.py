"""Source locations of keys in a release's values."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from qoslint.core.results.findings import FieldPart, Location
from qoslint.core.span import (
    FILE_START,
    FieldPath,
    LineIndex,
    Position,
    Span,
    get_at_path,
    omit_fields,
)
from qoslint.renderers.helm.charts import ChartTree, parse_dependencies
from qoslint.renderers.helm.preparation import PreparedChart
from qoslint.renderers.helm.values import parse_parameter_path, split_layers
from qoslint.renderers.records import HelmParameter, ValuesLayer
from qoslint.source.document import load_yaml_cached, parse_if_text
from qoslint.source.embedded import find_block
from qoslint.source.locations import locate_in_text
from qoslint.source.syntax.loader import YamlError


class _Highlight(NamedTuple):
    """The text to point at: a part of an entry, or a substring of a multiline value."""

    part: FieldPart
    substring: str = ""


class _KeyMatch(NamedTuple):
    """The number of steps of a key that one source defines, and their location."""

    depth: int
    location: Location
    is_final: bool = False
    """Whether a list, scalar or null here hides all sources of lower precedence."""


def locate_values_key(
    prepared: PreparedChart, key: FieldPath, part: FieldPart = FieldPart.ENTRY, substring: str = ""
) -> Location:
    """Return the location that sets the effective value of `key`.

    The precedence is parameters, layers from last to first, the chart's values.yaml, then those of
    subcharts. If no editable file sets the key, return its nearest ancestor, marked inexact.
    `substring` narrows the location within a multiline string.
    """
    highlight = _Highlight(part, substring)
    best: _KeyMatch | None = None
    for match in (
        *_search_sources(prepared, key, highlight),
        *_search_imported_values(prepared.tree, key, highlight),
    ):
        if match.depth == len(key):
            return match.location
        if match.is_final:
            return replace(match.location, exact=False)
        if best is None or match.depth > best.depth:
            best = match
    if best is None:
        return _locate_file_start(prepared.tree.locate_file("values.yaml")[0])
    return replace(best.location, exact=False)


def locate_key_in_layers(
    layers: Sequence[ValuesLayer], key: FieldPath, part: FieldPart
) -> tuple[ValuesLayer, Location]:
    """Return the layer that sets `key` and the location. `layers` must not be empty."""
    documents = reversed(split_layers(layers))
    matches = [(layer, _search_layer(layer, key, _Highlight(part))) for layer in documents]
    layer, best = max(matches, key=lambda pair: pair[1].depth)
    return layer, replace(best.location, exact=best.depth == len(key) and best.location.exact)


def _search_sources(
    prepared: PreparedChart, key: FieldPath, highlight: _Highlight
) -> Iterator[_KeyMatch]:
    for parameter in reversed(prepared.chart.parameters):
        yield from _search_parameter(parameter, key)
    for layer in reversed(split_layers(prepared.chart.layers)):
        yield _search_layer(layer, key, highlight)
    yield from _search_chart_defaults(prepared.tree, key, highlight, 0)


def _search_parameter(parameter: HelmParameter, key: FieldPath) -> Iterator[_KeyMatch]:
    if parameter.location is None:
        return
    parameter_path = parse_parameter_path(parameter.name)
    if key[: len(parameter_path)] == parameter_path:
        yield _KeyMatch(len(key), parameter.location)


def _search_chart_defaults(
    node: ChartTree, key: FieldPath, highlight: _Highlight, base_depth: int
) -> Iterator[_KeyMatch]:
    """Search the chart's values.yaml, then those of the matching subcharts."""
    content = node.files.get("values.yaml")
    file, archive_path = node.locate_file("values.yaml")
    if content is not None and not archive_path:
        for layer in reversed(split_layers([ValuesLayer(file, content.decode(errors="replace"))])):
            match = _search_layer(layer, key, highlight)
            yield match._replace(depth=match.depth + base_depth)
    for subchart in node.subcharts:
        if key[:1] == (subchart.name,):
            yield from _search_chart_defaults(subchart, key[1:], highlight, base_depth + 1)
        elif key[:1] == ("global",):
            yield from _search_chart_defaults(subchart, key, highlight, base_depth)


def _search_imported_values(
    node: ChartTree, key: FieldPath, highlight: _Highlight
) -> Iterator[_KeyMatch]:
    """Search subchart defaults through `import-values`, which ignores release values."""
    for dependency in parse_dependencies(node.metadata):
        for child, parent in dependency.imports:
            if key[: len(parent)] == parent:
                child_key = (dependency.key, *child, *key[len(parent) :])
                for match in _search_chart_defaults(node, child_key, highlight, 0):
                    if match.depth == len(child_key):
                        yield match._replace(depth=len(key))


def _search_layer(layer: ValuesLayer, key: FieldPath, highlight: _Highlight) -> _KeyMatch:
    try:
        value = load_yaml_cached(layer.text)
    except YamlError:
        return _KeyMatch(0, _locate_file_start(layer.file))
    layer_depth = _count_existing_steps(value, layer.path)
    if layer_depth < len(layer.path):
        parent, _ = locate_in_text(layer.text, layer.line, layer.path[:layer_depth], FieldPart.KEY)
        return _KeyMatch(0, Location(layer.file, parent, exact=False))
    layer_values = omit_fields(parse_if_text(get_at_path(value, layer.path)), layer.omitted)
    depth = _count_existing_steps(layer_values, key)
    path = (*layer.path, *key[:depth])
    span, exact = locate_in_text(layer.text, layer.line, path, _select_part(highlight, key, depth))
    span = _locate_substring(layer, path, highlight.substring) or span
    return _KeyMatch(depth, Location(layer.file, span, exact), _is_final(layer_values, key[:depth]))


def _select_part(highlight: _Highlight, key: FieldPath, depth: int) -> FieldPart:
    """Point only at the key when the match is an ancestor."""
    return highlight.part if depth == len(key) else FieldPart.KEY


def _locate_substring(layer: ValuesLayer, path: FieldPath, text: str) -> Span | None:
    """Return the span of `text` in a value that is a literal block, or None."""
    if not text or "\n" in text or "|" not in layer.text:
        return None
    lines = LineIndex(layer.text)
    value, _ = locate_in_text(layer.text, 1, path, FieldPart.VALUE)
    block = find_block(layer.text, *map(lines.index, value))
    offset = layer.text.find(text, *block) if block else -1
    if offset < 0:
        return None
    line, column = lines.position(offset)
    line += layer.line - 1
    return Span(Position(line, column), Position(line, column + len(text)))


def _is_final(value: object, path: FieldPath) -> bool:
    """Return whether the value at `path` replaces other sources instead of merging."""
    return bool(path) and (
        any(isinstance(step, int) for step in path)
        or not isinstance(get_at_path(value, path), dict)
    )


def _count_existing_steps(value: object, path: FieldPath) -> int:
    for depth, step in enumerate(path):
        keys = range(len(value)) if isinstance(value, list) else value
        if not isinstance(keys, dict | range) or step not in keys:
            return depth
        value = get_at_path(value, (step,))
    return len(path)


def _locate_file_start(file: str) -> Location:
    return Location(file, FILE_START, exact=False)
