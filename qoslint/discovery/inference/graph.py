"""The deployment graph: which targets Argo CD and Flux deploy, and to which cluster.

Every GitOps target has a `Route`, which starts at an *entry point*: a file that no other target
deploys. A route that names a destination ends in that cluster. Any other route stays in the cluster
that its entry point is applied to, its *home*. Git does not record the home, so the home is derived
from the path of the entry point:

    entry point               declares                                   cluster
    clusters/prod/apps.yaml   a Flux Kustomization of apps/prod          prod
    argocd/root.yaml          an Application for the local API server    in-cluster, the *hub*
    argocd/root.yaml          an Application with the destination `eu`   eu
"""

from __future__ import annotations

import posixpath
from collections import defaultdict
from collections.abc import Collection, Container, Iterable, Iterator, Mapping, Sequence
from itertools import chain
from types import MappingProxyType
from typing import NamedTuple

from qoslint.discovery.inference.entry_points import UnusedCause, UnusedEntry, select_entry_points
from qoslint.discovery.inference.flux_clusters import (
    find_flux_clusters,
    find_synced_directory,
)
from qoslint.discovery.inference.left_out import LeftOut, LeftOutKind
from qoslint.discovery.inference.roots import (
    ClusterEvidence,
    Entries,
    GraphCluster,
    Target,
    name_environment_roots,
    name_separate_roots,
)
from qoslint.discovery.inference.variants import VariantIndex
from qoslint.gitops.argocd.clusters import PLACEHOLDER_NAME
from qoslint.gitops.destinations import IN_CLUSTER, normalize_destination
from qoslint.renderers.options import RenderOptions
from qoslint.renderers.records import ArgoCluster, Overlay
from qoslint.renderers.target import DirectorySpec, RenderTarget
from qoslint.source.document import Route
from qoslint.source.files.paths import PathSet, find_enclosing, iter_parents
from qoslint.source.path_roles import UNUSED_ROLES

ARGO_KINDS = frozenset({"Application", "ApplicationSet"})
_NO_HOME = UnusedEntry(
    UnusedCause.NO_CLUSTER, "it is outside the directories that the Flux clusters sync"
)


