"""The use that each release makes of its resource settings, cached under its render's key."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from types import MappingProxyType
from typing import NamedTuple

from qoslint.core.fields import as_mapping
from qoslint.core.grouping import group_by
from qoslint.core.serialization import decode_record, encode_record, register_types
from qoslint.core.span import FieldPath, get_at_path, omit_fields
from qoslint.core.system.cache import Cache
from qoslint.renderers.errors import RenderError
from qoslint.renderers.helm.charts import ChartTree, hide_files, load_chart
from qoslint.renderers.helm.preparation import list_ignored_nulls
from qoslint.renderers.helm.resource_settings import find_block
from qoslint.renderers.helm.scopes import find_scope
from qoslint.renderers.helm.sourcemap.sentinel_renders import LoadedRelease, search_releases
from qoslint.renderers.helm.sourcemap.trials import TrialTask
from qoslint.renderers.helm.templates.data_flow import ValueReads, trace_reads
from qoslint.renderers.helm.value_use import search
from qoslint.renderers.helm.value_use.containers import may_have_container
from qoslint.renderers.helm.value_use.empty_mappings import (
    SurvivingDefaults,
    confirm_kept_defaults,
    find_surviving_defaults,
    list_empty_mappings,
)
from qoslint.renderers.helm.value_use.search import is_under_any_key
from qoslint.renderers.helm.value_use.settings import (
    ChartDefaults,
    Setting,
    iter_layer_settings,
    iter_own_defaults,
    iter_release_settings,
)
from qoslint.renderers.helm.value_use.suggestions import is_container_amount
from qoslint.renderers.helm.values import HelmValues, build_release_values, coalesce_values
from qoslint.renderers.records import ChartSpec, UnreadKey, ValuesLayer
from qoslint.renderers.target import RenderResult, RenderTarget
from qoslint.rendering.checkout import CopyLimitError
from qoslint.rendering.runner import RenderRunner

_AMOUNT_FIELD = re.compile(r"""\b(?:cpu|memory)["']?: *["']?([\w.]+)""")


class ValueUse(NamedTuple):
    """What is known about the settings of a release. It has no values but rendered amounts."""

    defaults: Sequence[ChartDefaults] = ()
    unread: Sequence[UnreadKey] = ()
    """The settings that are in force, and have no effect."""
    inactive: Sequence[FieldPath] = ()
    """The unread settings that are overridden, or belong to a disabled component."""
    failed: Sequence[FieldPath] = ()
    """The settings whose effect could not be determined."""
    empty: Sequence[UnreadKey] = ()
    """The empty mappings that leave a default in force."""

    @property
    def unused(self) -> set[FieldPath]:
        """The settings that are known not to be read."""
        return {*self.inactive, *(item.key for item in self.unread)}


register_types(ValueUse, ChartDefaults, UnreadKey)


class _Estimate(NamedTuple):
    """What the templates alone show. Rendering must confirm the `candidates`."""

    use: ValueUse
    candidates: Sequence[FieldPath] = ()
    expected: Sequence[Setting] = ()
    """The user's amounts that a template reads, but perhaps in a branch that does not run."""
    surviving: SurvivingDefaults = MappingProxyType({})
    """The defaults below empty mappings, which may reach no pod."""

    @property
    def needs_render(self) -> bool:
        """Whether anything is left to confirm."""
        return bool(self.candidates or self.surviving)


@dataclass
class _Analysis:
    """One release, with its name in the cache and what is known about its settings so far."""

    name: str
    target: RenderTarget
    estimate: _Estimate


class ValueUseFinder:
    """The analysis of the releases of one revision."""

    def __init__(
        self, runner: RenderRunner, store: Cache, is_third_party: Callable[[str], bool]
    ) -> None:
        """Store the arguments. `is_third_party` says whether a chart directory is a copy."""
        self._runner = runner
        self._checkout = runner.context.checkout
        self._store = store
        self._is_third_party = is_third_party
        self._known: dict[str, ValueUse] = {}

    def find(self, targets: Sequence[RenderTarget]) -> list[ValueUse]:
        """Return the use of the settings of each chart target. This may render again."""
        keys, missing = [], {}
        for target in targets:
            key = self._runner.compute_key(target)
            name = f"{key.id} value use {self._is_third_party(target.directory)}"
            keys.append(name)
            if name in self._known or not key.is_cacheable:
                continue
            if data := self._store.get(name):
                self._known[name] = decode_record(data)
            else:
                missing[name] = target
        for name, use in self._analyze(missing):
            self._known[name] = use
            if not self._checkout.has_changed_files:
                self._store.put(name, encode_record(use))
        return [self._known.get(name, ValueUse()) for name in keys]

    def iter_settings(
        self, chart: ChartSpec, defaults: Sequence[ChartDefaults]
    ) -> Iterator[Setting]:
        """Yield the settings in increasing precedence. Raise RenderError if values are invalid."""
        for layer, prefix in self._read_defaults(defaults):
            yield from iter_layer_settings(layer, prefix)
        yield from iter_release_settings(chart)

    def list_empty_mappings(
        self, chart: ChartSpec, defaults: Sequence[ChartDefaults]
    ) -> list[Setting]:
        """Return the empty mappings that are in force. Raise RenderError if values are invalid."""
        return list_empty_mappings(chart, self._read_defaults(defaults))

    def _read_defaults(
        self, defaults: Sequence[ChartDefaults]
    ) -> Iterator[tuple[ValuesLayer, FieldPath]]:
        for file, prefix in defaults:
            yield ValuesLayer(file, self._checkout.read_text(file) or ""), prefix

    def _analyze(self, targets: Mapping[str, RenderTarget]) -> Iterator[tuple[str, ValueUse]]:
        """Yield the results by name, except for releases whose required render fails."""
        analyses = []
        # Releases of one chart are analyzed together, so that only one chart is held in memory.
        for directory, names in group_by(targets, lambda name: targets[name].directory).items():
            tree = self.load_tree(directory)
            for name in names:
                estimate = self._estimate(targets[name], tree) if tree else _Estimate(ValueUse())
                analyses.append(_Analysis(name, targets[name], estimate))

        self._compare_with_output([item for item in analyses if item.estimate.expected])
        for item in analyses:
            if not item.estimate.needs_render:
                yield item.name, item.estimate.use
        yield from self._confirm([item for item in analyses if item.estimate.needs_render])

    def _compare_with_output(self, analyses: Sequence[_Analysis]) -> None:
        """Make a candidate of each amount that a template reads, but that the output lacks."""
        outputs = self._runner.render([item.target for item in analyses])
        for item, output in zip(analyses, outputs, strict=True):
            item.estimate = _add_absent_amounts(item.estimate, output)

    def _confirm(self, analyses: Sequence[_Analysis]) -> Iterator[tuple[str, ValueUse]]:
        """Render each release with other values for its candidates, and yield the results."""
        releases = self._runner.find_releases([item.target for item in analyses])
        rendered = {
            release: item for release, item in zip(releases, analyses, strict=True) if release
        }
        if not rendered:
            return  # Finding Helm starts the program, which a warm run must avoid.
        results = search_releases(
            self._checkout.directory,
            self._runner.context.renderers.helm,
            [*rendered],
            lambda loaded: _confirm_estimate(loaded, rendered[loaded.release]),
        )
        for item, use in zip(rendered.values(), results, strict=True):
            if use:
                yield item.name, use

    def load_tree(self, directory: str) -> ChartTree | None:
        """Return the chart in a directory with its subcharts, or None if unreadable."""
        try:
            hidden = self._checkout.find_hidden_files(ChartSpec(directory, "", "", ""))
            self._checkout.add_chart(directory, hidden)
            return hide_files(load_chart(self._checkout.directory, directory), hidden)
        except (RenderError, CopyLimitError):
            return None

    def may_read(self, chart: ChartSpec, keys: Iterable[FieldPath]) -> bool:
        """Return whether a template may read one of some settings, in any branch."""
        tree = self.load_tree(chart.directory)
        if tree is None:
            return True
        values = build_release_values(chart.layers, chart.parameters, chart.directory)
        merged = coalesce_values(tree, values)
        reads, hidden = trace_reads(tree, merged), search.list_hidden_keys(tree, merged)
        if reads is None:
            return True
        return any(reads.has_setting(key) or is_under_any_key(key, hidden) for key in keys)

    def _estimate(self, target: RenderTarget, tree: ChartTree) -> _Estimate:
        chart = target.spec
        assert isinstance(chart, ChartSpec)
        published = tree
        if chart.skip_default_values:
            tree = tree._replace(files={**tree.files, "values.yaml": b""})
        defaults = [] if self._is_third_party(chart.directory) else [*iter_own_defaults(tree)]
        try:
            # The last source of a key overrides the others.
            settings = {item.key: item for item in self.iter_settings(chart, defaults)}
            mappings = [item.key for item in self.list_empty_mappings(chart, defaults)]
            values = build_release_values(chart.layers, chart.parameters, chart.directory)
        except RenderError:
            return _Estimate(ValueUse())
        if not (settings or mappings):
            return _Estimate(ValueUse(defaults))
        nulls = list_ignored_nulls(tree, chart)
        merged = as_mapping(omit_fields(coalesce_values(tree, values), nulls))
        estimate = _estimate_settings(settings, chart, tree, merged)
        return estimate._replace(
            use=estimate.use._replace(defaults=defaults),
            surviving=_estimate_mappings(mappings, published, merged),
        )


def _estimate_settings(
    settings: Mapping[FieldPath, Setting], chart: ChartSpec, tree: ChartTree, merged: HelmValues
) -> _Estimate:
    if not settings:
        return _Estimate(ValueUse())
    reads = trace_reads(tree, merged)
    if reads is None:
        return _Estimate(ValueUse(failed=[*settings]))

    hidden = set(search.list_hidden_keys(tree, merged))
    disabled = set(search.list_disabled_keys(tree, merged))
    candidates, inactive, expected = [], [], []
    for key, setting in settings.items():
        if setting.value is None:
            is_active = not is_under_any_key(key, disabled)
            if is_active and search.list_removed_defaults(tree, merged, key):
                candidates.append(key)
            continue
        if is_under_any_key(key, hidden):
            continue
        is_disabled = is_under_any_key(key, disabled)
        is_overridden = get_at_path(merged, key) != setting.value
        if reads.has_setting(key):
            # A block that only a condition tests is a switch, whose amounts go nowhere.
            is_active = reads.has_value(key) and not (is_disabled or is_overridden)
            if is_active and _is_users_amount(setting, chart, tree):
                expected.append(setting)
            continue
        if is_disabled and (outer := _find_unindented_key(setting, settings, tree, reads)):
            is_disabled = is_under_any_key(outer, disabled)
        if is_disabled or is_overridden:
            inactive.append(key)
        else:
            candidates.append(key)
    if len(candidates) > search.MAX_CANDIDATES:
        return _Estimate(ValueUse(inactive=inactive, failed=candidates))
    return _Estimate(ValueUse(inactive=inactive), candidates, expected)


def _estimate_mappings(
    mappings: Sequence[FieldPath], tree: ChartTree, merged: HelmValues
) -> SurvivingDefaults:
    """Return the defaults below the empty mappings of the components that may have output."""
    # Most empty mappings are a chart's own placeholders, and have nothing below them.
    filled = [key for key in mappings if get_at_path(merged, key)]
    if not filled:
        return {}
    absent = {*search.list_disabled_keys(tree, merged), *search.list_hidden_keys(tree, merged)}
    active = (key for key in filled if not is_under_any_key(key, absent))
    return find_surviving_defaults(active, merged, coalesce_values(tree, {}))


def _confirm_estimate(loaded: LoadedRelease, analysis: _Analysis) -> TrialTask[ValueUse]:
    chart, estimate = analysis.target.spec, analysis.estimate
    assert isinstance(chart, ChartSpec)
    use, is_validated = estimate.use, not chart.skip_schema
    if estimate.candidates:
        result = yield from search.confirm_unread(
            loaded, estimate.candidates, is_validated=is_validated
        )
        use = use._replace(unread=result.unread, failed=result.failed)
    empty = yield from confirm_kept_defaults(loaded, estimate.surviving, is_validated=is_validated)
    return use._replace(empty=empty)


def _is_users_amount(setting: Setting, chart: ChartSpec, tree: ChartTree) -> bool:
    """Return whether a user of a chart sets a CPU or memory amount, and all conditions are known.

    The defaults of a chart are also for the branches that other values select.
    """
    if chart.unread_after is not None or not is_container_amount(setting.key):
        return False
    _, owner = find_scope(tree, setting.key)
    is_default = isinstance(setting.source, ValuesLayer) and (
        setting.source.file == owner.locate_file("values.yaml")[0]
    )
    return not is_default


def _add_absent_amounts(estimate: _Estimate, result: RenderResult) -> _Estimate:
    """Add the blocks with an expected amount that the output lacks to the candidates.

    An amount that the user sets twice must occur twice, so that one container hides no other.
    """
    if result.errors:
        return estimate
    present: Counter[str] = Counter()
    for rendered in result.output.texts:
        present.update(_AMOUNT_FIELD.findall(rendered.text))
    absent = Counter(str(item.value) for item in estimate.expected) - present
    blocks = {find_block(item.key) for item in estimate.expected if str(item.value) in absent}
    keys = [item.key for item in estimate.expected if find_block(item.key) in blocks]
    return estimate._replace(candidates=[*estimate.candidates, *keys][: search.MAX_CANDIDATES])


def _find_unindented_key(
    setting: Setting, settings: Mapping[FieldPath, Setting], tree: ChartTree, reads: ValueReads
) -> FieldPath | None:
    """Return the key one level higher, if an unread setting seems to be indented too far.

    For `autoscaling.resources`, the result is `resources` if the templates read both top-level
    keys, the same file does not set `resources`, and `autoscaling` is not a container. The setting
    is then lost whether or not autoscaling is enabled.
    """
    key = setting.key
    depth = len(find_block(key)) - 1
    scope, chart = find_scope(tree, key)
    if depth <= len(scope) or reads.count_named_steps(key) != depth:
        return None
    outer = (*key[: depth - 1], *key[depth:])
    if outer in settings and settings[outer].source == setting.source:
        return None
    if not reads.has_setting(outer) or may_have_container(chart, str(key[depth - 1])):
        return None
    return outer
