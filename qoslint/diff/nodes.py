"""Changes to node profiles."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.nodes.kubelet import Kubelet, find_configured_threshold
from qoslint.core.results.findings import FieldRef
from qoslint.core.schema import thaw_json
from qoslint.core.span import format_field_path
from qoslint.diff.fields import diff_masked
from qoslint.diff.matching import ClusterPair
from qoslint.diff.records import (
    FieldChange,
    InputChangeType,
    NodeChange,
    PropertyChange,
    PropertyKey,
    PropertyValue,
    RevisionRef,
    RevisionSide,
)
from qoslint.eviction.population import get_exclusion_reason


def diff_nodes(clusters: ClusterPair) -> Iterator[NodeChange]:
    """Yield the added, deleted and changed node profiles of a cluster, sorted by name."""
    before = {kubelet.node.name: kubelet for kubelet in _get_kubelets(clusters.before)}
    after = {kubelet.node.name: kubelet for kubelet in _get_kubelets(clusters.after)}
    cluster = clusters.latest
    for name in sorted({*before, *after}):
        old, new = before.get(name), after.get(name)
        if new is None or old is None:
            if clusters.before and clusters.after:
                yield _build_presence_change(cluster, name, old, new)
        elif differences := tuple(_diff_node_properties(old, new)):
            yield NodeChange(
                cluster.cluster.name,
                name,
                InputChangeType.CHANGED,
                differences,
                diff_node_fields(old, new),
                tuple(_iter_eligible_workloads(cluster, new)),
            )


def _build_presence_change(
    cluster: EvaluatedCluster, name: str, old: Kubelet | None, new: Kubelet | None
) -> NodeChange:
    side, kubelet = (RevisionSide.HEAD, new) if new else (RevisionSide.BASE, old)
    assert kubelet is not None
    ref = RevisionRef(side, kubelet.node.ref)
    edit = FieldChange("", None, "present", ref) if new else FieldChange("", "present", None, ref)
    change_type = InputChangeType.ADDED if new else InputChangeType.DELETED
    pods = tuple(_iter_eligible_workloads(cluster, new)) if new else ()
    return NodeChange(cluster.cluster.name, name, change_type, (), (edit,), pods)


def _get_kubelets(cluster: EvaluatedCluster | None) -> tuple[Kubelet, ...]:
    return cluster.kubelets if cluster else ()


def _iter_eligible_workloads(
    cluster: EvaluatedCluster, kubelet: Kubelet
) -> Iterator[EvaluatedWorkload]:
    for evaluation, workloads in cluster.evaluations:
        yield from (
            evaluated
            for evaluated in workloads
            if get_exclusion_reason(kubelet, evaluated, evaluation) is None
        )


def _diff_node_properties(old: Kubelet, new: Kubelet) -> Iterator[PropertyChange]:
    before, after = dict(_iter_node_properties(old)), dict(_iter_node_properties(new))
    for field in dict.fromkeys((*before, *after)):
        if before.get(field) != after.get(field):
            yield PropertyChange(PropertyKey(field), before.get(field), after.get(field))


def _iter_node_properties(kubelet: Kubelet) -> Iterator[tuple[str, PropertyValue]]:
    node, allocatable = kubelet.node, kubelet.resources.allocatable
    yield "version", str(node.version)
    for name, quantity in node.capacity.items():
        yield f"capacity.{name}", quantity.canonical()
    if allocatable:
        for name, quantity in allocatable.allocatable.items():
            yield f"allocatable.{name}", quantity.canonical()
    for threshold in kubelet.resources.thresholds or ():
        configured = find_configured_threshold(threshold, kubelet)
        if configured.signal is threshold.signal:  # skip derived copies
            yield f"{configured.field}[{threshold.signal}]", configured.text


def diff_node_fields(old: Kubelet, new: Kubelet) -> tuple[FieldChange, ...]:
    """Return the changed fields of a node profile and its kubelet configuration."""
    return tuple(_iter_node_edits(old, new)) or (
        FieldChange("", None, None, RevisionRef(RevisionSide.HEAD, new.node.ref)),
    )


def _iter_node_edits(old: Kubelet, new: Kubelet) -> Iterator[FieldChange]:
    before, after = old.node.kubelet, new.node.kubelet
    for name in dict.fromkeys((*before, *after)):
        old_setting, new_setting = before.get(name), after.get(name)
        for edit in diff_masked(
            thaw_json(old_setting.value) if old_setting else None,
            thaw_json(new_setting.value) if new_setting else None,
            (name,),
        ):
            removed = edit.after is None and old_setting is not None
            side, setting = (
                (RevisionSide.BASE, old_setting)
                if removed
                else (RevisionSide.HEAD, new_setting or old_setting)
            )
            assert setting is not None
            field_ref = FieldRef(setting.ref.object, (*setting.ref.path, *edit.path))
            yield FieldChange(
                format_field_path((name, *edit.path)),
                edit.before,
                edit.after,
                RevisionRef(side, field_ref),
            )
    for name in dict.fromkeys((*old.node.capacity, *new.node.capacity)):
        old_capacity, new_capacity = old.node.capacity.get(name), new.node.capacity.get(name)
        if old_capacity != new_capacity:
            path = (*new.node.ref.path, "capacity", name)
            ref = RevisionRef(RevisionSide.HEAD, FieldRef(new.node.ref.object, path))
            texts = (old_capacity and str(old_capacity), new_capacity and str(new_capacity))
            yield FieldChange(f"capacity.{name}", texts[0] or None, texts[1] or None, ref)
    if old.node.version != new.node.version:
        path = (*new.node.ref.path, "version")
        ref = RevisionRef(RevisionSide.HEAD, FieldRef(new.node.ref.object, path))
        yield FieldChange("version", str(old.node.version), str(new.node.version), ref)
