"""The guesses of a run, as the `clusters` and `charts` entries of a configuration.

    web/overlays/prod/kustomization.yaml    clusters:
    platform/prod/limits.yaml                 - name: prod
    platform/classes.yaml                       paths: [platform/prod, web/overlays/prod]
                                                context: [platform/classes.yaml]

A path is a directory where possible, so that applications added later are found.
"""

from __future__ import annotations

import posixpath
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.membership.standalone import lacks_namespace
from qoslint.cluster.mutation.policies import POLICY_KINDS
from qoslint.cluster.scopes import is_scope_object
from qoslint.core.results.gaps import GapCause
from qoslint.discovery.inference.variants import split_variant
from qoslint.discovery.layout import CHART_TESTS
from qoslint.discovery.targets import TargetStatus
from qoslint.project.installations.chart_entries import GuessedRelease
from qoslint.project.installations.cluster_inputs import list_cluster_inputs
from qoslint.project.state import ProjectState
from qoslint.source.document import Route
from qoslint.source.edit.annotated_yaml import is_yaml_safe
from qoslint.source.files.paths import find_enclosing, is_under_any, iter_parents

_MAX_NAME_LENGTH = 253
_FAILURES = (GapCause.RENDER_FAILED, GapCause.STANDALONE)
DOES_NOT_RENDER = "it does not render"


@dataclass(eq=False)
class ClusterEntry:
    """An entry of `clusters`. Paths are relative to the root."""

    cluster: Cluster
    paths: list[str] = field(default_factory=list)
    """Empty if the cluster is not guessed, or has only the environments of charts."""
    omitted: dict[str, str] = field(default_factory=dict)
    """The paths that are commented out, each with the reason."""
    context: list[str] = field(default_factory=list)
    """The files of other entries whose objects apply to this cluster too."""
    doubt: str = ""
    """The reason why all paths are commented out, or ""."""

    @property
    def has_paths(self) -> bool:
        """Whether the entry states the members of the cluster."""
        return bool(self.paths) and not self.doubt


@dataclass(eq=False)
class ChartEntry:
    """The entries of `charts` for one chart. Paths are relative to the root."""

    file: str
    """The Chart.yaml."""
    releases: Sequence[GuessedRelease]
    """Those that have failed are commented out."""
    doubt: str = ""
    """The reason why all entries are commented out, or ""."""

    @property
    def has_new_guesses(self) -> bool:
        """Whether it has files or release names that a run without a configuration lacks."""
        return any(release.lower_files or release.guessed_name for release in self.releases)


@dataclass(eq=False)
class Proposal:
    """The entries that `init` writes."""

    clusters: list[ClusterEntry]
    charts: list[ChartEntry]

    @property
    def context(self) -> set[str]:
        """The files without a variant that apply to other entries, and so to any new target."""
        common = [entry.cluster for entry in self.clusters if entry.cluster.variant == ""]
        files = {file for entry in self.clusters for file in entry.context}
        return {file for file in files if any(item.contains(Route(file)) for item in common)}

    def widen_context(self, files: Iterable[str]) -> list[str]:
        """Replace each file with the stated path around it, so that later files are shared too."""
        stated = {path for entry in self.clusters if entry.has_paths for path in entry.paths}
        return sorted({find_enclosing(file, stated) or file for file in files})


def build_proposal(state: ProjectState) -> Proposal:
    """Return an entry for each cluster that is in use, and each chart with guessed values."""
    plan = state.discovery.plan
    unchecked = [target.route for target in plan.unrendered]
    clusters = []
    for cluster in (item.cluster for item in state.all_clusters):
        has_objects = bool(cluster.workloads) or any(map(is_scope_object, cluster.objects))
        is_guessed_hub = cluster.is_guessed and cluster.variant is None
        is_used = has_objects or is_guessed_hub or any(map(cluster.contains, unchecked))
        if not (cluster.is_environment or cluster.workloads):
            continue  # Leftovers without pods are nothing to configure.
        if is_used and is_yaml_safe(cluster.name) and len(cluster.name) <= _MAX_NAME_LENGTH:
            clusters.append(ClusterEntry(cluster))
    charts = list(_iter_chart_entries(state))
    _add_paths(clusters, {chart.file for chart in charts}, state)
    for entry in clusters:
        entry.context = _list_shared_context(entry.cluster, state)
    return Proposal(clusters, charts)


def _iter_chart_entries(state: ProjectState) -> Iterator[ChartEntry]:
    renders: dict[str, list[TargetStatus]] = defaultdict(list)
    for target in state.discovery.plan.targets:
        if target.definition and target.definition.is_standalone_chart:
            renders[target.route.file].append(target)
    rejected = set()
    for cluster in state.all_clusters:
        for evaluated in cluster.workloads:
            if evaluated.admitted is False:
                rejected.add(evaluated.workload.object.route.file)

    for file, targets in sorted(renders.items()):
        tests = posixpath.join(posixpath.dirname(file), CHART_TESTS)
        values = [layer.file for target in targets for layer in target.values_layers]
        if not all(path.startswith(tests) for path in values):
            entry = ChartEntry(file, state.installations.list_releases(posixpath.dirname(file)))
            if all(release.has_failed for release in entry.releases):
                entry.doubt = DOES_NOT_RENDER
            elif file in rejected:
                entry.doubt = "these values give a pod that is rejected"
            yield entry


