"""The deployment graph: which targets Argo CD and Flux deploy, and to which cluster.

Every GitOps target has a `Route`, which starts at an *entry point*: a file that no other target
deploys. A route that names a destination ends in that cluster. Any other route stays in the cluster
that its entry point is applied to, its *home*. Git does not record that, so it is derived from the
path of the entry point:

    entry point               declares                                   cluster
    clusters/prod/apps.yaml   a Flux Kustomization of apps/prod          prod
    argocd/root.yaml          an Application for the local API server    in-cluster, the *hub*
    argocd/root.yaml          an Application with the destination `eu`   eu
"""

from __future__ import annotations

import posixpath
import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import chain
from types import MappingProxyType
from typing import NamedTuple, TypeAlias

from qoslint.discovery.inference.roots import (
    CLUSTER_DIRECTORY,
    Entries,
    name_environment_roots,
    name_separate_roots,
)
from qoslint.discovery.inference.variants import SHARED_NAMES, VariantIndex
from qoslint.gitops.argocd.clusters import PLACEHOLDER_NAME
from qoslint.gitops.destinations import IN_CLUSTER, normalize_destination
from qoslint.render.options import RenderOptions
from qoslint.render.records import ArgoCluster, Overlay
from qoslint.render.target import DirectorySpec, RenderTarget, UnresolvedTarget
from qoslint.source.document import Route
from qoslint.source.paths import PathSet, is_under_any, iter_parents

_Target: TypeAlias = RenderTarget | UnresolvedTarget

_ARGO_KINDS = frozenset({"Application", "ApplicationSet"})
_BOOTSTRAP = "Kustomization flux-system/flux-system"
_EXAMPLE = re.compile(
    r"(?:^|/)[._]?(?:archive[ds]?|demos|deprecated|disabled|docs?|examples?|old|samples?"
    r"|skeleton)/"
)
_TEMPLATE = re.compile(r"(?:^|/)[._]?templates?/")
_BASE_IN_CLUSTER = re.compile(r"(clusters/[^/]+)/_?bases?(?=/|$)")
_GENERIC_NAMES = frozenset(
    {"bootstrap", "cluster", "clusters", "config", "flux", "flux-system", "k8s", "kubernetes"}
)


class GraphCluster(NamedTuple):
    """A cluster, with the evidence from which it was detected."""

    name: str
    evidence: str


class DeploymentGraph(NamedTuple):
    """Where each target is deployed. It has no clusters unless GitOps deploys local files."""

    evidence: Mapping[str, str] = MappingProxyType({})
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
    """The clusters of the roots that name an environment. They share the context of `hub`."""
    managed: PathSet = PathSet(frozenset())
    """The directories in which GitOps decides which files are deployed."""
    configured: PathSet = PathSet(frozenset())
    """The paths of configured clusters, except those that contain an entry point."""
    variants: VariantIndex = VariantIndex()

    def find_clusters(self, route: Route) -> frozenset[str]:
        """Return the names of the clusters that a route ends in."""
        if route in self.routes:
            return self.routes[route]
        directory = _find_enclosing(route.file, self.directories)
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
        """Return whether nothing deploys a route, which starts in `examples` or the like."""
        file = self.variants.to_project_path(route.file)
        return _EXAMPLE.search(file) is not None and not self.is_deployed(route)

    def drop_entry_directories(self, paths: Iterable[str]) -> PathSet:
        """Return the paths that hold no entry point, which would decide what is deployed."""
        enclosing: set[str] = set()
        for route, clusters in self.routes.items():
            if clusters:
                enclosing.update((".", *iter_parents(route.file)))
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
    """The files of broken kustomizations that nothing deploys. Their objects state nothing."""


