"""QOS609: no node profile matches a kubelet configuration in the repository."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.kubelet_drift import KubeletDrift, find_kubelet_drift
from qoslint.core.findings import OBJECT, Problem, RelatedField
from qoslint.model.nodes.configuration import NodeConfiguration

_MAX_SHOWN = 4


def check_node(node: NodeConfiguration) -> Iterator[Problem]:
    """Report how a kubelet configuration differs from the closest node profile."""
    if not node.profiles or node.configuration is None or node.rejections:
        return

    comparisons = [(item.node.name, list(find_kubelet_drift(node, item))) for item in node.profiles]
    nearest, differing = min(comparisons, key=lambda item: len(item[1]))
    if differing:
        descriptions = [_describe_difference(item) for item in differing]
        hidden = len(descriptions) - _MAX_SHOWN
        shown = [*descriptions[:_MAX_SHOWN], *([f"and {hidden} more differ"] if hidden > 0 else ())]
        single_profile = len(comparisons) == 1
        profile = (
            f"Node profile {nearest}" if single_profile else f"The nearest node profile, {nearest},"
        )
        yield Problem(
            differing[0].ref,
            f"{profile} is not configured as {OBJECT}: {'; '.join(shown)}. What is computed for "
            "these nodes, from scores to who is evicted first, holds for others.",
            tuple(RelatedField(item.ref, _describe_difference(item)) for item in differing[1:]),
        )


def _describe_difference(difference: KubeletDrift) -> str:
    field, file_value, profile_value = difference.field, difference.file, difference.profile
    return f"{field} is {file_value or 'not set'} here and {profile_value or 'not set'} there"
