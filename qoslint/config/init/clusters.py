"""Inference of a repository's clusters and the paths that belong to each."""

from __future__ import annotations

import posixpath
from collections import Counter
from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from functools import cache
from typing import NamedTuple

from qoslint.config.annotated_yaml import AnnotatedLine, format_flow_value, is_yaml_safe
from qoslint.config.init.scan import (
    RepositoryScan,
    describe_origin,
    format_label,
    format_location,
    get_text_field,
)
from qoslint.config.init.sections import detect_exported_files
from qoslint.config.loader import Config
from qoslint.core.fields import join_under_root
from qoslint.model.clusters.inventory import InventoryItem
from qoslint.model.clusters.members import ClusterMembers, collect_declared_members
from qoslint.model.clusters.scopes import is_namespaced, is_scope_object
from qoslint.model.manifests.objects import KubeObject
from qoslint.source.edit.splices import format_scalar
from qoslint.source.paths import PathSet, is_under_any, iter_parents

_DEFAULT_CLUSTER = "default"
_LEFTOVER_CLUSTER = "others"
_DIRECTORY_NAME_REASON = "the name of its folder"
_CLUSTER_PARENT_DIRS = ("clusters", "cluster")
_MIN_CLUSTERS = 2
_IN_CLUSTER = ("in-cluster", "https://kubernetes.default.svc")
_GITOPS_GROUPS = ("argoproj.io", "kustomize.toolkit.fluxcd.io", "helm.toolkit.fluxcd.io")


class ProposedCluster(NamedTuple):
    """A proposed cluster; `paths` maps each file or directory to the reason for it."""

    name: str
    reason: str
    paths: Mapping[str, str]


def _propose_layouts(scan: RepositoryScan) -> Iterator[tuple[ProposedCluster, ...]]:
    """Yield unvalidated cluster layouts, most explicit first."""
    for clusters in (_group_by_directory(scan), _group_by_destination(scan)):
        if clusters:
            yield (*clusters, *_group_leftovers(scan, clusters))
    yield tuple(_group_by_variant(scan))
    files = {item.object.file for item in scan.inventory.items}
    if len(scan.members) == 1 and not scan.members[0].notices and files:
        reason = "no file tells of more than one cluster; the name is yours to choose"
        path_reason = "all files: no two of them contradict each other"
        yield (ProposedCluster(_DEFAULT_CLUSTER, reason, {".": path_reason}),)


def _group_by_directory(scan: RepositoryScan) -> tuple[ProposedCluster, ...]:
    """Propose a cluster per Flux bootstrap directory or subdirectory of `clusters/`."""
    reasons: dict[str, str] = {}
    for obj in _list_gitops_objects(scan):
        directory = _find_bootstrap_dir(obj)
        if directory:
            reasons[directory] = (
                f"{format_location(obj, ('spec', 'path'))}: {format_label(obj)} applies all of it"
            )
    objects = (*_list_gitops_objects(scan), *(item.object for item in scan.inventory.items))
    for obj in objects:
        directory = _find_cluster_dir(obj.file)
        if directory and not _is_under_any(directory, reasons):
            reasons[directory] = (
                f"{format_location(obj)}: {format_label(obj)}, in {posixpath.dirname(directory)}"
            )
    outer = {
        directory: reason
        for directory, reason in reasons.items()
        if not _is_under_any(posixpath.dirname(directory), reasons)
    }
    names = [posixpath.basename(directory) for directory in outer]
    unique = len(set(names)) == len(names)
    return tuple(
        ProposedCluster(
            posixpath.basename(directory) if unique else directory,
            _DIRECTORY_NAME_REASON,
            {directory: reason},
        )
        for directory, reason in sorted(outer.items())
    )


def _group_by_destination(scan: RepositoryScan) -> tuple[ProposedCluster, ...]:
    """Propose a cluster per Argo CD destination, if there are several and share no file."""
    destinations = _collect_destinations(scan)
    if len(destinations) < _MIN_CLUSTERS or next(_find_shared_files(destinations), None):
        return ()
    application_files = [file for files in destinations.values() for file in files]
    all_files = {item.object.file for item in scan.inventory.items}
    all_files.update(application_files)
    return tuple(
        ProposedCluster(
            name, next(iter(files.values())), _find_covering_paths(files, all_files - {*files})
        )
        for name, files in sorted(destinations.items())
    )


def _report_shared_files(scan: RepositoryScan) -> Iterator[str]:
    """Describe files that deploy to several clusters, which paths cannot separate."""
    if len(destinations := _collect_destinations(scan)) >= _MIN_CLUSTERS:
        for first, second in _find_shared_files(destinations):
            yield f"{first}, and {second}, both by one file; paths cannot tell the clusters apart"


def _collect_destinations(scan: RepositoryScan) -> Mapping[str, Mapping[str, str]]:
    """Return `{destination: {file: reason}}` for all Applications."""
    destinations: dict[str, dict[str, str]] = {}
    for obj in _list_applications(scan):
        name = _get_destination_name(obj)
        reason = (
            f"{format_location(obj, ('spec', 'destination'))}: {format_label(obj)} goes to {name}"
        )
        destinations.setdefault(name, {}).setdefault(obj.file, reason)
    return destinations


