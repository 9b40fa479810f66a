"""QOS601: a partial evictionHard disables the other default thresholds."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.nodes.configuration import NodeConfiguration
from qoslint.core.results.findings import OBJECT, Problem
from qoslint.core.text import join_with_and
from qoslint.k8s.kubelet.thresholds import FilesystemLayout, Signal

_NODEFS_EQUIVALENTS = {
    Signal.IMAGEFS: Signal.NODEFS,
    Signal.IMAGEFS_INODES: Signal.NODEFS_INODES,
}
_MERGE_FIELD = "mergeDefaultEvictionSettings"


def check_node(node: NodeConfiguration) -> Iterator[Problem]:
    """Report the signals that lose their default threshold. QOS602 covers memory."""
    eviction_hard = node.declared_eviction_hard
    if eviction_hard is None:
        return
    single_filesystem = (
        node.kubelet is None or node.kubelet.node.filesystems is FilesystemLayout.NODEFS
    )
    dropped = {
        signal: value
        for signal, value in node.find_lost_defaults().items()
        if signal != Signal.MEMORY
        and not (single_filesystem and _NODEFS_EQUIVALENTS.get(Signal(signal)) in eviction_hard)
    }
    if not dropped:
        return
    merging = node.configuration is not None and node.configuration.merge_default_eviction_settings
    signals = join_with_and(f"{signal} ({value})" for signal, value in dropped.items())
    ignored = (
        f" Kubernetes {node.features.version} does not support {_MERGE_FIELD}." if merging else ""
    )
    yield Problem(
        node.field_ref("evictionHard"),
        f"evictionHard of {OBJECT} disables the defaults that it omits: {signals}.{ignored}",
        edits=node.build_restore_edits(dropped),
        help=node.advise_k3s_flag("eviction-hard", "<", node.find_lost_defaults()),
    )
