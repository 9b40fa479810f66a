"""The division of a check among CI jobs, for `check --cluster`.

Each deployed cluster is one job. The job `not-deployed` loads everything and reports the rest.
It runs last, and finds the renders of the other jobs in its cache.
"""

from __future__ import annotations

import posixpath
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from functools import cache
from itertools import chain

from qoslint.config.loader import Config
from qoslint.engine.runner import Violation
from qoslint.model.clusters.assignment import NOT_DEPLOYED
from qoslint.model.clusters.cluster import Cluster
from qoslint.render.discovery.graph import DeploymentGraph
from qoslint.render.discovery.result import TARGET_INPUT_REASONS, Discovery
from qoslint.source.document import Route
from qoslint.source.paths import is_under_any, iter_parents

NO_CLUSTER = "\0"
"""A selection that renders only what is needed to find the clusters."""

_CROSS_CLUSTER_CHECKS = frozenset({"check_repository", "check_suppression", "check_changes"})


def is_single_cluster(config: Config) -> bool:
    """Return whether the run sees the workloads of only one cluster."""
    return config.cluster not in ("", NOT_DEPLOYED)


def is_route_needed(
    paths: Sequence[str], config: Config, route: Route, graph: DeploymentGraph
) -> bool:
    """Return whether a route may end in the selected cluster, or supply its context."""
    name = config.cluster.removesuffix(" (detected)")
    context = (*config.context_paths, *(path for spec in config.clusters for path in spec.context))
    if route in graph.tentative or is_under_any(context, route.file):
        return True
    for spec in config.clusters:
        if spec.declared and spec.name == config.cluster:
            name = graph.resolve_destination(spec.destination or spec.name)
            if spec.paths:
                is_destination = graph.resolve_destination(route.destination) == name
                return is_destination or is_under_any(spec.required_paths, route.file)
    if config.rendering.ignore_graph or not graph.evidence:
        return True
    if found := graph.find_clusters(route):
        return name in found
    # A target outside the graph joins a cluster only if the user assigns or names it.
    named = {*paths, *(path for spec in config.clusters for path in spec.required_paths)}
    return route.variant == name or is_under_any(named - {".", ""}, route.file)


def restrict_discovery(discovery: Discovery, job: str, clusters: Sequence[Cluster]) -> Discovery:
    """Keep the documents, failed targets, files and notices that a job reports."""
    is_rest = job == NOT_DEPLOYED
    owners = [item for item in clusters if (item.is_deployed if is_rest else item.name == job)]
    is_owned = cache(lambda route: any(item.contains(route) for item in owners))
    readers, failed = defaultdict(set), defaultdict(set)
    for status in discovery.statuses:
        for file in status.files:
            readers[file].add(status.route)
    for target in discovery.unrendered:
        for file in target.files:
            failed[posixpath.dirname(file)].add(target.route)
    for reason in TARGET_INPUT_REASONS:
        for file in discovery.not_understood.get(reason, ()):
            readers[file].update(*(failed[parent] for parent in ("", *iter_parents(file))))

    def has_route(*routes: Route) -> bool:
        return any(map(is_owned, routes)) != is_rest

    def has_file(file: str) -> bool:
        return has_route(*readers.get(file) or [Route(file)])

    def filter_files(groups: Mapping[str, tuple[str, ...]]) -> Mapping[str, tuple[str, ...]]:
        return {key: kept for key in groups if (kept := tuple(filter(has_file, groups[key])))}

    own = {obj.document for item in clusters if item.name == job for obj in item.objects}
    assigned = {obj.document for item in clusters for obj in item.objects}
    not_understood = filter_files(discovery.not_understood)
    directories = {posixpath.dirname(file) or "." for file in chain(*not_understood.values())}
    return discovery._replace(
        documents=tuple(
            item
            for item in discovery.documents
            if item in own or (item not in assigned and has_route(item.source.route))
        ),
        invalid=tuple(
            item for item in discovery.invalid if has_route(item.route or item.source.route)
        ),
        unrendered=tuple(item for item in discovery.unrendered if has_route(item.route)),
        read=tuple(filter(has_file, discovery.read)),
        skipped=filter_files(discovery.skipped),
        not_understood=not_understood,
        kustomizations=tuple(item for item in discovery.kustomizations if item in directories),
        # A notice names only one of the files that it is about, so the last job keeps them all.
        assumptions=tuple(
            item
            for item in discovery.assumptions
            if is_rest or not item.file or has_file(item.file)
        ),
    )


def is_reported_by(job: str, deployed: Collection[str], violation: Violation) -> bool:
    """Return whether a job reports a violation, given the names of the deployed clusters."""
    check, cluster = violation.rule.check.name, violation.affected.cluster
    if check == "check_document" and not cluster:
        return True  # A cluster must not pass if its own input is broken.
    is_shared = check in _CROSS_CLUSTER_CHECKS or cluster not in deployed
    return job == (NOT_DEPLOYED if is_shared else cluster)
