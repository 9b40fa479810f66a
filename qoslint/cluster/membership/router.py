"""The clusters that each route ends in, or else its variant, with the rule that decides it.

`ClusterRouter._apply_rules` tries the members of `PlacementRule` in order. With the configuration
`clusters: [{name: lab, paths: [lab]}, {name: standalone}]`:

    the route starts at              rule           ends in
    lab/web.yaml                     paths          lab
    clusters/prod/apps.yaml          entry-point    prod, the cluster that Flux syncs from there
    tools/lab/job.yaml               standalone     no cluster, and no variant
    web/overlays/lab                 adopted        lab, which has the name of the variant

Configured `paths` add to the cluster of an entry point. They replace a guessed cluster only if
every configured cluster has `paths`.
"""

from __future__ import annotations

import posixpath
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from enum import StrEnum
from functools import cache, cached_property
from typing import NamedTuple

from qoslint.cluster.membership.members import Placement
from qoslint.cluster.names import STANDALONE, MadeUpName, is_standalone_name
from qoslint.cluster.spec import ClusterSpec
from qoslint.core.grouping import group_by
from qoslint.discovery.inference.entry_points import UnusedCause
from qoslint.discovery.inference.graph import DeploymentGraph
from qoslint.discovery.inference.variants import DEFAULT_VARIANT, split_variant
from qoslint.source.document import Route
from qoslint.source.files.paths import is_under_any, iter_parents
from qoslint.source.files.worktree import STDIN


class PlacementRule(StrEnum):
    """What puts a route into its clusters."""

    DESTINATION = "destination"
    """Its destination is a configured cluster that has `paths`."""
    PATHS = "paths"
    """A cluster lists the file at which it starts, or `charts` names the cluster."""
    ADOPTED = "adopted"
    """No entry point reaches it, and a configured cluster has the name of its variant."""
    LISTED_DIRECTORY = "listed-directory"
    """A cluster lists a directory that it passes through."""
    ENTRY_POINT = "entry-point"
    """An Argo CD or Flux entry point deploys it."""
    STATED_ENVIRONMENT = "stated-environment"
    """The configuration or a helmfile gives it the name of a detected cluster."""
    STANDALONE = "standalone"
    """None of these. It is grouped with the other routes of its variant."""


class Assignment(NamedTuple):
    """Where a route ends, and why."""

    rule: PlacementRule
    listed: frozenset[str]
    """The configured clusters that have it through their `paths`."""
    detected: frozenset[str]
    """The clusters of the graph that have it."""
    configured: frozenset[str]
    """The clusters with `paths` that have it: `listed`, and those that extend one of `detected`."""
    names: frozenset[str]
    """The names of the clusters, or of the variant, under which its objects are reported."""


