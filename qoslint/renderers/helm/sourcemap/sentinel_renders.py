"""Sentinel renders: renders of a release with many values replaced by sentinels at once.

With `web.resources.limits.memory: 70001Mi` and `db.resources.limits.memory: 70002Mi`, one render
shows which container each key controls. If 70002 appears nowhere, the chart may not read that key.
The source map and the search for unread values share the renders of the resource keys.
"""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from functools import cache, cached_property, partial
from itertools import chain
from pathlib import Path
from typing import TypeAlias, TypeVar

from qoslint.core.fields import as_mapping
from qoslint.core.span import FieldPath, get_at_path, omit_fields
from qoslint.renderers.errors import RenderError
from qoslint.renderers.helm.charts import ChartTree, load_chart
from qoslint.renderers.helm.preparation import (
    PreparedChart,
    copy_chart,
    is_copy_needed,
    prepare_chart,
)
from qoslint.renderers.helm.resource_settings import find_block, is_resources_key
from qoslint.renderers.helm.scopes import iter_own_charts
from qoslint.renderers.helm.sourcemap import sentinels
from qoslint.renderers.helm.sourcemap.sentinels import ValueSentinel
from qoslint.renderers.helm.sourcemap.trials import (
    TrialBudget,
    TrialOutput,
    TrialRender,
    TrialTask,
    render_trials,
    run_trial_tasks,
)
from qoslint.renderers.helm.templates.data_flow import ValueReads, trace_reads
from qoslint.renderers.helm.values import HelmValues, coalesce_values, load_chart_defaults
from qoslint.renderers.records import ChartSpec, HelmRenderer, RenderedChart

MAX_BISECTION_RENDERS = 15
_MAX_LOADED_CHARTS = 50
_PRINTED_ENTRY = re.compile(r"[\[ ]([\w-]+):(map|[0-9]+)")

_Result = TypeVar("_Result")


@dataclass(frozen=True, slots=True)
class SentinelRender:
    """The sentinels that appeared in a render, by token, and the texts that contain them."""

    sentinels: Mapping[str, ValueSentinel]
    templates: TrialOutput


@dataclass(slots=True, eq=False)
class RenderedRelease:
    """A rendered chart, and the renders of it that do not depend on any query."""

    chart: ChartSpec
    rendered: RenderedChart
    resource_renders: Sequence[SentinelRender] | None = field(default=None, init=False)
    item_renders: Sequence[SentinelRender] | None = field(default=None, init=False)


class LoadedRelease:
    """A loaded release that can be rendered with other values. Call methods with `yield from`."""

    def __init__(
        self, checkout: Path, release: RenderedRelease, tree: ChartTree, cleanup: ExitStack
    ) -> None:
        """Merge the values, or raise RenderError. `cleanup` removes any copy of the chart."""
        # A schema could reject the sentinels.
        prepared = prepare_chart(tree, release.chart._replace(skip_schema=True))
        # Drop the Int64 types. The copy would hard-code those values and override the sentinels.
        self.prepared = prepared._replace(values=json.loads(json.dumps(prepared.values)))
        merged = coalesce_values(self.prepared.tree, self.prepared.values)
        self.merged = as_mapping(omit_fields(merged, prepared.ignored_nulls))
        """The values as they are meant, so without what an ignored null should remove."""
        self.release = release
        self.budget = TrialBudget()
        self._checkout = checkout
        self._cleanup = cleanup

    @cached_property
    def reads(self) -> ValueReads:
        """The keys that the templates can read; none if they are too complex to follow."""
        return trace_reads(self.prepared.tree, self.merged) or ValueReads((), ())

    @cached_property
    def unset_keys(self) -> Sequence[FieldPath]:
        """The keys that the templates can read, but that have no value."""
        return list(self.reads.iter_unset_keys(self.merged))

    def is_written(self, key: FieldPath) -> bool:
        """Return whether the release or one of the repository's own charts sets a key."""
        if get_at_path(self.prepared.values, key) is not None:
            return True
        for prefix, chart in iter_own_charts(self.prepared.tree):
            # A subchart gets the global values of its parents.
            inner = key[key.index("global") :] if "global" in key else key[len(prefix) :]
            is_in_scope = key[: len(prefix)] == prefix
            if is_in_scope and get_at_path(load_chart_defaults(chart), inner) is not None:
                return True
        return False

    def render_resource_sentinels(self) -> TrialTask[Sequence[SentinelRender]]:
        """Try the resource keys that are declared or that templates name, once per release."""
        if self.release.resource_renders is None:
            named = (key for key in self.unset_keys if key in self.reads.named)
            keys = chain(
                sentinels.iter_resource_keys(self.merged),
                sentinels.expand_resource_keys(self.merged, named, self.reads),
            )
            replacements = sentinels.create_sentinels(self.merged, keys)
            self.release.resource_renders = yield from self.render_sentinels(replacements)
        return self.release.resource_renders

    def render_item_sentinels(self) -> TrialTask[Sequence[SentinelRender]]:
        """Try the unset resource keys of the items of a `range`, once per release.

        They need their own render, because they often override a key that all items share.
        """
        if self.release.item_renders is None:
            in_items = (key for key in self.unset_keys if key not in self.reads.named)
            keys = sentinels.expand_resource_keys(self.merged, in_items, self.reads)
            replacements = sentinels.create_sentinels(self.merged, keys)
            self.release.item_renders = yield from self.render_sentinels(replacements)
        return self.release.item_renders

    def render_sentinels(
        self, replacements: Sequence[ValueSentinel]
    ) -> TrialTask[Sequence[SentinelRender]]:
        """Render all sentinels at once. If that fails, return renders of the parts that work."""
        results = yield from self.bisect(replacements, is_final=bool)
        return [_build_sentinel_render(group, out, self.merged) for group, out in results if out]

    def bisect(
        self, replacements: Sequence[ValueSentinel], is_final: Callable[[TrialOutput], bool]
    ) -> TrialTask[list[tuple[Sequence[ValueSentinel], TrialOutput]]]:
        """Render the sentinels, halving each group until its output is final or renders run out.

        Return the last groups with their outputs.
        """
        results = []
        groups = [replacements] if replacements else []
        remaining = MAX_BISECTION_RENDERS - 1
        while groups:
            outputs = yield from self.render(groups)
            rendered, groups = zip(groups, outputs, strict=True), []
            for group, output in rendered:
                halves = () if is_final(output) else _halve(group)
                if halves and remaining >= len(halves):
                    groups.extend(halves)
                    remaining -= len(halves)
                else:
                    results.append((group, output))
        return results

    def render(
        self, groups: Iterable[Sequence[ValueSentinel]], *, with_schema: bool = False
    ) -> TrialTask[Sequence[TrialOutput]]:
        """Render the release once for each group of sentinels. Only real values suit a schema."""
        directory = self._directory_with_schema if with_schema else self._directory
        apply = partial(sentinels.apply_sentinels, self.prepared.values, self.merged)
        trials = [TrialRender(directory, apply(group)) for group in groups]
        return (yield from render_trials(self.budget, self.prepared, trials))

    @cached_property
    def _directory(self) -> Path:
        return self._provide_directory(self.prepared)

    @cached_property
    def _directory_with_schema(self) -> Path:
        chart = self.prepared.chart._replace(skip_schema=False)
        return self._provide_directory(self.prepared._replace(chart=chart))

    def _provide_directory(self, prepared: PreparedChart) -> Path:
        if is_copy_needed(prepared):
            copied = copy_chart(prepared, {}, keep_schema=not prepared.chart.skip_schema)
            return self._cleanup.enter_context(copied)
        return self._checkout / prepared.chart.directory


