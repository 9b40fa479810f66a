"""The objects under `context` that do not apply, because a guess puts a rival in their place.

Suppose that two files define the LimitRange shop/bounds, and that nothing states a cluster:

    east/limits.yaml    max 1Gi    is under `context`
    west/limits.yaml    max 4Gi    has no other rival, so it is assumed to apply everywhere

The second one applies, since the first may be a stale copy that would hide edits to the real file.
But that is only a guess, so a notice names both files, and QOS216 tries the first one too.
"""

from __future__ import annotations

from collections.abc import Sequence

from qoslint.cluster.inventory import Inventory, InventoryItem
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.membership.members import ClusterMembers, group_by_key
from qoslint.cluster.scopes import is_namespaced, is_scope_object
from qoslint.core.results.findings import Notice, NoticeKind


def record_displaced_context(
    members: ClusterMembers, listed: Sequence[InventoryItem], inventory: Inventory, namespace: str
) -> ClusterMembers:
    """Record the `listed` objects that a variant redefines, before they are added as context.

    `namespace` is that of the objects that state none.
    """
    # An export is expected to differ from the manifest in Git, which is newer.
    candidates = [i for i in listed if is_scope_object(i.object) and not i.object.is_exported]
    if members.variant is None or not candidates:
        return members
    present = (*members.supporting, *members.context)
    shared = group_by_key((item for item in present if item.object not in members.local), namespace)
    displaced = {}
    for key, definitions in group_by_key(candidates, namespace).items():
        if key not in shared:
            continue
        obj, rival = definitions[-1].object, shared[key][0].object
        if _is_rival(rival, obj, inventory) and _has_guessed_user(rival, members, namespace):
            displaced[obj] = rival
    notices = (_report_displaced(obj, rival) for obj, rival in displaced.items())
    return members._replace(displaced=displaced, notices=(*members.notices, *notices))


def suggest_choice(rival: KubeObject) -> str:
    """Say how to state whether a rival applies, or the object under `context`."""
    return (
        f"If nothing deploys {rival.file}, add it to `exclude` in .qoslint.yaml. Otherwise, list "
        "each cluster under `clusters` there, with its `name` and `paths`."
    )


def _is_rival(other: KubeObject, obj: KubeObject, inventory: Inventory) -> bool:
    """Return whether `other` differs from an object, and is not an environment's version of it."""
    find_variant = inventory.graph.variants.find
    if find_variant(other.route) not in ("", find_variant(obj.route)):
        return False
    keys = (other.data.keys() | obj.data.keys()) - {"metadata"}
    is_different = any(other.data.get(key) != obj.data.get(key) for key in keys)
    return is_different and other.origin_file != obj.origin_file


def _has_guessed_user(rival: KubeObject, members: ClusterMembers, namespace: str) -> bool:
    """Return whether an object applies to a workload outside its own target."""
    for item in members.workloads:
        is_same_namespace = (item.object.namespace or namespace) == rival.namespace
        is_affected = is_same_namespace or not is_namespaced(rival.kind)
        if is_affected and item.object.target != rival.target:
            return True
    return False


def _report_displaced(obj: KubeObject, rival: KubeObject) -> Notice:
    message = (
        f"{obj.kind} {obj.name} in {obj.file} is under `context`, but the one in {rival.file} "
        f"applies instead. {suggest_choice(rival)}"
    )
    return Notice(message, kind=NoticeKind.HINT)
