"""The demand of pods on a budget.

A workload counts with its smallest pod, its fewest replicas and its smallest definition. It does
not count if its pods are unknown, or if a kustomization that is not built may still change them.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Container, Iterable, Iterator, Sequence
from typing import NamedTuple

from qoslint.analysis.budgets.loads import (
    Demand,
    Omission,
    PodShare,
    Uncertainty,
    Unknown,
    find_lower_bound,
    iter_copy_uncertainties,
)
from qoslint.analysis.budgets.surge import compute_surge
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.definitions import group_definitions, identify_workload
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload, explain_unknown_rank
from qoslint.cluster.admission.lifecycle import (
    has_finishing_pods,
    has_lasting_pods,
    is_active_job,
    is_custom_run,
    is_recurring,
)
from qoslint.cluster.admission.partial_pods import remove_assumed_containers
from qoslint.cluster.admission.pod_counts import PodCount, count_cluster_pods, locate_minimum
from qoslint.cluster.manifests.autoscalers import HorizontalAutoscaler
from qoslint.cluster.manifests.kinds import GapExtent
from qoslint.cluster.manifests.workloads import FINISHED, SUPERSEDED
from qoslint.cluster.nodes.placement import DAEMON_SET
from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import Pod, ResourceList


def name_workload(evaluated: EvaluatedWorkload) -> str:
    """Return a label without the namespace, such as `Deployment api`."""
    return f"{evaluated.workload.object.kind} {evaluated.workload.name}"


class PodUsers(NamedTuple):
    """The workloads that a budget reaches."""

    workloads: Sequence[EvaluatedWorkload]
    find_share: Callable[[EvaluatedWorkload], PodShare | Omission | None]
    """The share of a workload, or why it has none. None means that it certainly uses nothing."""
    shrunk: Container[EvaluatedWorkload]
    """The workloads whose pod `shrink_cluster` has replaced, and so may be larger."""
    name: Callable[[EvaluatedWorkload], str] = name_workload
    """What tells a workload from the other users."""
    explain_unknown: Callable[[EvaluatedWorkload], str] = explain_unknown_rank
    """Why too little is known about a pod. The scopes of a quota can depend on its priority."""


def build_pod_shares(
    cluster: EvaluatedCluster, measure: Callable[[Pod, Features], ResourceList]
) -> dict[EvaluatedWorkload, PodShare]:
    """Return the share of each admitted workload, unless an autoscaler hides its size.

    `cluster` comes from `shrink_cluster`, and `measure` gives the usage of one pod.
    """
    shares = {}
    for evaluation, workloads in cluster.evaluations:
        pod = remove_assumed_containers(evaluation.effective.pod, evaluation.effective.gaps)
        usage = measure(pod, evaluation.features)
        written = measure(evaluation.effective.authored, evaluation.features)
        for evaluated in workloads:
            obj = evaluated.workload.object
            target = evaluated.namespace, obj.kind, obj.name
            if evaluated.scaled or target not in cluster.cluster.vertical_scalers:
                shares[evaluated] = _build_share(evaluated, usage, written, cluster)
    return shares


def _build_share(
    evaluated: EvaluatedWorkload,
    usage: ResourceList,
    written: ResourceList,
    cluster: EvaluatedCluster,
) -> PodShare:
    pods = count_cluster_pods(evaluated, cluster.kubelets)
    if pods.stated is None and is_custom_run(evaluated):
        pods = PodCount(None, 1, 1)  # A run has at least one pod of each of its templates.
    return PodShare(
        object=evaluated.workload.object,
        identity=identify_workload(evaluated),
        name=name_workload(evaluated),
        label=evaluated.label,
        usage=usage,
        written=None if evaluated.workload.built else written,
        count=pods.minimum,
        max_count=pods.maximum,
        surge=compute_surge(evaluated.workload.controller, pods.minimum),
        evaluated=evaluated,
        scalers=pods.scalers,
        count_ref=locate_minimum(evaluated.workload, pods),
    )


def count_pod_demand(users: PodUsers, keys: Collection[str], cluster: EvaluatedCluster) -> Demand:
    """Return the demand of some workloads. `keys` decide which definition is the smallest."""
    active = [i for i in users.workloads if {FINISHED, SUPERSEDED}.isdisjoint(i.workload.tags)]
    found = {item: users.find_share(item) for item in active}
    shares = {item: share for item, share in found.items() if isinstance(share, PodShare)}
    lasting = dict.fromkeys(item for item in active if is_counted(item, users.explain_unknown))
    replicas, alternatives = _choose_definitions(lasting, shares, keys)
    jobs, _ = _choose_definitions(filter(is_counted_job, active), shares, keys)
    recurring = [shares[i] for i in shares if is_recurring(i) and _has_known_size(i)]

    uncertainties: set[Uncertainty] = set()
    for copies in group_definitions(share.evaluated for share in alternatives).values():
        own = [shares[item] for item in copies]
        uncertainties.update(iter_copy_uncertainties(own, keys, Omission.ADDITIONS))
    counted = {share.identity for share in replicas}
    for item, share in found.items():
        identity = identify_workload(item)
        facts = list(
            _iter_unknown_facts(item, share, identity in counted, item in lasting, cluster)
        )
        if item in users.shrunk and share and identity in counted:
            facts.append((Omission.ADDITIONS, Unknown.SIZE))
        uncertainties.update(Uncertainty(identity, users.name(item), *fact) for fact in facts)
    finishing = [share for item, share in shares.items() if has_finishing_pods(item)]
    return Demand(replicas, frozenset(uncertainties), alternatives, finishing, jobs, recurring)


def is_counted(
    evaluated: EvaluatedWorkload,
    explain_unknown: Callable[[EvaluatedWorkload], str] = explain_unknown_rank,
) -> bool:
    """Return whether a workload keeps its pods, and a lower bound of their size is known."""
    is_known = _has_known_minimum(evaluated) or not explain_unknown(evaluated)
    return is_known and has_lasting_pods(evaluated)


def is_counted_job(evaluated: EvaluatedWorkload) -> bool:
    """Return whether a workload is a Job of known size that starts with the replicas."""
    return is_active_job(evaluated) and not explain_unknown_rank(evaluated)


def _has_known_size(evaluated: EvaluatedWorkload) -> bool:
    return _has_known_minimum(evaluated) or not explain_unknown_rank(evaluated)


def _has_known_minimum(evaluated: EvaluatedWorkload) -> bool:
    """Return whether an operator's unknown changes can only increase the usage."""
    effective = evaluated.effective
    if effective is None or not effective.gaps or effective.pod.priority is None:
        return False
    extents = {gap.extent for gap in effective.gaps}
    has_defaults = bool(effective.namespace_scope.limit_ranges)
    return extents == {GapExtent.SIDECARS} or not (has_defaults or GapExtent.RESOURCES in extents)


