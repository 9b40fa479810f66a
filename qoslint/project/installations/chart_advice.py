"""The choice of the remedy that prints the `charts` entries of a chart.

Several problems of one chart can each be solved by configuration. Different entries in one report
would contradict each other, so the first of these prints them, and the others say what to add:

1. The usage needs a namespace or a release name.
2. --context needs a namespace.
3. Another tool, such as Terraform, installs the chart.
4. A values file does not render alone.
5. It is unclear whether a values file is for the chart.
6. --fix holds an edit back, because two values files may be used together.

A chart is named by its directory.
"""

from __future__ import annotations

import posixpath
from collections.abc import Collection, Iterator, Mapping, Sequence, Set
from dataclasses import replace
from functools import cache
from itertools import chain

from qoslint.core.errors import ConfigError
from qoslint.core.results.gaps import GapCause
from qoslint.core.schema import Json
from qoslint.discovery.inference.other_tools import ToolFile
from qoslint.project.installations.context_namespaces import find_unplaced_workload
from qoslint.project.installations.settings import Layering
from qoslint.project.selection.types import get_route
from qoslint.project.state import ProjectState
from qoslint.source.document import InvalidDocument

_LIST_BOTH_FILES = (
    "If so, list both files in the `values` of that environment, under `charts` in .qoslint.yaml."
)
_FIX_OTHERWISE = "If no file is missing, fix the values or the template."


def add_chart_advice(state: ProjectState) -> ProjectState:
    """Return the state in which only one remedy has the entries of each selected chart."""
    if not _find_advised_charts(state):
        return state
    unmatched = _find_unmatched_charts(state)
    printed = unmatched | _find_unplaced_charts(state)

    tools = _advise_on_tools(state, printed)
    printed.update(chart for tool in tools.values() for chart in tool.values_files)

    invalid = tuple(_advise_on_failures(state, printed))
    printed.update(_find_incomplete_renders(state).values())

    build_setting = cache(state.installations.build_pairing_setting)
    unclear = _find_unclear_files(state)
    omitted = printed | _find_contested_charts(state, unmatched)
    pairings = {
        file: build_setting(chart) for file, chart in unclear.items() if chart not in omitted
    }

    discovery = state.discovery._replace(
        tools={**state.discovery.tools, **tools}, invalid=invalid, pairings=pairings
    )
    return replace(state, discovery=discovery, charts_in_usage_remedy=frozenset(unmatched))


def describe_held_back_edits(state: ProjectState, layerings: Sequence[Layering]) -> str:
    """Return sentences with the configuration that the held-back edits of --fix need, or ""."""
    if not layerings:
        return ""
    printed = _find_unmatched_charts(state) | _find_advised_charts(state)
    return state.installations.describe_layerings(layerings, printed)


def _find_unmatched_charts(state: ProjectState) -> set[str]:
    """Return the charts for which the usage needs a setting. This matches all usage."""
    if not (state.config.usage or state.config.snapshots):
        return set()
    from qoslint.project.installations.usage_matching import list_unmatched_installations

    try:
        unmatched = list_unmatched_installations(state)
    except ConfigError:  # Only a command that needs the usage may fail for it.
        return set()
    return {item.chart.directory for item in unmatched if item.chart}


def _find_advised_charts(state: ProjectState) -> set[str]:
    """Return the charts that need a setting even without usage."""
    charts = _find_unplaced_charts(state)
    charts.update(chart for tool in _select_tools(state).values() for chart in tool.values_files)
    charts.update(_find_incomplete_renders(state).values(), _find_unclear_files(state).values())
    return charts


def _find_unplaced_charts(state: ProjectState) -> set[str]:
    if not state.passed_context:
        return set()
    unplaced = find_unplaced_workload(state.passed_context, state.installations, state.clusters)
    chart = unplaced[0].chart if unplaced else None
    return {chart.directory} if chart else set()


def _select_tools(state: ProjectState) -> dict[str, ToolFile]:
    """Return the selected files of other tools whose remedy has `charts` entries."""
    tools = {file: tool for file, tool in state.discovery.tools.items() if "charts" in tool.setting}
    if not tools:
        return {}
    selected = state.selected.not_understood.get(GapCause.OTHER_TOOL, ())
    return {file: tools[file] for file in selected if file in tools}


def _find_incomplete_renders(state: ProjectState) -> Mapping[int, str]:
    """Return the chart of each selected failure that a further file may avoid, by its `id`."""
    return {
        id(failure): posixpath.dirname(get_route(failure).file)
        for failure in state.discovery.invalid
        if failure.layering_help and state.selector.has_document(failure)
    }


def _find_unclear_files(state: ProjectState) -> Mapping[str, str]:
    """Return the likeliest chart of each selected values file that may be for another one."""
    return {
        file.path: file.chart
        for file in chain.from_iterable(state.discovery.values_files.values())
        if not file.is_certain and state.selector.has_path(file.path)
    }


def _find_contested_charts(state: ProjectState, measured: Set[str]) -> set[str]:
    """Return the charts whose entries would take files that a `measured` chart may use."""
    contested = set()
    may_be_values_of = state.loader.scanner.may_be_values_of
    for file in chain.from_iterable(state.discovery.values_files.values()):
        if not file.is_certain and any(may_be_values_of(chart, file.path) for chart in measured):
            contested.add(file.chart)
    return contested


def _advise_on_tools(state: ProjectState, printed: Set[str]) -> dict[str, ToolFile]:
    """Return the selected files of tools with their final remedies.

    A file gets no setting if another remedy prints the entries of one of its charts.
    """
    omitted, kept = {}, {}
    for file, tool in _select_tools(state).items():
        if printed.isdisjoint(tool.values_files):
            kept[file] = tool
        else:
            omitted[file] = tool.omit_setting()
    # The files share their remedy, so that the report merges their settings.
    if entries := list(_iter_other_entries(state, kept.values())):
        kept = {file: tool.add_guessed_entries(entries) for file, tool in kept.items()}
    return omitted | kept


def _iter_other_entries(state: ProjectState, tools: Collection[ToolFile]) -> Iterator[Json]:
    """Yield entries for the values files that no tool names, which listing a chart would lose."""
    for chart in sorted({chart for tool in tools for chart in tool.values_files}):
        named = {file for tool in tools for file in tool.values_files.get(chart, ())}
        others = {file.path for file in state.discovery.values_files.get(chart, ())} - named
        # For an expression, the user must fill in the files, which may be these.
        if others and all(state.read_text(file) is not None for file in named):
            yield from state.installations.build_entries_for_files(chart, others)


def _advise_on_failures(state: ProjectState, printed: Set[str]) -> Iterator[InvalidDocument]:
    """Yield all failures, with a remedy for those that a further values file may avoid."""
    incomplete = _find_incomplete_renders(state)
    describe_chart = cache(state.installations.describe_chart)
    for failure in state.discovery.invalid:
        if (chart := incomplete.get(id(failure))) is not None:
            remedy = _LIST_BOTH_FILES
            if chart not in printed:
                remedy = f"If so, list the files of each environment. {describe_chart(chart)}"
            advice = f"{failure.layering_help} {remedy} {_FIX_OTHERWISE}"
            failure = replace(failure, layering_help=advice)
        yield failure
