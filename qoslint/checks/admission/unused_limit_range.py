"""QOS208: a LimitRange applies to no known pod."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.findings import Problem
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster


def check_repository(clusters: tuple[EvaluatedCluster, ...]) -> Iterator[Problem]:
    """Report each LimitRange that applies to no workload in any cluster."""
    scopes = {
        cluster.cluster.get_object_scope(evaluated.workload.object)
        for cluster in clusters
        for evaluated in cluster.workloads
    }
    used = {obj for scope in scopes for obj in scope.limit_ranges}
    for cluster in clusters:
        checked = frozenset(cluster.cluster.objects).difference(used)
        for namespace, scope_objects in cluster.cluster.iter_certain_scopes():
            for obj in filter(checked.__contains__, scope_objects.limit_ranges):
                about = f"LimitRange {namespace}/{obj.name}"
                in_namespace = obj in cluster.cluster.get_scope(namespace).limit_ranges
                reason = _describe_reason(namespace if in_namespace else "")
                yield Problem(
                    obj.field_ref(("metadata", "namespace")),
                    f"{about} {reason}",
                    object_label=about,
                )


def _describe_reason(namespace: str) -> str:
    if namespace:
        return f"is unused: no workload was found in namespace {namespace}."
    return (
        "has no namespace, and no workload without a namespace was found in or below its directory."
    )
