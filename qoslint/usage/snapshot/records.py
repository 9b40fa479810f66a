"""The records of what takes room in a live cluster: its lasting pods, and the use of its quotas.

A record has the totals of a pod as the server stores it, and the pools that the pod can use. It has
no container, label or selector, so a restart or a new image changes nothing.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from functools import cache
from operator import attrgetter
from typing import NamedTuple

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.lifecycle import has_finishing_pods
from qoslint.cluster.admission.pod_names import POD_KIND
from qoslint.cluster.admission.recorded_owners import (
    build_workload_key,
    match_controllers,
)
from qoslint.cluster.manifests.owners import iter_controllers
from qoslint.cluster.manifests.records import Scaled, WorkloadKey
from qoslint.cluster.nodes.placement import DAEMON_SET
from qoslint.config.records import API_VERSION, QUOTA_KIND, UNMATCHED_KIND, WORKLOAD_KIND
from qoslint.core.fields import as_mapping, get_field, get_str
from qoslint.core.grouping import group_by
from qoslint.core.schema import Json
from qoslint.k8s.admission import object_counts
from qoslint.k8s.admission.resource_quotas import compute_quota_usage
from qoslint.k8s.api.decoding import DecodeError
from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import Pod, ResourceList
from qoslint.k8s.api.pod_resources import pod_requests
from qoslint.k8s.api.quantity import quantity_from_json
from qoslint.k8s.api.scheduling import (
    Taint,
    find_unmatched_node_selector,
    find_untolerated_taint,
    matches_required_affinity,
)
from qoslint.k8s.api.workloads import decode_pod_spec
from qoslint.usage.snapshot.node_names import NodeNames
from qoslint.usage.snapshot.objects import NodePool, selects_nodes_by_name


class GitWorkload(NamedTuple):
    """What the records need to know about a workload in Git."""

    sources: Sequence[str]
    """See `RecordedWorkload.sources`."""
    has_known_namespace: bool


class _Controller(NamedTuple):
    owner: WorkloadKey | None = None
    replicas: int | None = None
    is_pinned: bool = False
    is_listed: bool = False
    """Whether the snapshot has it as an object, and so has its name anyway."""


class _Size(NamedTuple):
    """All that a quota or a node reads of a pod."""

    amounts: tuple[tuple[str, str], ...]
    priority: int
    priority_class: str
    has_deadline: bool
    has_cross_namespace_affinity: bool


class _LivePod(NamedTuple):
    size: _Size
    pools: frozenset[str]
    node: str
    """Empty if it is not scheduled."""
    created: str
    is_on_each_node: bool
    """Whether it may be one of a kind of which each node has one."""


class _PodGroup(NamedTuple):
    size: _Size
    pools: tuple[str, ...]
    is_daemon: bool


def record_quota_use(live: Json) -> Json | None:
    """Return the record of what a ResourceQuota counts besides pods, if it counts any such kind."""
    used = {}
    for key, amount in sorted(as_mapping(get_field(live, "status", "used")).items()):
        if object_counts.find_counted_kind(key) not in (None, object_counts.POD_KIND):
            used[key] = amount
    metadata = {key: live["metadata"][key] for key in ("name", "namespace")}
    header = {"apiVersion": API_VERSION, "kind": QUOTA_KIND, "metadata": metadata}
    return {**header, "used": used} if used else None


class LiveWorkloads:
    """A collector of lasting pods. Add the controllers before their pods."""

    def __init__(self, pools: Sequence[NodePool], features: Features) -> None:
        """Index the nodes."""
        self._pools, self._features = {pool.profile["name"]: pool for pool in pools}, features
        self._pool_names: dict[str, str] = {}
        self._node_names = NodeNames()
        for name, pool in self._pools.items():
            for node in pool.nodes:
                self._pool_names[node["metadata"]["name"]] = name
                self._node_names.add_node(node)
        self._controllers: dict[WorkloadKey, _Controller] = {}
        self._pods: dict[WorkloadKey, list[_LivePod]] = {}
        self._list_usable_pools = cache(self._find_usable_pools)
        self.unreadable = 0
        """The number of pods that could not be decoded."""

    def add_controller(self, kind: str, live: Json) -> None:
        """Register a Deployment, StatefulSet or DaemonSet, which may have no pods."""
        metadata = live["metadata"]
        owners = [WorkloadKey(metadata["namespace"], *i[1:]) for i in iter_controllers(metadata)]
        pod = as_mapping(get_field(live, "spec", "template", "spec"))
        self._controllers[WorkloadKey(metadata["namespace"], kind, metadata["name"])] = _Controller(
            owner=owners[0] if owners else None,
            replicas=live.get("spec", {}).get("replicas"),
            is_pinned=bool(get_str(pod, "nodeName")),
            is_listed=kind == DAEMON_SET and not selects_nodes_by_name(pod),
        )

    def add_pod(self, live: Json) -> None:
        """Add a pod, unless it has ended or will end."""
        metadata = live["metadata"]
        has_ended = get_str(live, "status", "phase") in ("Succeeded", "Failed")
        will_end = live["spec"].get("restartPolicy", "Always") != "Always"
        if has_ended or will_end or "deletionTimestamp" in metadata:
            return
        try:
            pod = decode_pod_spec(live["spec"])
        except DecodeError:
            self.unreadable += 1
            return
        self._node_names.add_pod(pod)
        controllers = [item[1:] for item in iter_controllers(metadata)]
        own_name = metadata.get("generateName", "").rstrip("-") or metadata["name"]
        kind, name = controllers[-1] if controllers else (POD_KIND, own_name)
        is_static = kind == "Node"
        if is_static:  # The copies on all nodes get one name.
            kind, name = POD_KIND, self._node_names.hide(metadata["name"], has_checksum=False)
        key = WorkloadKey(metadata["namespace"], kind, name)
        is_pinned = self._controllers.setdefault(key, _Controller()).is_pinned

        pools: frozenset[str] = frozenset()
        if pod.node_name in self._pool_names and (pod.priority or 0) >= 0:
            pools = frozenset([self._pool_names[pod.node_name]])
            if not (is_pinned or kind in (POD_KIND, DAEMON_SET)):
                placement = Pod(
                    containers=(),
                    node_selector=pod.node_selector,
                    tolerations=pod.tolerations,
                    required_node_affinity=pod.required_node_affinity,
                )
                pools |= self._list_usable_pools(placement, pod_requests(pod, self._features))
        created = metadata.get("creationTimestamp", "")
        is_on_each_node = is_static or kind == DAEMON_SET
        entry = _LivePod(self._measure(pod), pools, pod.node_name, created, is_on_each_node)
        self._pods.setdefault(key, []).append(entry)

    def _measure(self, pod: Pod) -> _Size:
        amounts = []
        for key, quantity in sorted(compute_quota_usage(pod, self._features).items()):
            if key.startswith(("requests.", "limits.")) and quantity.nanos:
                amounts.append((key, quantity.canonical()))
        has_deadline = pod.active_deadline_seconds is not None
        scopes = pod.priority_class_name, has_deadline, pod.cross_namespace_affinity
        return _Size(tuple(amounts), pod.priority or 0, *scopes)

    def _find_usable_pools(self, pod: Pod, requests: ResourceList) -> frozenset[str]:
        usable = set()
        for name, (profile, nodes) in self._pools.items():
            taints = (Taint(**taint) for taint in profile.get("taints", ()))
            is_tolerated = not find_untolerated_taint(pod.tolerations, taints)
            if is_tolerated and any(_can_host(node, pod, requests) for node in nodes):
                usable.add(name)
        return frozenset(usable)

    def build_records(
        self,
        git: Mapping[EvaluatedWorkload, GitWorkload],
        autoscaled: Mapping[Scaled, Container[str]],
        namespaces: Container[str] | None,
    ) -> list[Json]:
        """Return the records of the pods, and of the workloads that only Git has.

        `autoscaled` has the `namespace/Kind/name` of the autoscalers' targets. `namespaces` are
        those that were read, or None for all.
        """
        matches = match_controllers({key: i.owner for key, i in self._controllers.items()}, git)
        names = self._hide_names([key for key in self._pods if not matches[key]])
        records = []
        for key, pods in self._pods.items():
            fields = self._describe_workload(key, names.get(key, key.name), matches[key], git)
            if matches[key] and (
                scaled := [*_iter_unseen_scaling(key, matches[key][0], autoscaled)]
            ):
                fields["autoscaled"] = scaled
            for group, count in self._count_pods(key, pods).items():
                records.append({**fields, "pods": count, **_describe_pods(group)})

        matched = {build_workload_key(item) for found in matches.values() for item in found}
        unmatched = set()
        for item, (_, has_known_namespace) in git.items():
            may_be_read = namespaces is None or item.namespace in namespaces
            if (may_be_read or not has_known_namespace) and not has_finishing_pods(item):
                unmatched.add(build_workload_key(item))
        records += (_build_header(UNMATCHED_KIND, key) for key in unmatched - matched if all(key))
        return sorted(records, key=lambda i: (i["kind"], i["metadata"]["namespace"], str(i)))

    def _hide_names(self, keys: Iterable[WorkloadKey]) -> dict[WorkloadKey, str]:
        """Mask the nodes in some names. If two checksums collide, Git must match neither."""
        hide = self._node_names.hide
        private = (key for key in keys if not self._controllers[key].is_listed)
        names = {}
        for masked, alike in group_by(private, lambda i: i._replace(name=hide(i.name))).items():
            for key in alike:
                names[key] = masked.name if len(alike) == 1 else hide(key.name, has_checksum=False)
        return names

    def _describe_workload(
        self,
        key: WorkloadKey,
        name: str,
        matches: Sequence[EvaluatedWorkload],
        git: Mapping[EvaluatedWorkload, GitWorkload],
    ) -> dict[str, Json]:
        fields = _build_header(WORKLOAD_KIND, key._replace(name=name))
        if owner := self._controllers[key].owner:
            shown = owner.name if matches else self._node_names.hide(owner.name)  # Git shows it.
            fields["owner"] = f"{owner.kind}/{shown}"
        if matches:
            fields["source"], *deployers = git[matches[0]].sources
            if deployers:
                fields["via"] = deployers
        return fields

    def _count_pods(self, key: WorkloadKey, pods: Sequence[_LivePod]) -> Counter[_PodGroup]:
        """Count the pods that remain after a rollout: the scheduled ones, and the newest."""
        kept = sorted(pods, key=lambda pod: (bool(pod.node), pod.created, pod.size), reverse=True)
        if key.kind == DAEMON_SET:
            by_node = {pod.node: pod for pod in reversed(kept) if pod.node}
            kept = [*by_node.values(), *(pod for pod in kept if not pod.node)]
        counts: Counter[_PodGroup] = Counter()
        for size, alike in group_by(
            kept[: self._controllers[key].replicas], attrgetter("size")
        ).items():
            filled = []
            for pools, own in group_by(alike, lambda pod: tuple(sorted(pod.pools))).items():
                nodes = [node for name in pools for node in self._pools[name].nodes]
                if own[0].is_on_each_node and len(own) == len(nodes):
                    filled += own
                else:
                    counts[_PodGroup(size, pools, is_daemon=False)] = len(own)
            if filled:
                pools = tuple(sorted({name for pod in filled for name in pod.pools}))
                counts[_PodGroup(size, pools, is_daemon=True)] = len(filled)
        return counts


def _can_host(node: Json, pod: Pod, requests: ResourceList) -> bool:
    name, labels = node["metadata"]["name"], node["metadata"].get("labels", {})
    if find_unmatched_node_selector(pod, labels) or not matches_required_affinity(
        pod, labels, name
    ):
        return False
    allocatable = node["status"].get("allocatable", {})
    return all(
        i.nanos <= quantity_from_json(allocatable.get(key, 0)).nanos for key, i in requests.items()
    )


def _iter_unseen_scaling(
    key: WorkloadKey,
    evaluated: EvaluatedWorkload,
    autoscaled: Mapping[Scaled, Container[str]],
) -> Iterator[str]:
    """Yield what a live autoscaler decides about a workload in Git, if Git lacks the autoscaler."""
    in_git = {Scaled.COUNT: evaluated.scalers, Scaled.SIZE: evaluated.scaled}
    for aspect in Scaled:
        if "/".join(key) in autoscaled[aspect] and not in_git[aspect]:
            yield aspect.value


def _build_header(kind: str, key: WorkloadKey) -> dict[str, Json]:
    metadata = {"name": key.name, "namespace": key.namespace}
    return {"apiVersion": API_VERSION, "kind": kind, "metadata": metadata, "of": key.kind}


def _describe_pods(group: _PodGroup) -> dict[str, Json]:
    size = group.size
    optional = {
        "priority": size.priority,
        "class": size.priority_class,
        "hasDeadline": size.has_deadline,
        "crossNamespaceAffinity": size.has_cross_namespace_affinity,
        "pools": list(group.pools),
        "perNode": group.is_daemon,
    }
    return {"each": dict(size.amounts), **{key: value for key, value in optional.items() if value}}
