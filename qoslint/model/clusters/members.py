"""Cluster membership, and the choice between duplicate definitions of an object."""

from __future__ import annotations

import posixpath
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from qoslint.core.findings import Notice
from qoslint.model.clusters.inventory import Inventory, InventoryItem, InventoryKey
from qoslint.model.clusters.spec import ClusterSpec
from qoslint.model.manifests.objects import KubeObject
from qoslint.source.paths import PathSet
from qoslint.source.worktree import STDIN

_MAX_LISTED = 3


class ClusterMembers(NamedTuple):
    """The workloads and supporting objects of one cluster.

    `context` contains supporting objects that affect admission but are not checked.
    """

    name: str
    workloads: tuple[InventoryItem, ...]
    supporting: tuple[InventoryItem, ...]
    context: tuple[InventoryItem, ...] = ()
    notices: tuple[Notice, ...] = ()
    conflicts: tuple[tuple[InventoryItem, ...], ...] = ()
    """The conflicting definitions of each supporting object."""
    is_environment: bool = True
    """False for a part of an unrelated collection, such as a directory of examples."""


def collect_declared_members(spec: ClusterSpec, inventory: Inventory) -> Iterator[ClusterMembers]:
    """Yield the members of a declared cluster: the objects under its paths and context.

    A definition under the paths overrides one in the context, which may be an export of the live
    cluster. Conflicting workloads are all evaluated. Of conflicting supporting objects the last
    wins, as with `kubectl apply`.
    """
    context = [
        item
        for item in inventory.iter_under(spec.context)
        if item.object.file != STDIN and not _is_other_environment(spec, item.object)
    ]
    only_context = set(context)
    applied = [item for item in _find_applied_items(spec, inventory) if item not in only_context]
    by_key = group_by_key(applied, spec.namespace)
    distinct = {key: deduplicate_items(items) for key, items in by_key.items() if len(items) > 1}
    duplicates = {item for key in distinct for item in by_key[key]}
    duplicates -= {item for items in distinct.values() for item in items}
    overridden = {item for items in distinct.values() for item in items[:-1]}
    selected = [item for item in applied if item not in duplicates]
    supporting = [item for item in selected if item.is_supporting and item not in overridden]
    exported = [
        deduplicate_items(items)[-1]
        for key, items in group_by_key(context, spec.namespace).items()
        if key not in by_key
    ]
    yield ClusterMembers(
        name=spec.name,
        workloads=tuple(item for item in selected if not item.is_supporting),
        supporting=tuple(supporting),
        context=tuple(item for item in exported if item.is_supporting),
        notices=tuple(_report_conflicts(spec.name, distinct)),
        conflicts=tuple(
            tuple(items)
            for items in distinct.values()
            if len(items) > 1 and items[0].is_supporting and not items[0].is_namespace
        ),
    )


def is_applied_to(spec: ClusterSpec, obj: KubeObject) -> bool:
    """Return whether the object's path assigns it to the cluster.

    Stdin belongs to every cluster. If a chart has an environment named after the cluster, only that
    environment belongs to it.
    """
    if _has_environment(spec, obj):
        return obj.variant == spec.name
    return obj.is_under(PathSet.from_paths((*spec.paths, STDIN)))


def _is_other_environment(spec: ClusterSpec, obj: KubeObject) -> bool:
    return _has_environment(spec, obj) and obj.variant != spec.name


def _has_environment(spec: ClusterSpec, obj: KubeObject) -> bool:
    """Return whether the object's chart has an environment named after the cluster."""
    return bool(obj.variant) and (posixpath.dirname(obj.file) or ".") in spec.charts


def _find_applied_items(spec: ClusterSpec, inventory: Inventory) -> Iterable[InventoryItem]:
    items = list(inventory.iter_under((*spec.paths, *spec.charts, STDIN)))
    if spec.charts:
        items = [item for item in items if is_applied_to(spec, item.object)]
    return drop_replaced_by_stdin(items, spec.namespace)


def drop_replaced_by_stdin(
    items: Sequence[InventoryItem], default_namespace: str
) -> Sequence[InventoryItem]:
    """Remove the items that an object on stdin is about to replace."""
    stdin_keys = {item.key(default_namespace) for item in items if item.object.file == STDIN}
    stdin_keys.discard(None)
    if not stdin_keys:
        return items
    return [
        item
        for item in items
        if item.object.file == STDIN or item.key(default_namespace) not in stdin_keys
    ]


def group_by_key(
    items: Iterable[InventoryItem], default_namespace: str
) -> Mapping[InventoryKey, list[InventoryItem]]:
    """Group items by identity, in order, omitting those whose final name is unknown."""
    grouped: dict[InventoryKey, list[InventoryItem]] = {}
    for item in items:
        key = item.key(default_namespace)
        if key is not None:
            grouped.setdefault(key, []).append(item)
    return grouped


def deduplicate_items(items: list[InventoryItem]) -> list[InventoryItem]:
    """Return the first item with each content, ordered by that content's last occurrence."""
    if len(items) == 1:
        return items
    # For a repeated key, a dict keeps the first position and the last value.
    contents = {item.content_id(): item for item in reversed(items)}
    return list(reversed(contents.values()))


def format_object_key(key: InventoryKey) -> str:
    """Return the display name of an object, such as `Deployment shop/api`."""
    _, kind, namespace, name = key
    return f"{kind} {namespace}/{name}" if namespace else f"{kind} {name}"


def format_item_files(items: Iterable[InventoryItem]) -> str:
    """List the first few files of the items, for a message."""
    files = list(dict.fromkeys(map(_format_file, items)))
    listed = " and ".join(files) if len(files) < _MAX_LISTED else ", ".join(files[:_MAX_LISTED])
    omitted = len(files) - _MAX_LISTED
    return f"{listed} and {omitted} more" if omitted > 0 else listed


def _format_file(item: InventoryItem) -> str:
    variant = item.object.variant
    return f"{item.object.file} ({variant})" if variant else item.object.file


def build_object_notice(obj: KubeObject, message: str) -> Notice:
    """Return a notice located at the object's document."""
    # Line numbers of rendered output do not apply to the source file.
    line = None if obj.document.source.rendered else obj.document.line
    return Notice(message, obj.file, line)


def _report_conflicts(
    cluster: str, distinct: Mapping[InventoryKey, list[InventoryItem]]
) -> Iterator[Notice]:
    for key, items in distinct.items():
        if len(items) > 1 and not items[0].is_namespace:
            resolution = "the last one counts" if items[0].is_supporting else "each is judged"
            yield build_object_notice(
                items[0].object,
                f"{format_object_key(key)} is defined {len(items)} times in cluster {cluster}, "
                f"in {format_item_files(items)}; {resolution}.",
            )