def _halve(group: Sequence[ValueSentinel]) -> Sequence[Sequence[ValueSentinel]]:
    """Split a group in two, between blocks. Return no parts if it has only one block."""
    ordered = sorted(group, key=lambda sentinel: str(find_block(sentinel.key)))
    sizes = list(Counter(find_block(sentinel.key) for sentinel in ordered).values())
    middle = sum(sizes[: len(sizes) // 2])
    return (ordered[:middle], ordered[middle:]) if middle else ()


def _build_sentinel_render(
    group: Sequence[ValueSentinel], output: TrialOutput, merged: HelmValues
) -> SentinelRender:
    by_token = {sentinel.token: sentinel for sentinel in group}
    appeared, templates = {}, {}
    for name, text in sorted(output.items()):
        printed = set(_PRINTED_ENTRY.findall(text)) if "map[" in text else set()
        for token in sorted(sentinels.find_tokens(text) & by_token.keys()):
            appeared[token] = _move_to_printed_name(by_token[token], printed, merged)
            templates[name] = text
    return SentinelRender(appeared, templates)


def _move_to_printed_name(
    sentinel: ValueSentinel, printed: Collection[tuple[str, str]], merged: HelmValues
) -> ValueSentinel:
    """Return a sentinel with the key that the chart prints, if its own key is below that one.

    A sentinel at `class.a.b` makes the unset name `class` a mapping: `map[a:map[b:70001-x]]`.
    """
    key, value = sentinel.key, sentinel.token
    while (key[-1], value) in printed and key[1:] and not get_at_path(merged, key[:-1]):
        key, value = key[:-1], "map"
    return sentinel if is_resources_key(key) else replace(sentinel, key=key)


ReleaseSearch: TypeAlias = Callable[[LoadedRelease], TrialTask[_Result]]


def search_releases(
    checkout: Path,
    renderer: HelmRenderer,
    releases: Sequence[RenderedRelease],
    search: ReleaseSearch[_Result],
) -> list[_Result | None]:
    """Run `search` on each release, sharing renderer processes.

    The result is None for a release whose chart can no longer be loaded or copied.
    """
    load = cache(partial(load_chart, checkout))

    def run(release: RenderedRelease) -> TrialTask[_Result | None]:
        try:
            with ExitStack() as cleanup:
                tree = load(release.chart.directory)
                return (yield from search(LoadedRelease(checkout, release, tree, cleanup)))
        except RenderError:
            return None

    results: list[_Result | None] = []
    for start in range(0, len(releases), _MAX_LOADED_CHARTS):
        tasks = [run(release) for release in releases[start : start + _MAX_LOADED_CHARTS]]
        results += run_trial_tasks(tasks, checkout, renderer)
        load.cache_clear()
    return results
