"""QOS402: a pod that exceeds its request is evicted before pods of lower priority."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.limits import find_loosest_bounds
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.core.results.findings import OBJECT, Problem
from qoslint.core.text import format_count, join_truncated
from qoslint.k8s.api.pod import MEMORY
from qoslint.k8s.kubelet.thresholds import Signal


def check_cluster(cluster: EvaluatedCluster) -> Iterator[Problem]:
    """Report each such pod at the container that can exceed its request the most."""
    if not cluster.kubelets:
        return
    # Imported here, because most runs have returned by now.
    from qoslint.analysis.expectations.counterexamples import format_signal_usage
    from qoslint.analysis.inversions import find_priority_inversions

    for inversion in find_priority_inversions(cluster):
        higher, candidate, count = inversion.higher, inversion.candidate, inversion.lower_count
        evaluated, bound = higher.evaluated, find_loosest_bounds(higher.evaluation, MEMORY)
        names = (
            f"{member.evaluated.label} ({member.evaluation.effective.pod.priority or 0})"
            for member in inversion.lower
        )
        usage = format_signal_usage(inversion.usages.first, Signal.MEMORY)
        yield Problem(
            evaluated.field_ref((*bound.path, "requests", MEMORY) if bound else ()),
            f"{OBJECT} (priority {candidate.priority}, memory request "
            f"{candidate.request.canonical()}) at {usage} on node {inversion.node} is evicted "
            f"before {format_count(count, 'lower-priority workload')}: "
            f"{join_truncated(names, count)}.",
            object_label=evaluated.label,
        )