def build_graph(
    targets: Sequence[_Target],
    failed: FailedInputs,
    registered: Iterable[ArgoCluster],
    variants: VariantIndex,
    options: RenderOptions,
) -> DeploymentGraph:
    """Assign each route of `targets` to clusters. `registered` comes from cluster Secrets."""
    entries: dict[Route, list[_Target]] = defaultdict(list)
    for target in targets:
        if target.deployer:
            entries[target.route._replace(destination="")].append(target)

    # A file that a failed build would have deployed only looks like an entry point.
    parents: dict[Route, list[Route]] = {}
    candidates: dict[Route, list[_Target]] = {}
    for entry, group in entries.items():
        if routes := _list_parent_routes(entry.file, failed.readers):
            parents[entry] = routes
        elif entry.file not in failed.abandoned:
            candidates[entry] = group
    active = _select_active(_drop_unlisted_applications(candidates, parents))

    graph = DeploymentGraph(variants=variants)
    if any(map(_is_local_deployment, chain.from_iterable(active.values()))):
        aliases = _index_servers(registered)
        graph = graph._replace(aliases=aliases, hub=aliases.get(IN_CLUSTER, IN_CLUSTER))
        graph = _add_entry_points(graph, active, options.declared_clusters)
        graph = _add_destinations(graph, entries, parents, failed)
        graph = graph._replace(managed=PathSet.from_paths(_iter_managed(graph, targets)))
    return graph._replace(configured=graph.drop_entry_directories(options.cluster_paths))


def _add_entry_points(
    graph: DeploymentGraph, entries: Entries, configured: Collection[str]
) -> DeploymentGraph:
    """Add the cluster that each entry point is applied to. `configured` has cluster names."""
    bootstrapped, assumed = _find_flux_directories(entries)
    flux = _name_flux_clusters({*bootstrapped, *assumed})
    homes = dict(_iter_home_clusters(entries, flux, graph.hub))
    is_hub_configured = graph.hub in configured or IN_CLUSTER in configured
    environments = {} if is_hub_configured else _split_hub(graph, entries, homes)
    for entry, name in environments.items():
        homes[entry] = homes[entry]._replace(name=name)

    evidence: dict[str, str] = {}
    for cluster in (*flux.values(), *homes.values()):
        evidence.setdefault(cluster.name, cluster.evidence)
    return graph._replace(
        evidence=evidence,
        routes={entry: frozenset([home.name]) for entry, home in homes.items()},
        directories={directory: flux[directory].name for directory in assumed},
        environments=frozenset(environments.values()),
    )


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
            routes[target.route] = frozenset(names)
            for name in routes[target.route]:
                evidence.setdefault(name, f"destination of {target.name}")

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
    # A failed build that includes an entry point is applied wherever that entry point is.
    for entry in graph.routes:
        for reader in failed.readers.get(entry.file, ()):
            routes.setdefault(reader.route, routes[entry])
    # An inactive entry point deploys nothing, even from inside the directory of a cluster.
    for target in chain.from_iterable(entries.values()):
        routes.setdefault(target.route, frozenset())
    return graph._replace(evidence=dict(sorted(evidence.items())), routes=routes)


def _name_destination(graph: DeploymentGraph, destination: str, home: str) -> str:
    """Return the cluster that a destination means for an entry point in the cluster `home`."""
    name = graph.aliases.get(destination, destination)
    if name in ("", graph.hub):
        return home
    if name.startswith(PLACEHOLDER_NAME) and home != graph.hub:
        return f"{home}/{name}"  # Each Argo CD instance has its own clusters.
    return name


def _iter_managed(graph: DeploymentGraph, targets: Iterable[_Target]) -> Iterator[str]:
    for target in targets:
        if not isinstance(target, RenderTarget) or not graph.find_clusters(target.route):
            continue
        match target.spec:
            case DirectorySpec(directory, recurse=True):
                yield directory
            # A kustomization at the root says nothing about the directories that it omits.
            case Overlay(directory, additions) if directory or "resources" in additions:
                yield directory


def is_sample(file: str) -> bool:
    """Return whether a file is in a directory such as `examples`, `archive` or `templates`."""
    return bool(_EXAMPLE.search(file) or _TEMPLATE.search(file))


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


