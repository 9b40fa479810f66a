"""QOS305: a system DaemonSet or node agent has no more than the default priority."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from qoslint.analysis.priorities import report_low_priority
from qoslint.core.fields import iter_mappings
from qoslint.plugin import Problem, RuleOptions, Severity, WorkloadView

_HOST_NAMESPACES = ("hostNetwork", "hostPID", "hostIPC")
_CONSEQUENCE = "so a pod can stay Pending if its node is full"


def check_workload(workload: WorkloadView, options: RuleOptions) -> Iterator[Problem]:
    """Report a DaemonSet in `namespaces`. Elsewhere, report only a node agent, as a note."""
    if workload.kind != "DaemonSet":
        return
    if workload.is_in_namespace(options["namespaces"]):
        yield from report_low_priority(workload.evaluated, _CONSEQUENCE)
    elif _is_node_agent(workload):
        for problem in report_low_priority(workload.evaluated, _CONSEQUENCE):
            yield replace(
                problem,
                severity=Severity.NOTE,
                group_key=workload.evaluated.shared_label,
                help="Create a PriorityClass with a higher value than your applications have, and "
                "name it in `priorityClassName`.",
            )


def _is_node_agent(workload: WorkloadView) -> bool:
    spec = workload.evaluated.workload.pod_spec
    if any(spec.get(field) is True for field in _HOST_NAMESPACES):
        return True
    for container in iter_mappings(spec.get("containers")):
        if any(port.get("hostPort") for port in iter_mappings(container.get("ports"))):
            return True
    return any(volume.get("hostPath") for volume in iter_mappings(spec.get("volumes")))
