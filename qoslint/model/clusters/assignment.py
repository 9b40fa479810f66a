"""Assignment of objects to clusters: by configured paths, the deployment graph or variants."""

from __future__ import annotations

import posixpath
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from functools import partial

from qoslint.core.errors import format_suggestion
from qoslint.core.findings import Notice, NoticeKind
from qoslint.core.text import format_count, join_truncated
from qoslint.model.clusters.inventory import Inventory, InventoryItem
from qoslint.model.clusters.members import ClusterMembers, add_context, collect_members
from qoslint.model.clusters.spec import ClusterSpec
from qoslint.model.clusters.variants import infer_variants
from qoslint.source.document import Route
from qoslint.source.paths import PathSet
from qoslint.source.worktree import STDIN

NOT_DEPLOYED = "not-deployed"
"""The name of the group of targets that the deployment graph does not reach."""


def assign_members(
    specs: Sequence[ClusterSpec], inventory: Inventory
) -> Iterator[tuple[ClusterSpec, ClusterMembers]]:
    """Yield the spec and members of each cluster.

    Clusters with `paths` come first. If there is an undeclared spec, the remaining objects form
    detected clusters, which use it unless a declared spec without paths refers to them.
    """
    graph = inventory.graph
    declared = {_get_destination(spec, inventory): spec for spec in specs if spec.declared}
    by_paths = [
        (spec, _collect_by_paths(spec, declared, inventory))
        for spec in specs
        if spec.declared and spec.paths
    ]
    yield from by_paths
    if specs[-1].declared:
        return
    default = specs[-1]
    configured = {name: spec for name, spec in declared.items() if not spec.paths}
    taken = {spec.name for spec in declared.values()}

    def is_free(route: Route) -> bool:
        return route.file == STDIN or not any(part.contains(route) for _, part in by_paths)

    context = PathSet.from_paths(path for spec in specs for path in spec.context)
    items = [
        item
        for item in inventory.items
        if is_free(item.route)
        and (graph.find_clusters(item.route) or not context.contains(item.object.file))
    ]
    detected = list(
        _collect_by_graph(default, configured, items, is_free, inventory)
        if graph.evidence
        else infer_variants(default, items)
    )
    for members in detected:
        if spec := configured.pop(members.name, None):
            yield spec, add_context(members._replace(name=spec.name), spec, inventory)
        else:
            name = f"{members.name} (detected)" if members.name in taken else members.name
            yield default, add_context(members._replace(name=name), default, inventory)
    for name, spec in configured.items():
        hint = format_suggestion(name, [members.name for members in detected]) or "."
        notice = Notice(
            f"Nothing is deployed to the configured cluster {name!r}{hint}",
            kind=NoticeKind.UNCHECKED,
        )
        yield spec, ClusterMembers(spec.name, (), (), notices=(notice,), evidence="configuration")


def _get_destination(spec: ClusterSpec, inventory: Inventory) -> str:
    return inventory.graph.resolve_destination(spec.destination or spec.name)


def _collect_by_paths(
    spec: ClusterSpec, declared: Mapping[str, ClusterSpec], inventory: Inventory
) -> ClusterMembers:
    """Collect the objects under the cluster's paths, and those that have it as destination."""
    paths = PathSet.from_paths((*spec.paths, STDIN))

    def contains(route: Route) -> bool:
        if owner := declared.get(inventory.graph.resolve_destination(route.destination)):
            return owner is spec
        if route.variant and (posixpath.dirname(route.file) or ".") in spec.charts:
            return route.variant == spec.name
        variants = inventory.detected_variants.get(route.file, ())
        is_selected = route.variant == (spec.name if spec.name in variants else "")
        return paths.contains(route.file) and (is_selected or not variants)

    context = PathSet.from_paths(spec.context)
    items = [
        item
        for item in inventory.iter_under((*paths.paths, *spec.charts, *inventory.hub_files))
        if contains(item.route)
        and (item.object.file == STDIN or not context.contains(item.object.file))
    ]
    members = collect_members(spec, items)._replace(
        contains=contains,
        evidence=f"configured paths {join_truncated(spec.paths)}",
    )
    return add_context(members, spec, inventory)


def _collect_by_graph(
    default: ClusterSpec,
    configured: Mapping[str, ClusterSpec],
    items: Sequence[InventoryItem],
    is_free: Callable[[Route], bool],
    inventory: Inventory,
) -> Iterator[ClusterMembers]:
    graph = inventory.graph
    routes = [target.route for target in inventory.targets if is_free(target.route)]
    if any(graph.find_clusters(item.route) for item in items):
        # A bootstrap chart that fails without its install-time values is no evidence of a cluster.
        routes = [
            route
            for route in routes
            if route.variant
            or posixpath.basename(route.file) != "Chart.yaml"
            or route not in inventory.failed_routes
        ]
    routes += (item.route for item in inventory.targets if item.is_skipped and is_free(item.route))
    # A hub that only deploys to other clusters has nothing to check.
    used = {
        name
        for route in (*routes, *(item.route for item in items))
        for name in graph.find_clusters(route)
    }

    def find_clusters(route: Route) -> Collection[str]:
        if found := graph.find_clusters(route):
            return found
        if route.variant in used and route.file not in inventory.detected_variants:
            return [route.variant]
        is_named = len(used) == 1 and graph.named.contains(route.file)
        return used if is_named or route.file == STDIN else [NOT_DEPLOYED]

    def contains(name: str, route: Route) -> bool:
        return name in find_clusters(route) and is_free(route)

    by_cluster = defaultdict(list)
    for item in items:
        for name in find_clusters(item.route):
            by_cluster[name].append(item)
    for name in sorted(used - {NOT_DEPLOYED}):
        members = collect_members(
            configured.get(name, default)._replace(name=name), by_cluster[name]
        )
        yield members._replace(contains=partial(contains, name), evidence=graph.evidence[name])
    undeployed = by_cluster[NOT_DEPLOYED]
    if not all(item.is_namespace for item in undeployed):
        message = (
            f"{format_count(len(undeployed), 'object')} not deployed by Argo CD or Flux, and "
            "checked in isolation. See `qoslint clusters`."
        )
        yield ClusterMembers(
            NOT_DEPLOYED,
            tuple(item for item in undeployed if not item.is_supporting),
            tuple(item for item in undeployed if item.is_supporting),
            is_environment=False,
            is_deployed=False,
            notices=(Notice(message, undeployed[0].object.file),),
        )
