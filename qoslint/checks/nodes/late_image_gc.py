"""QOS606: disk pressure starts before image garbage collection does."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.nodes.configuration import NodeConfiguration
from qoslint.core.results.findings import OBJECT, Problem
from qoslint.k8s.kubelet.thresholds import Signal

_HIGH_THRESHOLD_FIELD = "imageGCHighThresholdPercent"
_FULL_PERCENT = 100
_NOMINAL_CAPACITY = 1_000_000
"""Capacity for comparing percentages, small enough to hide float32 rounding errors."""


def check_node(node: NodeConfiguration) -> Iterator[Problem]:
    """Report each imagefs threshold that is met before image garbage collection starts."""
    config = node.configuration
    if (
        config is None
        or node.rejections
        or not (node.is_complete or _HIGH_THRESHOLD_FIELD in node.fields)
    ):
        return
    gc_percent = config.image_gc_high_threshold_percent
    if gc_percent == _FULL_PERCENT:  # Images are then collected only under disk pressure.
        return
    for threshold in node.thresholds:
        field = "evictionHard" if threshold.is_hard else "evictionSoft"
        is_written = bool(node.get_declared_threshold(field, threshold.signal))
        if threshold.signal is not Signal.IMAGEFS or not (is_written or node.is_complete):
            continue
        capacity = (
            _NOMINAL_CAPACITY
            if threshold.value.quantity is None
            else node.get_capacity(threshold.signal)
        )
        if capacity is None or threshold.resolve(capacity).value() * _FULL_PERCENT <= capacity * (
            _FULL_PERCENT - gc_percent
        ):
            continue
        text = (
            node.get_declared_threshold(field, threshold.signal)
            or f"the default {node.get_default_threshold(threshold.signal)}"
        )
        yield Problem(
            node.field_ref(field, threshold.signal)
            if is_written
            else node.field_ref(_HIGH_THRESHOLD_FIELD),
            f"{OBJECT} reaches disk pressure ({threshold.signal} below {text}) before image "
            f"garbage collection starts at {gc_percent}% usage.",
        )
