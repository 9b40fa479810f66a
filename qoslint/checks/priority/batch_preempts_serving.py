"""QOS308: batch workloads can preempt serving workloads."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.priorities import find_batch_classes
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.assembly.cluster import locate_priority_values
from qoslint.core.results.findings import Problem
from qoslint.core.text import format_count, join_truncated
from qoslint.k8s.api.priority import PREEMPT_LOWER_PRIORITY, PRIORITY_CLASS_KIND

# Admission rejects a pod whose preemptionPolicy differs from that of its class.
_OWN_CLASS_HELP = (
    "Create a PriorityClass of your own with `preemptionPolicy: Never`, and name it in "
    "`priorityClassName`. Do not set the policy in the pod."
)


def check_priorities(cluster: EvaluatedCluster) -> Iterator[Problem]:
    """Report each preempting, batch-only PriorityClass that outranks serving workloads."""
    refs = locate_priority_values(cluster.cluster)
    for batch_class in find_batch_classes(cluster):
        if batch_class.preemption_policy == PREEMPT_LOWER_PRIORITY and batch_class.outranked:
            jobs = batch_class.jobs
            job_names = join_truncated(job.label for job in jobs)
            victim_names = join_truncated(
                (victim.label for victim in batch_class.victims), batch_class.outranked
            )
            yield Problem(
                refs.get(batch_class.name, batch_class.ref),
                f"PriorityClass {batch_class.name} ({batch_class.priority}) lets {job_names} "
                f"preempt {format_count(batch_class.outranked, 'serving workload')}: "
                f"{victim_names}.",
                object_label=f"{PRIORITY_CLASS_KIND} {batch_class.name}",
                help="" if batch_class.name in refs else _OWN_CLASS_HELP,
            )