def _drop_unlisted_applications(
    entries: Entries, parents: Mapping[Route, Sequence[Route]]
) -> Entries:
    """Drop the Applications that the kustomization of a self-managed Argo CD leaves out.

        argocd/kustomization.yaml   lists apps/argocd.yaml and apps/web.yaml
        argocd/apps/argocd.yaml     deploys argocd/
        argocd/apps/old.yaml        dropped: it is beside a listed Application, but is not listed
        argocd/apps/root.yaml       kept: it declares other Applications, so it is applied by hand

    `parents` has, for each file that a failed build would have deployed, the routes of such builds.
    """
    built: set[str] = set()
    listed = {entry.file for entry in parents}
    for entry, targets in entries.items():
        for target in targets:
            if isinstance(target, UnresolvedTarget):
                file = target.file
            else:
                file = target.declared_at.file
                if isinstance(target.spec, Overlay) and target.directory:
                    built.add(target.directory)
            if file != entry.file:
                listed.add(file)
    listed_directories = set(map(posixpath.dirname, listed))
    failed_roots = {route.file for routes in parents.values() for route in routes}

    kept = {}
    for entry, targets in entries.items():
        is_unlisted = (
            posixpath.dirname(entry.file) in listed_directories
            and _find_enclosing(entry.file, built) is not None
        )
        if not is_unlisted or entry.file in failed_roots or not _is_leaf(entry, targets):
            kept[entry] = targets
    return kept


def _is_leaf(entry: Route, targets: Sequence[_Target]) -> bool:
    """Return whether an entry point is one Application, which deploys no other one nor itself."""
    if len({target.declared_by for target in targets}) > 1:
        return False
    return all(
        target.deployer == "Application" and not is_under_any([target.directory or "/"], entry.file)
        for target in targets
    )


def _select_active(entries: Entries) -> Entries:
    """Drop the files that only look like entry points. Samples count if there is nothing else."""
    enabled = _drop_omitted_entries(entries)
    real = {entry: targets for entry, targets in enabled.items() if not is_sample(entry.file)}
    return _drop_unused_applications(real or enabled)


def _drop_omitted_entries(entries: Entries) -> Entries:
    """Drop the files that a deployed kustomization in a parent directory leaves out.

    If apps/ is built and included apps/web/ks.yaml, that file would be an input of the build. It is
    an entry point only because it is not listed, or is commented out.
    """
    deploying_files: dict[str, set[str]] = defaultdict(set)
    for entry, targets in entries.items():
        for target in targets:
            if directory := _find_deciding_overlay(target, entry):
                deploying_files[directory].add(entry.file)

    enabled = {}
    for entry, targets in entries.items():
        has_bootstrap = any(target.name == _BOOTSTRAP for target in targets)
        is_omitted = any(
            deploying_files[parent] - {entry.file} for parent in iter_parents(entry.file)
        )
        if has_bootstrap or not is_omitted:
            enabled[entry] = targets
    return enabled


def _find_deciding_overlay(target: _Target, entry: Route) -> str:
    """Return the directory of a kustomization that decides which files below it count, or ""."""
    if not isinstance(target, RenderTarget) or not isinstance(target.spec, Overlay):
        return ""
    if is_under_any([target.directory], entry.file) and not _is_bootstrap(target):
        return ""
    return target.directory


def _drop_unused_applications(entries: Entries) -> Entries:
    """Drop each `ks.yaml` that only deploys its own directory, if the clusters are elsewhere.

    Such a file looks like the bootstrap of a cluster. It is taken for one only if it declares other
    Kustomizations too, or if its directory is beside that of a certain cluster.
    """
    synced = {entry: _find_synced(targets) for entry, targets in entries.items()}
    roots = {entry for entry, targets in entries.items() if _is_flux_root(entry, targets)}
    if not roots:
        return entries
    root_parents = {posixpath.dirname(directory) for root in roots if (directory := synced[root])}

    kept = {}
    for entry, targets in entries.items():
        directory = synced[entry]
        if (
            not directory
            or entry in roots
            or len(_name_kustomizations(targets)) > 1
            or posixpath.dirname(directory) in root_parents
        ):
            kept[entry] = targets
    return kept


def _is_flux_root(entry: Route, targets: Iterable[_Target]) -> bool:
    names = _name_kustomizations(targets)
    return _BOOTSTRAP in names or bool(names and CLUSTER_DIRECTORY.match(entry.file))


def _name_kustomizations(targets: Iterable[_Target]) -> set[str]:
    return {target.name for target in targets if target.deployer == "Kustomization"}


