"""A workload's eviction group, and how to protect it."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.admission.wording import format_size
from qoslint.core.text import join_truncated, join_with_and
from qoslint.eviction.groups import EvictionGroup
from qoslint.k8s.api.pod import MEMORY
from qoslint.reports.common.console import Block, Role, join, styled
from qoslint.reports.common.prose import format_file_line
from qoslint.reports.explain.document import PodExplanation
from qoslint.reports.explain.protection import PriorityAdviceJson, ProtectionJson, ResizeJson
from qoslint.reports.explain.text.edits import (
    adds_limit,
    describe_cost,
    format_assignment,
    format_edit_set,
    format_source,
    has_placeholder,
)
from qoslint.reports.explain.text.labels import abridge

_MAX_LISTED_EDITS = 5

GROUP_NAMES: dict[str, str] = {
    EvictionGroup.EXPOSED: "exposed",
    EvictionGroup.WITHIN_REQUEST: "within request",
    EvictionGroup.NEVER_EVICTED: "never evicted",
}


def describe_group(protection: ProtectionJson) -> Iterator[Block]:
    """State the group and its reason, and then the containers that can exceed their request."""
    is_safe = protection["group"] != EvictionGroup.EXPOSED and not protection["uncertain"]
    role: Role = "good" if is_safe else "warning"
    name = "unknown" if protection["uncertain"] else GROUP_NAMES[protection["group"]]
    yield join("Eviction: ", styled(name, role), f". {_explain_group(protection)}")
    causes = []
    for cause in protection["causes"]:
        excess = f"by {format_size(cause['excess'])}" if cause["excess"] else "no limit"
        causes.append(f"{cause['container'] or 'the pod'} ({excess})")
    if causes:
        label = "Can still exceed it" if is_safe else "Cause"
        yield f"{label}: {join_truncated(causes)}."


def _explain_group(protection: ProtectionJson) -> str:
    group, request = protection["group"], f"{protection['resource']} request"
    if group == EvictionGroup.NEVER_EVICTED:
        return "It is critical, so the kubelet skips it."
    if protection["resource"] is None:
        return "No request protects against this signal."
    if protection["uncertain"]:
        return f"Unknown input may let it exceed its {request}."
    if group == EvictionGroup.WITHIN_REQUEST and protection["measured"]:
        return f"It was measured within its {request}."
    if group == EvictionGroup.WITHIN_REQUEST:
        return f"It cannot exceed its {request}, so it goes late."
    if protection["minimums"]:
        return f"Its autoscaler may lower its {request}, and then it goes first."
    if not protection["hasRequest"]:
        return f"It has no {request}, so it is among the first to go."
    if protection["measured"]:
        return f"It was measured over its {request}, so it goes first."
    amount = ""
    if protection["resource"] == MEMORY:
        excess = protection["excess"]
        amount = f" by {format_size(excess)}" if excess else " by any amount"
    return f"It can exceed its {request}{amount}, and then go first."


def describe_remedies(
    pod: PodExplanation, protection: ProtectionJson, verbose: bool
) -> Iterator[str]:
    """Describe the changes of resources that protect the pod."""
    resize = protection["resize"]
    if pod["result"]["unknowns"] and protection["group"] != EvictionGroup.NEVER_EVICTED:
        yield "  This assumes that the unknown input changes neither resources nor priority."
    is_resolved = resize is not None and resize["obstacle"] is None
    if resize:
        yield "To protect it, set:"
        yield from abridge(format_edit_set(pod, resize), verbose, _MAX_LISTED_EDITS)
        yield from _describe_consequences(pod, protection, resize, verbose)
    peak_resize = protection["peakResize"]
    if peak_resize and not (resize and resize["changes"] == peak_resize["changes"]):
        yield "To cover only its measured peak, set:"
        yield from abridge(format_edit_set(pod, peak_resize), verbose, _MAX_LISTED_EDITS)
        yield from _describe_consequences(pod, protection, peak_resize, verbose)
    if minimums := protection["minimums"]:
        yield "Also set:" if resize else "To protect it, set:"
        for minimum in minimums:
            yield f"  - {minimum['setting']} ({format_file_line(minimum['at'])})"
    if not is_resolved and (fixed := join_with_and(protection["fixedContainers"])):
        owner = "injector" if pod["builtIn"] else "operator or injector"
        yield (
            f"To protect it, the {owner} must give {fixed} a {protection['resource']} request "
            "equal to its limit."
        )


def _describe_consequences(
    pod: PodExplanation, protection: ProtectionJson, resize: ResizeJson, verbose: bool
) -> Iterator[str]:
    if resize["obstacle"]:
        yield f"  But {resize['obstacle']}."
        if not (protection["measured"] or protection["fixedContainers"] or protection["minimums"]):
            yield "  With --usage FILE, the request only has to cover the measured peak."
        return
    yield from describe_cost(pod, resize["cost"], verbose)
    if adds_limit(resize) and not has_placeholder(resize):
        yield "  The new limit is the peak in its history, plus headroom."


def describe_priority(advice: PriorityAdviceJson) -> Iterator[str]:
    """Say which priority would make the pod last in its group."""
    change = advice["change"]
    yield f"To outlast similar pods, it needs a priority above {advice['highestRival']}:"
    yield f"  - {format_assignment(change, '<name>')} ({format_source(change)})"
