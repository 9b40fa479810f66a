"""QOS810: an autoscaler targets the utilization of a resource that is not requested."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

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
from qoslint.plugin.workloads import AdmittedWorkload


class _MissingRequest(NamedTuple):
    scaler: HorizontalAutoscaler
    target: UtilizationTarget
    block: ResourceBlock


def check_amounts(workload: AdmittedWorkload) -> Iterator[Problem]:
    """Report, in one problem, the utilization targets that the controller cannot compute."""
    pod = workload.pod
    missing = []
    for scaler in workload.evaluated.scalers:
        for target in scaler.utilization:
            for block in target.find_missing_requests(pod.effective.pod, pod.effective.features):
                missing.append(_MissingRequest(scaler, target, block))
    if missing:
        missing.sort(key=lambda item: item.block.path[:2] != pod.main_container.path)
        yield _build_problem(workload, pod, missing)


def _build_problem(workload: WorkloadView, pod: PodView, missing: list[_MissingRequest]) -> Problem:
    targets, requests, remedies = [], [], []
    owners: dict[str, list[str]] = {}
    for scaler, target, block in missing:
        name, owner = format_resource_name(target.resource), describe_container(block.container)
        ref, remedy = _find_remedy(workload, pod, block, target.resource)
        metric = scaler.object.field_ref(target.path)
        targets.append(RelatedField(metric, f"{name} utilization target"))
        requests.append(RelatedField(ref, f"{owner} has no {name} request", needs_same_fix=True))
        remedies.append(remedy)
        owners.setdefault(name, []).append(owner)
    causes = "; ".join(
        f"no {name} request for {join_truncated(dict.fromkeys(owners[name]))}" for name in owners
    )
    # With a fixed number of replicas, an autoscaler has nothing to decide.
    is_fixed = all(item.scaler.min_replicas == item.scaler.max_replicas for item in missing)
    first, *others = dict.fromkeys(requests)
    return Problem(
        first.ref,
        f"The {missing[0].scaler.object.kind} of {OBJECT} cannot scale on {' or '.join(owners)} "
        f"utilization, because there is {causes}.",
        related=(*dict.fromkeys(targets), *others),
        severity=Severity.NOTE if is_fixed else None,
        group_key=f"{workload.evaluated.shared_label}: {causes}",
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
