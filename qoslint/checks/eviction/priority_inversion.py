"""QOS402: a pod that exceeds its request is evicted before pods of lower priority."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.expectations.counterexamples import format_signal_usage
from qoslint.analysis.limits import find_loosest_bounds
from qoslint.analysis.priorities import find_priority_inversions
from qoslint.core.findings import OBJECT, Problem
from qoslint.core.text import format_count, join_truncated
from qoslint.k8s.api.pod import MEMORY
from qoslint.k8s.kubelet.thresholds import Signal
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster


def check_cluster(cluster: EvaluatedCluster) -> Iterator[Problem]:
    """Report each such pod at the container that can exceed its request the most."""
    for higher, candidate, lower, count, node, witness in find_priority_inversions(cluster):
        evaluated, bound = higher.evaluated, find_loosest_bounds(higher.evaluation, MEMORY)
        names = (
            f"{member.evaluated.label} ({member.evaluation.effective.pod.priority or 0})"
            for member in lower
        )
        yield Problem(
            evaluated.field_ref((*bound.path, "requests", MEMORY) if bound else ()),
            f"{OBJECT} has priority {candidate.priority} and requests "
            f"{candidate.request.canonical()} of memory. At "
            f"{format_signal_usage(witness.first, Signal.MEMORY)} it goes, when a node {node} "
            "that they share runs low on memory, before the pods of "
            f"{format_count(count, 'workload')} of lower priority which cannot use more than they "
            f"request: {join_truncated(names, count)}. Whether a pod exceeds its request is "
            "compared before its priority.",
            object_label=evaluated.label,
        )
