"""The summary of each chart and kustomization: cached if it was ever rendered, else estimated."""

from __future__ import annotations

import json
import posixpath
from collections.abc import Iterator

from qoslint.core.cache import Cache
from qoslint.render.errors import RenderError
from qoslint.render.helm.values import merge_layers
from qoslint.render.records import ChartSpec, Overlay
from qoslint.render.summary import (
    UNKNOWN_CONTENT,
    TargetSummary,
    estimate_summary,
    merge_summaries,
    summarize_output,
)
from qoslint.render.target import RenderResult, RenderTarget
from qoslint.targets.context import RenderContext


class SummaryStore:
    """The summaries of a run, by the `RenderKey.id` of the render."""

    def __init__(
        self, context: RenderContext, cache: Cache, known: dict[str, TargetSummary]
    ) -> None:
        """Store the arguments. `known` is shared between the revisions of a comparison."""
        self._checkout = context.checkout
        self._keywords = context.kind_filter.keywords
        self._cache = cache
        self._known = known

    def find(self, render_id: str, target: RenderTarget) -> TargetSummary:
        """Return the summary of a target without rendering it."""
        if render_id not in self._known:
            if data := self._cache.get(f"{render_id} summary"):
                self._known[render_id] = TargetSummary.decode(data)
            else:
                self._store(render_id, merge_summaries(self._iter_estimates(target)))
        return self._known[render_id]

    def record(self, render_id: str, result: RenderResult) -> None:
        """Replace any estimate by the summary of a successful render."""
        if not result.errors:
            self._store(
                render_id,
                merge_summaries(
                    summarize_output(item, self._keywords) for item in result.parsed_files
                ),
            )

    def list_inputs(self, target: RenderTarget) -> list[str]:
        """Return the files that a render would report as its inputs."""
        spec, checkout = target.spec, self._checkout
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

    def _store(self, render_id: str, summary: TargetSummary) -> None:
        self._known[render_id] = summary
        if not self._checkout.has_changed_files:
            self._cache.put(f"{render_id} summary", summary.encode())

    def _iter_estimates(self, target: RenderTarget) -> Iterator[TargetSummary]:
        checkout = self._checkout
        texts = {file: checkout.read_text(file) for file in self.list_inputs(target)}
        if any(text is None and file.endswith(".tgz") for file, text in texts.items()):
            yield UNKNOWN_CONTENT
        if any(".Files" in (text or "") for text in texts.values()):
            # A template can include any file of its chart.
            charts = [posixpath.dirname(file) for file in texts if file.endswith("Chart.yaml")]
            for chart in charts:
                texts.update(
                    (file, checkout.read_text(file)) for file in checkout.list_files(chart)
                )
        for text in filter(None, texts.values()):
            yield estimate_summary(text, self._keywords)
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
        yield estimate_summary(
            json.dumps(settings, default=dict).replace('\\"', '"'), self._keywords
        )
