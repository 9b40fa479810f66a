"""The deployment graph: which targets Argo CD and Flux deploy, and to which cluster.

Every GitOps target has a `Route`, which starts at an *entry point*: a file that no other target
deploys. A route that names a destination ends in that cluster. Any other route stays in the cluster
that its entry point is applied to, which Git does not record and which is derived from its path.
"""

from __future__ import annotations

import posixpath
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from itertools import chain
from types import MappingProxyType
from typing import NamedTuple, TypeAlias

from qoslint.render.discovery.environments import find_conflict, name_environments
from qoslint.render.gitops.destinations import IN_CLUSTER, normalize_destination
from qoslint.render.records import ArgoCluster, ChartSpec, Overlay
from qoslint.render.target import RenderResult, RenderTarget, UnresolvedTarget
from qoslint.source.document import Route
from qoslint.source.paths import PathSet, is_under_any, iter_parents

_Target: TypeAlias = RenderTarget | UnresolvedTarget

_ARGO_KINDS = frozenset({"Application", "ApplicationSet"})
_BOOTSTRAP = "Kustomization flux-system/flux-system"
_SAMPLE = re.compile(
    r"(?:^|/)[._]?(?:archived?|demos|deprecated|disabled|docs?|examples?|samples?|skeleton|templates?)/"
)
_CLUSTER_DIRECTORY = re.compile(r"(?:.*/)?clusters/(?:overlays/|envs/)?([^/]+)")
SHARED_NAMES = frozenset({"all", "base", "bases", "_base", "common", "components", "shared"})
_BASE_IN_CLUSTER = re.compile(r"(clusters/[^/]+)/_?bases?(?=/|$)")
_GENERIC_NAMES = frozenset(
    {"bootstrap", "cluster", "clusters", "config", "flux", "flux-system", "k8s", "kubernetes"}
)


class GraphCluster(NamedTuple):
    """A cluster, with the evidence from which it was detected."""

    name: str
    evidence: str


class DeploymentGraph(NamedTuple):
    """The clusters of a GitOps repository. Empty if nothing local is deployed through GitOps."""

    evidence: Mapping[str, str] = MappingProxyType({})
    """The evidence for each cluster, by name."""
    routes: Mapping[Route, frozenset[str]] = MappingProxyType({})
    """The clusters that each deployed route ends in."""
    directories: Mapping[str, str] = MappingProxyType({})
    """The cluster of each Flux entry directory whose bootstrap Kustomization is not in Git."""
    aliases: Mapping[str, str] = MappingProxyType({})
    """Cluster names by normalized server URL."""
    named: PathSet = PathSet(frozenset())
    """The paths that the user named, except those that contain an entry point."""
    tentative: frozenset[Route] = frozenset()
    """The routes whose clusters are not known until all of them are rendered."""

    def find_clusters(self, route: Route) -> frozenset[str]:
        """Return the names of the clusters that a route ends in."""
        if route in self.routes:
            return self.routes[route]
        directory = _find_enclosing(route.file, self.directories)
        return frozenset([self.directories[directory]] if directory else ())

    def is_undeployed(self, route: Route) -> bool:
        """Return whether a graph exists but does not reach a route that the user did not name."""
        return bool(self.evidence) and not (
            self.find_clusters(route) or self.named.contains(route.file)
        )

    def resolve_destination(self, destination: str) -> str:
        """Return the name of the cluster with the given name or server URL."""
        address = normalize_destination(destination)
        return self.aliases.get(address, address)


RouteFilter: TypeAlias = Callable[[Route, DeploymentGraph], bool]


