"""QOS107: the QoS class of a pod depends on the Kubernetes version."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.qos_class import describe_pod_level_handling, find_qos_on_other_versions
from qoslint.core.findings import HERE, OBJECT, FieldPart, FieldRef, Problem, Severity
from qoslint.core.text import join_with_and
from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.pod import Resources
from qoslint.model.admission.pod_evaluation import PodEvaluation


def check_pod(evaluation: PodEvaluation) -> Iterator[Problem]:
    """Report the pod-level resources, as a note if only distant versions differ."""
    others = tuple(find_qos_on_other_versions(evaluation))
    if not others:
        return
    current = evaluation.features
    gates = (
        "" if current == resolve_features(current.version) else " with this cluster's feature gates"
    )
    role = describe_pod_level_handling(
        evaluation.effective.authored.resources or Resources(), current
    )
    near = any(other.is_near(current.version) for other in others)
    yield Problem(
        FieldRef(HERE, ("resources",), FieldPart.KEY),
        f"{OBJECT} is {evaluation.qos} on Kubernetes {current.version}{gates} ({role}) but "
        f"{join_with_and(map(str, others))}.",
        severity=None if near else Severity.NOTE,
    )