def _find_shared_files(destinations: Mapping[str, Mapping[str, str]]) -> Iterator[tuple[str, str]]:
    """Yield both reasons for each file that has two destinations."""
    first: dict[str, str] = {}
    for files in destinations.values():
        for file, reason in files.items():
            if file in first:
                yield first[file], reason
            first.setdefault(file, reason)


def _list_applications(scan: RepositoryScan) -> list[KubeObject]:
    """Return the Argo CD Applications, except those that only deploy Applications."""
    applications = [
        candidate
        for candidate in scan.hint_objects
        if (candidate.group, candidate.kind) == ("argoproj.io", "Application")
    ]
    deploying = {_get_render_target(obj) for obj in applications}
    others = {_get_render_target(item.object) for item in scan.inventory.items}
    return [
        application
        for application in applications
        if format_label(application) not in deploying or format_label(application) in others
    ]


def _get_render_target(obj: KubeObject) -> str:
    rendered = obj.document.source.rendered
    return rendered.target if rendered else ""


def _group_by_variant(scan: RepositoryScan) -> Iterator[ProposedCluster]:
    """Propose a cluster per environment inferred from conflicting objects."""
    environments = [members for members in scan.members if members.is_environment]
    if len(environments) < _MIN_CLUSTERS or len(environments) < len(scan.members):
        return
    names = {members.name for members in environments}
    all_files = {item.object.file for item in scan.inventory.items}
    chart_files = {
        entry.object.file for entry in scan.inventory.items if entry.object.variant in names
    }
    cluster_counts = Counter(
        item for members in scan.members for item in {*members.workloads, *members.supporting}
    )
    for members in environments:
        items = (*members.workloads, *members.supporting)
        direct_files = {item.object.file for item in items if item.object.variant != members.name}
        in_all = {item for item in items if cluster_counts[item] == len(scan.members)}
        reasons = {item.object.file: _describe_membership(item, in_all) for item in items}
        chart = {file: reason for file, reason in reasons.items() if file not in direct_files}
        included = {
            file: reason for file, reason in reasons.items() if file in direct_files
        } or chart
        others = all_files - {*reasons} - chart_files
        yield ProposedCluster(
            members.name,
            _describe_variant(members, cluster_counts),
            _find_covering_paths(included, others),
        )


def _describe_variant(members: ClusterMembers, cluster_counts: Mapping[InventoryItem, int]) -> str:
    """Describe an object that distinguishes this variant from the others."""
    unique_objects = (
        item.object for item in members.workloads + members.supporting if cluster_counts[item] == 1
    )
    obj = next(unique_objects, None)
    if obj is None:
        return "what the others have in other ways"
    return f"{describe_origin(obj)}, which is another one in other clusters"


def _describe_membership(item: InventoryItem, in_all: Container[InventoryItem]) -> str:
    description = describe_origin(item.object)
    return f"{description}, in all clusters" if item in in_all else description


def _group_leftovers(
    scan: RepositoryScan, clusters: Sequence[ProposedCluster]
) -> Iterator[ProposedCluster]:
    """Yield one cluster for any files outside `clusters`."""
    assigned = PathSet.from_paths(path for source in clusters for path in source.paths)
    files = {entry.object.file: describe_origin(entry.object) for entry in scan.inventory.items}
    exported_files = {source.file for source in detect_exported_files(scan)}
    leftovers = {
        file: reason
        for file, reason in files.items()
        if not assigned.contains(file) and file not in exported_files
    }
    if leftovers:
        others = files.keys() - leftovers.keys()
        others.update(f"{path}/." for path in assigned.paths)
        reason = "nothing that was found applies these; take them out if nothing does"
        yield ProposedCluster(_LEFTOVER_CLUSTER, reason, _find_covering_paths(leftovers, others))


def _find_covering_paths(files: Mapping[str, str], others: Iterable[str]) -> Mapping[str, str]:
    """Return the topmost paths that contain `files` but none of `others`, with reasons."""
    mixed = {directory for file in others for directory in iter_parents(file)}
    reasons: dict[str, str] = {}
    for file, reason in sorted(files.items()):
        top = next(
            (directory for directory in reversed([*iter_parents(file)]) if directory not in mixed),
            file,
        )
        reasons.setdefault(top or ".", reason)
    return reasons


def _list_gitops_objects(scan: RepositoryScan) -> list[KubeObject]:
    return [
        obj
        for obj in scan.hint_objects
        if obj.group in _GITOPS_GROUPS or obj.kind == "FluxInstance"
    ]


def _find_bootstrap_dir(obj: KubeObject) -> str:
    """Return the directory synced by a FluxInstance or self-managing Kustomization, or ""."""
    if obj.kind == "FluxInstance":
        return join_under_root(get_text_field(obj, "spec", "sync", "path")) or ""
    if obj.kind != "Kustomization":
        return ""
    directory = join_under_root(get_text_field(obj, "spec", "path")) or ""
    return directory if directory and obj.file.startswith(f"{directory}/") else ""


