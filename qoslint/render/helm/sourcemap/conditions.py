"""Template conditions that withhold a resource setting, because they test another key.

    {{- if .Values.resources }}
    resources: {{- toYaml .Values.worker.resources | nindent 12 }}
    {{- end }}

The text only gives candidates. One is the cause if the setting reaches the output once the tested
key is set.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import NamedTuple

from qoslint.core.findings import Location
from qoslint.core.span import FieldPath, format_field_path, get_at_path, get_line_span
from qoslint.render.helm.resource_settings import iter_settings
from qoslint.render.helm.scopes import iter_own_charts, iter_scopes
from qoslint.render.helm.sourcemap.probes import Prober
from qoslint.render.helm.sourcemap.sentinels import ValueSentinel, create_sentinels

_GUARDED_VALUE = re.compile(
    r"\{\{-?\s*+(?:if|with)\s++\$?\.Values\.([\w.]++)\s*+-?\}\}"
    r"\s*+(?:\w++:\s*+){0,3}"
    r"\{\{-?\s*+(?:toYaml\s++|toJson\s++)?\$?\.Values\.([\w.]++)"
)
"""A condition on one value, whose first output is a value too."""
_SIZING_NAME = re.compile(r"(?:resources?|limits?|requests?|classname)$", re.IGNORECASE)


class Condition(NamedTuple):
    """A condition on a key that is not set, around settings that are."""

    sentinels: list[ValueSentinel]
    """Those of the settings, and a value that makes the condition true."""
    location: Location | None
    """None in the chart of a third party."""
    cause: str


def iter_conditions(prober: Prober) -> Iterator[Condition]:
    """Yield the conditions that may withhold a setting of the release."""
    tree, merged = prober.prepared.tree, prober.merged
    own_charts = dict(iter_own_charts(tree))
    settings = [key for key, _ in iter_settings(merged)]
    holders = {key[: end + 1] for key in settings for end in range(len(key))}
    for prefix, node in iter_scopes(tree):
        for name, content in node.files.items():
            text = content.decode(errors="replace") if name.startswith("templates/") else ""
            for match in _GUARDED_VALUE.finditer(text):
                tested, key = (*prefix, *match[1].split(".")), (*prefix, *match[2].split("."))
                if key not in holders or get_at_path(merged, tested):
                    continue
                span = get_line_span(text, text.count("\n", 0, match.start()) + 1)
                line = Location(node.locate_file(name)[0], span) if prefix in own_charts else None
                sentinels = create_sentinels(merged, (s for s in settings if s[: len(key)] == key))
                sentinels.append(ValueSentinel(tested, {"limits": {}}, token="", original=None))
                is_mistake = line is not None and not _is_switch(tested, merged)
                yield Condition(sentinels, line, _describe(key, tested, is_mistake))


def _is_switch(key: FieldPath, merged: object) -> bool:
    """Return whether a key seems to be a deliberate option, such as `resourcesEnabled`."""
    value = get_at_path(merged, key)
    is_content = isinstance(value, dict | list) or _SIZING_NAME.search(str(key[-1]))
    return value is False or not is_content


def _describe(key: FieldPath, tested: FieldPath, is_mistake: bool) -> str:
    name, other = format_field_path(key), format_field_path(tested)
    fix = f"Test `{name}` here instead." if is_mistake else f"Set `{other}` too."
    return f"`{name}` is set, but the chart writes it only if `{other}` is. {fix}"
