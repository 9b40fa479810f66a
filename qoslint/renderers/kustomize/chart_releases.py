"""The `helmCharts` entries of a build as Helm releases, so that their values can be traced.

Kustomize merges `valuesInline` with `valuesFile` as `valuesMerge` says, and passes
`additionalValuesFiles` after them (api/internal/builtins HelmChartInflationGenerator.go,
api/types/helmchartargs.go AsHelmArgs).
"""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Iterable, Iterator

from qoslint.core.fields import as_mapping, get_str, iter_strings
from qoslint.core.span import FieldPath, get_at_path
from qoslint.k8s.api.features import DEFAULT_VERSION
from qoslint.remote.references import build_chart_source
from qoslint.renderers.kustomize.helm_command import DEFAULT_RELEASE
from qoslint.renderers.kustomize.kustomization import iter_chart_entries
from qoslint.renderers.kustomize.spelling import normalize_document
from qoslint.renderers.records import ChartSpec, ValuesLayer
from qoslint.renderers.target import RenderTarget
from qoslint.source.document import Document, parse_valid_documents
from qoslint.source.paths import join_path
from qoslint.source.worktree import KUSTOMIZATION_FILE_NAMES


def iter_chart_releases(
    inputs: Iterable[str], read_text: Callable[[str], str]
) -> Iterator[RenderTarget]:
    """Yield a target for each entry, in a build's input files, whose chart is available."""
    for kustomization in _iter_kustomizations(inputs, read_text):
        yield from _iter_entry_targets(kustomization, read_text)


def iter_chart_specs(
    inputs: Iterable[str], read: Callable[[str], str | None]
) -> Iterator[tuple[str, ChartSpec]]:
    """Yield the chart name and values of each entry, even if its chart is not available."""
    for document in _iter_kustomizations(inputs, read):
        for entry in iter_chart_entries(as_mapping(document.data)):
            chart = join_path(posixpath.dirname(document.source.path), entry.directory)
            spec = _build_spec(document, entry.field[:-1], chart, lambda name: read(name) or "")
            for count, layer in enumerate(spec.layers):
                if read(layer.file) is None:
                    spec = spec._replace(unread_after=count)
            yield entry.name, spec


def _iter_kustomizations(
    inputs: Iterable[str], read: Callable[[str], str | None]
) -> Iterator[Document]:
    """Yield the kustomizations that mention `helmCharts`, in any spelling."""
    for file in inputs:
        text = read(file) if posixpath.basename(file) in KUSTOMIZATION_FILE_NAMES else None
        if text and "helmcharts" in text.casefold():
            yield from map(normalize_document, parse_valid_documents(file, text))


def _iter_entry_targets(
    kustomization: Document, read_text: Callable[[str], str]
) -> Iterator[RenderTarget]:
    file = kustomization.source.path
    for entry in iter_chart_entries(as_mapping(kustomization.data)):
        candidates = [join_path(posixpath.dirname(file), entry.directory)]
        if remote := build_chart_source(entry.repository, entry.name, entry.version):
            candidates.append(remote.path)
        chart = next((path for path in candidates if read_text(f"{path}/Chart.yaml")), None)
        if entry.field[0] == "helmCharts" and chart is not None:
            spec = _build_spec(kustomization, entry.field[:-1], chart, read_text)
            name = f"{file} helmCharts[{entry.field[1]}]"
            yield RenderTarget(name, file, spec, is_chart_copy=bool(entry.repository))


def _build_spec(
    kustomization: Document, path: FieldPath, chart: str, read_text: Callable[[str], str]
) -> ChartSpec:
    file, entry = kustomization.source.path, as_mapping(get_at_path(kustomization.data, path))

    def read_layer(name: str) -> ValuesLayer:
        values_file = join_path(posixpath.dirname(file), name)
        return ValuesLayer(values_file, read_text(values_file))

    layers = [read_layer(name) for name in iter_strings([entry.get("valuesFile")])]
    additional = [read_layer(name) for name in iter_strings(entry.get("additionalValuesFiles"))]
    # An entry without any values gets an empty layer, to which they can be added.
    if "valuesInline" in entry or not (layers or additional):
        inline = (*path, "valuesInline")
        layer = ValuesLayer(file, kustomization.text, inline, kustomization.line)
        orders = {"replace": [layer], "merge": [layer, *layers]}
        layers = orders.get(get_str(entry, "valuesMerge"), [*layers, layer])
    return ChartSpec(
        chart,
        get_str(entry, "releaseName") or DEFAULT_RELEASE,
        get_str(entry, "namespace") or "default",
        get_str(entry, "kubeVersion").removeprefix("v") or str(DEFAULT_VERSION),
        (*layers, *additional),
        api_versions=tuple(iter_strings(entry.get("apiVersions"))),
    )
