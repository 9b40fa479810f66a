"""The rule that usage describes one cluster, and the notices for usage that does not say which.

If the overlays dev and prod both have Deployment shop/web, a snapshot without a cluster could be of
either. Its measurement of shop/web is then not used, but that of a workload only in prod is.

If aws/dev and aws/prod are taken for one cluster, its name does not say which of them was measured.
The measurement is then compared with both, but sizes neither.
"""

from __future__ import annotations

import posixpath
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.pod_names import PodOwner, PodOwnerIndex
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.names import describe_place
from qoslint.config.snapshot import Snapshot
from qoslint.core.grouping import group_by
from qoslint.core.measurements import MeasuredUsage
from qoslint.core.results.findings import Notice
from qoslint.core.text import format_remainder, join_truncated
from qoslint.renderers.records import Overlay
from qoslint.rendering.field_sources import get_document_target
from qoslint.source.files.paths import is_under_any
from qoslint.usage.measurements import find_owners

_MAX_LISTED_CLUSTERS = 20
_REMEDY = "add `cluster: NAME` to the file, or take it with `qoslint snapshot --cluster NAME`"


class RivalBuilds(NamedTuple):
    """Several definitions of one workload in a cluster, of which only one can run there."""

    cluster: str
    label: str
    objects: tuple[KubeObject, ...]

    @property
    def names(self) -> str:
        """The overlays, releases or files, for a message."""
        names = [_name_build(obj) for obj in self.objects]
        if len(set(names)) < len(names):  # As for a HelmRelease that two overlays build.
            names = [f"{_name_build(obj)} from {obj.route.file}" for obj in self.objects]
        return join_truncated(sorted(names))


def _name_build(obj: KubeObject) -> str:
    rendered = obj.document.source.rendered
    return rendered.target if rendered else obj.file


def _lists_subdirectory(parent: KubeObject, child: KubeObject) -> bool:
    """Return whether a kustomization only repeats the build of one of its subdirectories."""
    outer, inner = get_document_target(parent.document), get_document_target(child.document)
    rendered = parent.document.source.rendered
    if not (rendered and outer and isinstance(outer.spec, Overlay)):
        return False
    directory = inner.directory if inner else posixpath.dirname(child.file)
    is_nested = directory != outer.directory and is_under_any([outer.directory or "."], directory)
    is_listed = any(is_under_any([directory], file) for file in rendered.inputs)
    return is_nested and is_listed and parent.data.get("spec") == child.data.get("spec")


def _find_rivals(
    cluster: EvaluatedCluster, owners: Sequence[PodOwner]
) -> dict[PodOwner, RivalBuilds]:
    originals = cluster.cluster.originals
    copies = group_by(originals, lambda copy: originals[copy])
    builds: dict[tuple[str, str], dict[object, KubeObject]] = defaultdict(dict)
    for evaluated, owner in zip(cluster.workloads, owners, strict=True):
        for obj in (evaluated.workload.object, *copies.get(evaluated.workload.object, ())):
            builds[owner.identity][obj.file, _name_build(obj), obj.route] = obj
    rivals = {}
    for owner in owners:
        found = builds[owner.identity].values()
        objects = [obj for obj in found if not any(_lists_subdirectory(obj, o) for o in found)]
        if len(objects) > 1:
            rivals[owner] = RivalBuilds(cluster.cluster.name, owner.label, tuple(objects))
    return rivals


class ProjectWorkloads:
    """The workloads of all clusters, whether selected or not."""

    def __init__(self, owners: Mapping[EvaluatedCluster, Sequence[PodOwner]]) -> None:
        """Index the workloads."""
        self.by_cluster = owners
        self._clusters: defaultdict[PodOwner, list[str]] = defaultdict(list)
        for cluster, own in owners.items():
            for owner in own:
                self._clusters[owner].append(cluster.cluster.name)
        self._index = PodOwnerIndex(self._clusters)
        self.owners = self._index.all
        self._rivals = {item: _find_rivals(item, own) for item, own in owners.items()}

    def find_rivals(self, usage: MeasuredUsage, cluster: EvaluatedCluster) -> RivalBuilds | None:
        """Return the builds that a measurement matches in a cluster, if there are several."""
        rivals = self._rivals[cluster]
        owners = find_owners(self._index, usage) if rivals else ()
        return next((rivals[owner] for owner in owners if owner in rivals), None)

    def drop_ambiguous(
        self, usages: Iterable[MeasuredUsage]
    ) -> tuple[tuple[MeasuredUsage, ...], str]:
        """Return the usages that only one workload can have, and a clause about any others."""
        kept, labels, clusters = [], set(), set()
        for usage in usages:
            owners = find_owners(self._index, usage)
            cluster_names = [name for owner in owners for name in self._clusters[owner]]
            # Different workloads of one cluster need another remedy; see `match_measurements`.
            workloads = {owner.identity for owner in owners}
            is_built_twice = len(cluster_names) > len(workloads)  # See `find_rivals`.
            if len(set(cluster_names)) > 1:
                labels.add(owners[0].label)
                clusters.update(cluster_names)
            elif not is_built_twice:
                kept.append(usage)
        if not labels:
            return tuple(kept), ""
        clause = (
            f"Ignored the usage of {min(labels)}{format_remainder(len(labels))}, which matches "
            f"several workloads, in {join_truncated(map(describe_place, sorted(clusters)))}"
        )
        return tuple(kept), clause

    def restrict_snapshot(
        self, snapshot: Snapshot, users: Sequence[Cluster]
    ) -> tuple[tuple[MeasuredUsage, ...], list[Notice]]:
        """Return the usage that applies to the clusters that have a snapshot, and any notice."""
        unnamed = [cluster for cluster in users if cluster.snapshot.is_unnamed]
        if not unnamed:
            return snapshot.usages, []
        kept, problem = self.drop_ambiguous(snapshot.usages)
        has_policies_or_nodes = bool(snapshot.objects) or "nodes" in snapshot.file.data
        if has_policies_or_nodes and unnamed[0].snapshot.has_other_clusters:
            names = join_truncated(describe_place(cluster.name) for cluster in unnamed)
            alone = f"Ignored the policies and nodes, which may not be those of {names}"
            problem = f"{problem}, and the policies and nodes" if problem else alone
            # Charts need a version before the clusters are known, and there is no better guess.
            if any(cluster.features.version == snapshot.version for cluster in unnamed):
                problem += f", but assumed its Kubernetes version, {snapshot.version}"
        return kept, [Notice(f"{problem}; {_REMEDY}.", snapshot.file.name)] if problem else []


def report_unused_snapshots(
    snapshots: Iterable[Snapshot], project: Sequence[EvaluatedCluster]
) -> Iterator[Notice]:
    """Yield a notice for each snapshot that no cluster has."""
    used = {item.cluster.snapshot.file for item in project}
    names = sorted(item.cluster.name for item in project)
    for snapshot in snapshots:
        if snapshot.file.name in used:
            continue
        is_unknown = bool(snapshot.cluster) and snapshot.cluster not in names
        if is_unknown:
            known = join_truncated(names, limit=_MAX_LISTED_CLUSTERS)
            problem = f"it is of the unknown cluster {snapshot.cluster!r}; the project has {known}"
        elif snapshot.cluster:
            problem = f"cluster {snapshot.cluster} has another one"
        else:
            problem = f"each cluster has its own; {_REMEDY}"
        message = f"Ignored this snapshot, because {problem}."
        yield Notice(message, snapshot.file.name, concerns_changed_pods=is_unknown)
