"""QOS604: soft evictions give pods no time to stop."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.nodes.configuration import NodeConfiguration
from qoslint.core.results.findings import OBJECT, Problem
from qoslint.core.text import join_with_and

_FIELD = "evictionMaxPodGracePeriod"


def check_node(node: NodeConfiguration) -> Iterator[Problem]:
    """Report soft thresholds without a positive evictionMaxPodGracePeriod."""
    is_written = _FIELD in node.fields
    if node.configuration is None or (node.from_flags and not is_written):
        return
    seconds = node.configuration.eviction_max_pod_grace_period
    soft_signals = [
        threshold.signal
        for field, threshold in node.iter_declared_thresholds()
        if field == "evictionSoft" and not threshold.is_hard
    ]
    if seconds > 0 or not soft_signals:
        return
    description = (
        f"{_FIELD} of {OBJECT} is {seconds}" if is_written else f"{OBJECT} sets no {_FIELD}"
    )
    yield Problem(
        node.field_ref(_FIELD if is_written else "evictionSoft"),
        f"{description}, so soft evictions for {join_with_and(soft_signals)} give pods only 1s to "
        "stop.",
    )
