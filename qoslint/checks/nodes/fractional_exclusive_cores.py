"""QOS608: a fractional CPU request denies a Guaranteed container exclusive cores."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.nodes.placement import explain_node_mismatch
from qoslint.plugin import CPU, OBJECT, PodView, Problem, QOSClass

_MILLICORES_PER_CORE = 1000


def check_pod(pod: PodView) -> Iterator[Problem]:
    """Report each long-running container with a fractional request above one core."""
    if pod.qos is not QOSClass.GUARANTEED or pod.evaluation.uses_pod_level_resources:
        return
    node = _find_static_cpu_node(pod)
    if node is None:
        return
    for container in pod.containers:
        request = container.request(CPU)
        cores, millicores = divmod(request.milli_value(), _MILLICORES_PER_CORE)
        if cores and millicores and not container.is_init:
            yield Problem(
                container.ref("resources", "limits", CPU),
                f"Container {container.name!r} of {OBJECT} requests {request} CPU, not a whole "
                f"number, so it gets no exclusive cores on node {node}.",
            )


def _find_static_cpu_node(pod: PodView) -> str | None:
    """Name the first node profile that can run the pod and gives out exclusive cores."""
    spec = pod.effective.pod
    for kubelet in pod.kubelets:
        if kubelet.configuration.cpu_manager_policy != "static" or not kubelet.has_cgroups(spec):
            continue
        if explain_node_mismatch(kubelet.node, spec, "") is None:
            return kubelet.node.name
    return None
