"""The render loop: root charts and kustomizations, and the targets that they declare.

A *root* is a chart or kustomization that no other includes. Whether it is deployed, and with which
values, is not known in advance, because a rendered Application can name more targets. Each round
resolves the GitOps objects found so far, renders their targets, and then renders as *standalone*
the roots that those do not cover. The loop ends when another round would only repeat the last:

    round 1   root.yaml deploys argocd/, which renders to Application web
    round 2   Application web deploys charts/web, so that chart is not standalone

A round starts from scratch, reusing only renders: `argocd/web.yaml` looks like an entry point until
it turns out to be an input of the root. The head of a change that touches no deployer starts from
the last round of the base.
"""

from __future__ import annotations

import posixpath
from collections import defaultdict
from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import chain
from typing import NamedTuple

from qoslint.core.cache import Cache
from qoslint.core.findings import Notice
from qoslint.discovery.chart_targets import iter_root_charts, resolve_remote_releases
from qoslint.discovery.chart_values import StandaloneCharts
from qoslint.discovery.crds import CustomApis
from qoslint.discovery.failures import apply_failures, find_deployers, find_failed_inputs
from qoslint.discovery.gitops_resolver import (
    FileReleases,
    GitOpsResolver,
    drop_overridden_objects,
    has_gitops_object,
)
from qoslint.discovery.graph import DeploymentGraph, build_graph
from qoslint.discovery.layout import CHART_FILE, RepositoryLayout
from qoslint.discovery.plan import TargetStatus
from qoslint.discovery.remote_values import build_values_documents
from qoslint.discovery.result import Discovery, RenderBatch, UnreadValue
from qoslint.discovery.skipping import DiscoveryNeeds, TargetSkipper
from qoslint.discovery.unread_values import UnreadValueSearch
from qoslint.discovery.variants import VariantIndex
from qoslint.gitops.objects import TargetResolution
from qoslint.render.kustomize.references import Kustomizations, find_root_kustomizations
from qoslint.render.options import RenderOptions
from qoslint.render.parsing import KindFilter, ParsedFile, UnreadReason
from qoslint.render.records import ChartSpec, Overlay
from qoslint.render.target import (
    CommandSpec,
    DirectorySpec,
    InlineSpec,
    RenderResult,
    RenderTarget,
    UnresolvedTarget,
)
from qoslint.source.document import Source
from qoslint.source.loader import AliasBudget
from qoslint.source.paths import PathSet
from qoslint.source.worktree import KUSTOMIZATION_FILE_NAMES, WorkTree
from qoslint.targets.checkout import Checkout
from qoslint.targets.commands import render_command_target
from qoslint.targets.context import RenderContext
from qoslint.targets.renderers import Renderers
from qoslint.targets.rendering import (
    render_chart_targets,
    render_directory_targets,
    render_inline_targets,
    render_overlay_targets,
)
from qoslint.targets.runner import RenderRunner
from qoslint.targets.shared_renders import SharedRenders

_MAX_ROUNDS = 10
"""The maximum nesting of Applications that deploy Applications."""

_RESTRICTED = "is not in or below"
"""Part of the error that Kustomize gives for a file outside the kustomization's directory."""

_TOO_DEEP = f"GitOps objects nested more than {_MAX_ROUNDS} levels deep are not checked."


def _iter_root_overlays(
    kustomizations: Kustomizations, files: Container[str], tree: WorkTree, variants: VariantIndex
) -> Iterator[RenderTarget]:
    """Yield a target for each kustomization that no other includes, or that is an environment."""
    roots = find_root_kustomizations(kustomizations, tree.resolve)
    for directory in dict.fromkeys((*roots, *variants.iter_environment_bases(kustomizations))):
        name = next(
            name
            for name in sorted(KUSTOMIZATION_FILE_NAMES)
            if posixpath.join(directory, name) in files
        )
        yield RenderTarget(directory or name, posixpath.join(directory, name), Overlay(directory))


class _RoundPlan(NamedTuple):
    """All that a round takes from the previous one."""

    resolutions: list[TargetResolution]
    """What the configuration, the release files and the known GitOps objects deploy."""
    needs: DiscoveryNeeds


