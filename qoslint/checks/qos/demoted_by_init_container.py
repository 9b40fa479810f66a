"""QOS102: an init container or sidecar keeps a pod from being Guaranteed."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from operator import attrgetter

from qoslint.cluster.admission.wording import describe_block, describe_container, describe_obstacles
from qoslint.core.results.findings import RelatedField
from qoslint.core.text import join_with_and
from qoslint.k8s.api.qos import GuaranteedObstacle
from qoslint.plugin import OBJECT, FieldPart, Problem
from qoslint.plugin.workloads import AdmittedWorkload


def check_class(workload: AdmittedWorkload) -> Iterator[Problem]:
    """Report the init containers and sidecars together, if nothing else prevents Guaranteed.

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
        # An operator may take the container's size from somewhere else.
        if workload.evaluated.workload.is_settable(authored_path):
            blocks[path] = list(obstacles)
    causes = "; ".join(_describe_blocks(blocks.values()))
    fields = {}
    for path, block in blocks.items():
        ref = pod.ref(*path, part=FieldPart.KEY)
        fields[path] = RelatedField(ref, describe_block(block), needs_same_fix=True)
    # Each container can be suppressed separately. The rest are merged into one finding.
    for path, field in fields.items():
        others = [other for other in fields.values() if other is not field]
        yield Problem(
            field.ref,
            f"{OBJECT} is Burstable, not Guaranteed: {causes}.{evaluation.worst_score_sentence}",
            related=(*others, *pod.find_defaults(*path)),
            group_key=f"{workload.evaluated.shared_label}: {causes}" if others else "",
        )


def _describe_blocks(blocks: Iterable[Sequence[GuaranteedObstacle]]) -> Iterator[str]:
    """Describe the containers, grouped by their obstacles to Guaranteed."""
    by_cause: dict[str, list[str]] = {}
    for obstacles in blocks:
        container = describe_container(obstacles[0].container)
        by_cause.setdefault(describe_obstacles(obstacles), []).append(container)
    for cause, containers in by_cause.items():
        verb = "has" if len(containers) == 1 else "have"
        yield f"{join_with_and(containers)} {verb} {cause}"
