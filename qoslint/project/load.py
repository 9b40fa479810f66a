"""Loading of a request. Every command starts with `load_request`."""

from __future__ import annotations

from dataclasses import replace

from qoslint.cluster.admission.cluster_evaluation import evaluate_cluster
from qoslint.cluster.assembly.cluster import assemble_clusters
from qoslint.cluster.assembly.inventory import Inventory
from qoslint.core.progress import stage
from qoslint.engine.kinds import Extent
from qoslint.project.demand import load_needed_targets
from qoslint.project.loader import RevisionLoader
from qoslint.project.request import Request
from qoslint.project.state import ProjectState
from qoslint.source.paths import PathSet
from qoslint.targets.shared_renders import SharedRenders


def load_request(request: Request, shared: SharedRenders | None = None) -> ProjectState:
    """Discover the project, then render and evaluate the selection with its context.

    In a comparison, the result has the state of the other revision as its `base`. `shared` holds
    the renders of earlier requests.

    Raises:
        UsageError: The selection names a path or cluster that does not exist.
    """
    shared = shared or SharedRenders()
    wanted = _list_wanted_paths(request)
    if request.base is None:
        state = _evaluate(RevisionLoader(request, wanted, shared).discover(), None)
    else:
        # Most runs compare nothing.
        from qoslint.project.change.scope import has_same_settings, narrow_to_change

        base = RevisionLoader(request.base, wanted, shared).discover()
        start = base.scanner if has_same_settings(request.base.config, request.config) else None
        head = RevisionLoader(request, wanted, shared, start).discover()
        narrow_to_change(base, head)
        state = _evaluate(head, _evaluate(base, None))
    state.require_selected_cluster()
    return _follow_cluster_rename(state)


def _list_wanted_paths(request: Request) -> PathSet:
    """Return where the targets are declared that are certain to be needed, in both revisions."""
    selection = request.selection
    if selection.cluster or (request.base and not request.needs.unchanged):
        paths: tuple[str, ...] = ()
    elif request.has_all_paths or request.config.directory is None:
        paths = (".",)
    else:
        paths = selection.paths
    if "." not in paths and request.find_extent() is Extent.PROJECT:
        paths = (".",)
    return PathSet.from_paths(paths)


def _evaluate(revision: RevisionLoader, base: ProjectState | None) -> ProjectState:
    """Render what the selection needs, assign the objects to clusters and admit their pods."""
    load_needed_targets(revision)
    discovery, config = revision.use_trusted_context(), revision.request.config

    inventory = Inventory(discovery, config.plugins.kinds)
    base_clusters = [item.cluster for item in base.all_clusters] if base else []
    clusters = assemble_clusters(config.clusters, inventory, config.context_paths, base_clusters)

    with stage("evaluating pods"):
        evaluated = tuple(map(evaluate_cluster, clusters))
    return ProjectState(revision.request, revision, discovery, inventory, evaluated, base)


def _follow_cluster_rename(state: ProjectState) -> ProjectState:
    """Select the cluster at the base revision by the name that it had there."""
    if state.base is None or not state.selection.cluster:
        return state
    from qoslint.diff.matching import pair_clusters

    for before, after in pair_clusters(state.base.all_clusters, state.all_clusters):
        if before and after and after.cluster.name == state.selection.cluster:
            return replace(state, base=state.base.with_cluster(before.cluster.name))
    return state
