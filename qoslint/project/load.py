"""Loading of a run. Every command starts with `load_run`."""

from __future__ import annotations

import logging
from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import partial
from operator import is_

from qoslint.cluster.admission.cluster_evaluation import evaluate_cluster
from qoslint.cluster.assembly.cluster import assemble_clusters
from qoslint.cluster.inventory import Inventory
from qoslint.core.progress import stage
from qoslint.engine.kinds import Extent
from qoslint.project.installations.chart_advice import add_chart_advice
from qoslint.project.installations.context_namespaces import (
    assume_namespace,
    find_namespace_to_assume,
)
from qoslint.project.revision_loader import RevisionLoader
from qoslint.project.run_spec import RunSpec
from qoslint.project.secret_data import SecretData
from qoslint.project.selection.demand import load_needed_parts
from qoslint.project.state import ProjectState
from qoslint.rendering.shared_renders import SharedRenders
from qoslint.source.files.encoding import read_text
from qoslint.source.files.paths import PathSet
from qoslint.source.files.recorder import StalePlanError

_LOGGER = logging.getLogger(__name__)


def load_run(run_spec: RunSpec, shared: SharedRenders | None = None) -> ProjectState:
    """Discover the project, then render and evaluate the selection with its context.

    In a comparison, the result has the state of the other revision as its `base`. `shared` holds
    the renders of earlier runs.

    Raises:
        UsageError: The selection names a path or cluster that does not exist.
    """
    shared = shared or SharedRenders()
    state = _load_state(run_spec, shared)
    # Only the loaded context shows its namespaces, and a chart must be rendered for its own.
    if namespace := find_namespace_to_assume(state.passed_context, state.installations):
        state = _load_state(assume_namespace(run_spec, namespace), shared)
    shared.save_plans()
    state.require_selected_cluster()
    return _follow_cluster_rename(add_chart_advice(state))


def _load_state(run_spec: RunSpec, shared: SharedRenders) -> ProjectState:
    try:
        return _load_revisions(run_spec, shared)
    except StalePlanError:  # The store is empty now.
        return _load_revisions(run_spec, shared)


def _load_revisions(run_spec: RunSpec, shared: SharedRenders) -> ProjectState:
    """Load the base, if any, and the head, each with the run spec narrowed to the change."""
    evaluator = _Evaluator()
    wanted = _list_wanted_paths(run_spec)
    loaders = [RevisionLoader(item, wanted, shared) for item in (run_spec.base, run_spec) if item]
    while True:  # A fetched source can name more targets and sources.
        for loader in loaders:
            loader.discover()
        if run_spec.base:
            base, head = loaders
            head.keep_assumed_remotes(base.discovery)
            base.adopt_site_guesses(head.discovery)
        if _fetch_missing_sources(loaders):
            continue
        run_specs = _load_selection(loaders, evaluator)
        if not _fetch_missing_sources(loaders):
            break
    for loader in loaders:
        loader.fetcher.finish(loader.discovery)
        for target in loader.discovery.plan.targets:
            if target.is_skipped:
                _LOGGER.debug("skipped %s: it cannot affect the selection", target.name)
    return evaluator.evaluate(zip(loaders, run_specs, strict=True))


def _load_selection(loaders: Sequence[RevisionLoader], evaluator: _Evaluator) -> Sequence[RunSpec]:
    """Load the selected parts and their context, and return the run spec of each revision."""
    if len(loaders) == 1:
        load_needed_parts(loaders[0], loaders[0].run_spec)
        return [loaders[0].run_spec]
    # Most runs compare nothing.
    from qoslint.project.selection.change_scope import load_change

    base, head = loaders
    return load_change(base, head, evaluator.evaluate)


def _fetch_missing_sources(loaders: Iterable[RevisionLoader]) -> bool:
    """Fetch for every revision, and return whether any source arrived."""
    has_new_source = False
    for loader in loaders:
        if loader.fetch_missing():
            has_new_source = True
    return has_new_source


def _list_wanted_paths(run_spec: RunSpec) -> PathSet:
    """Return where the targets are declared that are certain to be needed, in both revisions."""
    selection = run_spec.selection
    if selection.cluster or (run_spec.base and not run_spec.needs.unchanged):
        paths: tuple[str, ...] = ()  # Only the plan shows what a cluster or a change includes.
    elif run_spec.has_all_paths or run_spec.config.directory is None:
        paths = (".",)
    else:
        paths = selection.paths
    # Finding the extent imports the rules, which most commands do not need.
    is_widened = "." not in paths and run_spec.find_extent() is Extent.PROJECT
    if is_widened and not run_spec.reads_less_for_images:
        paths = (".",)
    return PathSet.from_paths(paths)


class _Evaluator:
    """Admits pods. A change is admitted to see what to load, and then often needs nothing more."""

    def __init__(self) -> None:
        self._inputs: Sequence[object] = ()
        self._state: ProjectState | None = None

    def evaluate(self, revisions: Iterable[tuple[RevisionLoader, RunSpec]]) -> ProjectState:
        """Return the last state again, unless a run spec differs or more has been loaded."""
        revisions = list(revisions)
        inputs = [item for loader, run_spec in revisions for item in (loader.discovery, run_spec)]
        if self._state is None or not all(map(is_, inputs, self._inputs)):
            self._inputs, self._state = inputs, _evaluate_revisions(revisions)
        return self._state


def _evaluate_revisions(revisions: Iterable[tuple[RevisionLoader, RunSpec]]) -> ProjectState:
    """Assign the loaded objects to clusters and admit their pods. Return the state of the last."""
    state: ProjectState | None = None
    for revision, run_spec in revisions:
        discovery, config = revision.use_trusted_context(), run_spec.config
        discovery = SecretData(discovery, revision.tree).redact_failures()
        inventory = Inventory(discovery, config.plugins.kinds, partial(read_text, revision.tree))
        at_base = [item.cluster for item in state.all_clusters] if state else []
        clusters = assemble_clusters(config.clusters, inventory, config.context_paths, at_base)
        with stage("evaluating pods"):
            evaluated = tuple(map(evaluate_cluster, clusters))
        if state:
            former = {item.cluster.name: item for item in state.all_clusters}
            evaluated = tuple(replace(i, base=former.get(i.cluster.name)) for i in evaluated)
        state = ProjectState(run_spec, revision, discovery, inventory, evaluated, state)
    assert state is not None
    return state


def _follow_cluster_rename(state: ProjectState) -> ProjectState:
    """Select the cluster at the base revision by its old name."""
    if state.base is None or not state.selection.cluster:
        return state
    from qoslint.diff.matching import pair_clusters

    for before, after in pair_clusters(state.base.all_clusters, state.all_clusters):
        if before and after and after.cluster.name == state.selection.cluster:
            return replace(state, base=state.base.with_cluster(before.cluster.name))
    return state
