"""Cluster membership, and the choice between duplicate definitions of an object.

Suppose that three files of a cluster define the LimitRange shop/defaults:

    a.yaml    max 1Gi
    b.yaml    max 1Gi    an exact copy: left out, with a.yaml as its original
    c.yaml    max 2Gi    a conflict

Under configured `paths`, c.yaml applies, as with `kubectl apply`. Under GitOps there is no order,
so both a.yaml and c.yaml only may apply. Conflicting workloads are all checked.
"""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from types import MappingProxyType
from typing import Literal, NamedTuple

from qoslint.cluster.inventory import Inventory, InventoryItem, InventoryKey
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.names import get_shown_name
from qoslint.cluster.spec import ClusterSpec
from qoslint.core.results.findings import Notice, Remark
from qoslint.discovery.inference.roots import ClusterEvidence
from qoslint.source.document import Route
from qoslint.source.files.worktree import STDIN

_MAX_LISTED = 3


class Placement(NamedTuple):
    """Where a route ends: in a named cluster, in a variant with certain words, or in no cluster."""

    kind: Literal["configured", "detected", "former", "variant", "standalone"]
    name: str | frozenset[str] = ""


class ClusterMembers(NamedTuple):
    """The workloads and supporting objects of one cluster or variant.

    `context` contains objects that affect admission or use capacity, but are not checked.
    """

    name: str
    workloads: tuple[InventoryItem, ...]
    supporting: tuple[InventoryItem, ...]
    context: tuple[InventoryItem, ...] = ()
    notices: tuple[Remark, ...] = ()
    conflicts: tuple[tuple[InventoryItem, ...], ...] = ()
    """The conflicting definitions of each supporting object."""
    local: frozenset[KubeObject] = frozenset()
    """The supporting objects that apply only within their target."""
    possible: tuple[KubeObject, ...] = ()
    """The supporting objects that may apply, although nothing shows that they do."""
    displaced: Mapping[KubeObject, KubeObject] = MappingProxyType({})
    """For each object under `context` that a guess replaces, the rival that applies instead."""
    neighbors: tuple[KubeObject, ...] = ()
    """The objects of the standalone targets that share context, including redefined ones."""
    is_withheld: Callable[[KubeObject], bool] = lambda _: False
    """Whether an object is not context, although its build reads a file under `context`."""
    originals: Mapping[KubeObject, KubeObject] = MappingProxyType({})
    """For each object that is left out as an exact copy, the member that it repeats."""
    git_keys: frozenset[InventoryKey] = frozenset()
    """With a snapshot, the objects that do not come from it."""
    is_environment: bool = True
    variant: str | None = None
    """The variant of a group of standalone targets, which may be ""; None for a cluster."""
    evidence: ClusterEvidence = ClusterEvidence()
    is_guessed: bool = False
    contains: Callable[[Route], bool] = lambda _: False
    is_shared: Callable[[KubeObject], bool] = lambda _: False
    """Whether an object of any kind, such as a policy, can affect all the members."""
    placements: tuple[Placement, ...] = ()
    """Each object that `contains` or `is_shared` accepts must have one of these."""


def collect_members(spec: ClusterSpec, items: Sequence[InventoryItem]) -> ClusterMembers:
    """Return the members of a cluster that `items` are applied to.

    Conflicting workloads are all evaluated. Of conflicting supporting objects under configured
    paths the last wins, as with `kubectl apply`. GitOps controllers have no order, so none does.
    """
    applied = drop_replaced_by_stdin(items, spec.namespace)
    is_ordered = spec.declared and bool(spec.paths)
    by_key = group_by_key(applied, spec.namespace)
    distinct = {key: deduplicate_items(group) for key, group in by_key.items() if len(group) > 1}
    originals = _find_originals(by_key, distinct)

    conflicts: list[tuple[InventoryItem, ...]] = []
    overridden: set[InventoryItem] = set()
    possible: list[KubeObject] = []
    for group in distinct.values():
        overridden.update(group[:-1])
        # Several targets often declare the same Namespace, which is not a mistake.
        if len(group) > 1 and group[0].is_supporting and not group[0].is_namespace:
            conflicts.append(tuple(group))
            if not is_ordered:
                overridden.add(group[-1])
                possible += (item.object for item in group)

    selected = [item for item in applied if item.object not in originals]
    outcome = "the last one applies" if is_ordered else "none is applied"
    return ClusterMembers(
        name=spec.name,
        workloads=tuple(item for item in selected if not item.is_supporting),
        supporting=tuple(
            item for item in selected if item.is_supporting and item not in overridden
        ),
        notices=tuple(report_conflicts(spec.name, distinct, outcome)),
        conflicts=tuple(conflicts),
        possible=tuple(possible),
        originals=originals,
    )


