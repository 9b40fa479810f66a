"""The rule that usage describes one cluster, and the notices for usage that does not say which.

If the overlays dev and prod both have Deployment shop/web, a snapshot without a cluster could be of
either. Its measurement of shop/web is then not used, but that of a workload only in prod is.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.pod_names import PodOwner, PodOwnerIndex
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.config.snapshot import Snapshot
from qoslint.core.findings import Notice
from qoslint.core.measurements import MeasuredUsage
from qoslint.core.text import format_remainder, join_truncated
from qoslint.usage.measurements import find_owners

_MAX_LISTED_CLUSTERS = 20
_REMEDY = "add `cluster: NAME` to the file, or take it with `qoslint snapshot --cluster NAME`"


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

    def drop_ambiguous(
        self, usages: Iterable[MeasuredUsage]
    ) -> tuple[tuple[MeasuredUsage, ...], str]:
        """Return the usages that only one workload can have, and a clause about any others."""
        kept, labels, clusters = [], set(), set()
        for usage in usages:
            owners = find_owners(self._index, usage)
            cluster_names = [name for owner in owners for name in self._clusters[owner]]
            # Different workloads of one cluster need another remedy; see `match_measurements`.
            workloads = {(owner.group, owner.label) for owner in owners}
            if len(set(cluster_names)) > 1 or len(cluster_names) > len(workloads):
                labels.add(owners[0].label)
                clusters.update(cluster_names)
            else:
                kept.append(usage)
        if not labels:
            return tuple(kept), ""
        clause = (
            f"Ignored the usage of {min(labels)}{format_remainder(len(labels))}, which matches "
            f"several workloads, in {join_truncated(sorted(clusters))}"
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
            names = join_truncated(cluster.name for cluster in unnamed)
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
        if snapshot.cluster and snapshot.cluster not in names:
            known = join_truncated(names, limit=_MAX_LISTED_CLUSTERS)
            problem = f"it is of the unknown cluster {snapshot.cluster!r}; the project has {known}"
        elif snapshot.cluster:
            problem = f"cluster {snapshot.cluster} has another one"
        else:
            problem = f"each cluster has its own; {_REMEDY}"
        yield Notice(f"Ignored this snapshot, because {problem}.", snapshot.file.name)
