"""QOS155: an injected container's oom_score_adj depends on native sidecar mode."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.findings import HERE, OBJECT, FieldPart, FieldRef, Problem
from qoslint.k8s.api.pod import Container, ContainerType, Pod
from qoslint.k8s.kubelet.oom import get_container_oom_score_adjust
from qoslint.model.admission.pod_evaluation import PodEvaluation
from qoslint.model.nodes.kubelet import Kubelet

_MODES = {ContainerType.SIDECAR: "native sidecar", ContainerType.CONTAINER: "regular container"}


def check_pod(evaluation: PodEvaluation) -> Iterator[Problem]:
    """Report each injected container and node for which the mode changes the score."""
    pod = evaluation.effective.pod
    containers = dict(pod.containers_with_paths())
    for path, injector in evaluation.effective.injected_containers:
        container = containers[path]
        if container.type not in _MODES:
            continue
        other_pod, other = _toggle_sidecar_mode(pod, container)
        for kubelet in evaluation.kubelets:
            if not kubelet.has_cgroups(pod):
                continue
            score = _compute_oom_score(evaluation, pod, container, kubelet)
            other_score = _compute_oom_score(evaluation, other_pod, other, kubelet)
            if score != other_score:
                yield Problem(
                    FieldRef(HERE, path, FieldPart.KEY),
                    f"Container {container.name!r} ({injector}) of {OBJECT} has oom_score_adj "
                    f"{score} as a {_MODES[container.type]} but {other_score} as a "
                    f"{_MODES[other.type]} on node {kubelet.node.name} (Kubernetes "
                    f"{kubelet.node.version}).",
                )


def _toggle_sidecar_mode(pod: Pod, container: Container) -> tuple[Pod, Container]:
    """Return the pod and container after moving it between containers and initContainers."""
    sidecar = container.type is ContainerType.SIDECAR
    other = container._replace(
        type=ContainerType.CONTAINER if sidecar else ContainerType.SIDECAR,
        restart_policy=None if sidecar else "Always",
    )
    containers = tuple(existing for existing in pod.containers if existing is not container)
    init_containers = tuple(
        existing for existing in pod.init_containers if existing is not container
    )
    if sidecar:
        containers = (*containers, other)
    else:
        init_containers = (other, *init_containers)
    return pod._replace(containers=containers, init_containers=init_containers), other


def _compute_oom_score(
    evaluation: PodEvaluation, pod: Pod, container: Container, kubelet: Kubelet
) -> int:
    return get_container_oom_score_adjust(
        pod, container, evaluation.qos, kubelet.node.memory_bytes, kubelet.features
    )
