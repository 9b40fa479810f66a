"""QOS602: the kubelet has no memory eviction threshold."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.findings import OBJECT, Problem
from qoslint.k8s.kubelet.thresholds import Signal
from qoslint.model.nodes.configuration import NodeConfiguration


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
    ref = node.field_ref(
        "evictionHard", *([Signal.MEMORY] if Signal.MEMORY in eviction_hard else [])
    )
    reason = (
        f"switches {Signal.MEMORY} off"
        if Signal.MEMORY in eviction_hard
        else f"has no {Signal.MEMORY}, and with any entry the defaults no longer apply"
    )
    yield Problem(
        ref,
        f"evictionHard of {OBJECT} {reason}: the kubelet never evicts for memory. When memory runs "
        "out, the kernel kills by oom_score_adj and size, whatever the priorities of pods.",
        edits=node.build_restore_edits([Signal.MEMORY]),
    )
