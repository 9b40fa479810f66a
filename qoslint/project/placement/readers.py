"""The index of who reads each file, on which every correction rests.

A *source* is the start of a route: an entry point, a plain manifest, an overlay, or a chart in one
of its environments. It reads its own inputs, and those of everything that it deploys:

    clusters/prod/apps.yaml    reads itself, web/prod and web/base
    web/old                    reads web/old and web/base

So web/old can be named as a directory, while web and web/base cannot: they have another reader.
"""

from __future__ import annotations

import posixpath
from collections import defaultdict
from collections.abc import Iterable, Mapping, Set
from functools import cached_property

from qoslint.discovery.layout import CHART_FILE
from qoslint.discovery.targets import Plan
from qoslint.source.document import Route
from qoslint.source.files.paths import iter_parents
from qoslint.source.files.worktree import KUSTOMIZATION_FILE_NAMES


def get_source(route: Route) -> Route:
    """Return the start of a route."""
    return Route(route.file, route.variant)


def is_build_file(file: str) -> bool:
    """Return whether a file makes its directory a chart or a kustomization."""
    return posixpath.basename(file) in (CHART_FILE, *KUSTOMIZATION_FILE_NAMES)


class Readers:
    """The sources of one revision, and the files that they read."""

    def __init__(self, plan: Plan) -> None:
        """Store the plan. Each index is built when it is first needed."""
        self._plan = plan

    def list_inputs(self, source: Route) -> Set[str]:
        """Return the files that a source reads, directly or through what it deploys."""
        return self._inputs.get(source, set())

    def find_readers(self, path: str) -> Set[Route]:
        """Return the sources that read a file, or any file below a directory."""
        return self._readers.get(path, set())

    def find_sources(self, file: str) -> Set[Route]:
        """Return the sources that start at a file, one for each of its environments."""
        return self._starts.get(file, set())

    def list_manifests(self, directory: str) -> Set[Route]:
        """Return the sources that are plain files with objects, directly in a directory."""
        return self._manifests.get(directory, set())

    def is_target(self, source: Route) -> bool:
        """Return whether a source is rendered or deploys something, unlike a plain file."""
        return source in self._target_sources

    @cached_property
    def _inputs(self) -> Mapping[Route, set[str]]:
        inputs: dict[Route, set[str]] = defaultdict(set)
        for part in self._plan.parts:
            inputs[get_source(part.route)].add(part.route.file)
        for target in self._plan.targets:
            files = (*target.files, *target.inputs, *target.parameter_files)
            inputs[get_source(target.route)].update(files)
        return inputs

    @cached_property
    def _target_sources(self) -> set[Route]:
        return {get_source(target.route) for target in self._plan.targets}

    @cached_property
    def _manifests(self) -> Mapping[str, set[Route]]:
        # The summary of Helm values has the kind "".
        with_objects = (part.route for part in self._plan.parts if any(part.summary.kinds))
        plain = (route for route in with_objects if not self.is_target(get_source(route)))
        return _index_sources((posixpath.dirname(route.file), route) for route in plain)

    @cached_property
    def _starts(self) -> Mapping[str, set[Route]]:
        return _index_sources((source.file, source) for source in self._inputs)

    @cached_property
    def _readers(self) -> Mapping[str, set[Route]]:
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
