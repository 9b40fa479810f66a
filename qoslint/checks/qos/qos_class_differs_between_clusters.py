"""QOS108: a workload has different QoS classes in different clusters."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from qoslint.analysis.counterparts import find_counterparts
from qoslint.analysis.expectations.qos_and_priority import find_qos_blockers, format_qos_blockers
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.names import describe_place
from qoslint.core.results.findings import OBJECT, Problem, RelatedField
from qoslint.core.text import join_truncated, join_with_and
from qoslint.k8s.api.qos import QOSClass


def check_repository(clusters: tuple[EvaluatedCluster, ...]) -> Iterator[Problem]:
    """Report each such workload once, in the first cluster with its weakest QoS class."""
    for group in find_counterparts(clusters):
        grouped = {qos: [workload for workload in group if workload.qos is qos] for qos in QOSClass}
        by_class = {qos: workloads for qos, workloads in grouped.items() if workloads}
        if len(by_class) > 1:
            yield _build_problem(by_class)


def _build_problem(by_class: Mapping[QOSClass, Sequence[EvaluatedWorkload]]) -> Problem:
    strongest, *_, weakest = by_class
    first = by_class[weakest][0]
    reasons = tuple(find_qos_blockers(first.effective, strongest)) if first.effective else ()
    classes = join_with_and(
        f"{qos} in {_format_clusters(workloads)}" for qos, workloads in by_class.items()
    )
    ref, explanation = first.workload.field_ref(), ""
    if reasons:
        ref = first.field_ref(reasons[0].path)
        explanation = f" In {describe_place(first.cluster)}, {format_qos_blockers(reasons)}."
    return Problem(
        ref,
        f"{OBJECT} is {classes}.{explanation}",
        related=tuple(
            RelatedField(
                workloads[0].workload.field_ref(), f"{qos} in {_format_clusters(workloads)}"
            )
            for qos, workloads in by_class.items()
            if qos is not weakest
        ),
        object_label=first.label,
    )


def _format_clusters(workloads: Sequence[EvaluatedWorkload]) -> str:
    return join_truncated(describe_place(workload.cluster) for workload in workloads)
