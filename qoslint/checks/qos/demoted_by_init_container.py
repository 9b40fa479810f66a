"""QOS102: an init container or sidecar keeps a pod from being Guaranteed."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import groupby
from operator import attrgetter

from qoslint.cluster.admission.wording import describe_block
from qoslint.plugin import OBJECT, FieldPart, Problem, WorkloadView


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    """Report each init container or sidecar, if only these prevent Guaranteed.

    QOS151 and QOS153 cover injected containers, which the manifest cannot edit.
    """
    effective = workload.evaluated.effective
    pod = workload.pod if effective and effective.pod.init_containers else None
    if pod is None or pod.qos is None or workload.is_changed_by_operator:
        return
    evaluation = pod.evaluation
    if not evaluation.is_demoted_by_init:
        return
    consequence = evaluation.worst_score_clause
    for path, obstacles in groupby(evaluation.authored_obstacles, attrgetter("path")):
        authored_path = pod.effective.primary_outcome.to_authored_path(path)
        if not workload.evaluated.workload.is_settable(authored_path):
            continue  # Its operator takes the size from somewhere else.
        yield Problem(
            pod.ref(*path, part=FieldPart.KEY),
            f"{OBJECT} is Burstable{consequence}, not Guaranteed: "
            f"{describe_block(list(obstacles))}.",
            related=pod.find_defaults(*path),
        )
