"""The document of `qoslint clusters`; see `schemas/clusters.schema.json`."""

from __future__ import annotations

from collections.abc import Container, Iterable, Sequence
from typing import Literal, TypedDict

from qoslint.cluster.assembly.cluster import Cluster
from qoslint.discovery.targets import TargetStatus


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
    clusters: Sequence[Cluster], targets: Sequence[TargetStatus]
) -> ClustersDocument:
    """List the clusters by name with their targets, followed by the variants."""
    routes = {target.route for target in targets}
    target_inputs = {file for target in targets for file in target.inputs}
    entries = []
    for cluster in sorted(clusters, key=lambda item: (item.variant is not None, item.name)):
        reached = set(filter(cluster.contains, routes))
        entry = ClusterEntry(
            name=cluster.name,
            standalone=cluster.variant is not None,
            evidence=cluster.evidence.text,
            guessed=cluster.is_guessed,
            kubernetes=str(cluster.features.version),
            workloads=len(cluster.workloads),
            targets=[
                *_list_targets(target for target in targets if target.route in reached),
                *_list_plain_directories(cluster, target_inputs),
            ],
        )
        entries.append(entry)
    return {"schemaVersion": 1, "clusters": entries}


def _list_targets(targets: Iterable[TargetStatus]) -> list[TargetEntry]:
    return [
        TargetEntry(
            name=target.name,
            entryPoint=target.route.file,
            rendered=not target.failure,
            reason=target.failure or None,
        )
        for target in sorted(targets, key=lambda target: (target.name, target.route))
    ]


def _list_plain_directories(cluster: Cluster, target_inputs: Container[str]) -> list[TargetEntry]:
    """List the directories of plain manifests that no GitOps object deploys."""
    first_files: dict[str, str] = {}
    for obj in sorted(cluster.objects, key=lambda obj: obj.file):
        if not obj.is_rendered and obj.file not in target_inputs:
            first_files.setdefault(obj.target.path or ".", obj.file)
    return [
        TargetEntry(name=directory, entryPoint=file, rendered=True, reason=None)
        for directory, file in first_files.items()
    ]
