"""QOS104: a pod is BestEffort although it requests devices, storage or huge pages."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.qos_class import find_non_qos_resources
from qoslint.core.findings import HERE, OBJECT, FieldRef, Problem, Severity
from qoslint.core.text import join_with_and
from qoslint.k8s.api.pod import is_node_critical_pod
from qoslint.k8s.api.qos import QOSClass
from qoslint.model.admission.pod_evaluation import PodEvaluation
from qoslint.model.admission.wording import (
    describe_best_effort,
    describe_container,
)


def check_pod(evaluation: PodEvaluation) -> Iterator[Problem]:
    """Report the first resource of a BestEffort pod that does not affect the QoS class."""
    if evaluation.qos is not QOSClass.BEST_EFFORT:
        return
    resources = tuple(find_non_qos_resources(evaluation))
    if resources:
        pod, first = evaluation.effective.pod, resources[0]
        descriptions = [
            resource.description for resource in resources if resource.container is first.container
        ]
        yield Problem(
            FieldRef(HERE, first.path),
            f"{OBJECT} is {describe_best_effort(pod)}: {describe_container(first.container)} "
            f"requests {join_with_and(descriptions)} but no CPU or memory.",
            severity=Severity.NOTE if is_node_critical_pod(pod) else None,
        )
