"""Matching of the controllers of a live cluster to the workloads in Git.

    Deployment shop/api                         Deployment shop/api, by its kind and name
    StatefulSet shop/prometheus-main            Prometheus shop/main, by the name of its pods
    Deployment shop/x, owned by Widget shop/w   Widget shop/w, if that owns nothing else

`qoslint snapshot` and the commands that read its file match in the same way.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from operator import attrgetter

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.pod_names import PodOwnerIndex, build_pod_owner
from qoslint.cluster.manifests.records import WorkloadKey
from qoslint.core.grouping import group_by

_PLAIN_KINDS = frozenset({"DaemonSet", "Deployment", "Pod", "ReplicaSet", "StatefulSet"})


def build_workload_key(evaluated: EvaluatedWorkload) -> WorkloadKey:
    """Return the key of a workload in Git. Each role of a custom resource has its own."""
    return WorkloadKey(evaluated.namespace, evaluated.workload.object.kind, evaluated.workload.name)


def match_controllers(
    owners: Mapping[WorkloadKey, WorkloadKey | None], workloads: Iterable[EvaluatedWorkload]
) -> dict[WorkloadKey, Sequence[EvaluatedWorkload]]:
    """Return the workloads of each live controller. `owners` has the owner of each controller."""
    by_object: dict[WorkloadKey, list[EvaluatedWorkload]] = defaultdict(list)
    operated = []
    for item in workloads:
        for obj in {item.workload.object, item.workload.controller}:
            by_object[WorkloadKey(item.namespace, obj.kind, obj.name)].append(item)
        if item.workload.built:
            operated.append(item)
    by_owner = group_by(operated, build_pod_owner)
    indexes = {
        namespace: PodOwnerIndex(own)
        for namespace, own in group_by(by_owner, attrgetter("namespace")).items()
    }
    owned = Counter(owners.values())

    matches: dict[WorkloadKey, Sequence[EvaluatedWorkload]] = {}
    for key, owner in owners.items():
        found = by_object.get(key, [])
        is_from_operator = owner is not None or key.kind not in _PLAIN_KINDS
        if not found and is_from_operator and key.namespace in indexes:
            named = indexes[key.namespace].find_by_workload(*key)
            found = [item for pod_owner in named for item in by_owner[pod_owner]]
        if not found and owner and owned[owner] == 1 and len(by_object.get(owner, ())) == 1:
            found = by_object[owner]
        matches[key] = found
    return matches
