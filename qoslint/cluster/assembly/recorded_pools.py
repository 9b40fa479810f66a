"""The hints for configured node profiles that disagree with the pools of a snapshot."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.spec import ClusterSpec
from qoslint.core.results.findings import Notice, NoticeKind
from qoslint.core.text import format_count, join_truncated


def report_pool_mismatches(spec: ClusterSpec) -> Iterator[Notice]:
    """Yield a hint if a pool may be counted twice, or has outgrown its `maxCount`."""
    recorded = [node for node in spec.nodes if node.ref.object.source == spec.snapshot]
    for node in recorded:
        if node.max_count and node.count and node.count > node.max_count:
            yield Notice(
                f"The snapshot has {format_count(node.count, 'node')} of {node.name}, which is "
                f"more than its maxCount of {node.max_count}, so qoslint counts {node.count}.",
                kind=NoticeKind.HINT,
            )
    # A pool that the configuration extends is known to the user, so it has no second name.
    unnamed = [node.name for node in recorded if not node.max_count]
    others = [node.name for node in spec.nodes if node.name not in spec.pools and node.count != 0]
    if unnamed and others:
        yield Notice(
            f"The snapshot has no pool named {join_truncated(others)}, so those nodes are counted "
            f"in addition to {join_truncated(unnamed)}. If they are the same nodes, remove the "
            f"profile, or replace it with `{{name: {unnamed[0]}, maxCount: N}}`.",
            kind=NoticeKind.HINT,
        )
