"""The resource settings that a release's owner wrote, and the sources that hold them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import NamedTuple

from qoslint.core.run_cache import cache_for_run
from qoslint.core.span import FieldPath, get_at_path, list_path_prefixes, walk_fields
from qoslint.renderers.errors import RenderError
from qoslint.renderers.helm.charts import ChartTree
from qoslint.renderers.helm.resource_settings import iter_nulls, iter_settings
from qoslint.renderers.helm.scopes import iter_own_charts
from qoslint.renderers.helm.values import (
    HelmValues,
    build_release_values,
    coalesce_values,
    merge_layers,
    split_layers,
)
from qoslint.renderers.records import ChartSpec, HelmParameter, ValuesLayer


class ChartDefaults(NamedTuple):
    """The values.yaml of a chart or subchart, and the key of its values in the release."""

    file: str
    prefix: FieldPath


class Setting(NamedTuple):
    """An amount or PriorityClass name in one source of values, or a null that removes amounts."""

    key: FieldPath
    """The key in the values of the release."""
    value: object
    source: ValuesLayer | HelmParameter
    depth: int = 0
    """The number of leading steps of `key` that name a subchart, and are not in the source."""


def iter_own_defaults(tree: ChartTree) -> Iterator[ChartDefaults]:
    """Yield the defaults that are maintained in the repository, in increasing precedence."""
    for prefix, node in iter_own_charts(tree):
        if node.files.get("values.yaml"):
            yield ChartDefaults(node.locate_file("values.yaml")[0], prefix)


def iter_layer_settings(layer: ValuesLayer, prefix: FieldPath = ()) -> Iterator[Setting]:
    """Yield the settings of one layer. Raise RenderError if it is invalid."""
    for document in split_layers([layer]):
        for key, value in _list_settings(document):
            yield Setting((*prefix, *key), value, document, len(prefix))


@cache_for_run(maxsize=1024)  # The releases of a chart share its defaults.
def _list_settings(layer: ValuesLayer) -> list[tuple[FieldPath, object]]:
    values = merge_layers([layer])
    return [*iter_settings(values), *iter_nulls(values)]


def iter_release_settings(chart: ChartSpec) -> Iterator[Setting]:
    """Yield the settings of the layers and parameters, in increasing precedence.

    Raises:
        RenderError: A layer or parameter is invalid.
    """
    for layer in chart.layers:
        yield from iter_layer_settings(layer)
    for parameter in chart.parameters:
        values: HelmValues = build_release_values((), [parameter], chart.directory)
        for key, value in iter_settings(values):
            yield Setting(key, value, parameter)


def rank_keys(chart: ChartSpec) -> dict[FieldPath, int]:
    """Map the key of each setting, and its parents, to the last layer that sets the key.

    Layers count from 1. All parameters together are the last layer.
    """
    layers = split_layers(chart.layers)
    numbers: dict[object, int] = {layer: number for number, layer in enumerate(layers, 1)}
    ranks: dict[FieldPath, int] = {}
    for setting in iter_release_settings(chart):
        rank = numbers.get(setting.source, len(layers) + 1)
        ranks.update(dict.fromkeys(list_path_prefixes(setting.key), rank))
    return ranks


def list_dropped_nulls(
    layers: Sequence[ValuesLayer], parameters: Sequence[HelmParameter], tree: ChartTree | None
) -> list[Setting]:
    """Return the nulls that would remove a setting if the deployer passed them to Helm.

    If the chart is not available, each null amount is taken to have a default.
    """
    dropped = []
    with suppress(RenderError):
        values = build_release_values(layers, parameters, "")
        in_force = coalesce_values(tree, values) if tree else values
        # A null can remove a setting, or a block that has one.
        blocks = {block for key, _ in iter_settings(in_force) for block in list_path_prefixes(key)}
        for index, layer in enumerate(layers):
            if not layer.omitted:
                continue
            written = merge_layers([layer._replace(omitted=())])
            later = build_release_values(layers[index + 1 :], parameters, "")
            unknown = set() if tree else {key for key, _ in iter_nulls(written)}
            candidates = (blocks | unknown).intersection(layer.omitted)
            for key, value in walk_fields(written):
                if value is None and key in candidates and get_at_path(later, key) is None:
                    dropped.append(Setting(key, None, layer._replace(omitted=())))
    return dropped
