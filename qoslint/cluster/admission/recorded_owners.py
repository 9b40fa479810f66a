"""Matching of the controllers of a live cluster to the workloads in Git.

    Deployment shop/api                         Deployment shop/api, by its kind and name
    StatefulSet shop/prometheus-main            Prometheus shop/main, by the name of its pods
    Deployment shop/x, owned by Widget shop/w   Widget shop/w, if that owns nothing else
    Deployment shop/camera-NODE928              Deployment shop/camera-odin, by `mask_node`

`qoslint snapshot` and the commands that read its file match in the same way.
"""

from __future__ import annotations

import re
import zlib
from collections import Counter, defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from operator import attrgetter

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.pod_names import PodOwner, PodOwnerIndex, build_pod_owner
from qoslint.cluster.manifests.records import WorkloadKey
from qoslint.core.grouping import group_by

NODE_MASK = "NODE"
"""What stands for a node in a recorded name. No Kubernetes object has capitals there."""
WORD = re.compile(r"[^.-]+")
_MAX_NAME_LENGTH = 253
_PLAIN_KINDS = frozenset({"DaemonSet", "Deployment", "Pod", "ReplicaSet", "StatefulSet"})


def build_workload_key(evaluated: EvaluatedWorkload) -> WorkloadKey:
    """Return the key of a workload in Git. Each role of a custom resource has its own."""
    return WorkloadKey(evaluated.namespace, evaluated.workload.object.kind, evaluated.workload.name)


def mask_node(words: str) -> str:
    """Return what replaces the words that name a node.

    The checksum recognizes the name once Git has it. It is short, so that many names fit it.
    """
    return f"{NODE_MASK}{zlib.crc32(ascii(words).encode()) % 1000}"


def _iter_spellings(name: str, prefixes: Iterable[str]) -> Iterator[str]:
    """Yield a name, and each form of it in which some words after one of `prefixes` are masked."""
    yield name
    for prefix in filter(name.startswith, prefixes):
        for word in WORD.finditer(name, len(prefix), _MAX_NAME_LENGTH):
            yield prefix + mask_node(name[len(prefix) : word.end()]) + name[word.end() :]


def match_controllers(
    owners: Mapping[WorkloadKey, WorkloadKey | None],
    workloads: Iterable[EvaluatedWorkload],
    known: Container[WorkloadKey] = (),
) -> dict[WorkloadKey, Sequence[EvaluatedWorkload]]:
    """Return the workloads of each live controller. `owners` has the owner of each controller.

    A masked name matches none of the `known` workloads, which Git had when the snapshot was taken.
    """
    prefixes: dict[str, set[str]] = defaultdict(set)
    for key in (*owners, *owners.values()):
        if key and NODE_MASK in key.name:
            prefixes[key.namespace].add(key.name.partition(NODE_MASK)[0])
    by_object: dict[WorkloadKey, list[EvaluatedWorkload]] = defaultdict(list)
    by_owner: dict[PodOwner, list[EvaluatedWorkload]] = defaultdict(list)
    for item in workloads:
        starts = prefixes.get(item.namespace, ())
        if starts and build_workload_key(item) in known:
            starts = ()
        for obj in {item.workload.object, item.workload.controller}:
            for name in _iter_spellings(obj.name, starts):
                by_object[WorkloadKey(item.namespace, obj.kind, name)].append(item)
        if item.workload.built:
            operated = build_pod_owner(item)
            for name in _iter_spellings(operated.pod_name, starts):
                by_owner[operated._replace(pod_name=name)].append(item)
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
            found = [*dict.fromkeys(item for pod_owner in named for item in by_owner[pod_owner])]
        if not found and owner and owned[owner] == 1 and len(by_object.get(owner, ())) == 1:
            found = by_object[owner]
        matches[key] = found
    return matches
