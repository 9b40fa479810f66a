"""Advice for a block that may be a sidecar's, so that no main container gets the sidecar's size.

Suppose that a chart reads `db.resources` and `metrics.resources`, and the user writes one of these:

1. `db.container.resources`. A part of a manifest is not a sidecar, and neither is the chart's name
   or a main component such as `server`. The advice is still `db.resources`.
2. `db.metrics.resources`. The chart reads that block under another parent, so `metrics` is a
   sidecar. The advice is `metrics.resources`, and never `db.resources`.
3. `db.exporter.resources`. Only the user knows whether `exporter` is a sidecar or a needless level.
   The advice is `db.resources`, with a caution that names `exporter`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import TypeAlias

from qoslint.core.span import FieldPath
from qoslint.renderers.helm.resource_settings import find_block, split_words
from qoslint.renderers.helm.scopes import find_scope
from qoslint.renderers.helm.sourcemap.sentinel_renders import LoadedRelease
from qoslint.renderers.helm.value_use.containers import find_component
from qoslint.renderers.helm.value_use.suggestions import (
    MAIN_COMPONENTS,
    get_component,
    has_similar_step,
    is_related,
)
from qoslint.renderers.records import UnreadKey

_MANIFEST_PARTS = frozenset(
    {"container", "containers", "daemonset", "deployment", "pod", "spec", "statefulset", "template"}
)
_Lookup: TypeAlias = Callable[[FieldPath], FieldPath | None]
"""Returns the key that the user has already set at a destination, if there is one."""


def adjust_sidecar_advice(
    loaded: LoadedRelease, unread: UnreadKey, effective: Iterable[FieldPath], find_occupant: _Lookup
) -> UnreadKey:
    """Return `unread` with safe advice. `effective` has the keys that reach the output."""
    scope, chart = find_scope(loaded.prepared.tree, unread.name)
    block = find_block(unread.name)
    names = [step for step in block[len(scope) : -1] if _may_name_sidecar(step, chart.name)]
    if names and block[-2] in names and (blocks := _list_similar_blocks(loaded, block, effective)):
        unread = _keep_keys_with_step(unread, block[-2])
        advice = unread.suggestions, unread.alternatives, unread.open_keys, unread.occupied_keys
        if unread.name == block and not any(advice):  # Only a whole block can move to one.
            unread = _offer_blocks(loaded, unread, blocks, find_occupant)

    for name in reversed(names):
        parent = block[: block.index(name, len(scope)) + 1]
        is_omitted = not all(has_similar_step(key, name) for key in unread.suggestions)
        if is_omitted and not _has_other_settings(loaded, parent, scope):
            return unread._replace(omitted_name=str(name))
    return unread


def _may_name_sidecar(step: str | int, chart_name: str) -> bool:
    name, chart = ("".join(split_words((item,))) for item in (step, chart_name))
    other_levels = {*MAIN_COMPONENTS, *_MANIFEST_PARTS, chart}
    return bool(get_component((step,))) and name not in other_levels


def _list_similar_blocks(
    loaded: LoadedRelease, block: FieldPath, effective: Iterable[FieldPath]
) -> list[FieldPath]:
    """Return the blocks that end as `block` does, including those that its chart switches off."""
    tree, ending = loaded.prepared.tree, block[-2:]
    scope, _ = find_scope(tree, block)
    blocks = {key for key in map(find_block, effective) if key[-2:] == ending}
    for key in loaded.reads.named:
        if key[-2:] == ending and key != block and find_scope(tree, key)[0] == scope:
            blocks.add(key)
    return sorted(blocks, key=str)


def _keep_keys_with_step(unread: UnreadKey, step: str | int) -> UnreadKey:
    return unread._replace(
        suggestions=tuple(key for key in unread.suggestions if step in key),
        alternatives=tuple(key for key in unread.alternatives if step in key),
        open_keys=tuple(key for key in unread.open_keys if step in key),
        occupied_keys=tuple(key for key in unread.occupied_keys if step in key),
    )


def _offer_blocks(
    loaded: LoadedRelease, unread: UnreadKey, blocks: Sequence[FieldPath], find_occupant: _Lookup
) -> UnreadKey:
    # The top-level block of a subchart sizes its main container, which is not a sidecar.
    blocks = [key for key in blocks if find_scope(loaded.prepared.tree, key)[0] != key[:-1]]
    if unread.has_own_templates:  # A template can read it, so no other workload's key is needed.
        blocks = [key for key in blocks if is_related(unread.name, key)]
    return unread._replace(
        open_keys=tuple(key for key in blocks if not find_occupant(key)),
        occupied_keys=tuple(filter(None, map(find_occupant, blocks))),
    )


def _has_other_settings(loaded: LoadedRelease, key: FieldPath, scope: FieldPath) -> bool:
    """Return whether the chart reads a key, such as `service`, that configures no container."""
    component = find_component(loaded.merged, (*key, "resources"), scope)
    is_container = component is not None and component.key == key
    return loaded.reads.count_named_steps(key) == len(key) and not is_container
