"""The node that is assumed for a cluster without node profiles.

The order of two pods hardly depends on the node: its memory only caps the usage of pods without a
limit. So any node will do that excludes no pod. The generic one has the kubelet's defaults, matches
every node selector, and has 32Gi, doubled until no request or limit is above half of it. For a
cluster whose largest limit is 24Gi, that is 64Gi.
"""

from __future__ import annotations

from dataclasses import replace

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster, build_cluster_kubelet
from qoslint.cluster.nodes.kubelet import Kubelet
from qoslint.cluster.nodes.profile import NodeProfile
from qoslint.core.results.findings import FieldRef, ObjectId
from qoslint.eviction.usage import compute_max_memory
from qoslint.k8s.api.pod import MEMORY, ResourceList
from qoslint.k8s.api.pod_resources import pod_requests
from qoslint.k8s.api.quantity import ZERO, QuantityFormat, new_quantity

_MIN_MEMORY = 32 * 2**30
_MAX_MEMORY = 4 * 2**40
"""A larger request or limit is a mistyped suffix, which should not distort the other pods."""
_NO_SOURCE = FieldRef(ObjectId("", 0, ()), ())


def add_generic_node(cluster: EvaluatedCluster) -> EvaluatedCluster:
    """Return the cluster with a generic node, unless it has node profiles.

    Its evaluations have no OOM scores for that node.
    """
    if cluster.kubelets:
        return cluster
    return replace(cluster, kubelets=(build_generic_kubelet(cluster),))


def build_generic_kubelet(cluster: EvaluatedCluster) -> Kubelet:
    """Build a kubelet of the cluster's version that can run each of its Linux pods."""
    features = cluster.cluster.features
    memory = new_quantity(_choose_memory(cluster.whole or cluster), QuantityFormat.BINARY_SI)
    node = NodeProfile(
        name="generic",
        version=features.version,
        capacity=ResourceList({MEMORY: memory}),
        ref=_NO_SOURCE,
        has_all_labels=False,
        is_generic=True,
    )
    return build_cluster_kubelet(cluster.cluster.name, features, node)


def _choose_memory(cluster: EvaluatedCluster) -> int:
    memory = _MIN_MEMORY
    for evaluation, _ in cluster.evaluations:
        pod, features = evaluation.effective.pod, evaluation.features
        request = pod_requests(pod, features).get(MEMORY, ZERO).value()
        limit = compute_max_memory(pod, features) or 0
        for amount in (request, limit):
            while memory < 2 * amount <= _MAX_MEMORY:
                memory *= 2
    return memory