def _choose_definitions(
    workloads: Iterable[EvaluatedWorkload],
    shares: dict[EvaluatedWorkload, PodShare],
    keys: Collection[str],
) -> tuple[list[PodShare], list[PodShare]]:
    """Return what each workload needs whichever definition is applied, and the alternatives."""
    certain, alternatives = [], []
    for definitions in group_definitions(workloads).values():
        own = [shares[item] for item in definitions if item in shares]
        # A definition may have no share, as when its pods are outside the scopes of a quota.
        if len(own) == len(definitions):
            certain.append(_find_smallest(own, keys))
        if len(definitions) > 1:
            alternatives += own
    return certain, alternatives


def _find_smallest(shares: Sequence[PodShare], keys: Collection[str]) -> PodShare:
    """Return the first share that needs the least of every key, or else a lower bound.

    The bound has the fewest pods, each with the least of each key. If the workload were left out
    instead, an edit that lowers one of its amounts could raise the total.
    """
    if len(shares) == 1:
        return shares[0]
    least = {key: min(share.compute_usage(key) for share in shares) for key in keys}
    for share in shares:
        if all(share.compute_usage(key) == amount for key, amount in least.items()):
            return share
    return find_lower_bound(shares, keys)


def _iter_unknown_facts(
    evaluated: EvaluatedWorkload,
    share: PodShare | Omission | None,
    is_in_sum: bool,
    is_countable: bool,
    cluster: EvaluatedCluster,
) -> Iterator[tuple[Omission, Unknown]]:
    """Yield each reason why a workload may need more than is counted."""
    if share is None:
        return
    if isinstance(share, Omission):
        yield share, Unknown.SHARE
        return
    if not is_in_sum and not has_finishing_pods(evaluated):
        yield Omission.ADDITIONS if is_countable else Omission.UNKNOWN, Unknown.SHARE
        return
    if evaluated.workload.object.kind == DAEMON_SET:
        yield Omission.NODES, Unknown.MAXIMUM
        if not cluster.kubelets or any(item.node.count is None for item in cluster.kubelets):
            yield Omission.NODES, Unknown.COUNT
    elif evaluated.workload.replicas is None or any(map(_has_unknown_minimum, evaluated.scalers)):
        yield Omission.UNKNOWN, Unknown.COUNT
    if any(scaler.max_replicas is None for scaler in evaluated.scalers):
        yield Omission.UNKNOWN, Unknown.MAXIMUM
    if evaluated.has_unknown_amounts:
        yield Omission.ADDITIONS, Unknown.SIZE


def _has_unknown_minimum(scaler: HorizontalAutoscaler) -> bool:
    """An unknown minimum is read as 0, which is a usual value only for KEDA."""
    return scaler.min_replicas == 0 and scaler.object.kind == "HorizontalPodAutoscaler"
