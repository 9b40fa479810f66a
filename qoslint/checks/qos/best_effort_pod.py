"""QOS103: a pod runs as BestEffort."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.qos_class import find_non_qos_resources
from qoslint.cluster.admission.wording import describe_best_effort_risk
from qoslint.core.results.findings import BuiltinProblem
from qoslint.plugin import OBJECT, ContainerView, FieldPart, Problem, QOSClass, Severity
from qoslint.plugin.workloads import AdmittedWorkload


def check_class(workload: AdmittedWorkload) -> Iterator[Problem]:
    """Report a BestEffort pod, as a note if the pod is node-critical.

    QOS104 covers pods that request resources other than CPU and memory.
    """
    pod = workload.pod
    if workload.evaluated.scaled:  # Its VerticalPodAutoscaler adds requests, as QOS806 notes.
        return
    if pod.qos is not QOSClass.BEST_EFFORT or any(find_non_qos_resources(pod.evaluation)):
        return
    others: list[ContainerView] = []
    if pod.evaluation.uses_pod_level_resources:
        ref = pod.ref("resources", part=FieldPart.KEY)
        reason = "the pod-level resources set no CPU or memory and override the containers"
    else:
        ref = pod.main_container.ref("resources", part=FieldPart.KEY)
        reason = "no container requests CPU or memory"
        others = pod.list_unsized_containers()[1:]
    risk, plural_risk = describe_best_effort_risk(pod.effective.pod)
    yield BuiltinProblem(
        ref,
        f"{OBJECT} is BestEffort, because {reason}. {risk}",
        related=tuple(item.report_unsized("resources", part=FieldPart.KEY) for item in others),
        severity=Severity.NOTE if pod.is_node_critical else None,
        heading=f"These workloads are BestEffort, because {reason}. {plural_risk}",
        entry_text=OBJECT,
        consequence=f"As a result, {OBJECT} is BestEffort",
    )