class WorkList:
    """The targets to render in a run."""

    def __init__(
        self,
        tree: WorkTree,
        layout: RepositoryLayout,
        options: RenderOptions,
        kind_filter: KindFilter,
        alias_budget: AliasBudget,
        shared: SharedRenders,
        variants: VariantIndex,
    ) -> None:
        """Find the root targets without rendering them."""
        tree = tree.with_mounts(options.mounts.open)
        checkout = Checkout(tree, options.remotes)
        renderers = Renderers(options, options.work_tree or tree.root)
        create_context = partial(
            RenderContext,
            tree,
            checkout,
            renderers,
            kind_filter,
            alias_budget,
            fetch_errors=options.mounts.errors,
        )
        self._checkout = checkout
        self._options = options
        self._variants = variants
        self._gitops = GitOpsResolver(tree, checkout, options, renderers, shared)
        self._runner = RenderRunner(
            create_context, self._render_by_kind, Cache(options.cache), shared
        )
        self._skipper = TargetSkipper(checkout, options)
        self._custom_apis = CustomApis()

        self._results: list[RenderResult] = []
        """The results of the last `render_all` call."""
        self._known: dict[str, RenderResult] = {}
        """The latest result of each target in any round, by id."""
        self._is_unrestricted = False
        self._is_too_deep = False

        charts, self._unresolved = _split_resolutions(
            iter_root_charts(layout.charts, options, checkout.read_text)
        )
        overlays = [
            *_iter_root_overlays(layout.kustomizations, layout.kustomization_files, tree, variants)
        ]
        installable = {chart.directory: layout.charts[chart.directory] for chart in charts}
        self._standalone = StandaloneCharts(installable, checkout, options)

        self._commands = [_expand_inputs(command, checkout) for command in options.commands]
        command_inputs = _collect_command_inputs(self._commands)
        self._releases = self._gitops.resolve_release_files(layout.release_files, command_inputs)
        self._remote_releases: list[TargetResolution] = []
        if options.remote_releases:  # Listing the repository takes time.
            self._remote_releases += resolve_remote_releases(options, self._gitops.repository)

        claimed = command_inputs | _find_release_inputs(self._releases, layout)
        self._roots, self._overlay_inputs = _select_roots(charts, overlays, claimed, checkout)

    def get_overlay_inputs(self) -> frozenset[str]:
        """Return the files that the root kustomizations read."""
        return self._overlay_inputs

    def start_from(self, base: WorkList, plain: Mapping[str, ParsedFile]) -> bool:
        """Skip the rounds that another revision ran, or return False if a deployer differs.

        This repeats only the last round of `base`. If that finds the same GitOps objects, they
        deploy the same targets, and `render_all` continues from there.
        """
        sources = _collect_gitops_sources(plain, base._results)
        has_same_roots = self._roots == base._roots and self._overlay_inputs == base._overlay_inputs
        if base._is_too_deep or not has_same_roots:
            return False
        if not self._gitops.adopt_targets(base._gitops, sources):
            return False
        self._remember(self._runner.adopt_unchanged(base._runner, base._results))
        resolutions = self._plan_round(plain, base._results).resolutions
        results = self._render_round(resolutions, self._roots, plain)
        if _collect_gitops_sources(plain, results) != sources:
            return False
        self._results = results
        return True

    def render_all(
        self, plain: Mapping[str, ParsedFile], required: Iterable[RenderTarget] = ()
    ) -> RenderBatch:
        """Render in rounds until the targets stop changing, continuing from the last call.

        `plain` holds the files that were parsed without rendering, by path. The `required` targets
        are no longer skipped. A target that fails is a result with errors, not an exception.
        """
        self._skipper.require(required)
        results = self._results
        history: list[list[RenderResult]] = []
        if not results:
            for entry_points in self._iter_likely_entry_points():
                results, _ = self._render_until_stable(entry_points, plain, results, history)
        self._results, resolutions = self._render_until_stable(self._roots, plain, results, history)
        return self._build_batch(self._results, resolutions)

    def _iter_likely_entry_points(self) -> Iterator[list[RenderTarget]]:
        """Yield growing lists of roots to try before all of them.

        Most other roots turn out to be deployed, so rendering them as standalone would be wasted.
        That includes those with ApplicationSets, which are costly to expand.
        """
        deployers = find_deployers(self._roots, self._checkout)
        roots = [root for root in self._roots if deployers[root.id]]
        without_sets = [root for root in roots if "ApplicationSet" not in deployers[root.id]]
        if len(without_sets) < len(roots):
            yield without_sets
        yield roots

    def _render_until_stable(
        self,
        roots: Sequence[RenderTarget],
        plain: Mapping[str, ParsedFile],
        previous: list[RenderResult],
        history: list[list[RenderResult]],
    ) -> tuple[list[RenderResult], list[TargetResolution]]:
        """Run rounds until the next would repeat the last. `history` collects their results."""
        # Targets that nest without end would go deeper with every call.
        rounds_left = 0 if self._is_too_deep else _MAX_ROUNDS
        plan = self._plan_round(plain, previous)
        while True:
            current = self._render_round(plan.resolutions, roots, plain)
            next_plan = self._plan_round(plain, current)

            # In a cycle, the order of the targets can keep changing.
            has_same_outputs = _identify_outputs(current) == _identify_outputs(previous)
            if next_plan == plan or has_same_outputs:
                if not self._update_custom_apis(current, plan.resolutions, plain):
                    history.append(current)
                    return current, plan.resolutions
            elif merged := _merge_cycle(current, history):
                current, next_plan = merged, self._plan_round(plain, merged)

            if rounds_left == 0:
                self._is_too_deep = True
                last = (current or previous)[-1].target
                return current, [*plan.resolutions, Notice(_TOO_DEEP, last.file, last.line)]
            rounds_left -= 1
            history.append(current)
            previous, plan = current, next_plan

    def _update_custom_apis(
        self,
        results: Sequence[RenderResult],
        resolutions: Sequence[TargetResolution],
        plain: Mapping[str, ParsedFile],
    ) -> bool:
        """Tell charts about the CRDs in their cluster. Return whether any must render again."""
        return self._custom_apis.update(
            results, plain, lambda: self._build_graph(results, resolutions, plain)
        )

    def _plan_round(
        self, plain: Mapping[str, ParsedFile], results: Sequence[RenderResult]
    ) -> _RoundPlan:
        """Plan the round that follows the one with these results."""
        sources = _collect_gitops_sources(plain, results)
        if not self._options.wanted.contains("."):
            self._skipper.start_round(results, self._gitops.find_data_references(sources))
        deployed = self._gitops.resolve_targets(sources)
        resolutions = (
            *self._commands,
            *self._remote_releases,
            *self._releases.resolutions,
            *deployed,
        )
        return _RoundPlan([*_deduplicate_targets(resolutions)], self._skipper.needs)

    def _build_batch(
        self, results: Sequence[RenderResult], resolutions: Sequence[TargetResolution]
    ) -> RenderBatch:
        self._runner.save_locations()
        unresolved = list(self._unresolved)
        notices = [*self._collect_notices(results), *self._standalone.report_skipped_values()]
        for resolution in resolutions:
            if isinstance(resolution, UnresolvedTarget):
                unresolved.append(resolution)
            elif isinstance(resolution, Notice):
                notices.append(resolution)
        return RenderBatch(
            tuple(drop_overridden_objects(results)),
            tuple(unresolved),
            notices=tuple(notices),
            values=tuple(build_values_documents(unresolved)),
            resolved_helmfiles=self._releases.resolved_files,
        )

    def finish(
        self, batch: RenderBatch, plain: Mapping[str, ParsedFile], named: frozenset[str]
    ) -> RenderBatch:
        """Add the deployment graph to the last batch, and decide which failures count."""
        batch = batch._replace(graph=self._build_graph(batch.results, batch.unresolved, plain))
        failed = find_failed_inputs(batch.results, self._checkout)
        return apply_failures(batch, failed, self._runner.context, named)

    def find_unread_values(
        self, discovery: Discovery, is_selected: Callable[[TargetStatus], bool]
    ) -> list[UnreadValue | Notice]:
        """Return the settings without effect in the selected targets. This may render again."""
        return UnreadValueSearch(self._runner, self._options, discovery).run(is_selected)

    def _collect_notices(self, results: Iterable[RenderResult]) -> list[Notice]:
        """Return each notice once, even if many releases use the remote chart that it is about."""
        first_targets: dict[Notice, RenderTarget] = {}
        for result in results:
            for notice in result.notices:
                first_targets.setdefault(notice, result.target)
        return [
            self._runner.context.relocate_notice(target, notice)
            for notice, target in first_targets.items()
        ]

    def _build_graph(
        self,
        results: Sequence[RenderResult],
        resolutions: Iterable[TargetResolution],
        plain: Mapping[str, ParsedFile],
    ) -> DeploymentGraph:
        _, unresolved = _split_resolutions(resolutions)
        return build_graph(
            [*(result.target for result in results), *unresolved],
            find_failed_inputs(results, self._checkout),
            self._gitops.list_registered_clusters(_collect_gitops_sources(plain, results)),
            self._variants,
            self._options,
        )

    def _render_round(
        self,
        resolutions: Sequence[TargetResolution],
        roots: Sequence[RenderTarget],
        plain: Mapping[str, ParsedFile],
    ) -> list[RenderResult]:
        targets, _ = _split_resolutions(resolutions)
        results = self._render(targets)
        results += self._render_standalone(roots, results, resolutions, plain)
        results = self._restore_redacted_data(results, plain)
        self._remember(results)
        return results

    def _remember(self, results: Iterable[RenderResult]) -> None:
        for result in results:
            self._known[result.target.id] = result

    def _render_roots(self, roots: Sequence[RenderTarget]) -> list[RenderResult]:
        """Render roots, without Kustomize's load restriction if the deploying tool has none."""
        if not self._is_unrestricted:
            results = self._render(roots)
            # The resolver is asked last, because it may read every YAML file to answer.
            self._is_unrestricted = _has_restriction_error(results) and self._gitops.is_unrestricted
            if not self._is_unrestricted:
                return results
        return self._render([_lift_load_restriction(root) for root in roots])

    def _render(self, targets: Sequence[RenderTarget]) -> list[RenderResult]:
        """Return the result or summary of each target, reusing those of earlier rounds."""
        targets = [*map(self._custom_apis.apply, targets)]
        pending = []
        ids = [target.id for target in targets]
        for target_id, target in zip(ids, targets, strict=True):
            result = self._known.get(target_id)
            if result is None or result.target != target:
                is_wanted = self._options.wanted.contains(target.file)
                result = None if is_wanted else self._runner.summarize(target)
            if result is None or (result.summary and not self._skipper.can_skip(result)):
                pending.append(target)
            else:
                self._known[target_id] = result
        self._remember(self._runner.render(pending))
        return [self._known[target_id] for target_id in ids]

    def _render_standalone(
        self,
        roots: Sequence[RenderTarget],
        deployed: Sequence[RenderResult],
        resolutions: Sequence[TargetResolution],
        plain: Mapping[str, ParsedFile],
    ) -> list[RenderResult]:
        """Render configured environments, and the roots that no GitOps target covers."""
        # An inline target inherits the inputs of the root that declares it, but does not cover it.
        deployed = [item for item in deployed if not isinstance(item.target.spec, InlineSpec)]
        _, unresolved = _split_resolutions(resolutions)
        covered_files = _collect_covered_files(deployed, unresolved)
        covered_directories = {
            result.target.directory
            for result in deployed
            if not isinstance(result.target.spec, DirectorySpec)
        }
        sole_origins = _find_sole_origins(deployed, unresolved)

        standalone = []
        for root in roots:
            is_covered = root.directory in covered_directories or root.file in covered_files
            if root.is_configured or root.file in sole_origins or not is_covered:
                standalone.append(root)

        used_files = covered_files.union(_iter_values_files(resolutions))
        unused_values = _iter_possible_values(plain, used_files)
        return [*self._standalone.render(standalone, unused_values, self._render_roots)]

    def _restore_redacted_data(
        self, results: list[RenderResult], plain: Mapping[str, ParsedFile]
    ) -> list[RenderResult]:
        """Render again each cached result whose redacted data a Flux object reads."""
        if not any(result.redacted for result in results):
            return results
        referenced = self._gitops.find_data_references(_collect_gitops_sources(plain, results))
        incomplete = {
            index: result.target
            for index, result in enumerate(results)
            if referenced & result.redacted
        }
        unredacted = self._runner.render_unredacted(list(incomplete.values()))
        restored = list(results)
        for index, result in zip(incomplete, unredacted, strict=True):
            restored[index] = result
        return restored

    def _render_by_kind(
        self, targets: Sequence[RenderTarget], context: RenderContext
    ) -> Iterator[RenderResult]:
        if charts := [target for target in targets if isinstance(target.spec, ChartSpec)]:
            yield from render_chart_targets(charts, context)
        if overlays := [target for target in targets if isinstance(target.spec, Overlay)]:
            yield from render_overlay_targets(overlays, context)
        if inline := [target for target in targets if isinstance(target.spec, InlineSpec)]:
            yield from render_inline_targets(inline, context)
        if directories := [target for target in targets if isinstance(target.spec, DirectorySpec)]:
            yield from render_directory_targets(directories, self._gitops.repository, context)
        for target in targets:
            if isinstance(target.spec, CommandSpec):
                yield render_command_target(target, context, is_allowed=self._options.allow_exec)


