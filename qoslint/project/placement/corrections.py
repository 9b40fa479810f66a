"""The two settings that correct a placement: list the source under a cluster, or exclude it.

Neither may affect another source. With these overlays, of which Flux deploys only prod:

    web/prod     includes web/base
    web/old      includes web/base and web/extras

excluding web/old alone would leave web/extras to be checked by itself, so the patterns have both.
They spare web/base, which prod needs. A path is a directory only if no other source reads from it.
"""

from __future__ import annotations

import posixpath
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import cached_property

from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.membership.router import ClusterRouter
from qoslint.config.loader import Config
from qoslint.discovery.layout import CHART_FILE
from qoslint.discovery.targets import Plan
from qoslint.project.placement.entries import ConfigEntries
from qoslint.reports.placement.records import (
    CorrectionsJson,
    EnvironmentJson,
    ListingJson,
)
from qoslint.source.document import Route
from qoslint.source.files.exclusion import format_exclude_pattern
from qoslint.source.files.paths import find_enclosing, iter_parents
from qoslint.source.files.remote import is_mounted

_EXAMPLE_CLUSTER = "my-cluster"


class Corrections:
    """The corrections for the sources of one revision. A source is the start of a route."""

    def __init__(
        self,
        config: Config,
        entries: ConfigEntries,
        plan: Plan,
        router: ClusterRouter,
        clusters: Sequence[Cluster],
    ) -> None:
        """Store the arguments. `clusters` has all clusters and variants."""
        self._config, self._entries, self._plan, self._router = config, entries, plan, router
        self._clusters = clusters

    def find(
        self, routes: Sequence[Route], environment: EnvironmentJson | None
    ) -> CorrectionsJson | None:
        """Return the corrections for one target, or for the manifests of one directory."""
        variants = self._plan.graph.variants
        if self._config.directory is None or not variants.is_inside_project(routes[0].file):
            return None
        sources = {Route(route.file, route.variant) for route in routes}
        is_standalone = self._router.is_standalone(routes[0])
        start = routes[0].file
        siblings = self._starts[start] - sources
        shares_chart = _is_chart(start) and bool(siblings or self._users[start] - sources)
        exclude_chart = []
        if shares_chart and is_standalone and all(map(self._router.is_standalone, siblings)):
            exclude_chart = self._list_patterns(sources | siblings, with_inputs=True)
        cluster = self._choose_cluster(routes[0], environment["name"] if environment else "")
        return {
            "listing": self._find_listing(sources, cluster) if is_standalone else None,
            "exclude": self._list_patterns(sources, with_inputs=is_standalone),
            "sharesChart": shares_chart,
            "excludeChart": exclude_chart,
            "hasExclude": "exclude" in self._entries.get_fields(),
        }

    def add_neighbors(self, routes: Sequence[Route]) -> list[Route]:
        """Add the other manifests of a directory, such as Services, if one path then names all."""
        directory, names = posixpath.dirname(routes[0].file), self._router.find_names(routes[0])
        neighbors = self._users[directory].difference(routes)
        for other in neighbors:
            is_manifest = other not in self._target_sources
            is_beside = directory and posixpath.dirname(other.file) == directory
            if not (is_manifest and is_beside and self._router.find_names(other) == names):
                return list(routes)
        return [*routes, *sorted(neighbors)]

    def _list_patterns(self, sources: set[Route], *, with_inputs: bool) -> list[str]:
        """Return the patterns that exclude some sources. A lone manifest is named as a file."""
        variants = self._plan.graph.variants
        own = self._find_own_files(sources, with_inputs=with_inputs)
        files = {file for file in own if variants.is_inside_project(file) and not is_mounted(file)}
        counts = Counter(map(posixpath.dirname, files))
        groups = [i for i in files if i in self._build_files or counts[posixpath.dirname(i)] > 1]
        directories = {self._widen(file, sources) for file in groups} - files
        patterns = []
        for path in sorted(files | directories):
            if find_enclosing(path, directories) is None:
                pattern = format_exclude_pattern(variants.to_project_path(path))
                patterns.append(f"{pattern}/" if path in directories else pattern)
        return patterns

    def _find_own_files(self, sources: set[Route], *, with_inputs: bool) -> set[str]:
        """Return the files that only these sources read. A deployer may go without its inputs."""
        starts = {source.file for source in sources}
        inputs = {file for source in sources for file in self._inputs[source]}
        own = {file for file in inputs if self._users[file] <= sources}
        if any(map(_is_chart, starts)):
            return own  # If others read the chart, these are its values files.
        if not all(self._starts[file] <= sources for file in starts):
            return set()  # A helmfile or bundle has other environments too.
        return own | starts if with_inputs or starts & self._build_files else starts

    def _find_listing(self, sources: set[Route], cluster: str) -> ListingJson | None:
        source = min(sources)
        # Of a chart with environments, a cluster gets only the one that has its name. Of a
        # helmfile, it gets them all.
        is_detected = source.file in self._plan.detected_variants
        has_environments = is_detected or bool(source.variant)
        is_chosen_by_name = is_detected and cluster == source.variant
        if has_environments and not is_chosen_by_name:
            return None
        files = [item.file for item in sources]
        is_whole = source.file in self._build_files or len(files) > 1
        listed = {self._widen(file, sources) if is_whole else file for file in files}
        paths = sorted(map(self._plan.graph.variants.to_project_path, listed))
        return self._build_listing(cluster, paths)

    def _build_listing(self, cluster: str, paths: list[str]) -> ListingJson:
        """Return a setting that changes nothing else.

        `paths` make a cluster complete by default, and end all guesses once every entry has them.
        With them, the entry's name no longer stands for its `destination` when charts are rendered.
        """
        entry = self._entries.get_fields(cluster)
        if entry:
            into = "paths" if "paths" in entry else "entry"
        else:
            into = "clusters" if "clusters" in self._entries.get_fields() else "file"
        return {
            "cluster": cluster,
            "paths": paths,
            "into": into,
            "at": self._entries.locate_cluster(cluster),
            "needsIncomplete": entry.keys().isdisjoint(("paths", "complete")),
            "needsDestination": into == "entry" and "destination" not in entry,
            "needsStandalone": self._without_paths <= {cluster},
        }

    def _choose_cluster(self, route: Route, variant: str) -> str:
        """Return the cluster for the example: the destination, that of the variant, or the first.

        The `paths` of another cluster cannot take a route from a configured destination.
        """
        names = self._listable_clusters
        destination = self._plan.graph.resolve_destination(route.destination)
        if destination and (name := self._router.name_cluster(destination)) in names:
            return name
        if variant in names or (variant and not names):
            return variant
        return next(iter(names), _EXAMPLE_CLUSTER)

    def _widen(self, file: str, sources: set[Route]) -> str:
        """Return the directory of a file if only these sources use it, and otherwise the file."""
        directory = posixpath.dirname(file)
        is_inside = directory and self._plan.graph.variants.is_inside_project(directory)
        return directory if is_inside and self._users[directory] <= sources else file

    @cached_property
    def _listable_clusters(self) -> Collection[str]:
        """The names of the clusters that have, or can get, an entry with `paths`."""
        names = []
        for cluster in self._clusters:
            entry = self._entries.get_fields(cluster.name)
            is_named = "name" in entry or (not entry and cluster.name in self._plan.graph.evidence)
            if cluster.variant is None and is_named:
                names.append(cluster.name)
        return dict.fromkeys(sorted(names))

    @cached_property
    def _without_paths(self) -> set[str]:
        return {spec.name for spec in self._router.declared.values() if not spec.paths}

    @cached_property
    def _build_files(self) -> frozenset[str]:
        layout = self._plan.layout
        charts = (posixpath.join(directory, CHART_FILE) for directory in layout.charts)
        return layout.kustomization_files.union(charts)

    @cached_property
    def _inputs(self) -> Mapping[Route, set[str]]:
        """The files that each source reads, directly or through what it deploys."""
        inputs: dict[Route, set[str]] = defaultdict(set)
        for part in self._plan.parts:
            inputs[Route(part.route.file, part.route.variant)].add(part.route.file)
        for target in self._plan.targets:
            source = Route(target.route.file, target.route.variant)
            inputs[source].update(target.files, target.inputs)
        return inputs

    @cached_property
    def _target_sources(self) -> set[Route]:
        return {Route(target.route.file, target.route.variant) for target in self._plan.targets}

    @cached_property
    def _starts(self) -> Mapping[str, set[Route]]:
        """The sources that start at each file, one for each of its environments."""
        return _index_sources((source.file, source) for source in self._inputs)

    @cached_property
    def _users(self) -> Mapping[str, set[Route]]:
        """The sources that read each file, or a file in each directory."""
        return _index_sources(
            (path, source)
            for source, files in self._inputs.items()
            for path in files.union(*map(iter_parents, files))
        )


def _index_sources(pairs: Iterable[tuple[str, Route]]) -> Mapping[str, set[Route]]:
    sources: dict[str, set[Route]] = defaultdict(set)
    for path, source in pairs:
        sources[path].add(source)
    return sources


def _is_chart(file: str) -> bool:
    return posixpath.basename(file) == CHART_FILE