def _find_flux_directories(entries: Entries) -> tuple[set[str], set[str]]:
    """Return the directories that a bootstrap Kustomization syncs, and those assumed to be."""
    bootstrapped = set()
    unsynced = []
    for entry, targets in entries.items():
        directory = _find_synced(targets)
        if directory is None:
            unsynced.append(entry)
        else:
            bootstrapped.add(directory)

    candidates = set()
    for entry in unsynced:
        directory = posixpath.dirname(entry.file).removesuffix("/flux-system")
        is_in_cluster = _find_enclosing(entry.file, bootstrapped) is not None
        if not is_in_cluster and _may_be_flux_cluster(directory, entries[entry]):
            candidates.add(directory)
    outermost = {item for item in candidates if _find_enclosing(item, candidates) is None}
    assumed = _merge_layers(outermost, entries)

    # If any cluster is certain, the others must be beside one.
    certain = bootstrapped | {item for item in assumed if "clusters" in item.split("/")}
    if certain:
        parents = set(map(posixpath.dirname, certain))
        assumed = {item for item in assumed if posixpath.dirname(item) in parents}
    return bootstrapped, assumed


def _may_be_flux_cluster(directory: str, targets: Iterable[_Target]) -> bool:
    """Return whether the targets declared in a directory suggest that a cluster syncs it."""
    if not SHARED_NAMES.isdisjoint(directory.split("/")):
        return False
    # The Kustomization of a single application points into its own directory.
    return any(
        target.deployer == "Kustomization" and not is_under_any([directory], target.directory or "")
        for target in targets
    )


def _merge_layers(directories: set[str], entries: Entries) -> set[str]:
    """Merge the subdirectories of `clusters/NAME`, unless they declare the same object.

    `clusters/prod/{apps,infra}` is one cluster, but `clusters/prod/{eu,us}` are two.
    """
    tops = {item: match[0] for item in directories if (match := CLUSTER_DIRECTORY.match(item))}
    declared_in: dict[tuple[str, str], set[str]] = defaultdict(set)
    for entry, targets in entries.items():
        if layer := _find_enclosing(entry.file, tops):
            for target in targets:
                declared_in[tops[layer], target.name].add(layer)
    conflicting = {top for (top, _), layers in declared_in.items() if len(layers) > 1}

    merged = set(directories)
    for layer, top in tops.items():
        if top not in conflicting:
            merged.discard(layer)
            merged.add(top)
    return merged


def _find_synced(targets: Iterable[_Target]) -> str | None:
    """Return the directory that a bootstrap among the targets syncs; "" is the root."""
    return min((item.directory or "" for item in targets if _is_bootstrap(item)), default=None)


def _name_flux_clusters(directories: Iterable[str]) -> dict[str, GraphCluster]:
    """Give each directory the shortest name that no other could have, or else its path."""
    choices = {directory: _list_cluster_names(directory) for directory in sorted(directories)}
    counts = Counter(name for names in choices.values() for name in set(names))
    clusters = {}
    for directory, names in choices.items():
        path = directory or "."
        name = next((name for name in names if counts[name] == 1), path)
        clusters[directory] = GraphCluster(name, f"Flux entry point {path}")
    return clusters


def _list_cluster_names(directory: str) -> tuple[str, str]:
    """Return a short and a long name: `prod` and `eu/prod` for `clusters/eu/prod`."""
    segments = _BASE_IN_CLUSTER.sub(r"\1", directory or "default").split("/")
    parts = [part for part in segments if part not in _GENERIC_NAMES] or segments[-1:]
    short_length = 2 if parts[-1].isdecimal() else 1  # `prod/01` rather than `01`.
    return "/".join(parts[-short_length:]), "/".join(parts)


def _iter_home_clusters(
    entries: Entries, flux: Mapping[str, GraphCluster], hub: str
) -> Iterator[tuple[Route, GraphCluster]]:
    """Yield the cluster that each entry point is applied to, unless it is not applied at all."""
    names = name_separate_roots(entries)
    has_argo = any(item.deployer in _ARGO_KINDS for group in entries.values() for item in group)
    for entry in sorted(entries):
        targets = entries[entry]
        directory = _find_synced(targets)
        if directory is None:
            directory = _find_enclosing(entry.file, flux)
        name = names.get(entry)
        deployers = {target.deployer for target in targets}
        if directory is not None:
            yield entry, flux[directory]
        elif deployers & _ARGO_KINDS:
            yield entry, GraphCluster(name or hub, f"Argo CD entry point {entry.file}")
        elif not flux and ("Kustomization" in deployers or not has_argo):
            yield entry, GraphCluster(name or "default", f"Flux entry point {entry.file}")