def _split_resolutions(
    resolutions: Iterable[TargetResolution],
) -> tuple[list[RenderTarget], list[UnresolvedTarget]]:
    """Return the targets that can be rendered and those that cannot, without the notices."""
    targets, unresolved = [], []
    for resolution in resolutions:
        if isinstance(resolution, RenderTarget):
            targets.append(resolution)
        elif isinstance(resolution, UnresolvedTarget):
            unresolved.append(resolution)
    return targets, unresolved


def _collect_command_inputs(commands: Iterable[RenderTarget]) -> set[str]:
    files: set[str] = set()
    for command in commands:
        if isinstance(command.spec, CommandSpec):
            files.update(command.spec.inputs)
    return files


def _find_release_inputs(releases: FileReleases, layout: RepositoryLayout) -> set[str]:
    """Return the chart and kustomization files that need a helmfile or Fleet bundle to render."""
    files = {posixpath.join(directory, CHART_FILE) for directory in releases.templated_charts}
    # The kustomizations in a bundle may patch the output of a chart, and not build alone.
    _, unresolved = _split_resolutions(releases.resolutions)
    bundles = PathSet.from_paths(
        posixpath.dirname(item.file) or "." for item in unresolved if item.deployer == "Fleet"
    )
    return files.union(filter(bundles.contains, layout.kustomization_files))


