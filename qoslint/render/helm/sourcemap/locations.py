"""Source locations of rendered fields: the controlling values key, or the template line.

Both are found by rendering again, with markers in the templates and sentinels in the values. A key
controls the fields in which its sentinel appears.
"""

from __future__ import annotations

import json
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from qoslint.core.findings import Location
from qoslint.core.span import FILE_START, FieldPath, get_at_path
from qoslint.render.errors import RenderError
from qoslint.render.helm.charts import load_chart
from qoslint.render.helm.preparation import PreparedChart, copy_chart, prepare_chart
from qoslint.render.helm.sourcemap import template_lines
from qoslint.render.helm.sourcemap.key_search import KeySearch
from qoslint.render.helm.sourcemap.sentinels import ValueSentinel
from qoslint.render.helm.sourcemap.template_lines import TemplateLineMap
from qoslint.render.helm.sourcemap.trials import (
    TrialBudget,
    TrialRender,
    TrialTask,
    render_trials,
    run_trial_tasks,
)
from qoslint.render.helm.sourcemap.value_keys import locate_values_key
from qoslint.render.records import ChartSpec, HelmRenderer, RenderedChart
from qoslint.source.document import Document, LocationQuery


class ChartQuery(NamedTuple):
    """The fields to locate in one rendered chart."""

    chart: ChartSpec
    rendered: RenderedChart
    fields: list[LocationQuery]


class HelmFieldOrigin(NamedTuple):
    """The source of a rendered field."""

    location: Location
    """The location to edit: the controlling key, or else the template line."""
    template: Location
    key: FieldPath | None = None
    """The controlling key, prefixed by subchart names, or None if there is none."""


def trace_charts(
    checkout: Path, queries: Sequence[ChartQuery], renderer: HelmRenderer
) -> Sequence[Sequence[HelmFieldOrigin]]:
    """Return the origin of each field of each chart. The charts share renderer processes."""
    return run_trial_tasks(
        [_trace_or_fall_back(checkout, *query) for query in queries], checkout, renderer
    )


def _trace_or_fall_back(
    checkout: Path, chart: ChartSpec, rendered: RenderedChart, fields: Sequence[LocationQuery]
) -> TrialTask[Sequence[HelmFieldOrigin]]:
    try:
        prepared = prepare_chart(load_chart(checkout, chart.directory), chart)
        return (yield from _trace_fields(prepared, rendered, fields, TrialBudget()))
    except RenderError:
        return [_build_fallback_origin(rendered, field) for field in fields]


def _trace_fields(
    prepared: PreparedChart,
    rendered: RenderedChart,
    fields: Sequence[LocationQuery],
    budget: TrialBudget,
) -> TrialTask[Sequence[HelmFieldOrigin]]:
    # Drop the Int64 types. The copy would hard-code those values and override the sentinels.
    prepared = prepared._replace(values=json.loads(json.dumps(prepared.values)))
    sources = template_lines.collect_template_sources(prepared.tree)
    marked = template_lines.mark_templates(sources)
    with (
        copy_chart(prepared, marked, keep_schema=False) as marked_copy,
        copy_chart(prepared, {}, keep_schema=False) as plain_copy,
    ):
        search = KeySearch(prepared, fields, plain_copy, budget)
        first_trials = [TrialRender(marked_copy, prepared.values), *search.build_screening_trials()]
        outputs = yield from render_trials(search.budget, prepared, first_trials)
        line_map = TemplateLineMap(rendered, sources)
        yield from line_map.build(prepared, outputs[0], search.budget)
        result = yield from search.run(outputs[1:])
    return [
        _build_origin(
            prepared,
            field,
            line_map.locate_field(
                field.document.source.name, field.document, field.path, field.part
            ),
            result.sentinels[index],
            guessed=index in result.guessed,
        )
        if isinstance(field.document, Document)
        else _build_fallback_origin(rendered, field)
        for index, field in enumerate(fields)
    ]


def _build_fallback_origin(rendered: RenderedChart, field: LocationQuery) -> HelmFieldOrigin:
    file = next(
        template.file
        for template in rendered.templates
        if template.name == field.document.source.name
    )
    location = Location(file, FILE_START, exact=False)
    return HelmFieldOrigin(location, location)


def _build_origin(
    prepared: PreparedChart,
    field: LocationQuery,
    template: Location,
    sentinels: Sequence[ValueSentinel],
    *,
    guessed: bool,
) -> HelmFieldOrigin:
    if not sentinels:
        return HelmFieldOrigin(template, template)
    value = get_at_path(field.data, field.path)
    keys = list(dict.fromkeys(sentinel.key for sentinel in sentinels))
    if isinstance(value, dict | list) or (value is None and len(keys) > 1):
        keys = list(dict.fromkeys(key[:-2] for key in keys))
    location = locate_values_key(prepared, keys[0], field.part, str(sentinels[0].original or ""))
    if guessed:
        location = location._replace(exact=False)
    elif not location.exact and value is not None and template.exact:
        # The key is unset, so the value is the template's default.
        location = template
    return HelmFieldOrigin(location, template, keys[0])
