"""QOS602: the kubelet has no memory eviction threshold."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.nodes.configuration import NodeConfiguration
from qoslint.core.results.findings import OBJECT, Problem
from qoslint.k8s.kubelet.thresholds import Signal


def check_node(node: NodeConfiguration) -> Iterator[Problem]:
    """Report an explicit evictionHard that leaves memory without a threshold."""
    eviction_hard = node.declared_eviction_hard
    if (
        eviction_hard is None
        or node.resources is None
        or node.resources.configured_thresholds is None
    ):
        return
    if any(threshold.signal is Signal.MEMORY for threshold in node.thresholds):
        return
    if Signal.MEMORY in eviction_hard:
        ref = node.field_ref("evictionHard", Signal.MEMORY)
    else:
        ref = node.field_ref("evictionHard")
    verb = "disables" if Signal.MEMORY in eviction_hard else "omits"
    default = {Signal.MEMORY.value: node.get_default_threshold(Signal.MEMORY)}
    yield Problem(
        ref,
        f"evictionHard of {OBJECT} {verb} {Signal.MEMORY}, so the kubelet never evicts pods under "
        "memory pressure.",
        edits=node.build_restore_edits([Signal.MEMORY]),
        help=node.advise_k3s_flag("eviction-hard", "<", {**node.find_lost_defaults(), **default}),
    )
