"""The advice for a LimitRange, quota or class that may or may not apply to some pods.

Whatever is under `context` applies, but is no longer checked. So the advice depends on what else
the source of the object has:

    platform/limits.yaml    only a LimitRange    `context: [platform/limits.yaml]`
    charts/shop             a quota and pods     the chart and those pods under a cluster's `paths`
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Iterable, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import chain

from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.membership.standalone import lacks_namespace
from qoslint.config.corrections import Correction, format_corrections
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import ObjectId, Severity
from qoslint.engine.runner import BoundProblem
from qoslint.k8s.admission.volume_claims import CLAIM_KIND
from qoslint.project.placement.corrections import Corrections
from qoslint.project.state import ProjectState
from qoslint.reports.placement.text import format_listing
from qoslint.source.document import Route
from qoslint.source.files.remote import is_mounted
from qoslint.source.files.worktree import STDIN


def add_context_advice(problems: Sequence[BoundProblem], state: ProjectState) -> list[BoundProblem]:
    """Continue the help of each problem that has an undecided object with the setting to add."""
    users: dict[tuple[ObjectId, str], list[ObjectId]] = defaultdict(list)
    for bound in problems:
        if undecided := bound.undecided:
            users[undecided.object, bound.affected.cluster] += undecided.workloads

    # One finding stands for all workloads that the object would change, and so does its setting.
    errors = (bound for bound in problems if bound.rule.severity is Severity.ERROR)
    faulty = {bound.problem.ref.object for bound in errors}
    advisor = _Advisor(state, faulty)
    advice = {key: advisor.advise(*key, workloads) for key, workloads in users.items()}
    completed = []
    for bound in problems:
        if undecided := bound.undecided:
            text = f"{bound.problem.help} {advice[undecided.object, bound.affected.cluster]}"
            bound = bound._replace(problem=replace(bound.problem, help=text.lstrip()))
        completed.append(bound)
    return completed


class _Advisor:
    def __init__(self, state: ProjectState, faulty: Container[ObjectId]) -> None:
        self._faulty = faulty
        self._state, self._router = state, state.selector.router
        self._variants = state.discovery.plan.graph.variants
        self._corrections = Corrections(state)

    def advise(self, object_id: ObjectId, cluster_name: str, users: Iterable[ObjectId]) -> str:
        obj, cluster = self._objects[object_id], self._clusters[cluster_name]
        # The workloads of a snapshot are not in the repository.
        workloads = [self._objects[item] for item in users if item in self._objects]
        is_beside = all(item.namespace is None and item.target == obj.target for item in workloads)
        if is_beside and obj.namespace not in (None, cluster.default_namespace):
            return (
                f"If the workload is deployed to the namespace {obj.namespace}, state that in its "
                "`metadata.namespace`."
            )
        together = {item for user in workloads for item in cluster.list_applied_together(obj, user)}
        advice = self._advise_context(obj, together)
        advice = advice or self._advise_paths(obj, together, workloads, cluster)
        if lacks_namespace(obj):
            return f"Give the {obj.kind} its `metadata.namespace`. {advice}"
        return advice

    def _advise_context(self, obj: KubeObject, together: Iterable[KubeObject]) -> str:
        """Return "" if `context` would end the checking of something."""
        files = sorted(set(map(_find_context_file, (obj, *together))))
        if not all(files) or STDIN in files or not self._checked_files.isdisjoint(files):
            return ""
        paths = list(map(self._variants.to_project_path, files))
        correction = Correction("context", paths, self._corrections.entries.has_key("context"))
        return (
            f"If every cluster gets the {obj.kind}, {format_corrections([correction])}. Otherwise, "
            "list each cluster under `clusters` there, with its `name` and `paths`, and add that "
            "`context` only to the clusters that get it."
        )

    def _advise_paths(
        self,
        obj: KubeObject,
        together: Iterable[KubeObject],
        workloads: Sequence[KubeObject],
        cluster: Cluster,
    ) -> str:
        corrections, name = self._corrections, cluster.name
        moved = [obj, *together]
        if cluster.variant is not None:
            moved += workloads
            name = corrections.choose_cluster(
                obj.route, cluster.variant or self._variants.find(obj.route)
            )
        groups = group_by(moved, lambda item: (item.target.path, item.variant)).values()
        routes = [self._list_target_routes(group) for group in groups]

        is_listable = cluster.variant is not None or name in corrections.listable_clusters
        is_movable = all(map(self._router.is_standalone, chain(*routes)))
        if is_listable and is_movable and (listing := corrections.find_listing(routes, name)):
            return (
                f"If the {obj.kind} and the pods are in one cluster, such as {name}, "
                f"{format_listing(listing)}. Do the same for each other cluster that gets it."
            )
        return (
            f"If the {obj.kind} and the pods are in one cluster, list what deploys each of them "
            "under the `paths` of one entry of `clusters` in .qoslint.yaml."
        )

    def _list_target_routes(self, objects: Sequence[KubeObject]) -> list[Route]:
        """Return the routes of one target. The manifests of a directory are applied together."""
        routes = sorted({obj.route for obj in objects})
        return routes if objects[0].is_rendered else self._corrections.add_neighbors(routes)

    @cached_property
    def _objects(self) -> dict[ObjectId, KubeObject]:
        return {item.object.id: item.object for item in self._state.inventory.items}

    @cached_property
    def _clusters(self) -> dict[str, Cluster]:
        return {item.cluster.name: item.cluster for item in self._state.all_clusters}

    @cached_property
    def _checked_files(self) -> set[str]:
        """The files on which the checking of a workload, a claim or an error depends."""
        inventory = self._state.inventory
        workloads = [item.object for item in inventory.items if item.workloads]
        claims = inventory.by_kind.get(CLAIM_KIND, ())
        faulty = (item.object for item in inventory.items if item.object.id in self._faulty)
        files: set[str] = set()
        for obj in chain(workloads, claims, faulty):
            files.update((obj.file, obj.origin_file))
        # Without a workload, only the quota beside some claims gets their environment checked.
        alone = {obj.target for obj in claims} - {obj.target for obj in workloads}
        files.update(item.object.file for item in inventory.items if item.object.target in alone)
        # Another environment of a chart need not be loaded.
        kinds = {kind for _, kind in (*inventory.kinds.table, CLAIM_KIND)}
        skipped = self._state.discovery.plan.skipped
        return files | {part.route.file for part in skipped if part.summary.has_any_kind(kinds)}


def _find_context_file(obj: KubeObject) -> str:
    """Return the file that stands for an object under `context`, or "" if there is none.

    An entry point would bring all else that it deploys, so a deployed object needs its own file.
    """
    rendered = obj.document.source.rendered
    if not (rendered and rendered.declared_by):
        return obj.file
    return "" if obj.is_chart_output or is_mounted(obj.origin_file) else obj.origin_file
