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
import shlex
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from operator import attrgetter
from types import MappingProxyType
from typing import Literal, NamedTuple

from qoslint.cluster.assembly.inventory import Inventory, InventoryItem, InventoryKey
from qoslint.cluster.assembly.names import get_shown_name
from qoslint.cluster.assembly.spec import ClusterSpec
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.core.findings import Notice, Remark
from qoslint.core.gaps import Gap, GapCause
from qoslint.core.grouping import group_by
from qoslint.core.text import join_truncated
from qoslint.discovery.inference.roots import ClusterEvidence
from qoslint.discovery.inference.variants import ENVIRONMENT_WORD, split_variant
from qoslint.discovery.targets import TargetStatus
from qoslint.source.document import Route
from qoslint.source.paths import PathSet
from qoslint.source.worktree import STDIN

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
    neighbors: tuple[KubeObject, ...] = ()
    """The objects of the standalone targets that share context, including redefined ones."""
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
        if item.object.file != STDIN and not _is_other_environment(spec, item.object)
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


def add_included_context(
    members: ClusterMembers,
    entry: str,
    named: PathSet,
    inventory: Inventory,
    namespace: str,
    is_configured: Callable[[Route], bool],
) -> ClusterMembers:
    """Apply the objects that are written under an entry of context, but built from elsewhere.

    A build that is `named` as context too, or is among the members, takes precedence. If the builds
    disagree about an object, none of them applies, and the members get a gap. Neither does a
    version that is patched for another environment, or for a cluster that `is_configured` accepts.
    """

    def is_usable(item: InventoryItem) -> bool:
        variant = inventory.graph.variants.find(Route(f"{inventory.find_build(item.object)}/"))
        is_foreign = is_configured(item.route) or _is_other_stage(variant, members.name)
        return not is_foreign or inventory.is_as_written(item.object)

    items, conflicting = _choose_environment(inventory.list_included(entry), members, inventory)
    chosen = []
    for copies in group_by(items, lambda item: item.object.origin_file).values():
        if any(named.contains(item.object.file) for item in copies):
            continue
        listed = [item for item in copies if inventory.find_build(item.object) in named.paths]
        own = listed or [item for item in copies if members.contains(item.route)]
        usable = own or list(filter(is_usable, copies))
        chosen += usable
        names = {item.object.name for item in usable}
        conflicting += (item for item in copies if not own and item.object.name not in names)
    for rivals in group_by(chosen, attrgetter("object.origin_file", "object.namespace")).values():
        builds = group_by(rivals, attrgetter("object.target", "route")).values()
        agreed = set.intersection(*(set(map(_identify_effect, build)) for build in builds))
        conflicting += (item for item in rivals if _identify_effect(item) not in agreed)
    gaps = [_report_builds(entry, conflicting, inventory)] if conflicting else []
    if failed := inventory.find_failed_build(entry):
        gaps.append(_report_failed_build(entry, failed))
    if members.workloads:
        members = members._replace(notices=(*members.notices, *gaps))
    return add_context(members, [item for item in chosen if item not in conflicting], namespace)


def _is_other_stage(variant: str, name: str) -> bool:
    """Return whether both names have an environment word, such as prod, and share none."""
    theirs = set(filter(ENVIRONMENT_WORD.fullmatch, split_variant(variant)))
    ours = set(filter(ENVIRONMENT_WORD.fullmatch, split_variant(name)))
    return bool(theirs and ours) and theirs.isdisjoint(ours)


def _choose_environment(
    items: list[InventoryItem], members: ClusterMembers, inventory: Inventory
) -> tuple[list[InventoryItem], list[InventoryItem]]:
    """Return the items for the members' environment, and all others if none is for that one."""
    groups = group_by(items, lambda i: inventory.graph.variants.find(Route(i.object.origin_file)))
    if len(groups.keys() - {""}) <= 1:
        return items, []
    own, others = [], []
    for variant in filter(None, groups):
        is_named = split_variant(variant) == split_variant(members.name)
        if is_named or any(members.contains(item.route) for item in groups[variant]):
            own += groups[variant]
        else:
            others += groups[variant]
    return [*groups.get("", ()), *own], [] if own else others


def _identify_effect(item: InventoryItem) -> object:
    """Identify an object without the labels and annotations that overlays add to everything."""
    obj = item.object
    fields = {(key, item.interner.intern(obj.data[key])) for key in obj.data.keys() - {"metadata"}}
    return obj.name, frozenset(obj.labels.items() if item.is_namespace else fields)


def _report_failed_build(entry: str, build: TargetStatus) -> Gap:
    message = (
        f"A LimitRange, quota or class from {entry} is not applied, because {build.name} includes "
        "it and cannot be rendered."
    )
    remedy = f"To see what to fix, run `qoslint check {shlex.quote(build.route.file)}`."
    return Gap(GapCause.MISSING_CONTEXT, f"{entry} in {build.name}", message=message, remedy=remedy)


def _report_builds(entry: str, items: Sequence[InventoryItem], inventory: Inventory) -> Gap:
    obj, files = items[0].object, {item.object.origin_file for item in items}
    copies = (item.object for item in inventory.list_included(entry))
    builds = sorted({inventory.find_build(copy) for copy in copies if copy.origin_file in files})
    message = (
        f"{obj.kind} {obj.name} from {entry} is not applied, because it differs between the "
        f"builds of {join_truncated(builds)}."
    )
    if len(builds) == 1:
        message = (
            f"{obj.kind} {obj.name} from {entry} is not applied, because qoslint cannot tell "
            f"whether this cluster gets it as {builds[0]} renders it."
        )
    remedy = (
        f"Replace {entry} under `context` or --context with the overlay that the cluster runs. "
        "If it runs a base as it is, list that base under its `paths`."
    )
    return Gap(GapCause.MISSING_CONTEXT, entry, message=message, remedy=remedy)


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


def _is_other_environment(spec: ClusterSpec, obj: KubeObject) -> bool:
    return _has_environment(spec, obj) and obj.variant != spec.name


def _has_environment(spec: ClusterSpec, obj: KubeObject) -> bool:
    """Return whether the object's chart has an environment named after the cluster."""
    return bool(obj.variant) and (posixpath.dirname(obj.file) or ".") in spec.charts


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
