"""QOS309: a batch-only PriorityClass preempts other pods instead of waiting."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.priorities import find_batch_classes
from qoslint.core.findings import Problem
from qoslint.core.text import join_truncated
from qoslint.k8s.api.priority import (
    PREEMPT_LOWER_PRIORITY,
    PRIORITY_CLASS_KIND,
    SYSTEM_PRIORITY_CLASSES,
)
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster
from qoslint.model.clusters.cluster import get_default_priority, locate_priority_values


def check_cluster(cluster: EvaluatedCluster) -> Iterator[Problem]:
    """Report each such class above the default. QOS308 covers those with known victims."""
    default = get_default_priority(cluster.cluster.cluster_scope)
    refs = locate_priority_values(cluster.cluster)
    for batch_class in find_batch_classes(cluster):
        preempts = batch_class.preemption_policy == PREEMPT_LOWER_PRIORITY
        above_default = (
            batch_class.priority > default and batch_class.name not in SYSTEM_PRIORITY_CLASSES
        )
        if preempts and above_default and not batch_class.outranked:
            job_names = join_truncated(job.label for job in batch_class.jobs)
            yield Problem(
                refs.get(batch_class.name, batch_class.ref),
                f"PriorityClass {batch_class.name} ({batch_class.priority}) lets {job_names} "
                f"preempt any pod with the default priority ({default}).",
                object_label=f"{PRIORITY_CLASS_KIND} {batch_class.name}",
            )
