"""QOS102: an init container or sidecar keeps a pod from being Guaranteed."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import groupby

from qoslint.core.findings import HERE, OBJECT, FieldPart, FieldRef, Problem
from qoslint.model.admission.pod_evaluation import PodEvaluation, find_default_sources
from qoslint.model.admission.wording import (
    describe_container,
    describe_obstacles,
)


def check_pod(evaluation: PodEvaluation) -> Iterator[Problem]:
    """Report each init container or sidecar, if only these prevent Guaranteed.

    QOS151 and QOS153 cover injected containers, which the manifest cannot edit.
    """
    if not evaluation.is_demoted_by_init:
        return
    consequence = evaluation.worst_score_clause
    for path, group in groupby(evaluation.authored_obstacles, key=lambda obstacle: obstacle.path):
        obstacles = tuple(group)
        yield Problem(
            FieldRef(HERE, path, FieldPart.KEY),
            f"{OBJECT} is Burstable{consequence}, not Guaranteed: "
            f"{describe_container(obstacles[0].container)} has {describe_obstacles(obstacles)}.",
            related=tuple(find_default_sources(evaluation.effective, path)),
        )