def _select_roots(
    charts: Iterable[RenderTarget],
    overlays: Iterable[RenderTarget],
    claimed: Container[str],
    checkout: Checkout,
) -> tuple[list[RenderTarget], frozenset[str]]:
    """Return the roots, and the files that the kustomizations among them read.

    A target is left out if its file is `claimed` by another tool, or if it is a chart that a
    kustomization inflates with `helmCharts`. A configured environment is never left out.
    """
    overlays = [overlay for overlay in overlays if overlay.file not in claimed]
    overlay_inputs: set[str] = set()
    inflated: set[str] = set()
    for overlay in overlays:
        assert isinstance(overlay.spec, Overlay)
        inputs = checkout.find_inputs(overlay.spec)
        overlay_inputs.update(inputs.files)
        inflated.update(inputs.charts)

    roots = []
    for chart in charts:
        is_rendered_elsewhere = chart.file in claimed or chart.directory in inflated
        if chart.is_configured or not is_rendered_elsewhere:
            roots.append(chart)
    return [*roots, *overlays], frozenset(overlay_inputs)


def _has_restriction_error(results: Iterable[RenderResult]) -> bool:
    return any(_RESTRICTED in error.message for result in results for error in result.errors)


def _lift_load_restriction(root: RenderTarget) -> RenderTarget:
    if not isinstance(root.spec, Overlay):
        return root
    return root._replace(spec=root.spec._replace(load_restrictor_none=True))