def _find_cluster_dir(file: str) -> str:
    """Return the `clusters/<name>` directory that contains `file`, or ""."""
    names = file.split("/")[:-1]
    for depth, name in enumerate(names[:-1]):
        if name in _CLUSTER_PARENT_DIRS:
            return "/".join(names[: depth + 2])
    return ""


def _is_under_any(directory: str, directories: Container[str]) -> bool:
    return any(parent in directories for parent in (directory, *iter_parents(directory)))


def _get_destination_name(obj: KubeObject) -> str:
    name = get_text_field(obj, "spec", "destination", "name")
    server = name or get_text_field(obj, "spec", "destination", "server")
    if server in _IN_CLUSTER:
        return _IN_CLUSTER[0]
    return server.rpartition("://")[2].partition("/")[0].partition(":")[0]


_MAX_PATHS = 40
"""A cluster that needs more paths than this is not organized by directory."""

_DEFAULT_NAMESPACES = (None, "default")

TrialLoader = Callable[[Sequence[AnnotatedLine]], Config | None]
"""A function that loads lines as a config, or returns None if they are invalid."""


class ClusterLayout(NamedTuple):
    """The clusters to declare, or else uncertain `suggestions` and the reason."""

    clusters: tuple[ProposedCluster, ...]
    suggestions: tuple[ProposedCluster, ...] = ()
    reason: str = ""


def choose_cluster_layout(scan: RepositoryScan, load: TrialLoader) -> ClusterLayout:
    """Choose the first layout that loses no workload and has no conflicting objects."""
    layouts = [layout for layout in _propose_layouts(scan) if layout]
    suggestions = layouts[0] if layouts else ()
    if reason := next(_report_ambiguous_namespaces(scan), ""):
        return ClusterLayout(
            (), suggestions, f"{reason}: name namespaces there, then declare clusters"
        )
    for layout in layouts:
        if _is_presentable(layout) and _is_valid_layout(layout, scan, load):
            return ClusterLayout(layout)
    notices = (notice.message for members in scan.members for notice in members.notices)
    reason = next(_report_shared_files(scan), None) or next(notices, "nothing tells of any cluster")
    return ClusterLayout((), suggestions, reason)


def build_path_lines(cluster: ProposedCluster) -> Iterator[AnnotatedLine]:
    """Yield the `name` and `paths` lines of a cluster."""
    yield AnnotatedLine(f"  - name: {format_scalar(cluster.name)}", cluster.reason)
    if len(cluster.paths) == 1:
        ((path, reason),) = cluster.paths.items()
        yield AnnotatedLine(f"    paths: {format_flow_value([path])}", reason)
        return
    yield AnnotatedLine("    paths:", "what is applied to it")
    yield from (
        AnnotatedLine(f"      - {format_scalar(path)}", reason)
        for path, reason in cluster.paths.items()
    )


def _is_presentable(clusters: Sequence[ProposedCluster]) -> bool:
    return all(
        len(cluster.paths) <= _MAX_PATHS and is_yaml_safe(cluster.name, *cluster.paths)
        for cluster in clusters
    )


def _is_valid_layout(
    clusters: Sequence[ProposedCluster], scan: RepositoryScan, load: TrialLoader
) -> bool:
    lines = [
        AnnotatedLine("clusters:", ""),
        *(line for cluster in clusters for line in build_path_lines(cluster)),
    ]
    config = load(lines)
    if config is None:
        return False
    memberships = [
        membership
        for spec in config.clusters
        for membership in collect_declared_members(spec, scan.inventory)
    ]
    after = {item for members in memberships for item in members.workloads}
    before = {item for members in scan.members for item in members.workloads}
    return before <= after and not any(
        cluster.notices or cluster.conflicts for cluster in memberships
    )


def _report_ambiguous_namespaces(scan: RepositoryScan) -> Iterator[str]:
    """Describe LimitRanges and quotas that would affect other pods in a declared cluster.

    Without declared clusters, directories determine which pods they apply to if either side has no
    namespace.
    """
    items = scan.inventory.items
    in_default_namespace = [
        entry.object
        for entry in items
        if entry.workloads and entry.object.namespace in _DEFAULT_NAMESPACES
    ]
    without_namespace = {
        posixpath.dirname(obj.file): obj
        for obj in reversed(in_default_namespace)
        if obj.namespace is None
    }

    @cache
    def find_workload_outside(directory: str) -> KubeObject | None:
        return next(
            (
                workload
                for workload in in_default_namespace
                if not is_under_any([directory], workload.file)
            ),
            None,
        )

    for item in items:
        obj = item.object
        if not is_scope_object(obj) or not is_namespaced(obj.kind):
            continue
        directory = posixpath.dirname(obj.file)
        other = (
            find_workload_outside(directory)
            if obj.namespace is None
            else without_namespace.get(directory)
        )
        if other is not None:
            prefix = f"{format_location(obj)}: whether {format_label(obj)}"
            yield f"{prefix} is for {format_label(other)}, in {other.file}, nothing tells"
