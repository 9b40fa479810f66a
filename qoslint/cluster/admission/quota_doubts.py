"""The reasons why a quota that rejects a pod may do no harm in the cluster."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from qoslint.cluster.admission.effective_pod import EffectivePod
from qoslint.cluster.admission.rejections import WorkloadRejection
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.manifests.workloads import Workload
from qoslint.core.fields import get_field
from qoslint.core.results.doubts import Doubt, DoubtKind
from qoslint.k8s.api.admission_outcome import AdmissionStage

_NO_PODS = Doubt(
    DoubtKind.NO_PODS,
    "the workload is suspended or has no replicas. It becomes an error once it asks for a pod",
    "",
)
_POSSIBLE_DEFAULTS = Doubt(
    DoubtKind.CLUSTER_DEFAULTS,
    "a LimitRange that may apply to the pod supplies what the quota requires",
    "say which LimitRanges the cluster has, with `context` or `clusters` in .qoslint.yaml",
)


def add_quota_doubts(
    rejections: tuple[WorkloadRejection, ...],
    workload: Workload,
    alternatives: Iterable[tuple[KubeObject, EffectivePod]],
    cluster: Cluster,
) -> tuple[WorkloadRejection, ...]:
    """Return a workload's rejections, with further doubts on those by a quota.

    `alternatives` has each object that only may apply, with the pod if it does.
    """
    if not rejections:
        return ()
    doubts = []
    if any(_may_supply_defaults(obj, pod, cluster) for obj, pod in alternatives):
        doubts.append(_POSSIBLE_DEFAULTS)
    if _asks_for_no_pod(workload) and not _can_be_scaled_up(workload, cluster):
        doubts.append(_NO_PODS)
    result = list(rejections)
    for index, rejection in enumerate(rejections):
        if rejection.stage is AdmissionStage.RESOURCE_QUOTA:
            result[index] = replace(rejection, doubts=(*doubts, *rejection.doubts))
    return tuple(result)


def _may_supply_defaults(obj: KubeObject, pod: EffectivePod, cluster: Cluster) -> bool:
    """Return whether a LimitRange that only may apply gets a pod admitted.

    One that names no namespace, that another environment has, or that GitOps leaves out, is too
    weak an excuse, unless it is under `context`.
    """
    if obj.kind != "LimitRange" or obj.namespace is None or pod.admitted is False:
        return False
    if obj.is_under(cluster.context_paths):
        return True
    graph, own = cluster.inventory.graph, cluster.variant
    is_of_other_environment = own is not None and graph.variants.find(obj.route) not in ("", own)
    return not (is_of_other_environment or graph.is_unreached(obj.route))


def _asks_for_no_pod(workload: Workload) -> bool:
    obj = workload.object
    if obj.group == "batch":
        return get_field(obj.data, "spec", "suspend") is True
    # Without the field, an operator may scale up from zero by itself, as Knative does.
    return workload.replicas == 0 and get_field(obj.data, "spec", "replicas") == 0


def _can_be_scaled_up(workload: Workload, cluster: Cluster) -> bool:
    has_scaler = bool(cluster.find_scalers(workload.controller))
    return has_scaler or bool(cluster.list_pod_starters(workload.object))