def build_graph(
    targets: Sequence[_Target],
    failed_readers: Mapping[str, Sequence[RenderTarget]],
    registered: Iterable[ArgoCluster],
    paths: Iterable[str],
    results: Iterable[RenderResult] = (),
    *,
    configured: Collection[str] = (),
) -> DeploymentGraph:
    """Assign each route of `targets` to clusters.

    `failed_readers` maps a file to the failed builds that would have read it. `registered` comes
    from cluster Secrets, and `paths` from the command line and the configuration. Conflicts
    in `results` split Argo CD's own cluster by environment, unless its name is in `configured`.
    """
    entries: dict[Route, list[_Target]] = defaultdict(list)
    for target in targets:
        if target.deployer:
            entries[target.route._replace(destination="")].append(target)
    # A file that a failed build would have deployed only looks like an entry point.
    parents = {
        entry: found
        for entry in entries
        if (found := _list_parent_routes(entry.file, failed_readers))
    }
    active = _select_active({key: value for key, value in entries.items() if key not in parents})
    if not any(_is_local_deployment(target) for group in active.values() for target in group):
        return DeploymentGraph()
    aliases = _index_servers(registered)
    bootstrapped, assumed = _find_flux_directories(active)
    flux = _name_flux_clusters({*bootstrapped, *assumed})
    hub = aliases.get(IN_CLUSTER, IN_CLUSTER)
    homes = dict(_iter_home_clusters(active, flux, hub))
    local = [entry for entry, cluster in homes.items() if cluster.name == hub]
    environments = name_environments(
        (entry for entry in local if any(item.destination in ("", hub) for item in entries[entry])),
        {cluster.name for cluster in homes.values()},
    )
    clusters = {entry: [cluster] for entry, cluster in homes.items()}
    local_results = (item for item in results if item.target.destination in ("", hub))
    if {hub, IN_CLUSTER}.isdisjoint(configured) and (
        conflict := find_conflict(environments, local_results)
    ):
        split = {
            name: GraphCluster(name, f"{homes[entry].evidence}; environments differ in {conflict}")
            for entry, name in reversed(environments.items())
        }
        clusters |= {entry: [*split.values()] for entry in local}
        clusters |= {entry: [split[name]] for entry, name in environments.items()}
    evidence = dict(reversed([*flux.values(), *chain.from_iterable(clusters.values())]))
    routes: dict[Route, frozenset[str]] = {}

    def add_entry(entry: Route, home: frozenset[str]) -> None:
        routes[entry] = home
        for target in entries[entry]:
            name = aliases.get(target.destination, target.destination)
            if name and name != aliases.get(IN_CLUSTER):
                evidence.setdefault(name, f"destination of {target.name}")
                routes[target.route] = frozenset([name])
            else:
                routes[target.route] = home

    for entry, group in clusters.items():
        add_entry(entry, frozenset(cluster.name for cluster in group))
    while reached := [entry for entry, found in parents.items() if routes.keys() & found]:
        for entry in reached:
            add_entry(entry, frozenset(n for r in parents.pop(entry) for n in routes.get(r, ())))
    for entry in homes:
        for reader in failed_readers.get(entry.file, ()):
            routes.setdefault(reader.route, routes[entry])
    enclosing = {path for entry in homes for path in (".", *iter_parents(entry.file))}
    return DeploymentGraph(
        dict(sorted(evidence.items())),
        dict.fromkeys((target.route for target in targets if target.deployer), frozenset[str]())
        | routes,
        {directory: flux[directory].name for directory in assumed},
        aliases,
        PathSet.from_paths(set(paths) - enclosing),
        frozenset(route for route in routes if environments and hub in routes[route]),
    )


def is_sample(file: str) -> bool:
    """Return whether a file is in a directory such as `examples` or `archive`."""
    return _SAMPLE.search(file) is not None


def _list_parent_routes(file: str, readers: Mapping[str, Sequence[RenderTarget]]) -> list[Route]:
    return [item.route for item in readers.get(file, ()) if item.deployer and item.file != file]


def _is_local_deployment(target: _Target) -> bool:
    """Return whether the target shows that the repository is applied through GitOps.

    A HelmRelease does not: it is often one manifest among others.
    """
    return target.directory is not None and target.deployer in {*_ARGO_KINDS, "Kustomization"}


