"""QOS607: a container runs only on nodes with swap but cannot use it."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.findings import HERE, OBJECT, FieldRef, Problem
from qoslint.k8s.api.pod import MEMORY, ContainerType
from qoslint.k8s.kubelet.cgroups import LIMITED_SWAP, NoSwapReason, find_no_swap_reason
from qoslint.model.admission.pod_evaluation import PodEvaluation
from qoslint.model.nodes.placement import explain_node_mismatch

_CONTAINER_LEVEL_REASONS = (NoSwapReason.NO_MEMORY, NoSwapReason.EQUAL)


def check_pod(evaluation: PodEvaluation) -> Iterator[Problem]:
    """Report each container that cannot swap, if all eligible nodes use LimitedSwap."""
    pod = evaluation.effective.pod
    kubelets = [
        kubelet
        for kubelet in evaluation.kubelets
        if explain_node_mismatch(kubelet.node, pod, "") is None
    ]
    if not kubelets or any(
        kubelet.configuration.swap_behavior != LIMITED_SWAP or not kubelet.has_cgroups(pod)
        for kubelet in kubelets
    ):
        return
    for path, container in pod.containers_with_paths():
        reason = find_no_swap_reason(pod, container, evaluation.qos, kubelets[0].features)
        if reason is None or container.type is ContainerType.INIT:
            continue
        field = ("requests", MEMORY) if reason in _CONTAINER_LEVEL_REASONS else ()
        yield Problem(
            FieldRef(HERE, (*path, "resources", *field)),
            f"Container {container.name!r} of {OBJECT} cannot use {LIMITED_SWAP} on node "
            f"{kubelets[0].node.name} because {reason}.",
        )
