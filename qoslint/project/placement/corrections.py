"""The settings that correct a placement: list a source under a cluster, or exclude it.

Neither may affect another source. With these overlays, of which Flux deploys only prod:

    web/prod     includes web/base
    web/old      includes web/base and web/extras

excluding web/old alone would leave web/extras to be checked by itself, so the patterns have both.
They spare web/base, which prod needs. A path is a directory only if no other source reads from it.
"""

from __future__ import annotations

import posixpath
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence, Set
from functools import cached_property

from qoslint.cluster.names import STANDALONE
from qoslint.discovery.layout import CHART_FILE
from qoslint.project.placement.entries import ConfigEntries
from qoslint.project.placement.readers import Readers, get_source, is_build_file
from qoslint.project.state import ProjectState
from qoslint.reports.placement.records import CorrectionsJson, ListingJson
from qoslint.source.document import Route
from qoslint.source.files.exclusion import format_exclude_pattern
from qoslint.source.files.paths import find_enclosing, is_under_any
from qoslint.source.files.remote import is_mounted
from qoslint.source.files.worktree import STDIN

_EXAMPLE_CLUSTER = "my-cluster"


class Corrections:
    """The corrections for the sources of one revision. A source is the start of a route."""

    def __init__(self, state: ProjectState) -> None:
        """Store the state. Each index is built when it is first needed."""
        self._state, self._router = state, state.selector.router
        self._plan = plan = state.discovery.plan
        self._variants = plan.graph.variants
        self.entries = ConfigEntries(state.config)
        self.readers = Readers(plan)

    def find(self, routes: Sequence[Route], variant: str) -> CorrectionsJson | None:
        """Return the corrections for one target, or for some manifests of one directory."""
        if not self._is_configurable(routes[0]):
            return None
        readers, start = self.readers, routes[0].file
        sources = set(map(get_source, routes))
        is_standalone = self._router.is_standalone(routes[0])
        siblings = readers.find_sources(start) - sources
        shares_chart = _is_chart(start) and bool(siblings or readers.find_readers(start) - sources)
        exclude_chart = []
        if shares_chart and is_standalone and all(map(self._router.is_standalone, siblings)):
            exclude_chart = self._list_patterns(sources | siblings)

        listing, needs_pods = None, False
        if is_standalone:
            cluster = self.choose_cluster(routes[0], variant)
            # In a new cluster of its own, a LimitRange or quota would apply to nothing.
            needs_pods = cluster == _EXAMPLE_CLUSTER and self._has_only_context(sources)
            listing = None if needs_pods else self.find_listing([routes], cluster)
            exclude = self._list_patterns(sources)
        else:
            exclude = self._list_entry_patterns(get_source(routes[0]))
        return {
            "listing": listing,
            "needsPods": needs_pods,
            "exclude": exclude,
            "sharesChart": shares_chart,
            "excludeChart": exclude_chart,
            "hasExclude": self.entries.has_key("exclude"),
        }

    def add_neighbors(self, routes: Sequence[Route]) -> list[Route]:
        """Add the other manifests of a directory, such as claims, that are in the same place."""
        names = self._router.find_names(routes[0])
        manifests = self.readers.list_manifests(posixpath.dirname(routes[0].file))
        others = (item for item in manifests if self._router.find_names(item) == names)
        return [*routes, *sorted(set(others).difference(routes))]

    def find_listing(self, groups: Iterable[Sequence[Route]], cluster: str) -> ListingJson | None:
        """Return the setting that moves exactly these standalone routes into a cluster.

        Each group is one target, or some manifests of one directory. The result is None if `paths`
        cannot move one of them.
        """
        moved: set[Route] = set()
        listed: set[str] = set()
        for routes in groups:
            if not self._can_list(routes[0], cluster):
                return None
            sources = self._add_supporting(set(map(get_source, routes)))
            moved |= sources
            files = {item.file for item in sources}
            is_whole = len(files) > 1 or is_build_file(routes[0].file)
            listed.update(self._widen(file, sources) if is_whole else file for file in files)
        paths = sorted(map(self._variants.to_project_path, listed))
        return self._build_listing(cluster, paths, moved)

    def choose_cluster(self, route: Route, variant: str) -> str:
        """Return the cluster for the example: the destination, that of the variant, or the first.

        The `paths` of another cluster cannot take a route from a configured destination.
        """
        names = self.listable_clusters
        destination = self._plan.graph.resolve_destination(route.destination)
        if destination and (name := self._router.name_cluster(destination)) in names:
            return name
        if variant in names or (variant and not names):
            return variant
        return next(iter(names), _EXAMPLE_CLUSTER)

    @cached_property
    def listable_clusters(self) -> Collection[str]:
        """The names of the clusters that have, or can get, an entry with `paths`."""
        names = []
        for cluster in (item.cluster for item in self._state.all_clusters):
            entry = self.entries.get_fields(cluster.name)
            is_named = "name" in entry or (not entry and cluster.name in self._plan.graph.evidence)
            if cluster.variant is None and is_named:
                names.append(cluster.name)
        return dict.fromkeys(sorted(names))

    def _is_configurable(self, route: Route) -> bool:
        has_project = self._state.config.directory is not None
        return has_project and route.file != STDIN and self._variants.is_inside_project(route.file)

    def _has_only_context(self, sources: Set[Route]) -> bool:
        """Return whether some sources have no workload, but an object such as a quota."""
        return self._workload_sources.isdisjoint(sources) and bool(self._context_sources & sources)

    def _can_list(self, route: Route, cluster: str) -> bool:
        """Return whether listing the file of a route gives a cluster that route, and no other."""
        destination = self._plan.graph.resolve_destination(route.destination)
        owner = self._router.declared.get(destination)
        if not self._is_configurable(route) or (owner and owner.name != cluster):
            return False
        # Of a chart with environments, a cluster gets only the one that has its name. Of a
        # helmfile, it gets them all.
        if route.file in self._plan.detected_variants:
            return route.variant == cluster
        if route.variant:
            charts = self._state.config.rendering.charts
            return route.variant == cluster and posixpath.dirname(route.file) in charts
        return True

    def _add_supporting(self, sources: set[Route]) -> set[Route]:
        """Add the claims, quotas and other manifests of a directory if no workload stays there."""
        if self.readers.is_target(min(sources)):
            return sources
        neighbors = set(self.add_neighbors(sorted(sources)))
        return neighbors if self._workload_sources.isdisjoint(neighbors - sources) else sources

    def _build_listing(self, cluster: str, paths: list[str], moved: Set[Route]) -> ListingJson:
        """Return a setting that changes nothing else.

        `paths` make a cluster complete by default, and end all guesses once every entry has them.
        With them, the entry's name no longer stands for its `destination` when charts are rendered.
        """
        entry = self.entries.get_fields(cluster)
        if entry:
            into = "paths" if "paths" in entry else "entry"
        else:
            into = "clusters" if self.entries.has_key("clusters") else "file"
        return {
            "cluster": cluster,
            "paths": paths,
            "into": into,
            "at": self.entries.locate_cluster(cluster),
            "needsIncomplete": entry.keys().isdisjoint(("paths", "complete")),
            "needsDestination": into == "entry" and "destination" not in entry,
            "needsStandalone": self._without_paths <= {cluster},
            "needsStandaloneEnvironment": not entry and self._adopts_others(cluster, moved),
        }

    def _adopts_others(self, cluster: str, moved: Set[Route]) -> bool:
        """Return whether a new entry for a cluster of GitOps would adopt further sources."""
        is_kept_apart = bool(self.entries.get_fields(f"{STANDALONE}/{cluster}"))
        if is_kept_apart or cluster not in self._plan.graph.evidence:
            return False
        return not self._adoptable.get(cluster, set()) <= moved

    def _list_entry_patterns(self, source: Route) -> list[str]:
        """Return the patterns for an entry point alone. What it deploys is then checked by itself.

        A chart can only be excluded together with its templates.
        """
        if _is_chart(source.file):
            chart = [posixpath.dirname(source.file) or "."]
            own = (file for file in self._find_own_files({source}) if is_under_any(chart, file))
            return self._format_patterns(own, {source})
        if self.readers.find_sources(source.file) - {source}:
            return []  # A helmfile has other environments too.
        return [format_exclude_pattern(self._variants.to_project_path(source.file))]

    def _list_patterns(self, sources: Set[Route]) -> list[str]:
        """Return the patterns that exclude some sources, with all that only they read."""
        return self._format_patterns(self._find_own_files(sources), sources)

    def _find_own_files(self, sources: Set[Route]) -> set[str]:
        readers, starts = self.readers, {source.file for source in sources}
        inputs = {file for source in sources for file in readers.list_inputs(source)}
        own = {file for file in inputs if readers.find_readers(file) <= sources}
        if any(map(_is_chart, starts)):
            return own  # If others read the chart, these are its values files.
        if not all(readers.find_sources(file) <= sources for file in starts):
            return set()  # A helmfile or bundle has other environments too.
        return own | starts

    def _format_patterns(self, own: Iterable[str], sources: Set[Route]) -> list[str]:
        """Return the patterns for some files. A lone manifest is named as a file."""
        files = {i for i in own if self._variants.is_inside_project(i) and not is_mounted(i)}
        counts = Counter(map(posixpath.dirname, files))
        groups = [
            file for file in files if is_build_file(file) or counts[posixpath.dirname(file)] > 1
        ]
        directories = {self._widen(file, sources) for file in groups} - files
        patterns = []
        for path in sorted(files | directories):
            if find_enclosing(path, directories) is None:
                pattern = format_exclude_pattern(self._variants.to_project_path(path))
                patterns.append(f"{pattern}/" if path in directories else pattern)
        return patterns

    def _widen(self, file: str, sources: Set[Route]) -> str:
        """Return the directory of a file if only these sources use it, and otherwise the file."""
        directory = posixpath.dirname(file)
        is_inside = directory and self._variants.is_inside_project(directory)
        return directory if is_inside and self.readers.find_readers(directory) <= sources else file

    @cached_property
    def _adoptable(self) -> Mapping[str, set[Route]]:
        """For each variant, the sources that a configured cluster of that name adopts."""
        sources: dict[str, set[Route]] = defaultdict(set)
        for route in {part.route for part in self._plan.parts if any(part.summary.kinds)}:
            if self._router.is_standalone(route) and not self._plan.graph.is_ignored(route):
                sources[self._variants.find(route)].add(get_source(route))
        return sources

    @cached_property
    def _without_paths(self) -> set[str]:
        return {spec.name for spec in self._router.declared.values() if not spec.paths}

    @cached_property
    def _workload_sources(self) -> set[Route]:
        """The sources that have a workload, or may have one that is not loaded or rendered."""
        inventory = self._state.inventory
        routes = {item.route for item in inventory.items if item.workloads}
        routes |= {target.route for target in self._plan.targets if target.reason}
        return set(map(get_source, routes | inventory.skipped_routes))

    @cached_property
    def _context_sources(self) -> set[Route]:
        return {
            get_source(item.route) for item in self._state.inventory.items if item.is_supporting
        }


def _is_chart(file: str) -> bool:
    return posixpath.basename(file) == CHART_FILE
