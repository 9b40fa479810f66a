"""QOS608: a fractional CPU request denies a Guaranteed container exclusive cores."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.findings import HERE, OBJECT, FieldRef, Problem
from qoslint.k8s.api.pod import CPU, Container, ContainerType
from qoslint.k8s.api.qos import QOSClass
from qoslint.k8s.api.quantity import ZERO
from qoslint.model.admission.pod_evaluation import PodEvaluation
from qoslint.model.nodes.kubelet import Kubelet
from qoslint.model.nodes.placement import explain_node_mismatch

_MILLICORES_PER_CORE = 1000


def check_pod(evaluation: PodEvaluation) -> Iterator[Problem]:
    """Report each long-running container with a fractional request above one core."""
    if evaluation.qos is not QOSClass.GUARANTEED or evaluation.uses_pod_level_resources:
        return
    node = next(
        (
            kubelet.node.name
            for kubelet in evaluation.kubelets
            if _has_static_cpu_manager(kubelet, evaluation)
        ),
        None,
    )
    if node is None:
        return
    for path, container in evaluation.effective.pod.containers_with_paths():
        if _has_fractional_request(container):
            yield Problem(
                FieldRef(HERE, (*path, "resources", "limits", CPU)),
                f"Container {container.name!r} of {OBJECT} requests "
                f"{container.resources.requests[CPU]} CPU, not a whole number, so it gets no "
                f"exclusive cores on node {node}.",
            )


def _has_static_cpu_manager(kubelet: Kubelet, evaluation: PodEvaluation) -> bool:
    pod = evaluation.effective.pod
    static = kubelet.configuration.cpu_manager_policy == "static"
    return (
        static and kubelet.has_cgroups(pod) and explain_node_mismatch(kubelet.node, pod, "") is None
    )


def _has_fractional_request(container: Container) -> bool:
    millicores = container.resources.requests.get(CPU, ZERO).milli_value()
    return (
        container.type is not ContainerType.INIT
        and millicores > _MILLICORES_PER_CORE
        and millicores % _MILLICORES_PER_CORE != 0
    )