def _add_paths(
    entries: Sequence[ClusterEntry], charts: Collection[str], state: ProjectState
) -> None:
    """Give the guessed clusters their paths. `charts` have entries of their own."""
    plan, router = state.discovery.plan, state.selector.router
    relevant = {target.route for target in plan.targets}
    relevant.update(item.route for item in state.inventory.items)
    routes = relevant.union(document.source.route for document in state.discovery.documents)
    omissions = _find_omissions(routes, state)

    # Files may share a path if they have the same clusters and the same reason to be omitted.
    groups: dict[str, set[str]] = defaultdict(set)
    for route in routes:
        if not route.destination:  # A destination states its own cluster.
            groups[route.file].update(router.find_names(route))
    groups |= {file: {file} for file in charts}
    for file, reason in omissions.items():
        groups[file].add(reason)
    layout = _GroupedFiles(groups)
    # The path of a leftover must not name a directory from which GitOps deploys something.
    deployed = (target for target in plan.targets if plan.graph.is_deployed(target.route))
    inputs = {file: set[str]() for target in deployed for file in target.inputs}
    leftovers = _GroupedFiles(inputs | groups)

    for entry in entries:
        cluster = entry.cluster
        is_leftover = not cluster.is_environment
        if not (cluster.is_guessed or is_leftover):
            continue
        # A cluster needs all of its objects, but a leftover needs only what affects pods.
        needed = relevant if is_leftover else routes
        candidates = sorted({route.file for route in needed})
        files = [file for file in candidates if cluster.name in groups[file]]
        paths = (leftovers if is_leftover else layout).find_paths(files, cluster.name)
        unbuilt = plan.layout.kustomizations.keys() - list_cluster_inputs(
            plan, router, cluster.name
        )
        for path, file in paths.items():
            if file in omissions:
                entry.omitted[path] = omissions[file]
            elif path in unbuilt and not is_leftover:  # Listing a base would deploy it.
                entry.paths += (i for i in files if is_under_any([path], i) and is_yaml_safe(i))
            else:
                entry.paths.append(path)
        if is_leftover:
            entry.doubt = (
                "nothing in Git deploys these; move them to their cluster, or exclude them"
            )


def _find_omissions(routes: Iterable[Route], state: ProjectState) -> dict[str, str]:
    """Return the files that must not be stated as deployed, each with the reason."""
    plan = state.discovery.plan
    reasons = {}
    for route in routes:
        if plan.graph.is_example(route):
            reasons[route.file] = "it seems to be an example"
    for target in plan.unrendered:
        if target.reason in _FAILURES and target.definition and not target.definition.deployer:
            reasons[target.route.file] = DOES_NOT_RENDER
    return reasons


class _GroupedFiles:
    """The directories in which all files belong to the same group."""

    def __init__(self, groups: Mapping[str, set[str]]) -> None:
        self._contents: dict[str, set[frozenset[str]]] = defaultdict(set)
        for file, group in groups.items():
            for directory in iter_parents(file):
                self._contents[directory].add(frozenset(group))

    def find_paths(self, files: Iterable[str], cluster: str) -> dict[str, str]:
        """Return sorted paths that contain only these files, each with one of its files."""
        paths = {}
        by_top: dict[str, list[str]] = defaultdict(list)
        for file in files:
            candidates = [*filter(self._is_uniform, reversed([*iter_parents(file)])), file]
            # apps/web/overlays/prod, and not apps, which may get another environment.
            named = (path for path in candidates if _is_named_after(path, cluster))
            if path := next(named, None):
                paths[path] = file
            else:
                by_top[candidates[0]].append(file)
        for top, members in by_top.items():
            common = posixpath.commonpath([posixpath.dirname(file) for file in members])
            paths[max(top, common, key=len)] = members[0]
        return {path: paths[path] for path in sorted(paths) if is_yaml_safe(path)}

    def _is_uniform(self, directory: str) -> bool:
        return bool(directory) and len(self._contents[directory]) == 1


def _is_named_after(path: str, cluster: str) -> bool:
    name = cluster.rpartition("/")[2]
    return split_variant(name) <= split_variant(posixpath.basename(path))


def _list_shared_context(cluster: Cluster, state: ProjectState) -> list[str]:
    """Return the files outside a cluster or variant that supply its policies and classes."""
    if not cluster.workloads:
        return []
    inventory, workload = state.inventory, cluster.workloads[0].object
    objects = [item.object for item in inventory.items if item.is_supporting]
    objects += (obj for kind in POLICY_KINDS for obj in inventory.by_kind.get(kind, ()))
    files = set()
    for obj in objects:
        is_foreign = not cluster.contains(obj.route) and not lacks_namespace(obj)
        if is_foreign and cluster.is_applied_with(obj, workload):
            files.add(obj.route.file)
    return sorted(filter(is_yaml_safe, files))