def _index_servers(registered: Iterable[ArgoCluster]) -> dict[str, str]:
    """Map server URLs to names, except URLs that several Argo CD instances name differently."""
    names = defaultdict(set)
    for cluster in registered:
        if cluster.server and cluster.name:
            names[normalize_destination(cluster.server)].add(cluster.name)
    return {server: min(found) for server, found in names.items() if len(found) == 1}


def _find_enclosing(file: str, directories: Collection[str]) -> str | None:
    return next((parent for parent in iter_parents(file) if parent in directories), None)


def _is_bootstrap(target: _Target) -> bool:
    """Return whether the target is the Flux Kustomization that syncs a cluster's directory."""
    if target.deployer != "Kustomization" or target.destination or target.directory is None:
        return False
    return target.name == _BOOTSTRAP or is_under_any([target.directory], target.route.file)


def _select_active(entries: Mapping[Route, list[_Target]]) -> dict[Route, list[_Target]]:
    """Drop samples, and files that a deployed kustomization in a parent directory leaves out."""
    builders = defaultdict(set)
    for entry, targets in entries.items():
        for target in targets:
            if (
                isinstance(target, RenderTarget)
                and isinstance(target.spec, Overlay)
                and target.directory
                and (_is_bootstrap(target) or not is_under_any([target.directory], entry.file))
            ):
                builders[target.directory].add(entry.file)
    enabled = {
        entry: targets
        for entry, targets in entries.items()
        if any(target.name == _BOOTSTRAP for target in targets)
        or not any(builders[parent] - {entry.file} for parent in iter_parents(entry.file))
    }
    real = {entry: targets for entry, targets in enabled.items() if not is_sample(entry.file)}
    return _drop_unused_applications(real or enabled)


def _drop_unused_applications(entries: dict[Route, list[_Target]]) -> dict[Route, list[_Target]]:
    """Drop each `ks.yaml` that only deploys its own directory, if the clusters are elsewhere."""
    synced = {entry: _find_synced(targets) for entry, targets in entries.items()}
    names = {
        entry: {target.name for target in targets if target.deployer == "Kustomization"}
        for entry, targets in entries.items()
    }
    roots = {
        entry
        for entry, found in names.items()
        if _BOOTSTRAP in found or (found and _CLUSTER_DIRECTORY.match(entry.file))
    }
    parents = {posixpath.dirname(directory) for entry in roots if (directory := synced[entry])}
    return {
        entry: entries[entry]
        for entry, directory in synced.items()
        if not (roots and directory)
        or entry in roots
        or len(names[entry]) > 1
        or posixpath.dirname(directory) in parents
    }


def _find_flux_directories(entries: Mapping[Route, list[_Target]]) -> tuple[set[str], set[str]]:
    """Return the directories that a bootstrap Kustomization syncs, and those assumed to be."""
    bootstrapped = {
        directory for group in entries.values() if (directory := _find_synced(group)) is not None
    }
    candidates = set()
    for entry, targets in entries.items():
        directory = posixpath.dirname(entry.file).removesuffix("/flux-system")
        if (
            _find_synced(targets) is None
            and _find_enclosing(entry.file, bootstrapped) is None
            and SHARED_NAMES.isdisjoint(directory.split("/"))
            # The Kustomization of a single application points into its own directory.
            and any(
                target.deployer == "Kustomization"
                and not is_under_any([directory], target.directory or "")
                for target in targets
            )
        ):
            candidates.add(directory)
    candidates = {item for item in candidates if _find_enclosing(item, candidates) is None}
    candidates = _merge_layers(candidates, entries)
    certain = bootstrapped | {item for item in candidates if "clusters" in item.split("/")}
    parents = set(map(posixpath.dirname, certain))
    return bootstrapped, {
        item for item in candidates if not certain or posixpath.dirname(item) in parents
    }


