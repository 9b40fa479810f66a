"""QOS506: an OOM kill terminates every process of a multi-process container."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.plugin import MEMORY, OBJECT, PodView, Problem, RuleOptions, matches_any_wildcard
from qoslint.plugin.workloads import AdmittedWorkload


def check_amounts(workload: AdmittedWorkload, options: RuleOptions) -> Iterator[Problem]:
    """Report each long-running container that matches `images` and has a memory limit."""
    pod = workload.pod
    nodes = _describe_affected_nodes(pod)
    if pod.is_windows or not nodes:
        return
    for container in pod.containers:
        if container.is_init or not matches_any_wildcard(container.image, options["images"]):
            continue
        limit = container.limit(MEMORY)
        if limit.nanos:
            yield Problem(
                container.ref("resources", "limits", MEMORY),
                f"{nodes}, all processes in {container.label} of {OBJECT} are "
                f"killed together at its memory limit {limit}.",
            )


def _describe_affected_nodes(pod: PodView) -> str:
    """Describe the nodes that default to group OOM kills; empty if there are none.

    On cgroup v2, that is the default (`pkg/kubelet/kubelet.go NewMainKubelet`).
    """
    nodes = [kubelet.node for kubelet in pod.kubelets]
    for node in nodes:
        if (node.os, node.cgroup) == ("linux", "v2") and "singleProcessOOMKill" not in node.kubelet:
            return f"On node {node.name}"
    return "" if nodes else "On nodes with cgroup v2"
