"""The choice of the remedy that prints the `charts` entries of a chart.

Several problems of one chart can each be solved by configuration. Different entries in one report
would contradict each other, so the first of these prints them, and the others say what to add:

1. The usage or --context needs a namespace or a release name.
2. A values file does not render alone.
3. It is unclear whether a values file is for the chart.
"""

from __future__ import annotations

import posixpath
from dataclasses import replace
from functools import cache

from qoslint.core.fields import Fields
from qoslint.project.selection.types import get_route
from qoslint.project.state import ProjectState

_LIST_BOTH_FILES = (
    "If so, list both files in the `values` of that environment, under `charts` in .qoslint.yaml."
)
_FIX_OTHERWISE = "If no file is missing, fix the values or the template."


def add_chart_advice(state: ProjectState) -> ProjectState:
    """Return the state with the entries for its selected values files that need them."""
    discovery, installations = state.discovery, state.installations
    unclear = {}
    for files in discovery.values_files.values():
        for file in files:
            if not file.is_certain and state.selector.has_path(file.path):
                unclear[file.path] = file.chart
    incomplete = {
        id(failure): posixpath.dirname(get_route(failure).file)
        for failure in discovery.invalid
        if failure.layering_help and state.selector.has_document(failure)
    }
    if not (unclear or incomplete):
        return state

    printed = _list_charts_with_settings(state)
    describe_chart = cache(installations.describe_chart)
    invalid = []
    for failure in discovery.invalid:
        if (chart := incomplete.get(id(failure))) is not None:
            remedy = _LIST_BOTH_FILES
            if chart not in printed:
                remedy = f"If so, list the files of each environment. {describe_chart(chart)}"
            advice = f"{failure.layering_help} {remedy} {_FIX_OTHERWISE}"
            failure = replace(failure, layering_help=advice)
        invalid.append(failure)

    printed.update(incomplete.values())
    build_setting = cache(installations.build_pairing_setting)
    pairings: dict[str, Fields] = {}
    for path, chart in unclear.items():
        if chart not in printed:
            pairings[path] = build_setting(chart)
    return replace(state, discovery=discovery._replace(invalid=tuple(invalid), pairings=pairings))


def _list_charts_with_settings(state: ProjectState) -> set[str]:
    """Return the directories of the charts whose entries a remedy for a namespace may print."""
    installations = []
    if state.config.usage or state.config.snapshots:
        from qoslint.project.usage_matching import list_unmatched_installations

        installations += list_unmatched_installations(state)
    if state.unapplied_context:
        installations += state.installations.list_without_namespace()
    return {item.chart.directory for item in installations if item.chart}
