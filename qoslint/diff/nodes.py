"""Changes to node profiles and to the eviction ranks of their pods."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import islice
from typing import NamedTuple

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.nodes.kubelet import Kubelet, find_configured_threshold
from qoslint.core.findings import FieldRef
from qoslint.core.schema import thaw_json
from qoslint.core.span import format_field_path
from qoslint.diff.fields import diff_json
from qoslint.diff.matching import ClusterPair, WorkloadPair
from qoslint.diff.records import (
    FieldChange,
    InputChangeType,
    NodeChange,
    PropertyChange,
    PropertyKey,
    PropertyValue,
    RankChange,
    RankRange,
    RevisionRef,
    RevisionSide,
)
from qoslint.eviction.bounds import build_key_curves
from qoslint.eviction.node_ranking import build_candidate_set
from qoslint.eviction.population import build_population, get_exclusion_reason
from qoslint.eviction.usage import EvictionCandidate
from qoslint.k8s.eviction.ranking import RankKey
from qoslint.k8s.kubelet.thresholds import Signal
from qoslint.usage.measurements import NO_MEASUREMENTS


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
    for name, quantity in allocatable.allocatable.items() if allocatable else ():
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
        for edit in diff_json(
            thaw_json(old_setting.value) if old_setting else None,
            thaw_json(new_setting.value) if new_setting else None,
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


_MAX_LISTED = 5
_MAX_EXPLAINED = 200


def diff_ranks(
    clusters: ClusterPair, pairs: Sequence[WorkloadPair]
) -> Mapping[int, tuple[RankChange, ...]]:
    """Return the changes in memory eviction rank by index into `pairs`.

    Only pods on the node in both revisions are ranked, because an added or removed pod shifts many
    ranks without changing their relative order.
    """
    if clusters.before is None or clusters.after is None:
        return {}
    by_pair: defaultdict[int, list[RankChange]] = defaultdict(list)
    earlier = {base_kubelet.node.name: base_kubelet for base_kubelet in clusters.before.kubelets}
    for kubelet in clusters.after.kubelets:
        old = earlier.get(kubelet.node.name)
        if old is not None:
            for index, change in _diff_node_ranks(
                clusters.before, old, clusters.after, kubelet, pairs
            ):
                by_pair[index].append(change)
    return {index: tuple(changes) for index, changes in by_pair.items()}


def _diff_node_ranks(
    before: EvaluatedCluster,
    old: Kubelet,
    after: EvaluatedCluster,
    new: Kubelet,
    pairs: Sequence[WorkloadPair],
) -> Iterator[tuple[int, RankChange]]:
    old_candidates, new_candidates = _map_candidates(before, old), _map_candidates(after, new)
    common = [
        (index, pair.before, pair.after)
        for index, pair in enumerate(pairs)
        if pair.before
        and pair.after
        and pair.before in old_candidates
        and pair.after in new_candidates
    ]
    old_order = _build_rank_index([old_candidates[key] for _, key, _ in common])
    new_order = _build_rank_index([new_candidates[key] for _, _, key in common])
    explained = 0
    for position, (index, _, _) in enumerate(common):
        old_ranks, new_ranks = (
            old_order.get_rank_range(position),
            new_order.get_rank_range(position),
        )
        if old_ranks == new_ranks:
            continue
        names: tuple[str, ...] = ()
        if new_ranks.earliest < old_ranks.earliest and explained < _MAX_EXPLAINED:
            explained += 1
            overtaken = islice(_iter_overtaken(position, old_order, new_order), _MAX_LISTED)
            names = tuple(_get_label(pairs[common[other][0]]) for other in overtaken)
        yield index, RankChange(new.node.name, len(common), old_ranks, new_ranks, names)


def _get_label(pair: WorkloadPair) -> str:
    assert pair.after is not None
    return pair.after.label


def _map_candidates(
    cluster: EvaluatedCluster, kubelet: Kubelet
) -> Mapping[EvaluatedWorkload, EvictionCandidate]:
    """Return one candidate per workload on the node."""
    population = build_population(cluster, kubelet)
    candidate_set = build_candidate_set(population, kubelet, Signal.MEMORY, NO_MEASUREMENTS, ())
    members = (member.evaluated for member in population.members)
    return dict(zip(members, candidate_set.candidates, strict=True))


class _RankIndex(NamedTuple):
    """Sort keys of pods at their maximum and minimum usage."""

    keys_at_max: Sequence[RankKey]
    keys_at_min: Sequence[RankKey]
    sorted_at_max: Sequence[RankKey]
    sorted_at_min: Sequence[RankKey]
    order_at_min: Sequence[int]

    def get_rank_range(self, index: int) -> RankRange:
        """Return the bounds of a pod's rank over all usages."""
        earliest = bisect_left(self.sorted_at_min, self.keys_at_max[index]) + 1
        return RankRange(earliest, bisect_right(self.sorted_at_max, self.keys_at_min[index]))


def _build_rank_index(candidates: Sequence[EvictionCandidate]) -> _RankIndex:
    curves = build_key_curves(candidates, Signal.MEMORY)
    first = [curve.key_at(curve.hi) for curve in curves]
    last = [curve.key_at(curve.lo) for curve in curves]
    by_last = sorted(range(len(curves)), key=last.__getitem__)
    return _RankIndex(first, last, sorted(first), sorted(last), by_last)


def _iter_overtaken(position: int, old_order: _RankIndex, new_order: _RankIndex) -> Iterator[int]:
    """Yield the pods that are no longer certain to precede the pod at `position`."""
    for other in old_order.order_at_min:
        if old_order.keys_at_min[other] >= old_order.keys_at_max[position]:
            return
        if new_order.keys_at_min[other] >= new_order.keys_at_max[position]:
            yield other
