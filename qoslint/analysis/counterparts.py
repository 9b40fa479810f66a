"""Matching of one workload across clusters, such as staging and production."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TypeAlias

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.core.fields import as_str
from qoslint.core.grouping import group_by
from qoslint.core.span import FieldPath

_Key: TypeAlias = tuple[str, str, str, FieldPath]


def find_counterparts(
    clusters: Iterable[EvaluatedCluster],
) -> Iterator[tuple[EvaluatedWorkload, ...]]:
    """Yield groups of workloads with the same kind and name, one per cluster.

    Namespaces may differ unless a cluster uses the name twice. Workloads with conflicting
    definitions or generated names are skipped, as are collections of examples.
    """
    by_key: dict[_Key, list[EvaluatedWorkload]] = {}
    environments = (cluster for cluster in clusters if cluster.cluster.is_environment)
    for cluster in environments:
        for evaluated in cluster.workloads:
            obj = evaluated.workload.object
            if name := as_str(obj.metadata.get("name")):
                key = (obj.group, obj.kind, name, evaluated.workload.spec_path)
                by_key.setdefault(key, []).append(evaluated)
    for workloads in by_key.values():
        yield from _split_groups(workloads)


def _split_groups(workloads: list[EvaluatedWorkload]) -> Iterator[tuple[EvaluatedWorkload, ...]]:
    if _is_one_per_cluster(workloads):
        by_namespace = {"": workloads}
    else:
        by_namespace = group_by(workloads, lambda evaluated: evaluated.namespace)
    for group in by_namespace.values():
        if len(group) > 1 and _is_one_per_cluster(group):
            yield tuple(group)


def _is_one_per_cluster(workloads: list[EvaluatedWorkload]) -> bool:
    return len({evaluated.cluster for evaluated in workloads}) == len(workloads)
