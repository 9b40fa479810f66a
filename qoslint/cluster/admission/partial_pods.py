"""Admission results for pods that an operator or a placeholder leaves partly unknown."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from qoslint.cluster.admission.rejections import WorkloadRejection, classify_rejection
from qoslint.cluster.assembly.cluster import list_priority_class_names
from qoslint.cluster.manifests.kinds import GapExtent, ModelGap
from qoslint.cluster.manifests.objects import RESOURCE_LISTS, iter_authored_containers
from qoslint.cluster.manifests.placeholders import has_placeholder
from qoslint.cluster.manifests.quantities import find_block_quantities, find_requests_above_limits
from qoslint.cluster.manifests.workloads import PATCHED, UNKNOWN_KIND, Workload
from qoslint.cluster.scopes import NamespaceScope
from qoslint.core.fields import as_str
from qoslint.core.span import get_at_path
from qoslint.k8s.admission.scope import AdmissionScope
from qoslint.k8s.api.admission_outcome import (
    AdmissionOutcome,
    AdmissionRejection,
    AdmissionStage,
    RejectionReason,
    UnknownDependency,
)
from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import CPU, MEMORY, Pod
from qoslint.k8s.api.qos import QOSClass, compute_pod_qos, iter_qos_blocks

OPERATOR_CHANGES = UnknownDependency("operator", "changes", ())


def remove_assumed_containers(pod: Pod, gaps: Sequence[ModelGap]) -> Pod:
    """Return the pod without the containers whose resources are only the operator's defaults."""
    assumed = _get_assumed_names(gaps)
    return pod._replace(
        containers=tuple(item for item in pod.containers if item.name not in assumed),
        init_containers=tuple(item for item in pod.init_containers if item.name not in assumed),
    )


def find_possible_classes(
    authored: Pod, admitted: Pod, gaps: Sequence[ModelGap], features: Features
) -> set[QOSClass]:
    """Return the QoS classes that a pod can have after the operator's changes."""
    extents = {gap.extent for gap in gaps}
    if GapExtent.RESOURCES not in extents:
        known = compute_pod_qos(remove_assumed_containers(admitted, gaps), features)
        return {known, QOSClass.BURSTABLE} if GapExtent.SIDECARS in extents else {known}
    classes = set(QOSClass)
    for block in iter_qos_blocks(remove_assumed_containers(authored, gaps), features):
        for name in (CPU, MEMORY):
            lists = (block.resources.requests, block.resources.limits)
            amounts = {entries[name].nanos for entries in lists if name in entries}
            if any(amounts):
                classes.discard(QOSClass.BEST_EFFORT)
            if len(amounts) > 1:
                classes.discard(QOSClass.GUARANTEED)
    return classes


def drop_uncertain_rejections(
    outcome: AdmissionOutcome, gaps: Sequence[ModelGap], scope: AdmissionScope
) -> AdmissionOutcome:
    """Keep only the rejections that no operator change can prevent.

    Admission becomes unknown if a LimitRange or quota would see the unknown values.
    """
    if not gaps or not (outcome.rejections or scope.limit_ranges or scope.quotas):
        return outcome
    certain = tuple(item for item in outcome.rejections if _is_certain(item, outcome, gaps, scope))
    return outcome._replace(rejections=certain).with_unknown(OPERATOR_CHANGES)


def depends_on_defaults(
    rejection: AdmissionRejection,
    outcome: AdmissionOutcome,
    workload: Workload,
    scope: AdmissionScope,
) -> bool:
    """Return whether an operator that is configured differently could avoid the rejection."""
    gaps = workload.assumed_gaps
    if not gaps or _is_certain(rejection, outcome, gaps, scope):
        return False
    path = (*workload.spec_path, *outcome.to_authored_path(rejection.path))
    if classify_rejection(rejection, path, workload) is RejectionReason.REQUEST_ABOVE_LIMIT:
        request, limit = ((*path[:-2], key, path[-1]) for key in RESOURCE_LISTS)
        return not (workload.is_declared(request) and workload.is_declared(limit))
    return True


def _is_certain(
    rejection: AdmissionRejection,
    outcome: AdmissionOutcome,
    gaps: Sequence[ModelGap],
    scope: AdmissionScope,
) -> bool:
    assumed, extents = _get_assumed_names(gaps), {gap.extent for gap in gaps}
    are_others_exact = extents == {GapExtent.SIDECARS}
    if rejection.stage is AdmissionStage.RESOURCE_QUOTA:
        return are_others_exact and not assumed.issuperset(rejection.containers)
    container = dict(outcome.pod.containers_with_paths()).get(rejection.path[:2])
    if container is None:  # a LimitRange for whole pods needs every container's resources
        return rejection.stage is not AdmissionStage.LIMIT_RANGER
    if container.name in assumed or are_others_exact:
        return container.name not in assumed
    is_defaulted = any(
        change.stage is AdmissionStage.LIMIT_RANGER
        and change.path == (*rejection.path[:3], "limits", rejection.path[-1])
        for change in outcome.changes
    )
    # An operator that computes amounts, such as KubeVirt, may add the limits that a quota requires.
    if is_defaulted and (extents & {GapExtent.RESOURCES, GapExtent.OVERRIDES} or scope.quotas):
        return False
    cause = rejection.cause
    is_above_maximum = cause is not None and cause.path[-2:-1] == ("max",)
    return rejection.stage is AdmissionStage.VALIDATION or is_above_maximum


def _get_assumed_names(gaps: Sequence[ModelGap]) -> set[str]:
    return {name for gap in gaps for name in gap.containers}


def check_declared_fields(workload: Workload, scope: NamespaceScope) -> Iterator[WorkloadRejection]:
    """Yield the rejections that follow from single fields, whatever else the pod gets."""
    unknown = workload.unknown_pods
    if PATCHED in workload.tags:
        return
    assumed = _get_assumed_names((*workload.gaps, *workload.assumed_gaps))
    if unknown:
        blocks = unknown.resources
    else:
        # Regular containers come first, as in the API server's validation.
        blocks = tuple(
            (*workload.spec_path, *path, "resources")
            for path, container in sorted(iter_authored_containers(workload.pod_spec))
            if as_str(container.get("name")) not in assumed
        )
    condition = ", if the operator copies it to a pod" if UNKNOWN_KIND in workload.tags else ""
    for request, limit in find_requests_above_limits(find_block_quantities(workload.data, blocks)):
        # Some operators read a limit of zero as no limit.
        if limit.quantity is not None and limit.quantity.nanos:
            message = f"{request.resource} request {request.value} exceeds the limit {limit.value}"
            yield WorkloadRejection(
                AdmissionStage.VALIDATION,
                message + condition,
                request.path,
                RejectionReason.REQUEST_ABOVE_LIMIT,
                condition=condition,
            )
    if not unknown:
        return
    for path in unknown.priority_classes:
        name = as_str(get_at_path(workload.data, path))
        is_decided = scope.scope.decides_priority_class(name) and not has_placeholder(name)
        if name and is_decided and name not in list_priority_class_names(scope):
            message = f"no PriorityClass with name {name} was found"
            yield WorkloadRejection(
                AdmissionStage.PRIORITY, message, path, RejectionReason.NO_PRIORITY_CLASS
            )
