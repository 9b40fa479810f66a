"""QOS506: an OOM kill terminates every process of a multi-process container."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import RuleOptions
from qoslint.core.findings import HERE, OBJECT, FieldRef, Problem
from qoslint.k8s.api.pod import MEMORY, ContainerType
from qoslint.k8s.kubelet.cgroups import get_container_limit
from qoslint.model.admission.pod_evaluation import PodEvaluation
from qoslint.model.admission.wording import describe_container
from qoslint.model.manifests.selectors import matches_any_wildcard
from qoslint.model.nodes.kubelet import Kubelet

_SETTING = "singleProcessOOMKill"


def check_pod(evaluation: PodEvaluation, options: RuleOptions) -> Iterator[Problem]:
    """Report each long-running container that matches `images` and has a memory limit."""
    pod = evaluation.effective.pod
    nodes = _describe_affected_nodes(evaluation)
    if pod.os == "windows" or not nodes:
        return
    for path, container in pod.containers_with_paths():
        limit = get_container_limit(pod, container, MEMORY, evaluation.features)
        running = container.type is not ContainerType.INIT
        if running and limit.nanos and matches_any_wildcard(container.image, options["images"]):
            yield Problem(
                FieldRef(HERE, (*path, "resources", "limits", MEMORY)),
                f"{nodes}, all processes in {describe_container(container)} of {OBJECT} are "
                f"killed together at its memory limit {limit}.",
            )


def _describe_affected_nodes(evaluation: PodEvaluation) -> str:
    """Describe the nodes that default to group OOM kills; empty if there are none."""
    if not evaluation.kubelets:
        return "On nodes with cgroup v2"
    names = [
        kubelet.node.name for kubelet in evaluation.kubelets if _has_default_group_kill(kubelet)
    ]
    return f"On node {names[0]}" if names else ""


def _has_default_group_kill(kubelet: Kubelet) -> bool:
    """Follow `pkg/kubelet/kubelet.go NewMainKubelet`: cgroup v2 defaults to group kills."""
    node = kubelet.node
    return node.os == "linux" and node.cgroup == "v2" and _SETTING not in node.kubelet
