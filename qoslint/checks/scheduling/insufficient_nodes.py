"""QOS815: the declared nodes are too small for all pods together, or for a rollout."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.core.results.findings import Problem


def check_cluster(cluster: EvaluatedCluster) -> Iterator[Problem]:
    """Report each set of profiles that is exceeded or, otherwise, what it has no room for."""
    if not any(kubelet.node.bound for kubelet in cluster.kubelets):
        return

    # Imported here, because most runs have returned by now.
    from qoslint.analysis.budgets.node_problems import iter_node_problems

    yield from iter_node_problems(cluster)
