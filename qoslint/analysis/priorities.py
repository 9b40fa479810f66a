"""Batch PriorityClasses, and evidence that a workload is important.

A class that only Jobs use outranks the serving workloads below it, unless their node selectors
keep them apart. If `nightly` has priority 500 and all its Jobs select `pool=batch`:

    web     priority 0      no selector    outranked
    api     priority 0      pool=general   never on the same node
    db      priority 1000   no selector    higher
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Hashable, Iterable, Iterator, Mapping
from functools import cache
from itertools import chain, islice
from typing import NamedTuple

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EffectivePod, EvaluatedWorkload
from qoslint.cluster.admission.lifecycle import BATCH_KINDS
from qoslint.cluster.assembly.cluster import get_default_priority
from qoslint.core.results.findings import OBJECT, BuiltinProblem, FieldPart, FieldRef, Problem
from qoslint.k8s.api.qos import QOSClass

PRIORITY_CLASS_PATH = ("priorityClassName",)

_MAX_LISTED = 4
SERVING_KINDS = frozenset({"Deployment", "StatefulSet", "ReplicaSet", "ReplicationController"})
"""Kinds whose controllers replace every terminated pod."""


class BatchClass(NamedTuple):
    """A PriorityClass that only Jobs and CronJobs use."""

    name: str
    priority: int
    preemption_policy: str
    jobs: tuple[EvaluatedWorkload, ...]
    outranked: int
    """The number of lower-priority serving workloads with compatible node selectors."""
    victims: tuple[EvaluatedWorkload, ...]
    """The first few outranked workloads, lowest priority first."""

    @property
    def ref(self) -> FieldRef:
        """The `priorityClassName` field of the first job."""
        return self.jobs[0].workload.field_ref(PRIORITY_CLASS_PATH)


class _ServingGroup(NamedTuple):
    """Serving workloads of one priority and node selector."""

    priority: int
    selector: Mapping[str, str]
    workloads: list[EvaluatedWorkload]


def find_batch_classes(cluster: EvaluatedCluster) -> Iterator[BatchClass]:
    """Yield the batch classes by name, ignoring rejected pods and unknown priorities.

    Yield nothing for manifests that are not deployed together, such as examples.
    """
    if not cluster.cluster.is_environment:
        return
    by_class, serving = _group_workloads(cluster.workloads)

    @cache  # Many classes have the same selectors.
    def list_neighbors(labels: frozenset[tuple[str, str]]) -> list[_ServingGroup]:
        return [group for group in serving if _is_selector_compatible(labels, group.selector)]

    for (name, priority, policy), users in sorted(by_class.items()):
        if any(evaluated.workload.object.kind not in BATCH_KINDS for evaluated in users):
            continue
        neighbors = list_neighbors(_intersect_node_selectors(users))
        lower = neighbors[: bisect_left(neighbors, priority, key=lambda group: group.priority)]
        victims = islice(chain.from_iterable(group.workloads for group in lower), _MAX_LISTED)
        count = sum(len(group.workloads) for group in lower)
        yield BatchClass(name, priority, policy, tuple(users), count, tuple(victims))


def iter_priorities(clusters: Iterable[EvaluatedCluster]) -> Iterator[tuple[str, Hashable]]:
    """Yield all that `find_batch_classes` reads of each workload, with the name of its cluster."""
    for item in clusters:
        name = item.cluster.name
        by_class, serving = _group_workloads(item.workloads)
        yield name, item.cluster.is_environment
        for key, users in by_class.items():
            for user in users:
                yield name, (user.label, key, _intersect_node_selectors([user]))
        for priority, selector, members in serving:
            for member in members:
                yield name, (member.label, priority, *selector.items())


def _group_workloads(
    workloads: Iterable[EvaluatedWorkload],
) -> tuple[dict[tuple[str, int, str], list[EvaluatedWorkload]], list[_ServingGroup]]:
    """Return the users of each (class, priority, policy), and the serving groups by priority."""
    by_class: dict[tuple[str, int, str], list[EvaluatedWorkload]] = {}
    groups: dict[tuple[int, tuple[tuple[str, str], ...]], _ServingGroup] = {}
    for evaluated in workloads:
        if evaluated.effective is None or evaluated.admitted is False:
            continue
        pod, name = evaluated.effective.pod, evaluated.effective.authored.priority_class_name
        if pod.priority is None or pod.preemption_policy is None:
            continue
        if name:
            by_class.setdefault((name, pod.priority, pod.preemption_policy), []).append(evaluated)
        if evaluated.workload.object.kind in SERVING_KINDS and evaluated.workload.replicas != 0:
            key = pod.priority, pod.node_selector
            group = groups.setdefault(key, _ServingGroup(pod.priority, dict(pod.node_selector), []))
            group.workloads.append(evaluated)
    return by_class, sorted(groups.values(), key=lambda group: group.priority)


def _intersect_node_selectors(users: Iterable[EvaluatedWorkload]) -> frozenset[tuple[str, str]]:
    selectors = (
        set(evaluated.effective.pod.node_selector) for evaluated in users if evaluated.effective
    )
    return frozenset(set.intersection(*selectors))


def _is_selector_compatible(
    common_labels: Iterable[tuple[str, str]], selector: Mapping[str, str]
) -> bool:
    """Return whether one node can have both sets of labels."""
    return all(selector.get(label, value) == value for label, value in common_labels)


def report_low_priority(evaluated: EvaluatedWorkload, consequence: str) -> Iterator[Problem]:
    """Report a pod whose priority is known to be at most the default, unless it is rejected."""
    effective = evaluated.effective
    if effective is None or effective.admitted is False:
        return
    priority, default = effective.pod.priority, get_default_priority(effective.namespace_scope)
    if priority is not None and priority <= default:
        name = effective.authored.priority_class_name
        source = f"PriorityClass {name}" if name else "no PriorityClass"
        level = f"the default priority of {default}"
        if priority < default:
            level = f"priority {priority}, below the default of {default}"
        yield BuiltinProblem(
            evaluated.workload.field_ref(PRIORITY_CLASS_PATH, FieldPart.KEY),
            f"{OBJECT} has {source} and runs at {level}, {consequence}.",
            heading=f"These workloads run at the default priority or lower, {consequence}.",
            entry_text=f"{OBJECT}, with {source} (priority {priority})",
        )


class Importance(NamedTuple):
    """Evidence in the manifests that a workload should not be evicted."""

    label: str
    """A suffix for the workload's name, such as ` (Guaranteed)`; empty for a StatefulSet."""
    strong: bool
    """Whether the evidence is state or priority rather than just the QoS class."""


