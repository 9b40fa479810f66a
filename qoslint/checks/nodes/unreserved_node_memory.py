"""QOS605: a node reserves no memory for the system and the kubelet."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.nodes.configuration import NodeConfiguration
from qoslint.cluster.nodes.profile import MAX_PODS
from qoslint.core.results.findings import OBJECT, Problem
from qoslint.k8s.api.pod import MEMORY

_ENFORCE_FIELD = "enforceNodeAllocatable"
_PODS = "pods"
_CGROUPS = (
    ("systemReservedCgroup", "system-reserved"),
    ("kubeReservedCgroup", "kube-reserved"),
)


def check_node(node: NodeConfiguration) -> Iterator[Problem]:
    """Report a missing memory reservation and each reservation that is not enforced."""
    config = node.configuration
    if config is None or not node.is_complete or node.os != "linux" or node.rejections:
        return
    if not node.fields or _states_only_size(node):
        return  # The profile has no kubelet configuration.
    if not node.has_reservation(MEMORY):
        reservations = [name for name in ("systemReserved", "kubeReserved") if name in node.fields]
        yield Problem(
            node.field_ref(reservations[0]) if reservations else node.ref,
            f"{OBJECT} reserves no memory for the system and the kubelet.",
            help=node.advise_k3s_flag("system-reserved", "=", {MEMORY: "512Mi"}),
        )
    elif _PODS not in config.enforce_node_allocatable:
        yield Problem(
            node.field_ref(_ENFORCE_FIELD),
            f"{_ENFORCE_FIELD} of {OBJECT} omits {_PODS}, so pods can use the reserved memory.",
            help=f"Add `{_PODS}` to {_ENFORCE_FIELD}.",
        )
    for field, enforcement in _CGROUPS:
        enforcement_keys = {enforcement, f"{enforcement}-compressible"}
        if field in node.fields and enforcement_keys.isdisjoint(config.enforce_node_allocatable):
            yield Problem(
                node.field_ref(field),
                f"{field} of {OBJECT} has no effect: {_ENFORCE_FIELD} omits {enforcement}.",
                help=f"Add `{enforcement}` to {_ENFORCE_FIELD}, or remove {field}.",
            )


def _states_only_size(node: NodeConfiguration) -> bool:
    """Return whether a profile has only `maxPods`. A kubelet's own file omits what is not set."""
    has_file = node.kubelet is None or node.kubelet.node.own_kubelet_fields is None
    return not has_file and node.fields.keys() == {MAX_PODS}