def _find_originals(
    by_key: Mapping[InventoryKey, list[InventoryItem]],
    distinct: Mapping[InventoryKey, list[InventoryItem]],
) -> dict[KubeObject, KubeObject]:
    """Map each exact copy to the distinct definition that has the same content."""
    originals = {}
    for key, group in distinct.items():
        by_content = {item.content_id(): item for item in group}
        for copy in set(by_key[key]).difference(group):
            originals[copy.object] = by_content[copy.content_id()].object
    return originals


def list_configured_context(spec: ClusterSpec, inventory: Inventory) -> list[InventoryItem]:
    """Return the objects under `spec.context`."""
    return [
        item
        for item in inventory.iter_under(spec.context)
        if item.object.file != STDIN
        and not is_other_environment(spec, item.object.file, item.object.variant)
    ]


def add_context(
    members: ClusterMembers, items: Sequence[InventoryItem], default_namespace: str
) -> ClusterMembers:
    """Apply `items` to all members, except those items that a member or earlier context defines."""
    if not items:
        return members
    present = {*members.supporting, *members.workloads, *members.context}
    defined = {item.key(default_namespace) for item in present if item.object not in members.local}
    applied = []
    for key, definitions in group_by_key(items, default_namespace).items():
        if key not in defined:
            applied.append(deduplicate_items(definitions)[-1])
    # These objects now certainly apply to every member, so no weaker relation to them remains.
    objects = {item.object for item in applied}
    targets = {item.object.target for item in items}
    return members._replace(
        context=(*members.context, *(item for item in applied if item not in present)),
        local=members.local - objects,
        neighbors=tuple(obj for obj in members.neighbors if obj.target not in targets),
        possible=tuple(obj for obj in members.possible if obj not in objects),
    )


def add_snapshot(
    members: ClusterMembers,
    spec: ClusterSpec,
    inventory: Inventory,
    base_keys: Collection[InventoryKey],
) -> ClusterMembers:
    """Add the objects of the cluster's snapshot as context, unless Git defines or deletes them.

    `base_keys` are the cluster's `git_keys` at the base revision of a comparison.
    """
    if not spec.snapshot_objects:
        return members
    in_git = group_by_key(
        (*members.supporting, *members.workloads, *members.context), spec.namespace
    )
    deleted = set(base_keys).difference(in_git)
    items = map(inventory.build_item, spec.snapshot_objects)
    live = [item for item in items if item.key(spec.namespace) not in deleted]
    # The file may share a directory, and so a target, with manifests.
    return add_context(members, live, spec.namespace)._replace(
        git_keys=frozenset(in_git), neighbors=members.neighbors
    )


def is_other_environment(spec: ClusterSpec, file: str, variant: str) -> bool:
    """Return whether a Chart.yaml has an environment for the cluster besides `variant`."""
    has_own = (posixpath.dirname(file) or ".") in spec.charts
    return has_own and variant not in ("", spec.name)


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
    rendered = item.object.document.source.rendered
    if rendered and item.object.file not in rendered.inputs:
        return rendered.target
    variant = item.object.variant
    return f"{item.object.file} ({variant})" if variant else item.object.file


def build_object_notice(obj: KubeObject, message: str) -> Notice:
    """Return a notice located at the object's document."""
    # Line numbers of rendered output do not apply to the source file.
    line = None if obj.document.source.rendered else obj.document.line
    return Notice(message, obj.file, line)


def report_conflicts(
    cluster: str, distinct: Mapping[InventoryKey, list[InventoryItem]], outcome: str
) -> Iterator[Notice]:
    """Report each object with several definitions. `outcome` is that for a supporting one."""
    where = f" in cluster {shown}" if (shown := get_shown_name(cluster)) else ""
    for key, items in distinct.items():
        if len(items) > 1 and not items[0].is_namespace:
            resolution = outcome if items[0].is_supporting else "each is checked"
            yield build_object_notice(
                items[0].object,
                f"{format_object_key(key)} is defined {len(items)} times{where}, "
                f"in {format_item_files(items)}; {resolution}.",
            )