class ClusterRouter:
    """The clusters, or the variant, that each route ends in."""

    def __init__(
        self,
        specs: Sequence[ClusterSpec],
        graph: DeploymentGraph,
        detected_variants: Mapping[str, frozenset[str]],
    ) -> None:
        """Index the configured clusters. `detected_variants` are those of each chart's values."""
        self._specs = {spec.name: spec for spec in reversed(specs)}
        self._default_spec = None if specs[-1].declared else specs[-1]
        self._graph = graph
        self._detected_variants = detected_variants
        self.declared = {
            graph.resolve_destination(spec.destination or spec.name): spec
            for spec in specs
            if spec.declared
        }
        """The configured clusters, by their name in the graph or the name of their variant."""
        replaced = graph.guessed if specs[-1].declared else ()
        self.extended = {
            name: spec.name
            for name, spec in self.declared.items()
            if spec.paths and name in graph.evidence and name not in replaced
        }
        """The configured names of the clusters of the graph to which `paths` add members."""
        self._names = {spec.name for spec in specs if spec.declared}
        self._graph_names = {spec.name: key for key, spec in self.declared.items()}
        self._by_words = group_by(self.declared, split_variant)
        self._by_path: dict[str, list[ClusterSpec]] = defaultdict(list)
        for spec in specs:
            if spec.declared and spec.paths:
                for path in (*spec.paths, *spec.charts, STDIN):
                    self._by_path[path].append(spec)
        self._assignments: dict[Route, Assignment] = {}
        self._find_meant = cache(self._find_meant_clusters)
        self.find_placements = cache(self._find_placements)

    def assign(self, route: Route) -> Assignment:
        """Return the clusters of a route, and the rule that decides them."""
        assignment = self._assignments.get(route)
        if assignment is None:
            assignment = self._assignments[route] = self._apply_rules(route)
        return assignment

    def _apply_rules(self, route: Route) -> Assignment:
        graph, rule = self._graph, PlacementRule
        owner = self.declared.get(graph.resolve_destination(route.destination))
        if owner and owner.paths and not self._is_left_out(route):
            return self._build(route, rule.DESTINATION, listed=[owner.name])

        adopted = self._find_adopted_variant(route)
        if owner is None:  # No `paths` take a route from the configured cluster that it names.
            if names := self._match_start(route):
                return self._build(route, rule.PATHS, listed=names)
            if adopted and self.declared[adopted].paths:
                return self._build(route, rule.ADOPTED, listed=[self.declared[adopted].name])
            if route.listed.path and (names := self._match_listed_directory(route)):
                return self._build(route, rule.LISTED_DIRECTORY, listed=names)

        if clusters := graph.find_clusters(route):
            return self._build(route, rule.ENTRY_POINT, detected=clusters)
        named = self._graph_names.get(route.variant, route.variant)
        if named in graph.evidence and self.has_stated_variant(route):
            return self._build(route, rule.STATED_ENVIRONMENT, detected=[named])
        if adopted in graph.evidence:
            return self._build(route, rule.ADOPTED, detected=[adopted])
        return self._build(route, rule.STANDALONE)

    def _is_left_out(self, route: Route) -> bool:
        """Return whether a route starts at an unused entry point, and no cluster lists it.

        Its destination then says only where it would go if someone applied it. But if every entry
        has `paths`, its objects would be checked nowhere else.
        """
        unused = self._graph.unused.get(Route(route.file, route.variant))
        if unused is None or unused.cause is UnusedCause.NO_CLUSTER or self._default_spec is None:
            return False
        return not (route.listed.path or self._match_start(route))

    def _build(
        self,
        route: Route,
        rule: PlacementRule,
        listed: Iterable[str] = (),
        detected: Iterable[str] = (),
    ) -> Assignment:
        listed = frozenset(listed)
        # Standard input is checked in every cluster.
        detected = frozenset(self._graph.evidence if route.file == STDIN else detected)
        configured = listed.union(self.extended[name] for name in detected if name in self.extended)
        names = configured.union(map(self.name_cluster, detected))
        if not names:
            names = frozenset([self.name_variant(self._graph.variants.find(route))])
        return Assignment(rule, listed, detected, configured, names)

    def find_names(self, route: Route) -> frozenset[str]:
        """Return the names under which the objects of a route are reported."""
        return self.assign(route).names

    def find_configured(self, route: Route) -> frozenset[str]:
        """Return the names of the clusters with `paths` that have the route."""
        return self.assign(route).configured

    def find_detected(self, route: Route) -> frozenset[str]:
        """Return the clusters of the graph that have the route."""
        return self.assign(route).detected

    def _find_placements(self, route: Route) -> frozenset[Placement]:
        """Return the keys under which the objects of a route are indexed."""
        if self.is_standalone(route):
            words = split_variant(self._graph.variants.find(route))
            return frozenset([Placement("standalone"), Placement("variant", words)])
        configured = [Placement("configured", name) for name in self.find_configured(route)]
        detected = [Placement("detected", name) for name in self.find_detected(route)]
        former = [Placement("former", name) for name in self.find_former_clusters(route)]
        return frozenset(configured + detected + former)

    def find_spec(self, name: str) -> ClusterSpec | None:
        """Return the settings of a cluster or variant, or None if it is not checked."""
        return self._specs.get(name, self._default_spec)

    def list_specs(self, route: Route) -> list[ClusterSpec]:
        """Return the settings of the clusters, or of the variant, in which a route is checked."""
        return list(filter(None, map(self.find_spec, sorted(self.find_names(route)))))

    def is_configured(self, route: Route) -> bool:
        """Return whether a route ends in a cluster that the configuration names."""
        return not all(map(is_standalone_name, self._names & self.find_names(route)))

    def is_standalone(self, route: Route) -> bool:
        """Return whether a route ends in no cluster."""
        assignment = self.assign(route)
        return not assignment.configured and not assignment.detected

    def has_stated_variant(self, route: Route) -> bool:
        """Return whether the configuration or a helmfile names the environment of a route."""
        return bool(route.variant) and route.file not in self._detected_variants

    @cached_property
    def with_guessed_members(self) -> frozenset[str]:
        """The configured clusters to whose `paths` a guess adds an entry point."""
        guessed = self._graph.guessed.intersection(self.extended)
        if not guessed:
            return frozenset()
        reached = {name for route in self._graph.routes for name in self.find_detected(route)}
        return frozenset(self.extended[name] for name in guessed & reached)

    def name_cluster(self, detected: str) -> str:
        """Return the name of a cluster of the graph, which the configuration may change."""
        spec = self.declared.get(detected)
        if spec and (not spec.paths or detected in self.extended):
            return spec.name
        if detected in self._names:
            return f"{detected} (detected)"
        evidence = self._graph.evidence.get(detected)
        if evidence is None or not evidence.label:
            return detected
        is_only_cluster = len(self._graph.evidence) == 1 and not self._by_path
        return MadeUpName(detected, "" if is_only_cluster else evidence.label, "your cluster")

    def name_variant(self, variant: str) -> str:
        """Return the name of a variant, which differs from those of all clusters."""
        name = variant or DEFAULT_VARIANT
        key = self._graph_names.get(name, name)
        spec = self.declared.get(key)
        if spec and not spec.paths and self._graph.evidence.keys().isdisjoint((name, key)):
            return MadeUpName(name) if spec.name == name and not variant else spec.name
        if not variant and (self._graph.evidence or self._by_path):
            name = STANDALONE
        spec = self.declared.get(name)
        is_configured = name in self._names and not (name == STANDALONE and spec and not spec.paths)
        is_taken = is_configured or name in self._graph.evidence or variant == STANDALONE
        if is_taken:
            return MadeUpName(f"{STANDALONE}/{name}", variant)
        return variant or MadeUpName(name)

    def iter_entries(self, file: str) -> Iterator[tuple[ClusterSpec, str]]:
        """Yield each entry of `paths` that contains a file or directory, after its cluster."""
        for path in (file, *iter_parents(file), "."):
            yield from ((spec, path) for spec in self._by_path.get(path, ()) if path in spec.paths)

    def find_deployed_clusters(self, route: Route) -> frozenset[str]:
        """Return the clusters of the graph that a route ends in, or else its variant."""
        return self._graph.find_clusters(route) or frozenset([self._graph.variants.find(route)])

    def find_former_clusters(self, route: Route) -> frozenset[str]:
        """Return the clusters of the graph that keep a listed directory only as their context."""
        has_moved = route.listed.path and self.assign(route).listed
        return self._graph.find_clusters(route) if has_moved else frozenset()

    @cached_property
    def inherited(self) -> Mapping[str, Sequence[str]]:
        """The clusters of the graph whose context each configured cluster inherits, nearest first.

        That is the only cluster of its listed directories and, for an environment, the hub. Unlike
        the loaded objects, the graph is the same for a change and for a full run.
        """
        graph = self._graph
        sources: dict[str, set[str]] = defaultdict(set)
        for route in graph.listed_routes:
            for name in self.assign(route).listed:
                sources[name] |= graph.find_clusters(route)
        homes = {}
        for name, clusters in sources.items():
            shared = {graph.hub} if clusters & graph.environments else set()
            if len(own := clusters - shared) == 1:
                homes[name] = [*own, *shared]
        return homes

    def _match_start(self, route: Route) -> set[str]:
        """Return the clusters that list the file at which a route starts."""
        if not self._by_path:
            return set()
        names = set()
        for path in (route.file, *iter_parents(route.file), "."):
            for spec in self._by_path.get(path, ()):
                if self._is_environment_of(spec, route):
                    names.add(spec.name)
        return names

    def _is_environment_of(self, spec: ClusterSpec, route: Route) -> bool:
        """Return whether a cluster gets this render, of a chart that may have several."""
        if route.variant and (posixpath.dirname(route.file) or ".") in spec.charts:
            return route.variant == spec.name
        variants = self._detected_variants.get(route.file, ())
        if variants and route.variant != (spec.name if spec.name in variants else ""):
            return False
        return is_under_any((*spec.paths, STDIN), route.file)

    def _find_adopted_variant(self, route: Route) -> str:
        """Return the configured name that adopts the variant of an unreached route, or "".

        An entry `standalone/prod` says that this variant is not the cluster prod.
        """
        if not self.declared or self._graph.find_clusters(route) or self._graph.is_ignored(route):
            return ""
        variant = self._graph.variants.find(route)
        names = [f"{STANDALONE}/{variant}", variant]
        if route.variant:  # A cluster with a `destination` adopts only charts and commands.
            names.append(self._graph_names.get(variant, variant))
        if not self._graph.evidence:  # `production` would share the context of the variant `prod`.
            names += self._by_words.get(split_variant(variant), ())
        return next((name for name in names if name in self.declared), "")

    def _match_listed_directory(self, route: Route) -> set[str]:
        """Return the clusters that list a directory of the route, and mean this deployer of it."""
        directory, destination = route.listed
        homes = self.find_deployed_clusters(Route(route.file, route.variant, destination))
        deployments = self._graph.deployments.get(directory, ())
        names = set()
        for spec, path in self.iter_entries(directory):
            has_own_deployer = any(spec.name in self.assign(item).listed for item in deployments)
            if not has_own_deployer and homes <= self._find_meant(spec.name, path):
                names.add(spec.name)
        # Each of these clusters may mean another of the deployers.
        return set() if len(names) > 1 and len(deployments) > 1 else names

    def _find_meant_clusters(self, name: str, path: str) -> set[str]:
        """Return the clusters of the graph that a configured cluster means by listing `path`.

        If several deploy the path, its name, `destination` or listed entry points must choose.
        """
        graph, key = self._graph, self._graph_names.get(name, name)
        routes = self._deployments_under.get(path, set())
        active = set(filter(graph.find_clusters, routes)) or routes
        homes = {home for route in active for home in self.find_deployed_clusters(route)}
        if len(homes) > 1 or key != name:
            homes &= {key, *self._listed_homes.get(name, ())}
        return {home for home in homes if home == key or home not in self.declared}

    @cached_property
    def _deployments_under(self) -> Mapping[str, set[Route]]:
        """For each path, the routes of the deployers that name it or a directory below it."""
        routes: dict[str, set[Route]] = defaultdict(set)
        for directory, deployments in self._graph.deployments.items():
            for path in (directory, *iter_parents(directory), "."):
                routes[path].update(deployments)
        return routes

    @cached_property
    def _listed_homes(self) -> Mapping[str, set[str]]:
        """For each configured cluster, the clusters of the graph that its entry points reach."""
        homes: dict[str, set[str]] = defaultdict(set)
        for route, clusters in self._graph.routes.items():
            for name in self.assign(route).listed:
                homes[name] |= clusters
        return homes
