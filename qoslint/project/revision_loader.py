"""The loader of one revision: its scanner, its remote sources and its external context."""

from __future__ import annotations

import os
from collections.abc import Iterable
from functools import partial
from itertools import chain
from posixpath import dirname

from qoslint.cluster.inventory import build_import_filter, build_inclusion_filter
from qoslint.cluster.manifests.objects import iter_objects
from qoslint.cluster.spec import build_kind_filter
from qoslint.core.errors import UsageError
from qoslint.core.results.findings import select_notices
from qoslint.discovery.plan.scanner import Scanner
from qoslint.discovery.result import Discovery
from qoslint.discovery.targets import Part
from qoslint.project.external_context import read_external_context, replace_with_trusted_context
from qoslint.project.fetching import Fetcher, FetchMode
from qoslint.project.installations.cluster_inputs import add_cluster_inputs
from qoslint.project.run_spec import RunSpec
from qoslint.renderers.kustomize.references import walk_includes
from qoslint.renderers.options import RenderOptions, ValuesRole
from qoslint.rendering.shared_renders import SharedRenders
from qoslint.source.files.encoding import read_text
from qoslint.source.files.paths import PathSet, is_under_any
from qoslint.source.files.worktree import WorkTree


class RevisionLoader:
    """A revision whose plan is known after `discover`, although not every part is loaded."""

    scanner: Scanner
    discovery: Discovery
    """What is loaded so far."""

    def __init__(
        self, run_spec: RunSpec, wanted: PathSet, shared: SharedRenders, mode: FetchMode = "missing"
    ) -> None:
        """Store the arguments. The targets declared under `wanted` are loaded at once."""
        config = run_spec.config
        self.run_spec = run_spec
        self.tree = run_spec.tree or WorkTree(config.root, stdin=config.stdin)
        self.fetcher = Fetcher(
            self.tree, run_spec.selection.paths, config.rendering, mode, shared.waiting
        )
        self._wanted = wanted
        self.shared = shared
        self._remotes = dict(config.rendering.remotes)
        self._stated_values: dict[str, ValuesRole] = {}
        self._context_builds: set[str] = set()
        self._kind_filter = build_kind_filter(config.plugins.kinds, config.clusters)

    def discover(self) -> Discovery:
        """Find all targets and their clusters, with the remote sources that are fetched so far."""
        config = self.run_spec.config
        options = config.rendering._replace(
            mounts=self.fetcher.mounts,
            wanted=self._wanted,
            remotes=self._remotes,
            stated_values=self._stated_values,
        )
        plan_only = options._replace(wanted=PathSet.from_paths(()))
        paths = []
        if config.directory is not None:
            paths = [config.directory, *config.rendering.cluster_paths]
        elif config.is_release and config.local_context:
            self._context_builds = self._find_context_builds(plan_only)
            paths = [*config.local_context, *sorted(self._context_builds)]

        # A chart is not rendered until the plan shows which cluster's namespace it gets.
        first = plan_only if any(spec.is_namespace_stated for spec in config.clusters) else options
        self.scanner = self._create_scanner(paths, first)
        self._read_external_context()
        found = self.scanner.discover()
        self._options = add_cluster_inputs(options, config, found.plan)
        if self._options != first:
            self.scanner = self._create_scanner(paths, self._options)
            found = self.scanner.discover()
        self._update(found)
        return self.discovery

    def _create_scanner(self, configured: Iterable[str], options: RenderOptions) -> Scanner:
        """Scan the paths of the command line, and those of `configured` that exist."""
        named = self.run_spec.selection.paths
        paths = [*named, *self.run_spec.config.context_paths]
        paths += (path for path in configured if os.path.lexists(self.tree.root / path))
        return Scanner(self.tree, paths, self._kind_filter, options, self.shared, frozenset(named))

    def _find_context_builds(self, options: RenderOptions) -> set[str]:
        """Return the kustomizations and entry points elsewhere that `context` is built with."""
        config = self.run_spec.config
        context = PathSet.from_paths(config.local_context)
        given = [*self.run_spec.selection.paths, *config.context_paths, *config.local_context]
        scanner = self._create_scanner([options.project_directory, *config.local_context], options)
        plan = scanner.discover().plan
        files = {part.route.file for part in plan.parts if part.is_built_from(context)}
        files.update(i.route.file for i in plan.unrendered if context.contains_any(i.inputs))
        # The layout needs the bases of the context, to tell which objects come from them.
        bases = set(walk_includes(context.paths, plan.layout.kustomizations))
        files.update(file for file in plan.layout.kustomization_files if dirname(file) in bases)
        return {file for file in files if not is_under_any(given, file)}

    def keep_assumed_remotes(self, base: Discovery) -> None:
        """Discover again if `base` took a URL for this repository, and this revision does not.

        The evidence for such a URL is that its paths exist here. A change that deletes those paths
        breaks their deployers, and does not make the URL another repository.
        """
        known = self._remotes | _find_assumed_remotes(self.discovery)
        lost = {url: root for url, root in _find_assumed_remotes(base).items() if url not in known}
        if lost:
            self._remotes = self._remotes | lost
            self.discover()

    def adopt_site_guesses(self, head: Discovery) -> None:
        """Discover again if only one revision takes a `values-base.yaml` for an environment.

        That guess decides which values every environment of the chart gets. A change that switches
        it deploys nothing, so both revisions must be compared under the same guess.
        """
        own = {file.path: file for file in chain(*self.discovery.values_files.values())}
        switched = {}
        for file in chain(*head.values_files.values()):
            if file.path in own and bool(file.name_keys) != bool(own[file.path].name_keys):
                switched[file.path] = ValuesRole(file.variant, file.scope, file.name_keys)
        if switched:
            self._stated_values = self._stated_values | switched
            self.discover()

    def fetch_missing(self) -> bool:
        """Fetch what `discovery` lacks. If the result is True, call `discover` again.

        Raises:
            UsageError: A PATH argument is a chart that cannot be fetched, or the lock is stale.
        """
        failures = self.fetcher.mounts.errors
        known = len(failures)
        has_arrivals = self.fetcher.fetch_missing(self.discovery)
        for release in self.run_spec.config.rendering.remote_releases:
            source = release.chart.source
            if not release.declaration and source and source.id in failures:
                raise UsageError(f"cannot fetch {source.title}: {failures[source.id].message}")
        if len(failures) > known and not has_arrivals:
            self._read_external_context()
            self._update(self.scanner.describe())
        return has_arrivals

    def _read_external_context(self) -> None:
        config = self.run_spec.config
        options = config.rendering._replace(mounts=self.fetcher.mounts)
        self._external = read_external_context(
            config.external_context, self._kind_filter, options, self.shared
        )

    def load_parts(self, parts: Iterable[Part]) -> None:
        """Add the documents of skipped parts to `discovery`."""
        self._update(self.scanner.load([part.key for part in parts]))

    def _update(self, found: Discovery) -> None:
        self.discovery = self._external.add_to(found).add_notices(self.fetcher.notices)

    def use_trusted_context(self) -> Discovery:
        """Return what is loaded, with the `context` files from the revision of --config-from.

        With -f or --set, a build that is loaded only for `context` contributes nothing else.
        """
        config = self.run_spec.config._replace(rendering=self._options)
        return replace_with_trusted_context(
            self._restrict_context_builds(), self.tree, config, self._kind_filter, self.shared
        )

    def _restrict_context_builds(self) -> Discovery:
        """Drop everything but the `context` objects from the builds that were loaded for them."""
        if not self._context_builds:
            return self.discovery
        config, documents = self.run_spec.config, []
        paths = [*config.local_context, *config.context_paths]
        is_included = build_inclusion_filter(paths, self.discovery.plan)
        is_imported = build_import_filter(paths, self.discovery.plan, partial(read_text, self.tree))
        for document in self.discovery.documents:
            is_given = document.source.path not in self._context_builds
            objects = iter_objects(document)
            if is_given or any(is_included(obj) or is_imported(obj) for obj in objects):
                documents.append(document)
        return self.discovery._replace(documents=tuple(documents))


def _find_assumed_remotes(discovery: Discovery) -> dict[str, str]:
    notices = select_notices(discovery.assumptions)
    return dict(notice.assumed_remote for notice in notices if notice.assumed_remote)
