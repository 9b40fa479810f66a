"""The pods that need room on the declared nodes, and the profiles that each of them can use.

A proof that pods do not fit may leave out a pod, but never a node that a pod can use. So a label
of unknown value matches, except for a DaemonSet, which counts only where it certainly runs.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, fields, replace
from enum import StrEnum, auto
from itertools import chain
from operator import attrgetter
from typing import TypeAlias

from qoslint.analysis.budgets.exclusive import iter_exclusive_keys
from qoslint.analysis.budgets.loads import Demand, Omission, PodShare
from qoslint.analysis.budgets.node_keys import COMMON_RESOURCES
from qoslint.analysis.budgets.pods import (
    PodUsers,
    build_pod_shares,
    count_pod_demand,
    name_workload,
)
from qoslint.analysis.budgets.reach import has_known_namespace
from qoslint.analysis.budgets.recorded import RecordedShare, RecordedUsers, add_recorded_pods
from qoslint.analysis.budgets.tolerations import iter_possible_tolerations
from qoslint.analysis.scheduling import find_unschedulable
from qoslint.analysis.smallest_pods import shrink_cluster
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster, include_context
from qoslint.cluster.admission.definitions import group_definitions
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload, explain_unknown_size
from qoslint.cluster.admission.lifecycle import has_finishing_pods
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.manifests.images import is_pause_image
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.manifests.records import RecordedWorkload
from qoslint.cluster.nodes.kubelet import Kubelet
from qoslint.cluster.nodes.placement import DAEMON_SET, explain_node_mismatch, is_match_assumed
from qoslint.cluster.nodes.profile import NodeProfile
from qoslint.core.grouping import group_by
from qoslint.core.run_cache import cache_for_run
from qoslint.core.span import get_at_path
from qoslint.discovery.inference.variants import ENVIRONMENT_WORD, split_variant
from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import Pod, ResourceList
from qoslint.k8s.api.pod_resources import pod_requests
from qoslint.k8s.api.quantity import ZERO, QuantityFormat, new_quantity
from qoslint.k8s.kubelet.allocatable import PODS
from qoslint.source.files.worktree import STDIN

ONE = new_quantity(1, QuantityFormat.DECIMAL_SI)
_DEFAULT_SCHEDULERS = (None, "", "default-scheduler")


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class NodeShare(PodShare):
    """The pods of a workload, and the nodes that they can use."""

    profiles: frozenset[str]
    """The names of the profiles. A DaemonSet has a pod on each of their nodes."""
    assumed_devices: frozenset[str] = frozenset()
    """The devices for whose lack it cannot use a profile, although the profile does not say so."""
    large_profiles: frozenset[str] = frozenset()
    """The profiles on which even one pod fits only higher in the range, as QOS801 reports."""

    @property
    def is_daemon(self) -> bool:
        """Whether it has one pod on each node."""
        return self.object.kind == DAEMON_SET

    @property
    def pod(self) -> Pod:
        """Its smallest pod."""
        assert self.evaluated.effective is not None
        return self.evaluated.effective.pod


PlacedShare: TypeAlias = NodeShare | RecordedShare
_Found: TypeAlias = dict[EvaluatedWorkload, NodeShare | Omission | None]
"""The result of `PodUsers.find_share` for each workload."""


class Obstacle(StrEnum):
    """Why the pods of a cluster are not added up on its nodes."""

    NO_ENVIRONMENT = auto()
    MERGED_ENVIRONMENTS = auto()
    """The cluster is guessed, and its namespaces are named after several environments."""
    SOME_NODES = auto()
    """The profiles describe only a part of the cluster."""


def find_obstacle(evaluated: EvaluatedCluster) -> Obstacle | None:
    """Return why the pods of a cluster may not all need its declared nodes, or None."""
    cluster = evaluated.cluster
    if not cluster.is_environment:
        return Obstacle.NO_ENVIRONMENT
    if any(node.pods or node.lacks_other_profiles for node in cluster.nodes):
        return Obstacle.SOME_NODES
    is_detected = cluster.evidence in cluster.inventory.graph.evidence.values()
    if cluster.is_guessed and is_detected and has_several_environments(evaluated):
        return Obstacle.MERGED_ENVIRONMENTS
    return None


def has_several_environments(evaluated: EvaluatedCluster) -> bool:
    """Return whether the namespaces of a group are named after several, such as dev and prod."""
    # The context has the workloads of the hub, which are guessed to run in every environment.
    names = {item.namespace for item in include_context(evaluated).workloads}
    names.update(evaluated.cluster.inventory.graph.environments & {evaluated.cluster.name})
    words = chain.from_iterable(map(ENVIRONMENT_WORD.findall, names))
    return len(set(map(split_variant, words))) > 1


@cache_for_run(maxsize=8)
def count_node_demand(whole: EvaluatedCluster) -> Demand:
    """Return what all lasting pods of a cluster and its context need. Each is a `NodeShare`."""
    written = include_context(whole)
    evaluated = shrink_cluster(written)
    large = {i.member.evaluated.workload: i.large_profiles for i in find_unschedulable(whole)}
    shares = build_pod_shares(evaluated, _measure_requests)
    found: _Found = {}
    for item in evaluated.workloads:
        if has_finishing_pods(item):
            found[item] = None
        elif not _is_deployed(item.workload.object, evaluated.cluster):
            found[item] = Omission.UNDEPLOYED
        elif item not in shares:
            found[item] = Omission.REJECTED if item.admitted is False else Omission.UNKNOWN
        elif item.workload in large and not large[item.workload]:
            found[item] = Omission.UNSCHEDULABLE
        else:
            found[item] = _place_share(shares[item], evaluated, large.get(item.workload, ()))
    _omit_possible_copies(found, evaluated.cluster)
    _align_definitions(found)
    placed = (share for share in found.values() if isinstance(share, NodeShare))
    keys = {key for share in placed for key in share.usage}
    shrunk = set(evaluated.workloads).difference(written.workloads)
    deployed = [item for item, share in found.items() if share is not Omission.UNDEPLOYED]
    users = PodUsers(deployed, found.get, shrunk, attrgetter("label"), explain_unknown_size)
    demand = count_pod_demand(users, keys, evaluated)
    # They are only named, so that a copy which nothing deploys does not hide the real workload.
    undeployed = [item for item, share in found.items() if share is Omission.UNDEPLOYED]
    left_out = count_pod_demand(users._replace(workloads=undeployed), keys, evaluated)
    return Demand(demand.shares, demand.uncertainties | left_out.uncertainties)


def count_node_total(whole: EvaluatedCluster) -> Demand | None:
    """Return the demand with what the snapshot records, if it has pods on the declared nodes."""
    cluster, records = whole.cluster, whole.cluster.snapshot.records
    names = {node.name for node in cluster.nodes}
    if records is None or all(names.isdisjoint(item.pools) for item in records.workloads):
        return None
    stated = {node.name: _list_resources(node) for node in cluster.nodes}

    def measure(record: RecordedWorkload) -> ResourceList | None:
        if not record.pools:
            return None
        # The pod ran there, so a device that a profile lacks is only missing from the profile.
        known = [stated[name] for name in record.pools & stated.keys()]
        requests = _measure_requests(record.pod, cluster.features)
        return ResourceList(i for i in requests.items() if all(i[0] in keys for keys in known))

    def is_free(item: EvaluatedWorkload) -> bool:
        return not _is_deployed(item.workload.object, cluster)

    workloads = include_context(whole).workloads
    users = RecordedUsers(records.workloads, workloads, measure, is_free, has_namespaces=True)
    return add_recorded_pods(count_node_demand(whole), users, cluster)


def _list_resources(node: NodeProfile) -> frozenset[str]:
    """Return the resources that some node of a profile is known to have."""
    amounts = (*node.capacity.items(), *(node.mixed.largest.items() if node.mixed else ()))
    return COMMON_RESOURCES | {PODS} | {key for key, amount in amounts if amount.nanos}


def _measure_requests(pod: Pod, features: Features) -> ResourceList:
    """Return what `fitsRequest` compares with a node. It skips the requests of zero."""
    requests = {key: value for key, value in pod_requests(pod, features).items() if value.nanos}
    return ResourceList({**requests, PODS: ONE})


def _is_deployed(obj: KubeObject, cluster: Cluster) -> bool:
    """Return False for a sample, and for what GitOps does not reach, unless it is named or live."""
    graph = cluster.inventory.graph
    if not (graph.is_unreached(obj.route) or graph.is_example(obj.route)):
        return True
    from qoslint.rendering.field_sources import get_document_target  # It imports the renderers.

    target = get_document_target(obj.document)
    is_named = obj.file in (STDIN, cluster.snapshot.file) or obj.is_under(cluster.context_paths)
    return is_named or bool(target and target.is_configured)


def _place_share(
    share: PodShare, cluster: EvaluatedCluster, large_profiles: Iterable[str]
) -> NodeShare | Omission | None:
    """Return the share with its profiles and its exclusive keys; see `PodUsers.find_share`."""
    evaluated, kind = share.evaluated, share.object.kind
    assert evaluated.effective is not None
    pod = evaluated.effective.pod
    if _can_wait(evaluated, pod):
        return Omission.WAITING
    if kind != DAEMON_SET:
        added = iter_possible_tolerations(evaluated, share.usage, cluster.cluster)
        pod = pod._replace(tolerations=(*pod.tolerations, *added))

    profiles, assumed = set(), set[str]()
    for kubelet in cluster.kubelets:
        node = kubelet.node
        if explain_node_mismatch(node, pod, kind):
            continue
        if kind == DAEMON_SET and is_match_assumed(node, pod):
            continue
        lacking = set(_iter_lacking(share.usage, kubelet))
        if not lacking:
            profiles.add(node.name)
        elif lacking.isdisjoint(COMMON_RESOURCES | node.stated_capacity):
            assumed |= lacking
    if not profiles:
        return Omission.UNKNOWN if kind == DAEMON_SET else Omission.UNSCHEDULABLE

    own = {field.name: getattr(share, field.name) for field in fields(share)}
    own["name"] = share.label  # The users of nodes are in several namespaces.
    own["usage"] = share.usage.with_items(dict.fromkeys(iter_exclusive_keys(evaluated), ONE))
    # Nobody asked for KEDA's default maximum.
    if any(get_at_path(item.object.data, item.max_path) is None for item in share.scalers):
        own["max_count"] = share.count
    own["large_profiles"] = frozenset(large_profiles)
    return NodeShare(**own, profiles=frozenset(profiles), assumed_devices=frozenset(assumed))


def _can_wait(evaluated: EvaluatedWorkload, pod: Pod) -> bool:
    """Return whether a pod only holds room for others, or is not left to the default scheduler."""
    assert evaluated.effective is not None
    spec, containers = evaluated.workload.pod_spec, evaluated.effective.authored.containers
    is_filler = (pod.priority or 0) < 0 or all(is_pause_image(item.image) for item in containers)
    has_other_scheduler = spec.get("schedulerName") not in _DEFAULT_SCHEDULERS
    return is_filler or has_other_scheduler or bool(pod.node_name or spec.get("schedulingGates"))


def _iter_lacking(requests: ResourceList, kubelet: Kubelet) -> Iterator[str]:
    """Yield the resources of which even an empty node of a profile has too little."""
    allocatable = kubelet.max_allocatable
    for key, request in requests.items():
        is_unknown = key in COMMON_RESOURCES and key not in allocatable
        if not is_unknown and request.nanos > allocatable.get(key, ZERO).nanos:
            yield key


def _omit_possible_copies(found: _Found, cluster: Cluster) -> None:
    """Leave out a workload that a script may apply to the namespace of another with its name."""
    placed = (item for item, share in found.items() if isinstance(share, NodeShare))
    for namesakes in group_by(placed, name_workload).values():
        unknown = [i for i in namesakes if not has_known_namespace(i.workload.object, cluster)]
        stated = {item.namespace for item in namesakes if item not in unknown}
        for item in unknown:
            if stated and item.namespace not in stated:
                found[item] = Omission.REPEATED


def _align_definitions(found: _Found) -> None:
    """Give the definitions of one workload the profiles that hold whichever of them is applied."""
    placed: Mapping[EvaluatedWorkload, NodeShare] = {
        item: share for item, share in found.items() if isinstance(share, NodeShare)
    }
    for definitions in group_definitions(placed).values():
        if len(definitions) > 1:
            choices = [placed[item].profiles for item in definitions]
            is_daemon = placed[definitions[0]].is_daemon
            combine = frozenset.intersection if is_daemon else frozenset.union
            for item in definitions:
                found[item] = replace(placed[item], profiles=combine(*choices))
