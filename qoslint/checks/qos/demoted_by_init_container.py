"""QOS102: an init container or sidecar keeps a pod from being Guaranteed."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import groupby
from operator import attrgetter

from qoslint.cluster.admission.wording import describe_block
from qoslint.plugin import OBJECT, FieldPart, Problem
from qoslint.plugin.workloads import AdmittedWorkload


def check_class(workload: AdmittedWorkload) -> Iterator[Problem]:
    """Report each init container or sidecar, if only these prevent Guaranteed.

    QOS151 and QOS153 cover injected containers, which the manifest cannot edit.
    """
    pod = workload.pod
    if not pod.effective.pod.init_containers:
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
