"""The loader of one revision: its scanner, its remote sources and its external context."""

from __future__ import annotations

import os
from collections.abc import Iterable

from qoslint.cluster.assembly.spec import build_kind_filter
from qoslint.core.findings import Notice
from qoslint.discovery.plan import TargetStatus
from qoslint.discovery.result import Discovery
from qoslint.discovery.scanner import Scanner
from qoslint.project.external_context import read_external_context, replace_with_trusted_context
from qoslint.project.fetching import discover_with_sources
from qoslint.project.request import Request
from qoslint.remote.store import Mounts
from qoslint.source.paths import PathSet
from qoslint.source.worktree import WorkTree
from qoslint.targets.shared_renders import SharedRenders


class RevisionLoader:
    """A revision whose plan is known after `discover`, although not every target is rendered."""

    scanner: Scanner
    mounts: Mounts
    discovery: Discovery
    """What is loaded so far."""

    def __init__(
        self, request: Request, wanted: PathSet, shared: SharedRenders, base: Scanner | None = None
    ) -> None:
        """Store the arguments. The targets declared under `wanted` are rendered at once.

        `base` has discovered another revision with the same settings.
        """
        config = request.config
        self.request = request
        self.tree = request.tree or WorkTree(config.root, stdin=config.stdin)
        self._wanted = wanted
        self._shared = shared
        self._base = base
        self._kind_filter = build_kind_filter(config.plugins.kinds, config.clusters)
        self._fetch_notices: tuple[Notice, ...] = ()

    def discover(self) -> RevisionLoader:
        """Find all targets and their clusters, fetching the missing sources if that is allowed."""
        paths, fetch = self.request.selection.paths, self.request.config.rendering.fetch
        discovery, self._fetch_notices = discover_with_sources(self.scan, self.tree, paths, fetch)
        self.discovery = discovery.add_notices(self._fetch_notices)
        return self

    def scan(self, mounts: Mounts) -> Discovery:
        """Discover the project from the start, with the given remote sources."""
        config, named = self.request.config, self.request.selection.paths
        paths = [*named, *config.context_paths]
        if config.directory is not None:
            project_paths = (config.directory, *config.rendering.cluster_paths)
            paths += (path for path in project_paths if os.path.lexists(self.tree.root / path))
        options = config.rendering._replace(mounts=mounts, wanted=self._wanted)
        self.mounts = mounts
        self.scanner = Scanner(
            self.tree, paths, self._kind_filter, options, self._shared, frozenset(named)
        )
        if self._base:
            self.scanner.start_from(self._base)
        self._external = read_external_context(config.external_context, self._kind_filter, options)
        return self._external.add_to(self.scanner.discover())

    def load_targets(self, targets: Iterable[TargetStatus]) -> None:
        """Render skipped targets, and any others that they turn out to deploy."""
        found = self.scanner.discover(item.definition for item in targets if item.definition)
        self.discovery = self._external.add_to(found).add_notices(self._fetch_notices)

    def use_trusted_context(self) -> Discovery:
        """Return what is loaded, with the `context` files from the revision of --config-from."""
        config = self.request.config
        return replace_with_trusted_context(self.discovery, config, self._kind_filter, self._shared)