class DeploymentGraph(NamedTuple):
    """Where each target is deployed. There are no clusters unless GitOps deploys local files."""

    evidence: Mapping[str, ClusterEvidence] = MappingProxyType({})
    """The evidence for each cluster, by name."""
    routes: Mapping[Route, frozenset[str]] = MappingProxyType({})
    """The clusters that each deployed route ends in."""
    directories: Mapping[str, str] = MappingProxyType({})
    """The cluster of each Flux entry directory whose bootstrap Kustomization is not in Git."""
    aliases: Mapping[str, str] = MappingProxyType({})
    """Cluster names by normalized server URL."""
    hub: str = IN_CLUSTER
    """The cluster of the root Applications that name no environment."""
    environments: frozenset[str] = frozenset()
    """The clusters of the roots that name an environment. Each shares the context of `hub`."""
    managed: PathSet = PathSet(frozenset())
    """The directories in which GitOps decides which files are deployed."""
    configured: PathSet = PathSet(frozenset())
    """The paths of configured clusters, except paths that contain an entry point."""
    variants: VariantIndex = VariantIndex()
    guessed: frozenset[str] = frozenset()
    """The clusters whose name or members rest on the names of directories."""
    unused: Mapping[Route, UnusedEntry] = MappingProxyType({})
    """The entry points that are applied to no cluster, each with the reason."""
    failed_parents: Mapping[Route, Sequence[Route]] = MappingProxyType({})
    """For each file that a failed build would have deployed, the routes of such builds."""
    deployments: Mapping[str, Collection[Route]] = MappingProxyType({})
    """For each directory that deployers name, the ends of their routes."""
    listed_routes: frozenset[Route] = frozenset()
    """The routes that enter a cluster's `paths` from an entry point outside all `paths`."""

    def find_clusters(self, route: Route) -> frozenset[str]:
        """Return the names of the clusters that a route ends in."""
        if route.listed.path:
            route = route.ends
        if route in self.routes:
            return self.routes[route]
        directory = find_enclosing(route.file, self.directories)
        return frozenset([self.directories[directory]] if directory else ())

    def is_deployed(self, route: Route) -> bool:
        """Return whether an entry point or the configuration reaches a route."""
        return bool(self.find_clusters(route)) or self.configured.contains(route.file)

    def is_unreached(self, route: Route) -> bool:
        """Return whether there are entry points, but a route is not deployed."""
        return bool(self.evidence) and not self.is_deployed(route)

    def is_ignored(self, route: Route) -> bool:
        """Return whether GitOps deploys an enclosing directory, but leaves the route out."""
        return self.is_unreached(route) and self.managed.contains(route.file)

    def is_example(self, route: Route) -> bool:
        """Return whether a route is undeployed, and starts in a directory such as `examples`."""
        role = self.variants.find_sample_role(route.file, UNUSED_ROLES)
        return role is not None and not self.is_deployed(route)

    def list_left_out(self) -> list[LeftOut]:
        """Return the entry points that a guess takes for unused, except configured files."""
        reasons = {route.file: item.reason for route, item in self.unused.items() if item.reason}
        return [
            LeftOut(LeftOutKind.ENTRY_POINT, file, reason)
            for file, reason in reasons.items()
            if not self.configured.contains(file)
        ]

    def drop_entry_directories(self, paths: Iterable[str]) -> PathSet:
        """Drop the paths that hold an entry point, which decides what is deployed there."""
        enclosing: set[str] = set()
        files = [route.file for route, clusters in self.routes.items() if clusters]
        # An assumed bootstrap is an entry point too, even if its build lists no other.
        for path in (*files, *(f"{directory}/" for directory in self.directories)):
            enclosing.update((".", *iter_parents(path)))
        return PathSet.from_paths(set(paths) - enclosing)

    def resolve_destination(self, destination: str) -> str:
        """Return the name of the cluster with the given name or server URL."""
        address = normalize_destination(destination)
        return self.aliases.get(address, address)


class FailedInputs(NamedTuple):
    """The files that failed targets would have read."""

    readers: Mapping[str, Sequence[RenderTarget]]
    """The failed targets by file."""
    patchers: Mapping[str, RenderTarget]
    """For each file, a failed build that may have patched its objects."""
    abandoned: frozenset[str]
    """The files of broken kustomizations that nothing deploys, which are never entry points."""


def build_graph(
    targets: Sequence[Target],
    failed: FailedInputs,
    registered: Iterable[ArgoCluster],
    variants: VariantIndex,
    options: RenderOptions,
    kustomizations: Container[str],
) -> DeploymentGraph:
    """Assign each route of `targets` to clusters.

    `registered` comes from cluster Secrets. `kustomizations` are the directories with a valid one.
    """
    entries: dict[Route, list[Target]] = defaultdict(list)
    deployments: dict[str, list[Route]] = {}
    for target in targets:
        has_no_source = isinstance(target, RenderTarget) and target.is_namespace_metadata
        if target.deployer and not has_no_source:
            entries[Route(target.route.file, target.variant)].append(target)
            if target.directory:
                deployments.setdefault(target.directory, []).append(target.route.ends)

    # A file that a failed build would have deployed only looks like an entry point.
    parents: dict[Route, list[Route]] = {}
    candidates: dict[Route, list[Target]] = {}
    for entry, group in entries.items():
        if routes := _list_parent_routes(entry.file, failed.readers):
            parents[entry] = routes
        elif entry.file not in failed.abandoned:
            candidates[entry] = group
    active, unused, dormant, assumed_builds = select_entry_points(
        candidates, parents, variants, kustomizations, failed.readers
    )
    naming = {**active, **dormant}

    listed = frozenset(target.route for target in targets if target.listed.path)
    graph = DeploymentGraph(variants=variants, deployments=deployments, listed_routes=listed)
    if any(map(_is_local_deployment, chain.from_iterable(naming.values()))):
        aliases = _index_servers(registered)
        graph = graph._replace(aliases=aliases, hub=aliases.get(IN_CLUSTER, IN_CLUSTER))
        graph = _add_entry_points(graph, naming, options.declared_clusters)
        homes = {entry: names for entry, names in graph.routes.items() if entry in active}
        graph = graph._replace(routes=homes)
        graph = _add_destinations(graph, entries, parents, failed)
        homeless = (entry for entry in active if not graph.find_clusters(entry))
        graph = graph._replace(
            unused=dict.fromkeys(homeless, _NO_HOME) | dict(unused), failed_parents=parents
        )
        managed = assumed_builds.union(_iter_managed(graph, targets))
        graph = graph._replace(managed=PathSet(managed))
    return graph._replace(configured=graph.drop_entry_directories(options.cluster_paths))


