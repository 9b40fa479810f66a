"""QOS102: an init container or sidecar keeps a pod from being Guaranteed."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import groupby
from operator import attrgetter

from qoslint.cluster.admission.wording import describe_block
from qoslint.plugin import OBJECT, FieldPart, PodView, Problem


def check_pod(pod: PodView) -> Iterator[Problem]:
    """Report each init container or sidecar, if only these prevent Guaranteed.

    QOS151 and QOS153 cover injected containers, which the manifest cannot edit.
    """
    evaluation = pod.evaluation
    if not evaluation.is_demoted_by_init:
        return
    consequence = evaluation.worst_score_clause
    for path, obstacles in groupby(evaluation.authored_obstacles, attrgetter("path")):
        yield Problem(
            pod.ref(*path, part=FieldPart.KEY),
            f"{OBJECT} is Burstable{consequence}, not Guaranteed: "
            f"{describe_block(list(obstacles))}.",
            related=pod.find_defaults(*path),
        )
