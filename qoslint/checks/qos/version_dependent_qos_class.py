"""QOS107: the QoS class of a pod depends on the Kubernetes version."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.qos_class import describe_pod_level_handling, find_qos_on_other_versions
from qoslint.k8s.api.features import resolve_features
from qoslint.plugin import OBJECT, FieldPart, PodView, Problem, Severity, join_with_and


def check_pod(pod: PodView) -> Iterator[Problem]:
    """Report the pod-level resources, as a note if only distant versions differ."""
    others = list(find_qos_on_other_versions(pod.evaluation))
    block, features = pod.effective.authored.resources, pod.effective.features
    if not others or block is None:
        return
    version, handling = features.version, describe_pod_level_handling(block, features)
    gates = "" if features == resolve_features(version) else " with this cluster's feature gates"
    is_near = any(other.is_near(version) for other in others)
    yield Problem(
        pod.ref("resources", part=FieldPart.KEY),
        f"{OBJECT} is {pod.qos} on Kubernetes {version}{gates} ({handling}) but "
        f"{join_with_and(map(str, others))}.",
        severity=None if is_near else Severity.NOTE,
    )
