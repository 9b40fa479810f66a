"""The document of `qoslint clusters`; see `schemas/clusters.schema.json`."""

from __future__ import annotations

import posixpath
from collections.abc import Container, Iterable, Sequence
from typing import Literal, TypedDict

from qoslint.cluster.assembly.cluster import Cluster
from qoslint.core.grouping import group_by
from qoslint.discovery.targets import TargetStatus
from qoslint.reports.placement.records import PlacementJson, Placements


class TargetEntry(TypedDict):
    """A target. `reason` explains why it was not fully rendered."""

    name: str
    """The directory or GitOps object."""
    entryPoint: str
    """The file from which the target is reached."""
    rendered: bool
    """Whether the target was fully rendered."""
    reason: str | None
    """The reason why the target was not fully rendered."""
    placement: PlacementJson
    """What deploys it, and what puts it here. For a directory of manifests, its first file."""


class ClusterEntry(TypedDict):
    """A cluster or a variant of standalone targets. `workloads` counts pod templates."""

    name: str
    """The name to use in the configuration."""
    standalone: bool
    """Whether it is a variant of targets that are in no cluster."""
    evidence: str
    """How the cluster was found."""
    guessed: bool
    """Whether its name or its members rest on the names of files and directories."""
    kubernetes: str
    """The Kubernetes minor version."""
    workloads: int
    """The number of pod templates."""
    targets: list[TargetEntry]


class ClustersDocument(TypedDict):
    """The clusters of a project."""

    schemaVersion: Literal[1]
    clusters: list[ClusterEntry]
    """The clusters and then the variants, sorted by name."""


def build_clusters_document(
    clusters: Sequence[Cluster], targets: Sequence[TargetStatus], reasons: Placements
) -> ClustersDocument:
    """List the clusters by name with their targets, followed by the variants."""
    routes = {target.route for target in targets}
    target_inputs = {file for target in targets for file in target.inputs}
    entries = []
    for cluster in sorted(clusters, key=lambda item: (item.variant is not None, item.name)):
        reached = set(filter(cluster.contains, routes))
        own = [target for target in targets if target.route in reached]
        entry = ClusterEntry(
            name=cluster.name,
            standalone=cluster.variant is not None,
            evidence=cluster.evidence.text,
            guessed=cluster.is_guessed,
            kubernetes=str(cluster.features.version),
            workloads=len(cluster.workloads),
            targets=[
                *_list_targets(own, cluster, reasons),
                *_list_plain_directories(cluster, target_inputs, reasons),
            ],
        )
        entries.append(entry)
    return {"schemaVersion": 1, "clusters": entries}


def _list_targets(
    targets: Iterable[TargetStatus], cluster: Cluster, reasons: Placements
) -> list[TargetEntry]:
    return [
        TargetEntry(
            name=target.name,
            entryPoint=target.route.file,
            rendered=not target.failure,
            reason=target.failure or None,
            placement=reasons.describe_target(target, cluster),
        )
        for target in sorted(targets, key=lambda target: (target.name, target.route))
    ]


def _list_plain_directories(
    cluster: Cluster, target_inputs: Container[str], reasons: Placements
) -> list[TargetEntry]:
    """List the directories of plain manifests that no GitOps object deploys."""
    plain = {obj.file for obj in cluster.objects if not obj.is_rendered}
    own = sorted(file for file in plain if file not in target_inputs)
    return [
        TargetEntry(
            name=directory or ".",
            entryPoint=files[0],
            rendered=True,
            reason=None,
            placement=reasons.describe_files(files, cluster),
        )
        for directory, files in group_by(own, posixpath.dirname).items()
    ]
