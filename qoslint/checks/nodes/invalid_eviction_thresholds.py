"""QOS603: the kubelet configuration is invalid or has implausible thresholds."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.nodes.configuration import NodeConfiguration, SoftThreshold
from qoslint.core.results.findings import OBJECT, BuiltinProblem, Problem, Severity

_MAX_PLAUSIBLE_FRACTION = 0.5


def check_node(node: NodeConfiguration) -> Iterator[Problem]:
    """Report each kubelet validation error or, without any, each implausible threshold."""
    version = node.features.version
    for rejection in node.rejections:
        yield BuiltinProblem(
            rejection.ref,
            f"Kubelet {version} fails to start with {OBJECT}: {rejection.message}",
            doubts=rejection.doubts,
        )
    if not node.rejections:
        yield from _check_high_percentages(node)
        yield from _check_soft_thresholds(node)


def _check_high_percentages(node: NodeConfiguration) -> Iterator[Problem]:
    for field, threshold in node.iter_declared_thresholds():
        fraction = threshold.value.percentage
        if threshold.value.quantity is None and fraction > _MAX_PLAUSIBLE_FRACTION:
            signal = threshold.signal
            text = node.get_declared_threshold(field, signal)
            yield Problem(
                node.field_ref(field, signal),
                f"{field} of {OBJECT} evicts pods as soon as {signal} falls below {text}.",
                help="Set the percentage that must stay free, not the percentage used.",
                severity=Severity.WARNING,
            )


def _check_soft_thresholds(node: NodeConfiguration) -> Iterator[Problem]:
    for pair in node.iter_soft_thresholds():
        if _is_shadowed_by_hard(node, pair):
            yield Problem(
                node.field_ref("evictionSoft", pair.soft.signal),
                "The soft threshold "
                f"{node.get_declared_threshold('evictionSoft', pair.soft.signal)} for "
                f"{pair.soft.signal} of {OBJECT} has no effect: the hard threshold "
                f"{pair.hard_text} is met first.",
                help="Set the soft threshold above the hard threshold.",
                severity=Severity.WARNING,
            )


def _is_shadowed_by_hard(node: NodeConfiguration, pair: SoftThreshold) -> bool:
    """Return whether the hard threshold is known to be met no later than the soft threshold."""
    soft, hard = pair.soft.value, pair.hard.value
    if soft.quantity is not None and hard.quantity is not None:
        return soft.quantity.nanos <= hard.quantity.nanos
    if soft.quantity is None and hard.quantity is None:
        return soft.percentage <= hard.percentage
    capacity = node.get_capacity(pair.soft.signal)
    if capacity is None:
        return False
    return pair.soft.resolve(capacity).nanos <= pair.hard.resolve(capacity).nanos
