"""The division of a check among CI jobs, for `check --cluster`.

Each deployed cluster is one job. The job `not-deployed` loads everything and reports the rest.
It runs last, and finds the renders of the other jobs in its cache.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence

from qoslint.config.loader import Config
from qoslint.engine.runner import Violation
from qoslint.model.clusters.assignment import NOT_DEPLOYED
from qoslint.model.clusters.cluster import Cluster
from qoslint.render.discovery.graph import DeploymentGraph
from qoslint.render.discovery.result import Discovery
from qoslint.source.document import Route, Source
from qoslint.source.paths import is_under_any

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


def restrict_discovery(
    discovery: Discovery, selected: Cluster, clusters: Sequence[Cluster]
) -> Discovery:
    """Drop the documents and failed targets that are not in the selected cluster."""
    own = {obj.document for obj in selected.objects}
    foreign = {obj.document for cluster in clusters for obj in cluster.objects}
    failed = {
        (item.name, item.route.file)
        for item in discovery.statuses
        if item.failure and selected.contains(item.route)
    }
    unrendered = tuple(
        item for item in discovery.unrendered if (item.name, item.files[0]) in failed
    )
    # The source of a render failure names its target, but lacks the route.
    is_selected = {(item.name, item.files[-1]): False for item in discovery.unrendered}
    is_selected |= {(item.name, item.files[-1]): True for item in unrendered}

    def contains(source: Source) -> bool:
        key = (source.rendered.target if source.rendered else "", source.path)
        return is_selected.get(key, selected.contains(source.route))

    return discovery._replace(
        documents=tuple(
            item
            for item in discovery.documents
            if item in own or (item not in foreign and selected.contains(item.source.route))
        ),
        invalid=tuple(item for item in discovery.invalid if contains(item.source)),
        unrendered=unrendered,
    )


def is_reported_by(job: str, deployed: Collection[str], violation: Violation) -> bool:
    """Return whether a job reports a violation, given the names of the deployed clusters."""
    check, cluster = violation.rule.check.name, violation.affected.cluster
    if check == "check_document":
        return True  # A cluster must not pass if its own input is broken.
    is_shared = check in _CROSS_CLUSTER_CHECKS or cluster not in deployed
    return job == (NOT_DEPLOYED if is_shared else cluster)
