"""The empty mappings in Helm values that leave a chart's requests or limits in force.

Helm merges mappings (`CoalesceValues`), so `{}` removes nothing:

    values.yaml        resources: {limits: {cpu: 100m}}
    values-lab.yaml    resources: {limits: {}}              the pod keeps its limit of 100m

The values show which defaults survive. A render with sentinels shows which of them reach a pod.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain
from typing import NamedTuple, TypeAlias

from qoslint.core.fields import as_mapping
from qoslint.core.run_cache import cache_for_run
from qoslint.core.span import FieldPath, get_at_path, walk_fields
from qoslint.renderers.helm.rendering import collect_templates
from qoslint.renderers.helm.resource_settings import RESOURCE_SECTIONS, is_resources_key
from qoslint.renderers.helm.scopes import find_scope
from qoslint.renderers.helm.sourcemap.sentinel_renders import LoadedRelease
from qoslint.renderers.helm.sourcemap.sentinels import create_sentinels, find_tokens
from qoslint.renderers.helm.sourcemap.trials import TrialTask
from qoslint.renderers.helm.value_use.null_trials import (
    iter_pod_settings,
    keep_working_nulls,
    list_other_containers,
)
from qoslint.renderers.helm.value_use.settings import Setting
from qoslint.renderers.helm.value_use.suggestions import is_container_amount
from qoslint.renderers.helm.values import (
    HelmValues,
    build_release_values,
    merge_layers,
    split_layers,
)
from qoslint.renderers.records import ChartSpec, UnreadKey, ValuesLayer


class SurvivingKeys(NamedTuple):
    """The keys of the amounts below an empty mapping. A null in its place removes all of them."""

    defaults: Sequence[FieldPath]
    earlier: Sequence[FieldPath]
    """Those that earlier values set. They are no reason for a finding."""


SurvivingDefaults: TypeAlias = Mapping[FieldPath, SurvivingKeys]
"""The amounts below each empty mapping that keeps a default, by the key of the mapping."""


def list_empty_mappings(
    chart: ChartSpec, defaults: Iterable[tuple[ValuesLayer, FieldPath]]
) -> list[Setting]:
    """Return each `resources: {}`, `requests: {}` and `limits: {}` that no later source sets.

    `defaults` are the values of the repository's own charts, each with its key in the release.
    A later source would also replace a null, so nothing could be done at the earlier mapping.

    Raises:
        RenderError: A layer or parameter is invalid.
    """
    found: list[Setting] = []
    for layer, prefix in (*defaults, *((layer, ()) for layer in chart.layers)):
        for document in split_layers([layer]):
            if found:
                values = merge_layers([document])
                found = [item for item in found if not _has_key(values, prefix, item.key)]
            for key in _list_empty_keys(document):
                found.append(Setting((*prefix, *key), {}, document, len(prefix)))
    parameters = build_release_values((), chart.parameters, chart.directory)
    return [item for item in found if not _has_key(parameters, (), item.key)]


@cache_for_run(maxsize=1024)  # The releases of a chart share its defaults.
def _list_empty_keys(layer: ValuesLayer) -> list[FieldPath]:
    keys = []
    for key, value in walk_fields(merge_layers([layer])):
        if value == {} and (key[-1] in RESOURCE_SECTIONS or is_resources_key(key)):
            keys.append(key)
    # A mapping that is empty only because the deployer drops its nulls has another finding.
    emptied = {key[:-1] for key in layer.omitted}
    return [key for key in keys if key not in emptied]


def _has_key(values: HelmValues, prefix: FieldPath, key: FieldPath) -> bool:
    """Return whether the values of the chart at `prefix` list a key of the release."""
    if key[: len(prefix)] != prefix:
        return False
    return key[-1] in as_mapping(get_at_path(values, key[len(prefix) : -1]))


def find_surviving_defaults(
    mappings: Iterable[FieldPath], merged: HelmValues, defaults: HelmValues
) -> SurvivingDefaults:
    """Return the amounts below each empty mapping, if the release has one from `defaults`."""
    surviving = {}
    for mapping in mappings:
        default_keys, earlier_keys = [], []
        for key, value in walk_fields(get_at_path(merged, mapping), mapping):
            if not (value and is_container_amount(key) and isinstance(value, str | int | float)):
                continue
            if get_at_path(defaults, key) == value:
                default_keys.append(key)
            else:
                earlier_keys.append(key)
        if default_keys:
            surviving[mapping] = SurvivingKeys(default_keys, earlier_keys)
    return surviving


def confirm_kept_defaults(
    loaded: LoadedRelease, surviving: SurvivingDefaults, *, is_validated: bool
) -> TrialTask[list[UnreadKey]]:
    """Return the empty mappings with a default that reaches a pod.

    `is_validated` says whether the release's deployer applies the chart's schema.
    """
    default_keys = [key for keys in surviving.values() for key in keys.defaults]
    earlier_keys = [key for keys in surviving.values() for key in keys.earlier]
    replacements = create_sentinels(loaded.merged, [*default_keys, *earlier_keys])
    renders = yield from loaded.render_sentinels(replacements)
    outputs = [collect_templates(loaded.prepared, render.templates) for render in renders]
    templates = list(chain(*outputs))
    tokens = {token for _, value in iter_pod_settings(templates) for token in find_tokens(value)}
    in_pods = {item.key: item for item in replacements if item.token in tokens}
    confirmed = []
    for mapping, keys in surviving.items():
        if kept := [in_pods[key] for key in keys.defaults if key in in_pods]:
            scope, _ = find_scope(loaded.prepared.tree, mapping)
            item = UnreadKey(
                mapping,
                mapping,
                kept=tuple((item.key, str(item.original)) for item in kept),
                kept_earlier=tuple(key for key in keys.earlier if key in in_pods),
                other_containers=list_other_containers(loaded, templates, kept),
                is_for_subchart=bool(scope),
                other_keys=tuple(_iter_other_keys(loaded.merged, mapping)),
            )
            confirmed.append(_add_nulls(item))
    return (yield from keep_working_nulls(loaded, confirmed, is_validated=is_validated))


def _add_nulls(mapping: UnreadKey) -> UnreadKey:
    """Add the keys at which nulls remove the kept defaults, and nothing but CPU and memory."""

    def list_nulls(block: FieldPath) -> tuple[FieldPath, ...]:
        kept = tuple(key for key, _ in mapping.kept if key[: len(block)] == block)
        has_others = any(key[: len(block)] == block for key in mapping.other_keys)
        return kept if has_others or not kept else (block,)

    limit_nulls = list_nulls((*mapping.key, "limits")) if is_resources_key(mapping.key) else ()
    return mapping._replace(nulls=list_nulls(mapping.key), limit_nulls=limit_nulls)


def _iter_other_keys(merged: HelmValues, mapping: FieldPath) -> Iterator[FieldPath]:
    for key, value in walk_fields(get_at_path(merged, mapping), mapping):
        if value and isinstance(value, str | int | float) and not is_container_amount(key):
            yield key
