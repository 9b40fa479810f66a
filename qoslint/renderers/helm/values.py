"""Merging of Helm values from layers, parameters and chart defaults."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from typing import TYPE_CHECKING, TypeAlias

from qoslint.core.fields import as_mapping, get_field, map_leaves
from qoslint.core.results.findings import FieldPart
from qoslint.core.span import FieldPath, get_at_path, omit_fields
from qoslint.renderers.errors import BrokenFileError, RenderError
from qoslint.renderers.helm import strvals
from qoslint.renderers.records import HelmParameter, ValuesLayer
from qoslint.source.document import load_yaml_cached
from qoslint.source.embedded import find_string_line
from qoslint.source.locations import locate_in_text
from qoslint.source.syntax.loader import YamlError
from qoslint.source.syntax.stream import DocumentChunk, split_documents

if TYPE_CHECKING:
    from qoslint.renderers.helm.charts import ChartDependency, ChartTree

HelmValues: TypeAlias = Mapping[str, object]


def build_release_values(
    layers: Sequence[ValuesLayer], parameters: Sequence[HelmParameter], directory: str
) -> HelmValues:
    """Merge the layers and apply the parameters.

    Raises:
        RenderError: A layer or parameter is invalid. `directory` is the fallback location.
    """
    release_values = {key: _expand_aliases(item) for key, item in merge_layers(layers).items()}
    for parameter in parameters:
        text = parameter.value
        text = strvals.escape_literal(text) if parameter.literal else strvals.escape_commas(text)
        convert = str if parameter.force_string or parameter.literal else strvals.typed_val
        try:
            strvals.parse_into(release_values, parameter.name, text, convert)
        except strvals.SetSyntaxError as error:
            message = f"cannot set parameter {parameter.name!r}: {error}"
            location = parameter.location
            if location is None:
                raise RenderError(message, layers[-1].file if layers else directory) from error
            raise RenderError(message, location.file, location.span.start.line) from error
    return release_values


def parse_parameter_path(name: str) -> FieldPath:
    """Convert a `--set` name to a field path, or to `("",)` if it is invalid."""
    values: strvals.MutableValues = {}
    try:
        strvals.parse_into(values, name, "x", str)
    except strvals.SetSyntaxError:
        return ("",)
    path: FieldPath = ()
    value: object = values
    while value and isinstance(value, dict | list):
        last = len(value) - 1
        step, value = next(iter(value.items())) if isinstance(value, dict) else (last, value[last])
        path = (*path, step)
    return path or ("",)


def _expand_aliases(value: object) -> object:
    """Copy a value. Unlike after `deepcopy`, setting a field does not change its YAML aliases."""
    return map_leaves(lambda leaf: leaf, value)


def merge_layers(layers: Sequence[ValuesLayer]) -> dict[str, object]:
    """Merge layers in order. Raise RenderError if one is invalid."""
    merged: dict[str, object] = {}
    for layer in split_layers(layers):
        merged = merge_maps(merged, _parse_layer(layer))
    return merged


def split_layers(layers: Iterable[ValuesLayer]) -> list[ValuesLayer]:
    """Return the layers, with one for each document of a values file (`LoadValues` of Helm 4)."""
    result = []
    for layer in layers:
        chunks = _list_documents(layer.text) if layer.is_file else ()
        if len(chunks) <= 1:
            result.append(layer)
            continue
        for chunk in chunks:
            result.append(layer._replace(text=chunk.text, line=layer.line + chunk.line - 1))
    return result


def keep_first_document(layer: ValuesLayer) -> ValuesLayer:
    """Return a layer as Flux and Fleet read it, with `Unmarshal` of sigs.k8s.io/yaml."""
    first, *ignored = split_layers([layer])
    return first._replace(has_ignored_documents=bool(ignored))


@lru_cache(maxsize=256)  # The releases of a chart share their files.
def _list_documents(text: str) -> tuple[DocumentChunk, ...]:
    return tuple(split_documents(text)) if "\n---" in text else ()


def _parse_layer(layer: ValuesLayer) -> HelmValues:
    """Return a layer's values, or {} if it is empty. Raise RenderError if it is invalid."""
    if layer.document and layer.document.text == layer.text:
        value = get_at_path(layer.document.data, layer.path)
    else:
        value = get_at_path(_parse_yaml(layer.text, layer), layer.path)
    if isinstance(value, str):
        value = _parse_yaml(value, layer, layer.path)
    if value is None:
        return {}
    if not isinstance(value, dict):
        raise BrokenFileError("values must be a mapping", layer.file, layer.line)
    return as_mapping(omit_fields(value, layer.omitted))


