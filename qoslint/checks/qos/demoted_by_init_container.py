"""QOS102: an init container or sidecar keeps a pod from being Guaranteed."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from operator import attrgetter

from qoslint.cluster.admission.wording import describe_block, describe_container, describe_obstacles
from qoslint.core.findings import RelatedField
from qoslint.core.text import join_with_and
from qoslint.k8s.api.qos import GuaranteedObstacle
from qoslint.plugin import OBJECT, FieldPart, Problem
from qoslint.plugin.workloads import AdmittedWorkload


def check_class(workload: AdmittedWorkload) -> Iterator[Problem]:
    """Report the init containers and sidecars together, if only these prevent Guaranteed.

    QOS151 and QOS153 cover injected containers, which the manifest cannot edit.
    """
    pod = workload.pod
    if not pod.effective.pod.init_containers:
        return
    evaluation = pod.evaluation
    if not evaluation.is_demoted_by_init:
        return
    blocks = {}
    for path, obstacles in groupby(evaluation.authored_obstacles, attrgetter("path")):
        authored_path = pod.effective.primary_outcome.to_authored_path(path)
        # Otherwise its operator takes the size from somewhere else.
        if workload.evaluated.workload.is_settable(authored_path):
            blocks[path] = list(obstacles)
    if not blocks:
        return
    first, *others = blocks
    related = []
    for path in others:
        ref = pod.ref(*path, part=FieldPart.KEY)
        related.append(RelatedField(ref, describe_block(blocks[path]), needs_same_fix=True))
    related += dict.fromkeys(item for path in blocks for item in pod.find_defaults(*path))
    causes = "; ".join(_describe_blocks(blocks.values()))
    yield Problem(
        pod.ref(*first, part=FieldPart.KEY),
        f"{OBJECT} is Burstable{evaluation.worst_score_clause}, not Guaranteed: {causes}.",
        related=tuple(related),
        help="Set equal CPU and memory requests and limits on each container." if others else "",
    )


def _describe_blocks(blocks: Iterable[Sequence[GuaranteedObstacle]]) -> Iterator[str]:
    """Describe the containers, together if they lack the same."""
    by_cause: dict[str, list[str]] = {}
    for obstacles in blocks:
        container = describe_container(obstacles[0].container)
        by_cause.setdefault(describe_obstacles(obstacles), []).append(container)
    for cause, containers in by_cause.items():
        yield f"{join_with_and(containers)} {'has' if len(containers) == 1 else 'have'} {cause}"
