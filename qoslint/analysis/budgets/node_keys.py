"""The keys of a load on nodes: what each kind of them counts, and the words for it."""

from __future__ import annotations

from typing import NamedTuple, Self

from qoslint.k8s.api.pod import CPU, EPHEMERAL_STORAGE, MEMORY, is_hugepage
from qoslint.k8s.kubelet.allocatable import PODS

COMMON_RESOURCES = frozenset({CPU, MEMORY, EPHEMERAL_STORAGE})
"""Every node has these. It has devices and huge pages only if its profile says so."""


class KeyKind(NamedTuple):
    """What some keys have in common. The defaults are those of a resource that pods request."""

    is_request: bool = True
    """Otherwise only the number of pods decides the need."""
    is_exclusive: bool = False
    """Whether each node has exactly one."""
    excess: str = "they request {bound} {amount}, and {nodes} {have} {limit}"
    lack: str = "{nodes} {have} too little {name} left"
    """A clause that `for its surge pod` can follow."""
    capacity_advice: tuple[str, ...] = ()
    """How to correct the profiles, in case a real node holds more."""


_NO_ROOM = KeyKind(is_request=False, lack="{nodes} {have} too little room left")
_RESOURCE = KeyKind()
_DEVICE = KeyKind(
    capacity_advice=("If pods share a device, declare the amount that the node advertises.",)
)
_PODS = _NO_ROOM._replace(
    excess="there are {bound} {amount}, and {nodes} {hold} {limit}",
    capacity_advice=("If a node can run more pods, state its maxPods.",),
)
EXCLUSIVE = KeyKind(
    is_request=False,
    is_exclusive=True,
    excess="{name} needs a node for each of {needed} pods, and {nodes} {hold} only {limit}",
    lack="on {nodes}, {name} leaves no node",
)


class NodeKey(str):
    """A resource, or a phrase such as `host port 80/TCP`, of which nodes have a limited amount."""

    kind: KeyKind
    spans_revisions: bool
    """Whether an old pod also takes it from the pod that replaces it."""

    def __new__(cls, name: str, kind: KeyKind, *, spans_revisions: bool = True) -> Self:
        """Store the name, by which the keys of different pods are equal."""
        self = super().__new__(cls, name)
        self.kind, self.spans_revisions = kind, spans_revisions
        return self


SLOTS = NodeKey("slots", _NO_ROOM)
"""The room for whole pods, where no single key is what they lack on every node."""


def to_node_key(key: str) -> NodeKey:
    """Return a key of a usage or of the limits with its kind. A plain name is a resource."""
    if isinstance(key, NodeKey):
        return key
    if key == PODS:
        return NodeKey(key, _PODS)
    return NodeKey(key, _RESOURCE if key in COMMON_RESOURCES or is_hugepage(key) else _DEVICE)