def merge_maps(base: HelmValues, overrides: HelmValues) -> dict[str, object]:
    """Merge mappings recursively and replace other values, keeping nulls (`MergeMaps`)."""
    merged = dict(base)
    for key, value in overrides.items():
        old = merged.get(key)
        if isinstance(value, dict) and isinstance(old, dict):
            value = merge_maps(old, value)
        merged[key] = value
    return merged


def _parse_yaml(text: str, layer: ValuesLayer, path: FieldPath = ()) -> object:
    """Parse the text of a layer, or the string at `path` in that text."""
    if not text.strip():
        return None
    try:
        return load_yaml_cached(text)
    except YamlError as error:
        line = layer.line + error.position.line - 1
        if path:
            key, _ = locate_in_text(layer.text, 1, path, FieldPart.KEY)
            number = find_string_line(layer.text, key.start.line, text, error.position.line)
            line = layer.line + number - 1
        raise BrokenFileError(f"cannot parse values: {error.message}", layer.file, line) from error


def coalesce_values(node: ChartTree, release_values: HelmValues) -> dict[str, object]:
    """Merge release values over the defaults of a chart and its subcharts (`CoalesceValues`).

    A null removes the default. `import-values` is not applied.
    """
    result = _coalesce_maps(load_chart_defaults(node), release_values)
    for subchart in node.subcharts:
        subchart_values = result.get(subchart.name)
        if subchart_values is None or isinstance(subchart_values, dict):
            subchart_values = dict(subchart_values or {})
            global_values = result.get("global")
            if isinstance(global_values, dict):
                subchart_values["global"] = merge_maps(
                    as_mapping(subchart_values.get("global")), global_values
                )
            result[subchart.name] = coalesce_values(subchart, subchart_values)
    return result


def load_chart_defaults(node: ChartTree) -> HelmValues:
    """Parse a chart's values.yaml. Return {} if it is invalid, since Helm reports that."""
    try:
        return merge_layers([ValuesLayer("", node.files.get("values.yaml", b"").decode())])
    except (RenderError, UnicodeDecodeError):
        return {}


def find_defaults_error(node: ChartTree) -> RenderError | None:
    """Return the error in a chart's values.yaml, whose location Helm does not report."""
    file, archive_path = node.locate_file("values.yaml")
    text = node.files.get("values.yaml", b"").decode(errors="replace")
    try:
        merge_layers([ValuesLayer(file, text)])
    except RenderError as error:
        return BrokenFileError(error.message, file) if archive_path else error
    return None


def is_dependency_enabled(dependency: ChartDependency, all_values: HelmValues) -> bool:
    """Evaluate `condition` and `tags` (`processDependencyConditions`, `processDependencyTags`)."""
    for path in dependency.condition.strip().split(","):
        value = get_field(all_values, *path.split("."))
        if isinstance(value, bool):
            return value
    tags = as_mapping(all_values.get("tags"))
    tag_values = [tags[tag] for tag in dependency.tags if isinstance(tags.get(tag), bool)]
    return any(tag_values) or not tag_values


def _coalesce_maps(base: HelmValues, overrides: HelmValues) -> dict[str, object]:
    result = dict(base)
    for key, value in overrides.items():
        old = result.get(key)
        if value is None:
            result.pop(key, None)
        elif isinstance(value, dict) and isinstance(old, dict):
            result[key] = _coalesce_maps(old, value)
        else:
            result[key] = value
    return result