def _collect_covered_files(
    deployed: Iterable[RenderResult], unresolved: Iterable[UnresolvedTarget]
) -> set[str]:
    files = _collect_inputs(deployed)
    # The defaults of a chart say nothing about a release whose values are unavailable.
    for target in unresolved:
        if target.directory is not None:
            files.add(posixpath.join(target.directory, CHART_FILE))
    return files


def _find_sole_origins(
    deployed: Sequence[RenderResult], unresolved: Iterable[UnresolvedTarget]
) -> set[str]:
    """Return the files that declare a failed target, and that no deployed target reads.

    Suppose that argocd/ contains the Application that deploys argocd/, and this fails. Only the
    standalone build of argocd/ then produces that Application, so that build must stay.
    """
    origins = {result.target.file for result in deployed if result.errors}
    origins.update(target.route.file for target in unresolved)
    for result in deployed:
        origins.difference_update(result.inputs)
    return origins


def _collect_inputs(results: Iterable[RenderResult]) -> set[str]:
    return set().union(*(result.inputs for result in results))


def _iter_possible_values(plain: Mapping[str, ParsedFile], used: Container[str]) -> Iterator[str]:
    """Yield the unused files that hold no objects, and so may hold the values of a chart."""
    for file, parsed in plain.items():
        if parsed.reason in (UnreadReason.NO_KIND, UnreadReason.VALUES) and file not in used:
            yield file


