"""QOS103: a pod runs as BestEffort."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.qos_class import find_non_qos_resources
from qoslint.core.findings import HERE, OBJECT, FieldPart, FieldRef, Problem, Severity
from qoslint.core.span import FieldPath
from qoslint.k8s.api.pod import is_node_critical_pod
from qoslint.k8s.api.qos import QOSClass
from qoslint.model.admission.pod_evaluation import PodEvaluation
from qoslint.model.admission.wording import describe_best_effort


def check_pod(evaluation: PodEvaluation) -> Iterator[Problem]:
    """Report a BestEffort pod, as a note if it is node-critical.

    QOS104 covers pods that request resources other than CPU and memory.
    """
    if evaluation.qos is QOSClass.BEST_EFFORT and not any(find_non_qos_resources(evaluation)):
        pod = evaluation.effective.pod
        yield Problem(
            FieldRef(HERE, _get_resources_path(evaluation), FieldPart.KEY),
            f"{OBJECT} is {describe_best_effort(pod)}: {_describe_reason(evaluation)}.",
            severity=Severity.NOTE if is_node_critical_pod(pod) else None,
        )


def _get_resources_path(evaluation: PodEvaluation) -> FieldPath:
    if evaluation.uses_pod_level_resources:
        return ("resources",)
    return evaluation.effective.primary_outcome.to_effective_path(("containers", 0, "resources"))


def _describe_reason(evaluation: PodEvaluation) -> str:
    if evaluation.uses_pod_level_resources:
        return "its pod-level resources set no CPU or memory and override the containers"
    return "no container requests CPU or memory"
