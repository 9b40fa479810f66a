"""QOS810: an autoscaler targets the utilization of a resource that is not requested."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.admission.wording import describe_container, format_resource_name
from qoslint.cluster.manifests.autoscalers import HorizontalAutoscaler
from qoslint.k8s.api.qos import ResourceBlock
from qoslint.k8s.api.utilization import UtilizationTarget
from qoslint.plugin import (
    OBJECT,
    FieldRef,
    PodView,
    Problem,
    RelatedField,
    Severity,
    WorkloadView,
    join_truncated,
)


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    """Report each utilization target that the controller cannot compute."""
    pod = workload.pod if workload.evaluated.scalers else None
    if pod is None or workload.is_changed_by_operator or pod.effective.unknown_mutators:
        return
    for scaler in workload.evaluated.scalers:
        for target in scaler.utilization:
            if missing := target.find_missing_requests(pod.effective.pod, pod.effective.features):
                missing.sort(key=lambda block: block.path[:2] != pod.main_container.path)
                yield _build_problem(workload, pod, scaler, target, missing)


def _build_problem(
    workload: WorkloadView,
    pod: PodView,
    scaler: HorizontalAutoscaler,
    target: UtilizationTarget,
    missing: list[ResourceBlock],
) -> Problem:
    name = format_resource_name(target.resource)
    owners = [describe_container(block.container) for block in missing]
    refs, remedies = [], []
    for block in missing:
        ref, remedy = _find_remedy(workload, pod, block, target.resource)
        refs.append(ref)
        remedies.append(remedy)
    related = [RelatedField(scaler.object.field_ref(target.path), f"{name} utilization target")]
    for ref, owner in zip(refs[1:], owners[1:], strict=True):
        related.append(RelatedField(ref, f"{owner} has no {name} request", needs_same_fix=True))
    return Problem(
        refs[0],
        f"The {scaler.object.kind} of {OBJECT} cannot scale on {name} utilization: "
        f"no {name} request for {join_truncated(owners)}.",
        related=tuple(related),
        # With a fixed number of replicas, the autoscaler has nothing to decide.
        severity=Severity.NOTE if scaler.min_replicas == scaler.max_replicas else None,
        help=" ".join(dict.fromkeys(remedies)),
    )


def _find_remedy(
    workload: WorkloadView, pod: PodView, block: ResourceBlock, resource: str
) -> tuple[FieldRef, str]:
    """Return where to request the resource for one block, and a sentence that says how."""
    origin = pod.effective.primary_outcome.find_origin(block.path)
    injector = origin.injector if origin and origin.authored_path is None else ""
    for applied in pod.effective.injection.applied:
        if block.container and applied.name == injector:
            key = applied.find_annotation(block.container.name, ("requests", resource))
            place = f"the pod annotation `{key}`" if key else f"the configuration of {applied.name}"
            remedy = f"Set the request of {block.container.name!r} in {place}."
            return workload.evaluated.trigger_ref(applied.trigger), remedy
    remedy = f"Set requests.{resource} on each container."
    if block.container is None:
        remedy = f"Set requests.{resource} in the pod-level resources."
    return pod.ref(*block.path, "requests", resource), remedy