def _iter_values_files(resolutions: Iterable[TargetResolution]) -> Iterator[str]:
    for item in resolutions:
        release = item.spec if isinstance(item, RenderTarget) else item
        if isinstance(release, ChartSpec | UnresolvedTarget):
            yield from (layer.file for layer in release.layers)


def _expand_inputs(command: RenderTarget, checkout: Checkout) -> RenderTarget:
    """Replace the input directories of a command by their files."""
    assert isinstance(command.spec, CommandSpec)
    files: list[str] = []
    for path in command.spec.inputs:
        directory = "" if path == "." else path
        files += checkout.list_files(directory) or [path]
    return command._replace(spec=command.spec._replace(inputs=tuple(dict.fromkeys(files))))


def _deduplicate_targets(resolutions: Iterable[TargetResolution]) -> Iterator[TargetResolution]:
    """Keep the first target with each id. A different one with that id is unresolved."""
    by_id: dict[str, RenderTarget] = {}
    for resolution in resolutions:
        if not isinstance(resolution, RenderTarget):
            yield resolution
            continue
        first = by_id.setdefault(resolution.id, resolution)
        if first is resolution:
            yield resolution
        elif first._replace(declared_by=resolution.declared_by) != resolution:
            message = "another target in the same cluster has this name"
            yield UnresolvedTarget(resolution.name, resolution.file, resolution.line, message)


def _merge_cycle(
    current: list[RenderResult], history: Sequence[list[RenderResult]]
) -> list[RenderResult]:
    """If the rounds repeat, return their results without redundant entry points, else nothing.

    Suppose that a/app.yaml deploys b/, and b/app.yaml deploys a/. A file stops being an entry point
    once a target reads it, so the rounds alternate:

        round 1   Application a comes from a/app.yaml, and b from b/app.yaml
        round 2   each comes from the output of the other: b from a/app.yaml, a from b/app.yaml
        round 3   the same as round 1

    Over the cycle, either file leads to both Applications, so one entry point is enough.
    """
    cycle = _find_repeated_rounds(current, history)
    if not cycle:
        return []
    by_entry: dict[str, dict[str, RenderResult]] = defaultdict(dict)
    for result in chain.from_iterable(cycle):
        by_entry[result.target.file][result.target.id] = result

    def rank_entry(file: str) -> tuple[int, bool, str]:
        """Prefer the entry point with the most targets, then one in a `clusters` directory."""
        return -len(by_entry[file]), "clusters/" not in file, file

    merged: list[RenderResult] = []
    reached: set[tuple[str, str, str]] = set()
    for file in sorted(by_entry, key=rank_entry):
        results = by_entry[file].values()
        deployments = {_identify_deployment(result.target) for result in results}
        if not deployments <= reached:
            reached |= deployments
            merged += results
    return merged


def _find_repeated_rounds(
    current: Iterable[RenderResult], history: Sequence[list[RenderResult]]
) -> Sequence[list[RenderResult]]:
    """Return the rounds from the first one with the same output as `current`, if there is one."""
    outputs = _identify_outputs(current)
    for index, results in enumerate(history):
        if _identify_outputs(results) == outputs:
            return history[index:]
    return ()


def _identify_deployment(target: RenderTarget) -> tuple[str, str, str]:
    """Return a key that, unlike `target.id`, does not depend on the entry point."""
    return target.name, target.destination, target.directory


def _identify_outputs(results: Iterable[RenderResult]) -> set[tuple[str, object]]:
    return {(result.target.id, result.sources) for result in results}


def _collect_gitops_sources(
    plain: Mapping[str, ParsedFile], results: Sequence[RenderResult]
) -> list[Source]:
    """Return the texts with GitOps objects: files that are not inputs, and rendered texts."""
    inputs = _collect_inputs(results)
    sources = []
    for path, parsed_file in plain.items():
        if path not in inputs and has_gitops_object(parsed_file):
            sources.append(parsed_file.documents[0].source)
    for result in results:
        for source, parsed_file in zip(result.sources, result.parsed_files, strict=True):
            if has_gitops_object(parsed_file):
                sources.append(source)
    return sources
