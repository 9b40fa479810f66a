"""The document of `qoslint clusters`; see `schemas/clusters.schema.json`."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TypedDict

from qoslint.model.clusters.cluster import Cluster
from qoslint.render.discovery.result import TargetStatus


class TargetEntry(TypedDict):
    """A target. `reason` explains why it was not fully rendered."""

    name: str
    entryPoint: str
    rendered: bool
    reason: str | None


class ClusterEntry(TypedDict):
    """A cluster. `workloads` counts pod templates."""

    name: str
    evidence: str
    kubernetes: str
    workloads: int
    targets: list[TargetEntry]


class UndeployedEntry(TypedDict):
    """The targets and plain manifests that are in no cluster."""

    targets: list[TargetEntry]
    files: list[str]


class ClustersDocument(TypedDict):
    """The clusters of a project."""

    schemaVersion: int
    clusters: list[ClusterEntry]
    notDeployed: UndeployedEntry


def build_clusters_document(
    clusters: Sequence[Cluster], targets: Sequence[TargetStatus]
) -> ClustersDocument:
    """List the clusters by name with their targets, and the targets that are in none."""
    routes = {target.route for target in targets}
    deployed = {
        cluster: set(filter(cluster.contains, routes))
        for cluster in sorted(clusters, key=lambda cluster: cluster.name)
        if cluster.is_deployed
    }
    unused = routes.difference(*deployed.values())
    isolated = (obj for cluster in clusters if not cluster.is_deployed for obj in cluster.objects)
    return {
        "schemaVersion": 1,
        "clusters": [
            {
                "name": cluster.name,
                "evidence": cluster.evidence,
                "kubernetes": str(cluster.features.version),
                "workloads": len(cluster.workloads),
                "targets": _list_targets(target for target in targets if target.route in reached),
            }
            for cluster, reached in deployed.items()
        ],
        "notDeployed": {
            "targets": _list_targets(target for target in targets if target.route in unused),
            "files": sorted({obj.file for obj in isolated if not obj.is_rendered}),
        },
    }


def _list_targets(targets: Iterable[TargetStatus]) -> list[TargetEntry]:
    return [
        {"name": name, "entryPoint": route.file, "rendered": not failure, "reason": failure or None}
        for name, route, failure, *_ in sorted(targets)
    ]
