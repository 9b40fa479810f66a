"""QOS107: the QoS class of a pod depends on the Kubernetes version."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.qos_class import describe_pod_level_handling, find_qos_on_other_versions
from qoslint.k8s.api.features import resolve_features
from qoslint.plugin import OBJECT, FieldPart, PodView, Problem, Severity, join_with_and


def check_pod(pod: PodView) -> Iterator[Problem]:
    """Report pod-level resources that are dropped, or give another class on another version.

    The problem is a note if the resources apply, and only distant versions differ.
    """
    block, features = pod.effective.authored.resources, pod.effective.features
    if block is None:
        return
    others = list(find_qos_on_other_versions(pod.evaluation))
    is_dropped = bool(block.requests or block.limits) and pod.effective.pod.resources is None
    if not (others or is_dropped):
        return
    version, handling = features.version, describe_pod_level_handling(block, features)
    gates = "" if features == resolve_features(version) else " with this cluster's feature gates"
    difference = f" but {join_with_and(map(str, others))}" if others else ""
    is_near = any(other.is_near(version) for other in others)
    main = pod.main_container
    written = [i.resources for i in pod.effective.authored.containers if i.name == main.name]
    advice = f"Move `resources` into {main.label}, beside `image`."
    if any(item.requests or item.limits for item in written):
        advice += " Merge it with the `resources` that the container already has."
    yield Problem(
        pod.ref("resources", part=FieldPart.KEY),
        f"{OBJECT} is {pod.qos} on Kubernetes {version}{gates} ({handling}){difference}.",
        severity=None if is_near or is_dropped else Severity.NOTE,
        help=advice if is_dropped else "",
    )
