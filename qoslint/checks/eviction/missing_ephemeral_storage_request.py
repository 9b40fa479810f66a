"""QOS404: a pod writes to the node's disk without requesting ephemeral storage."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import RuleOptions
from qoslint.analysis.priorities import infer_importance
from qoslint.analysis.volumes import find_scratch_disks
from qoslint.core.findings import OBJECT, Problem, RelatedField, Severity
from qoslint.core.text import join_truncated
from qoslint.k8s.api.pod import EPHEMERAL_STORAGE
from qoslint.k8s.api.pod_resources import aggregate_container_requests, compute_eviction_requests
from qoslint.model.admission.effective_pod import EffectivePod, EvaluatedWorkload


def check_workload(evaluated: EvaluatedWorkload, options: RuleOptions) -> Iterator[Problem]:
    """Report an evictable pod that writes to a disk emptyDir without a storage request."""
    effective = evaluated.evictable
    if effective is None or not effective.pod.volumes:
        return
    if effective.qos is None or evaluated.workload.operator_changes:
        return
    pod, significance = effective.pod, infer_importance(evaluated)
    if significance is None and options["pods"] != "all":
        return
    if compute_eviction_requests(pod, effective.namespace_scope.scope.features)[
        EPHEMERAL_STORAGE
    ].nanos:
        return
    disks = list(find_scratch_disks(evaluated))
    if not disks:
        return
    names = join_truncated(repr(disk.volume.name) for disk in disks)
    yield Problem(
        evaluated.workload.field_ref(
            (*disks[0].writer, "resources", "requests", EPHEMERAL_STORAGE)
        ),
        f"{OBJECT}{significance.label if significance else ''} writes to emptyDir {names} but "
        f"{_describe_missing_request(effective)}, so it is among the first evicted under disk "
        "pressure.",
        related=tuple(
            RelatedField(evaluated.workload.field_ref(disk.path), "disk-backed volume")
            for disk in disks
        ),
        severity=Severity.WARNING if significance and significance.strong else None,
    )


def _describe_missing_request(effective: EffectivePod) -> str:
    request = aggregate_container_requests(effective.pod).get(EPHEMERAL_STORAGE)
    if request is not None and request.nanos:
        return f"pod-level resources hide its {request} {EPHEMERAL_STORAGE} request"
    return f"requests no {EPHEMERAL_STORAGE}"