def is_priority_field(ref: FieldRef, evaluated: EvaluatedWorkload) -> bool:
    """Return whether `ref` is the field in which a workload names its PriorityClass."""
    field = evaluated.workload.field_ref(PRIORITY_CLASS_PATH)
    return (ref.object, ref.path) == (field.object, field.path)


def has_raised_priority(effective: EffectivePod) -> bool:
    """Return whether a pod's priority is positive and above the default."""
    return (effective.pod.priority or 0) > max(get_default_priority(effective.namespace_scope), 0)


def infer_importance(evaluated: EvaluatedWorkload) -> Importance | None:
    """Infer importance from a StatefulSet, a raised priority or the Guaranteed class.

    Return None without such evidence or if the pod is unknown. Being a StatefulSet does not count
    for BestEffort pods.
    """
    effective = evaluated.effective
    if effective is None:
        return None
    is_stateful_set = evaluated.workload.object.kind == "StatefulSet"
    if is_stateful_set and effective.qos is not QOSClass.BEST_EFFORT:
        return Importance("", strong=True)
    if has_raised_priority(effective):
        return Importance(f" (priority {effective.pod.priority})", strong=True)
    if effective.qos is QOSClass.GUARANTEED:
        return Importance(" (Guaranteed)", strong=False)
    return None
