"""Template conditions that withhold a resource setting, because they test another key.

    {{- if .Values.resources }}
    resources: {{- toYaml .Values.worker.resources | nindent 12 }}
    {{- end }}

The interpreter only gives candidates. One is the cause if the setting reaches the output once the
tested key is set.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from qoslint.core.results.findings import Location
from qoslint.core.span import (
    FieldPath,
    format_field_path,
    get_at_path,
    get_line_span,
    list_path_prefixes,
)
from qoslint.renderers.helm.charts import ChartTree
from qoslint.renderers.helm.resource_settings import iter_settings
from qoslint.renderers.helm.scopes import iter_own_charts
from qoslint.renderers.helm.sourcemap.sentinel_renders import LoadedRelease
from qoslint.renderers.helm.sourcemap.sentinels import ValueSentinel, create_sentinels
from qoslint.renderers.helm.templates.steps import ANY, Step, walk_steps

_SIZING_NAME = re.compile(r"(?:resources?|limits?|requests?|classname)$", re.IGNORECASE)


class Condition(NamedTuple):
    """A condition on a key that is not set, around settings that are."""

    sentinels: list[ValueSentinel]
    """Those of the settings, and a value that makes the condition true."""
    location: Location | None
    """None in the chart of a third party."""
    cause: str


def iter_conditions(loaded: LoadedRelease) -> Iterator[Condition]:
    """Yield the conditions that may withhold a setting of the release."""
    tree, merged = loaded.prepared.tree, loaded.merged
    settings = [key for key, _ in iter_settings(merged)]
    holders = {prefix for key in settings for prefix in list_path_prefixes(key)}
    for (tested, key), step in _find_guards(loaded.reads.steps).items():
        if key not in holders or get_at_path(merged, tested):
            continue
        line = _locate_step(tree, step)
        sentinels = create_sentinels(merged, (s for s in settings if s[: len(key)] == key))
        sentinels.append(ValueSentinel(tested, {"limits": {}}, token="", original=None))
        is_mistake = line is not None and not _is_switch(tested, merged)
        yield Condition(sentinels, line, _describe(key, tested, is_mistake))


def _find_guards(steps: Iterable[Step]) -> dict[tuple[FieldPath, FieldPath], Step]:
    """Return the conditions on one value whose first output is one value too, by these keys."""
    guards: dict[tuple[FieldPath, FieldPath], Step] = {}
    for step in walk_steps(steps):
        if step.action.keyword not in ("if", "with") or not step.body:
            continue
        match step.result, [*step.body[0].keys]:
            case [tested], [key] if ANY not in tested and not step.body[0].action.keyword:
                guards.setdefault((tested, key), step)
    return guards


def _locate_step(tree: ChartTree, step: Step) -> Location | None:
    """Return the line of a step, if the repository maintains its template."""
    for _, node in iter_own_charts(tree):
        name = step.template.removeprefix(f"{node.path}/")
        if name in node.files:
            text = node.files[name].decode(errors="replace")
            return Location(node.locate_file(name)[0], get_line_span(text, step.action.lines.start))
    return None


def _is_switch(key: FieldPath, merged: object) -> bool:
    """Return whether a key seems to be a deliberate option, such as `resourcesEnabled`."""
    value = get_at_path(merged, key)
    is_content = isinstance(value, dict | list) or _SIZING_NAME.search(str(key[-1]))
    return value is False or not is_content


def _describe(key: FieldPath, tested: FieldPath, is_mistake: bool) -> str:
    name, other = format_field_path(key), format_field_path(tested)
    fix = f"Test `{name}` here instead." if is_mistake else f"Set `{other}` too."
    return f"`{name}` is set, but the chart writes it only if `{other}` is. {fix}"