def _add_entry_points(
    graph: DeploymentGraph, entries: Entries, configured: Collection[str]
) -> DeploymentGraph:
    """Add the cluster that each entry point is applied to. `configured` has cluster names."""
    flux, assumed = find_flux_clusters(entries, graph.variants)
    homes = dict(_iter_home_clusters(entries, flux, graph.hub))
    environments = _split_hub(graph, entries, homes)
    if graph.hub in configured or IN_CLUSTER in configured:  # The hub keeps unnamed roots.
        environments = {entry: name for entry, name in environments.items() if name in configured}
    for entry, name in environments.items():
        homes[entry] = homes[entry]._replace(name=name, is_guessed=True)

    evidence: dict[str, ClusterEvidence] = {}
    guessed = set()
    for cluster in (*flux.values(), *homes.values()):
        evidence.setdefault(cluster.name, cluster.evidence)
        if cluster.is_guessed:
            guessed.add(cluster.name)
    if _is_hub_guessed(homes, graph):
        guessed.add(graph.hub)
    return graph._replace(
        evidence=evidence,
        routes={entry: frozenset([home.name]) for entry, home in homes.items()},
        directories={directory: flux[directory].name for directory in assumed},
        environments=frozenset(environments.values()),
        guessed=frozenset(guessed),
    )


def _is_hub_guessed(homes: Mapping[Route, GraphCluster], graph: DeploymentGraph) -> bool:
    """Return whether the hub has roots from several places, which may be applied separately."""
    roots = [entry for entry, home in homes.items() if home.name == graph.hub]
    return len({(posixpath.dirname(root.file), graph.variants.find(root)) for root in roots}) > 1


def _split_hub(
    graph: DeploymentGraph, entries: Entries, homes: Mapping[Route, GraphCluster]
) -> dict[Route, str]:
    """Return a cluster name for each root of the hub whose environment needs its own cluster."""
    roots = {entry: entries[entry] for entry, home in homes.items() if home.name == graph.hub}
    taken = {home.name for home in homes.values()}
    names = {}
    for entry, name in name_environment_roots(roots, graph.variants, graph.hub).items():
        if name in taken:  # Use the whole directory name, as in `public-prod`.
            name = next(part for part in entry.file.split("/") if name in part)
        names[entry] = name
    return names


def _add_destinations(
    graph: DeploymentGraph,
    entries: Entries,
    parents: Mapping[Route, Sequence[Route]],
    failed: FailedInputs,
) -> DeploymentGraph:
    """Extend a graph that has only entry points by the routes of their targets.

    `parents` has, for each file that a failed build would have deployed, the routes of such builds.
    """
    evidence, routes = dict(graph.evidence), dict(graph.routes)

    def add_targets(entry: Route) -> None:
        for target in entries[entry]:
            names = (_name_destination(graph, target.destination, home) for home in routes[entry])
            routes[target.route.ends] = frozenset(names)
            for name in routes[target.route.ends]:
                text = f"destination of {target.name}"
                evidence.setdefault(name, ClusterEvidence(text, text, _label_placeholder(name)))

    for entry in graph.routes:
        add_targets(entry)
    # The objects in a failed build belong to the clusters that the build is deployed to.
    # Such an object can declare another failed build, so this repeats until none is reached.
    pending = dict(parents)
    while reached := [entry for entry, builds in pending.items() if routes.keys() & builds]:
        for entry in reached:
            homes = (routes.get(parent, ()) for parent in pending.pop(entry))
            routes[entry] = frozenset(chain.from_iterable(homes))
            add_targets(entry)
    # A failed build that includes an entry point is applied to the entry point's cluster.
    for entry in graph.routes:
        for reader in failed.readers.get(entry.file, ()):
            routes.setdefault(reader.route.ends, routes[entry])
    # An inactive entry point deploys nothing, even from inside the directory of a cluster.
    for target in chain.from_iterable(entries.values()):
        routes.setdefault(target.route.ends, frozenset())
    return graph._replace(evidence=dict(sorted(evidence.items())), routes=routes)