def _merge_layers(directories: set[str], entries: Mapping[Route, list[_Target]]) -> set[str]:
    """Merge the subdirectories of `clusters/NAME`, unless they declare the same object.

    `clusters/prod/{apps,infra}` is one cluster, but `clusters/prod/{eu,us}` are two.
    """
    tops = {item: match[0] for item in directories if (match := _CLUSTER_DIRECTORY.match(item))}
    declared = {
        (directory, target.name)
        for entry, targets in entries.items()
        if (directory := _find_enclosing(entry.file, tops))
        for target in targets
    }
    counts = Counter((tops[directory], name) for directory, name in declared)
    split = {top for (top, _), count in counts.items() if count > 1}
    return {item if tops.get(item) in split else tops.get(item, item) for item in directories}


def _find_synced(targets: Iterable[_Target]) -> str | None:
    return min((item.directory or "" for item in targets if _is_bootstrap(item)), default=None)


def _name_flux_clusters(directories: Iterable[str]) -> dict[str, GraphCluster]:
    """Name each directory by its last meaningful segment, or by more if that is ambiguous."""
    choices = {}
    for directory in sorted(directories):
        segments = _BASE_IN_CLUSTER.sub(r"\1", directory or "default").split("/")
        parts = [part for part in segments if part not in _GENERIC_NAMES] or segments[-1:]
        choices[directory] = (
            "/".join(parts[-2 if parts[-1].isdecimal() else -1 :]),
            "/".join(parts),
        )
    counts = Counter(name for names in choices.values() for name in set(names))
    return {
        directory: GraphCluster(
            next((name for name in names if counts[name] == 1), directory or "."),
            f"Flux entry point {directory or '.'}",
        )
        for directory, names in choices.items()
    }


def _iter_home_clusters(
    entries: Mapping[Route, list[_Target]], flux: Mapping[str, GraphCluster], hub: str
) -> Iterator[tuple[Route, GraphCluster]]:
    """Yield the cluster that each entry point is applied to, unless it is not applied at all."""
    labels = _find_cluster_labels(entries)
    has_argo = any(item.deployer in _ARGO_KINDS for group in entries.values() for item in group)
    for entry, targets in sorted(entries.items(), key=lambda item: item[0]):
        synced = _find_synced(targets)
        directory = _find_enclosing(entry.file, flux) if synced is None else synced
        segments = _split_path(entry.file)
        name = "/".join(filter(None, (*(s for s in segments if s in labels), entry.variant)))
        deployers = {target.deployer for target in targets}
        if directory is not None:
            yield entry, flux[directory]
        elif deployers & _ARGO_KINDS:
            yield entry, GraphCluster(name or hub, f"Argo CD entry point {entry.file}")
        elif not flux and ("Kustomization" in deployers or not has_argo):
            yield entry, GraphCluster(name or "default", f"Flux entry point {entry.file}")


def _split_path(file: str) -> list[str]:
    return posixpath.splitext(file)[0].split("/")


def _find_cluster_labels(entries: Mapping[Route, list[_Target]]) -> set[str]:
    """Return the path segments that distinguish the entry points of different clusters.

    These are the directories in `clusters`, and the one segment that differs between two entry
    points that define the same object differently, which one cluster could not hold.
    """
    labels = set()
    siblings: dict[tuple[object, ...], dict[str, str]] = defaultdict(dict)
    for entry, targets in entries.items():
        segments = _split_path(entry.file)
        if match := _CLUSTER_DIRECTORY.match(posixpath.dirname(entry.file)):
            labels.add(match[1])
        for target in (target for target in targets if not target.destination):
            content = _summarize_source(target)
            for index, segment in enumerate(segments):
                key = (target.name, index, *segments[:index], *segments[index + 1 :])
                is_overlay = index > 0 and segments[index - 1] == "overlays"
                siblings[key][segment] = segment if is_overlay else content
    labels.update(
        name for group in siblings.values() if len({*group.values()}) > 1 for name in group
    )
    return labels - SHARED_NAMES


def _summarize_source(target: _Target) -> str:
    spec = target.spec if isinstance(target, RenderTarget) else target
    if isinstance(spec, ChartSpec | UnresolvedTarget):
        return repr((spec.directory, [hash(layer.text) for layer in spec.layers]))
    return spec.directory
