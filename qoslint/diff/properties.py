"""The properties of an effective pod that are compared between revisions."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from qoslint.cluster.admission.effective_pod import EffectivePod
from qoslint.cluster.nodes.kubelet import Kubelet
from qoslint.diff.records import PropertyChange, PropertyKey, PropertyValue, WorkloadChange
from qoslint.k8s.api.pod import Container, Resources
from qoslint.k8s.kubelet.oom import get_container_oom_score_adjust

ADMITTED = PropertyKey("admitted")
QOS_CLASS = PropertyKey("qosClass")
PRIORITY = PropertyKey("priority")
REPLICAS = PropertyKey("replicas")
CONTAINER = "container"
SCORE = "oomScoreAdj"
RANK = "evictionRank"

PodProperties = Mapping[PropertyKey, PropertyValue]


def get_pod_properties(effective: EffectivePod, kubelets: Sequence[Kubelet]) -> PodProperties:
    """Return the properties of a pod; a rejected pod has only `admitted`."""
    return dict(_iter_properties(effective, kubelets))


def _iter_properties(
    effective: EffectivePod, kubelets: Sequence[Kubelet]
) -> Iterator[tuple[PropertyKey, PropertyValue]]:
    admitted = effective.admitted
    yield ADMITTED, admitted
    if admitted is False:
        return
    pod, qos = effective.pod, effective.primary_outcome.qos
    yield QOS_CLASS, " or ".join(effective.possible_classes) or None
    yield PRIORITY, pod.priority
    yield PropertyKey("preemptionPolicy"), pod.preemption_policy
    if pod.resources is not None:
        yield from iter_resource_properties(pod.resources, "")
    for name, quantity in (pod.overhead or {}).items():
        yield PropertyKey(f"overhead.{name}"), quantity.canonical()
    for _, container in pod.containers_with_paths():
        yield PropertyKey(CONTAINER, container.name), str(container.type)
        yield from iter_resource_properties(container.resources, container.name)
        for kubelet in kubelets:
            if qos and kubelet.has_cgroups(pod):
                score = get_container_oom_score_adjust(
                    pod, container, qos, kubelet.node.memory_bytes, kubelet.features
                )
                yield PropertyKey(SCORE, container.name, kubelet.node.name), score


def iter_resource_properties(
    resources: Resources, container: str
) -> Iterator[tuple[PropertyKey, PropertyValue]]:
    """Yield the requests and limits of a container or, for "", of the pod."""
    for key, amounts in (("requests", resources.requests), ("limits", resources.limits)):
        for name, quantity in amounts.items():
            field = f"{key}.{name}" if container else f"resources.{key}.{name}"
            yield PropertyKey(field, container), quantity.canonical()


def diff_properties(before: PodProperties, after: PodProperties) -> Iterator[PropertyChange]:
    """Yield the changed properties, pod-level ones first.

    If either pod is rejected, only admission and QoS class are compared. An added or removed
    container is one change. Nodes missing from either revision are ignored.
    """
    rejected = before.get(ADMITTED) is False or after.get(ADMITTED) is False
    nodes = _get_node_names(before) & _get_node_names(after)
    missing = {key.container for key in before.keys() ^ after.keys() if key.field == CONTAINER}
    for key in sorted(dict.fromkeys((*before, *after)), key=_get_sort_key):
        if before.get(key) == after.get(key):
            continue
        if rejected and key not in (ADMITTED, QOS_CLASS):
            continue
        if key.node and key.node not in nodes:
            continue
        if key.container in missing and key.field != CONTAINER:
            continue
        yield PropertyChange(key, before.get(key), after.get(key))


def _get_sort_key(key: PropertyKey) -> int:
    """Order pod properties, container presence, container resources, then OOM scores."""
    if key.field in (CONTAINER, SCORE):
        return 1 if key.field == CONTAINER else 3
    return 2 if key.container else 0


def _get_node_names(properties: PodProperties) -> set[str]:
    return {key.node for key in properties if key.node}


def find_changed_container(change: WorkloadChange, name: str) -> Container | None:
    """Return container `name` from the head pod, else from the base pod, else None."""
    for side in (change.after, change.before):
        if side and side.effective:
            for _, container in side.effective.pod.containers_with_paths():
                if container.name == name:
                    return container
    return None
