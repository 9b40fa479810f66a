"""The default requests of GKE Autopilot, for general-purpose pods in a cluster with bursting.

Source: https://cloud.google.com/kubernetes-engine/docs/concepts/autopilot-resource-requests
"""

from __future__ import annotations

from qoslint.core.fields import as_mapping
from qoslint.k8s.admission.assignments import ResourceAssignment
from qoslint.k8s.api.decoding import DecodeError
from qoslint.k8s.api.pod import CPU, EPHEMERAL_STORAGE, MEMORY, ContainerType, Pod
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.api.workloads import decode_pod_spec
from qoslint.model.injection.kyverno import AUTOGEN_KINDS
from qoslint.model.injection.matching import Match
from qoslint.model.injection.mutations import MutatingPolicy, UnsupportedMutationError
from qoslint.model.manifests.workloads import Workload

_DEFAULTS = {CPU: "500m", MEMORY: "2Gi", EPHEMERAL_STORAGE: "1Gi"}
_DAEMON_DEFAULTS = {CPU: "50m", MEMORY: "100Mi", EPHEMERAL_STORAGE: "100Mi"}
_MINIMUMS = {CPU: "50m", MEMORY: "52Mi"}
_DAEMON_MINIMUMS = {CPU: "1m", MEMORY: "2Mi"}
_MAXIMUMS = {CPU: "30", MEMORY: "110Gi"}
_MAX_GIB_PER_CPU = 6.5
_NEUTRAL_LABELS = {"kubernetes.io/os", "topology.kubernetes.io/zone", "cloud.google.com/gke-spot"}
_SAFE_TO_EVICT = "cluster-autoscaler.kubernetes.io/safe-to-evict"


def build_autopilot_policy(workload: Workload) -> MutatingPolicy:
    """Return Autopilot's defaults for a workload, or an unknown effect if it adjusts more."""
    policy = MutatingPolicy(
        "GKE Autopilot",
        "it adjusts container resources",
        workload.field_ref(("containers",)),
        lambda request: Match.of(request.kind == "Pod" and request.namespace != "kube-system"),
        autogen_kinds=AUTOGEN_KINDS,
    )
    try:
        pod = decode_pod_spec(workload.pod_spec, workload.pod_annotations)
        return policy._replace(assignments=_compute_defaults(workload, pod))
    except UnsupportedMutationError as error:
        return policy._replace(description=str(error))
    except DecodeError:
        return policy


def _compute_defaults(workload: Workload, pod: Pod) -> tuple[ResourceAssignment, ...]:
    if (
        dict(pod.node_selector).keys() - _NEUTRAL_LABELS
        or any(as_mapping(workload.pod_spec.get("affinity")).values())
        or workload.pod_annotations.get(_SAFE_TO_EVICT) == "false"
    ):
        raise UnsupportedMutationError("its defaults and minimums depend on the pod's placement")
    is_daemon = workload.object.kind == "DaemonSet"
    defaults = _DAEMON_DEFAULTS if is_daemon else _DEFAULTS
    totals = dict.fromkeys(defaults, 0)
    assignments = []
    for path, container in pod.containers_with_paths():
        declared = container.resources.limits.with_items(container.resources.requests)
        missing = {CPU, MEMORY} - declared.keys()
        if len(missing) == 1 or (missing and container.type is not ContainerType.CONTAINER):
            raise UnsupportedMutationError(f"it derives the missing requests of {container.name!r}")
        for name, default in defaults.items():
            value = declared.get(name, parse_quantity(default))
            totals[name] += 0 if container.type is ContainerType.INIT else value.nanos
            fields = ("requests", "limits") if name == EPHEMERAL_STORAGE else ("requests",)
            assignments += [
                ResourceAssignment(str(path[0]), container.name, key, name, value, key == "limits")
                for key in fields
            ]
    for name, minimum in (_DAEMON_MINIMUMS if is_daemon else _MINIMUMS).items():
        maximum = _MAXIMUMS[name]
        if not parse_quantity(minimum).nanos <= totals[name] <= parse_quantity(maximum).nanos:
            raise UnsupportedMutationError(
                f"it requires a {name} request of {minimum} to {maximum}"
            )
    if not is_daemon and not 1 <= totals[MEMORY] / (totals[CPU] * 2**30) <= _MAX_GIB_PER_CPU:
        raise UnsupportedMutationError("it raises requests to reach 1 to 6.5 GiB of memory per CPU")
    return tuple(assignments)
