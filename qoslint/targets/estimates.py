"""What can be said about the output of a chart or kustomization without rendering it."""

from __future__ import annotations

import json
import posixpath
from collections.abc import Iterator

from qoslint.render.errors import RenderError
from qoslint.render.helm.values import merge_layers
from qoslint.render.records import ChartSpec, Overlay
from qoslint.render.summary import UNKNOWN_CONTENT, TargetSummary, estimate_summary, merge_summaries
from qoslint.render.target import RenderTarget
from qoslint.targets.checkout import Checkout
from qoslint.targets.context import RenderContext


def list_existing_inputs(target: RenderTarget, checkout: Checkout) -> list[str]:
    """Return the inputs that a render would report: with values files, but no missing ones."""
    spec = target.spec
    files: list[str] = []
    if isinstance(spec, Overlay):
        inputs = checkout.find_inputs(spec)
        files += inputs.files
        for chart in inputs.charts:
            files += checkout.list_chart_files(chart)
    elif isinstance(spec, ChartSpec):
        files += checkout.list_chart_files(spec.directory)
        files += (layer.file for layer in spec.layers if layer.is_file)
    return [file for file in files if checkout.hash_file(file)]


def estimate_output(target: RenderTarget, context: RenderContext) -> TargetSummary:
    """Return a summary that claims at least what a render would contain."""
    return merge_summaries(_iter_estimates(target, context.checkout, context.kind_filter.keywords))


def _iter_estimates(
    target: RenderTarget, checkout: Checkout, keywords: frozenset[str]
) -> Iterator[TargetSummary]:
    texts = {file: checkout.read_text(file) for file in list_existing_inputs(target, checkout)}
    if any(text is None and file.endswith(".tgz") for file, text in texts.items()):
        yield UNKNOWN_CONTENT
    if any(".Files" in (text or "") for text in texts.values()):
        # A template can include any file of its chart.
        charts = [posixpath.dirname(file) for file in texts if file.endswith("Chart.yaml")]
        for chart in charts:
            texts.update((file, checkout.read_text(file)) for file in checkout.list_files(chart))
    for text in filter(None, texts.values()):
        yield estimate_summary(text, keywords)
    settings: list[object] = [target.post_renderers]
    if isinstance(target.spec, Overlay):
        settings.append(target.spec.additions)
    elif isinstance(target.spec, ChartSpec):
        settings.append({item.name: item.value for item in target.spec.parameters})
        settings.append({"namespace": target.spec.namespace})
        try:
            settings.append(merge_layers(target.spec.layers))
        except RenderError:
            yield UNKNOWN_CONTENT
    yield estimate_summary(json.dumps(settings, default=dict).replace('\\"', '"'), keywords)
