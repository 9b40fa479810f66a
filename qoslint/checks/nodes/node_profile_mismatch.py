"""QOS609: no node profile matches a kubelet configuration in the repository."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.kubelet_drift import KubeletDrift, find_kubelet_drift
from qoslint.cluster.nodes.configuration import NodeConfiguration
from qoslint.core.results.findings import OBJECT, Problem, RelatedField
from qoslint.core.text import format_remainder


def check_node(node: NodeConfiguration) -> Iterator[Problem]:
    """Report how a kubelet configuration differs from the closest node profile."""
    if not node.profiles or node.configuration is None or node.rejections:
        return

    comparisons = [(item.node.name, list(find_kubelet_drift(node, item))) for item in node.profiles]
    nearest, differing = min(comparisons, key=lambda item: len(item[1]))
    if differing:
        closest = "" if len(comparisons) == 1 else "the closest "
        more = format_remainder(len(differing))
        yield Problem(
            differing[0].ref,
            f"{OBJECT} differs from {closest}node profile {nearest}: "
            f"{_describe_difference(differing[0])}{more}.",
            tuple(RelatedField(item.ref, _describe_difference(item)) for item in differing[1:]),
        )


def _describe_difference(difference: KubeletDrift) -> str:
    field, file_value, profile_value = difference.field, difference.file, difference.profile
    return f"{field} is {file_value or 'unset'} here but {profile_value or 'unset'} in the profile"