def _name_destination(graph: DeploymentGraph, destination: str, home: str) -> str:
    """Return the cluster that a destination means for an entry point in the cluster `home`."""
    name = graph.aliases.get(destination, destination)
    if name in ("", graph.hub):
        return home
    if name.startswith(PLACEHOLDER_NAME) and home != graph.hub:
        return f"{home}/{name}"  # Each Argo CD instance has its own clusters.
    return name


def _label_placeholder(name: str) -> str:
    """Return `prod (name not in Git)` for `unknown-cluster-prod`, and "" for a real name."""
    home, placeholder, selected = name.partition(PLACEHOLDER_NAME)
    if not placeholder:
        return ""
    return f"{(home + selected.removeprefix('-')).strip('/')} (name not in Git)".lstrip()


def _iter_managed(graph: DeploymentGraph, targets: Iterable[Target]) -> Iterator[str]:
    for target in targets:
        if not isinstance(target, RenderTarget) or not graph.find_clusters(target.route):
            continue
        match target.spec:
            case DirectorySpec(directory, recurse=True):
                yield directory
            # A kustomization at the root says nothing about the directories that it omits.
            case Overlay(directory, additions) if directory or "resources" in additions:
                yield directory


def _list_parent_routes(file: str, readers: Mapping[str, Sequence[RenderTarget]]) -> list[Route]:
    builds = readers.get(file, ())
    return [item.route.ends for item in builds if item.deployer and item.file != file]


def _is_local_deployment(target: Target) -> bool:
    """Return whether the target shows that the repository is applied through GitOps.

    A HelmRelease does not count, because plain repositories often have one among their manifests.
    """
    return target.directory is not None and target.deployer in {*ARGO_KINDS, "Kustomization"}


def _index_servers(registered: Iterable[ArgoCluster]) -> dict[str, str]:
    """Map server URLs to names, except URLs that several Argo CD instances name differently."""
    names = defaultdict(set)
    for cluster in registered:
        if cluster.server and cluster.name:
            names[normalize_destination(cluster.server)].add(cluster.name)
    return {server: min(found) for server, found in names.items() if len(found) == 1}


def _iter_home_clusters(
    entries: Entries, flux: Mapping[str, GraphCluster], hub: str
) -> Iterator[tuple[Route, GraphCluster]]:
    """Yield each entry point that is applied to a cluster, with that cluster."""
    names = name_separate_roots(entries)
    has_argo = any(item.deployer in ARGO_KINDS for group in entries.values() for item in group)
    for entry in sorted(entries):
        targets = entries[entry]
        directory = find_synced_directory(targets)
        if directory is None:
            directory = find_enclosing(entry.file, flux)
        name = names.get(entry)
        deployers = {target.deployer for target in targets}
        if directory is not None:
            yield entry, flux[directory]
        elif deployers & ARGO_KINDS:
            evidence = ClusterEvidence.from_entry_point("Argo CD", entry.file)
            yield entry, GraphCluster(name or hub, evidence, bool(name))
        elif not flux and ("Kustomization" in deployers or not has_argo):
            label = "" if name else "(unnamed)"
            evidence = ClusterEvidence.from_entry_point("Flux", entry.file, label)
            yield entry, GraphCluster(name or "default", evidence, True)
