"""QOS215: admission relies on an object that no GitOps object deploys."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.core.results.findings import OBJECT, Problem


def check_context(evaluated: EvaluatedCluster) -> Iterator[Problem]:
    """Report each object that is in the cluster only because of the configured paths."""
    cluster = evaluated.cluster
    for obj in cluster.objects:
        if obj in cluster.undeployed:
            yield Problem(
                obj.field_ref(("metadata", "name")),
                f"{OBJECT} is in a cluster's directory, but neither Argo CD nor Flux deploys it",
                object_label=f"{obj.kind} {cluster.qualified_name(obj)}",
            )
