"""Owner references in exports of a live cluster, resolved so that each pod counts once."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from qoslint.cluster.inventory import InventoryItem, InventoryKey
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.manifests.owners import iter_controllers
from qoslint.cluster.manifests.workloads import FINISHED, Workload

_MAX_DEPTH = 8
_TEMPLATE_COPIES = ("Pod", "ReplicaSet", "ReplicationController")


class Ownership(NamedTuple):
    """The objects that describe the same pods as other objects."""

    owned: frozenset[KubeObject]
    """Objects that their owner represents, such as the ReplicaSets of a Deployment."""
    superseded: frozenset[KubeObject]
    """Owners that their dependents represent, such as a Prometheus with its StatefulSet."""
    pods: Mapping[KubeObject, Sequence[Workload]]
    """The active Pods in `owned`, by the object that represents them."""


def resolve_ownership(
    checked: Sequence[InventoryItem], context: Sequence[InventoryItem], default_namespace: str
) -> Ownership:
    """Choose one object of each owner chain, preferring a checked object to context.

    Owners are matched by name, because a manifest in Git has no UID.
    """
    items = [item for item in (*context, *checked) if item.workloads]
    exported = [item for item in items if item.object.is_exported]
    if not exported:
        return Ownership(frozenset(), frozenset(), {})
    by_key = {key: item for item in items if (key := item.key(default_namespace))}
    operator_namespaces = {key[2] for key, item in by_key.items() if item.workloads[0].is_custom}
    in_context = frozenset(context)

    def is_represented_by(item: InventoryItem, owner: InventoryItem) -> bool:
        is_copy = item.object.kind in _TEMPLATE_COPIES or not owner.workloads[0].is_custom
        return is_copy and (item in in_context) == (owner in in_context)

    def may_belong_to_operator(item: InventoryItem) -> bool:
        # The export may lack a link of the chain, such as the StrimziPodSet of a Kafka pod.
        keys = _iter_owner_keys(item.object, default_namespace)
        group, _, namespace, _ = next(keys, ("", "", "", ""))
        return "." in group and namespace in operator_namespaces

    owned: set[KubeObject] = set()
    superseded: set[KubeObject] = set()
    pods: dict[KubeObject, list[Workload]] = {}
    for item in exported:
        chain = _find_chain(item, by_key, default_namespace)
        if item in in_context and (
            not in_context.issuperset(chain) or may_belong_to_operator(chain[-1])
        ):
            owned.add(item.object)
            continue
        while len(chain) > 1 and is_represented_by(chain[0], chain[1]):
            owned.add(chain.pop(0).object)
        if FINISHED in item.workloads[0].tags or item.object.metadata.get("deletionTimestamp"):
            continue
        superseded.update(owner.object for owner in chain[1:])
        if item.object.kind == "Pod" and chain[0] is not item:
            pods.setdefault(chain[0].object, []).extend(item.workloads)
    return Ownership(frozenset(owned), frozenset(superseded), pods)


def _find_chain(
    item: InventoryItem, by_key: Mapping[InventoryKey, InventoryItem], default_namespace: str
) -> list[InventoryItem]:
    """Return the item followed by its owners, or only the item if they form a cycle."""
    chain = [item]
    for _ in range(_MAX_DEPTH):
        keys = _iter_owner_keys(chain[-1].object, default_namespace)
        owner = next((by_key[key] for key in keys if key in by_key), None)
        if owner is None:
            return chain
        chain.append(owner)
    return [item]


def _iter_owner_keys(obj: KubeObject, default_namespace: str) -> Iterator[InventoryKey]:
    if obj.is_exported:
        for group, kind, name in iter_controllers(obj.metadata):
            yield group, kind, obj.namespace or default_namespace, name
