"""Source locations of rendered fields: the controlling values key, or the template line.

Both are found by rendering again, with markers in the templates and sentinels in the values. A key
controls the fields in which its sentinel appears.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from contextlib import nullcontext
from functools import cache, partial
from pathlib import Path
from typing import NamedTuple

from qoslint.core.findings import Location
from qoslint.core.span import FILE_START, FieldPath, get_at_path
from qoslint.render.errors import RenderError
from qoslint.render.helm.charts import ChartTree, load_chart
from qoslint.render.helm.preparation import PreparedChart, copy_chart, is_copy_needed, prepare_chart
from qoslint.render.helm.sourcemap import template_lines
from qoslint.render.helm.sourcemap.key_search import KeySearch
from qoslint.render.helm.sourcemap.sentinels import ValueSentinel
from qoslint.render.helm.sourcemap.template_lines import TemplateLineMap
from qoslint.render.helm.sourcemap.trials import (
    TrialBudget,
    TrialTask,
    run_trial_tasks,
)
from qoslint.render.helm.sourcemap.value_keys import locate_values_key
from qoslint.render.records import ChartSpec, HelmRenderer, RenderedChart
from qoslint.source.document import Document, LocationQuery

_MAX_LOADED_CHARTS = 50


class ChartQuery(NamedTuple):
    """The fields to locate in one rendered chart."""

    chart: ChartSpec
    rendered: RenderedChart
    fields: list[LocationQuery]


class HelmFieldOrigin(NamedTuple):
    """The source of a rendered field."""

    location: Location
    """The location to edit: the controlling key, or else the template line."""
    template_file: str
    key: FieldPath | None = None
    """The controlling key, prefixed by subchart names, or None if there is none."""


def trace_charts(
    checkout: Path, queries: Sequence[ChartQuery], renderer: HelmRenderer
) -> Sequence[Sequence[HelmFieldOrigin]]:
    """Return the origin of each field of each chart. The charts share renderer processes."""
    origins: list[Sequence[HelmFieldOrigin]] = []
    for start in range(0, len(queries), _MAX_LOADED_CHARTS):
        load = cache(partial(load_chart, checkout))
        batch = queries[start : start + _MAX_LOADED_CHARTS]
        tasks = [_trace_or_fall_back(checkout, load, query) for query in batch]
        origins += run_trial_tasks(tasks, checkout, renderer)
    return origins


def _trace_or_fall_back(
    checkout: Path, load: Callable[[str], ChartTree], query: ChartQuery
) -> TrialTask[Sequence[HelmFieldOrigin]]:
    chart, rendered, fields = query
    try:
        # A schema could reject the sentinels.
        prepared = prepare_chart(load(chart.directory), chart._replace(skip_schema=True))
        return (yield from _trace_fields(checkout, prepared, rendered, fields))
    except RenderError:
        return [_build_fallback_origin(rendered, field) for field in fields]


def _trace_fields(
    checkout: Path,
    prepared: PreparedChart,
    rendered: RenderedChart,
    fields: Sequence[LocationQuery],
) -> TrialTask[Sequence[HelmFieldOrigin]]:
    # Drop the Int64 types. The copy would hard-code those values and override the sentinels.
    prepared = prepared._replace(values=json.loads(json.dumps(prepared.values)))
    with (
        copy_chart(prepared, {}, keep_schema=False)
        if is_copy_needed(prepared)
        else nullcontext(checkout / prepared.chart.directory)
    ) as directory:
        result = yield from KeySearch(prepared, fields, directory, TrialBudget()).run()
    origins, in_templates = [], {}
    for index, (field, sentinels) in enumerate(zip(fields, result.sentinels, strict=True)):
        origin = _build_fallback_origin(rendered, field)
        value = get_at_path(field.data, field.path)
        if sentinels:
            key = _select_key(sentinels, value)
            location = locate_values_key(
                prepared, key, field.part, str(sentinels[0].original or "")
            )
            origin = origin._replace(location=location, key=key)
        if index in result.guessed:
            origin = origin._replace(location=origin.location._replace(exact=False))
        elif not sentinels or (not origin.location.exact and value is not None):
            in_templates[index] = field  # The value is a literal, or the default of an unset key.
        origins.append(origin)
    line_map = TemplateLineMap(rendered, template_lines.collect_template_sources(prepared.tree))
    names = {field.document.source.name for field in in_templates.values()}
    yield from line_map.build(prepared, names, TrialBudget())
    for index, (document, path, part) in in_templates.items():
        if isinstance(document, Document):
            line = line_map.locate_field(document.source.name, document, path, part)
            if line.exact or origins[index].key is None:
                origins[index] = origins[index]._replace(location=line)
    return origins


def _build_fallback_origin(rendered: RenderedChart, field: LocationQuery) -> HelmFieldOrigin:
    name = field.document.source.name
    file = next(template.file for template in rendered.templates if template.name == name)
    return HelmFieldOrigin(Location(file, FILE_START, exact=False), file)


def _select_key(sentinels: Sequence[ValueSentinel], value: object) -> FieldPath:
    """Return the best key, or its resources mapping if the field is not a single quantity."""
    key = sentinels[0].key
    is_missing_mapping = value is None and any(item.key != key for item in sentinels)
    return key[:-2] if isinstance(value, dict | list) or is_missing_mapping else key
