"""A workload's eviction group, and how to protect it."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.text import join_with_and
from qoslint.eviction.groups import EvictionGroup
from qoslint.k8s.api.pod import MEMORY
from qoslint.output.console import Block, Role, join, styled
from qoslint.output.prose import format_file_line
from qoslint.reports.explain.document import PodExplanation
from qoslint.reports.explain.protection import PriorityAdviceJson, ProtectionJson, ResizeJson
from qoslint.reports.explain.text.edits import (
    describe_cost,
    format_assignment,
    format_edit_set,
    format_source,
)
from qoslint.reports.explain.text.labels import abridge

_MAX_LISTED_EDITS = 5

GROUP_NAMES: dict[str, str] = {
    EvictionGroup.EXPOSED: "exposed",
    EvictionGroup.WITHIN_REQUEST: "within request",
    EvictionGroup.NEVER_EVICTED: "never evicted",
}


def describe_group(protection: ProtectionJson) -> Block:
    """State the group and its reason in one sentence."""
    role: Role = "warning" if protection["group"] == EvictionGroup.EXPOSED else "good"
    name = styled(GROUP_NAMES[protection["group"]], role)
    return join("Eviction: ", name, f". {_explain_group(protection)}")


def _explain_group(protection: ProtectionJson) -> str:
    group, request = protection["group"], f"{protection['resource']} request"
    if group == EvictionGroup.NEVER_EVICTED:
        return "It is critical, so the kubelet skips it."
    if protection["resource"] is None:
        return "No request protects against this signal."
    if group == EvictionGroup.WITHIN_REQUEST:
        verb = "was measured within" if protection["measured"] else "cannot exceed"
        return f"It {verb} its {request}, so it is evicted late."
    if protection["minimums"]:
        return f"Its autoscaler may lower its {request}, and then it goes first."
    if not protection["hasRequest"]:
        return f"It has no {request}, so it is among the first to go."
    if protection["measured"]:
        return f"It was measured over its {request}, so it goes first."
    return f"It can exceed its {request}, and then goes first."


def describe_remedies(
    pod: PodExplanation, protection: ProtectionJson, verbose: bool
) -> Iterator[str]:
    """Describe the change of resources, and then that of the priority."""
    resize, priority = protection["resize"], protection["priority"]
    if pod["result"]["unknowns"] and protection["group"] != EvictionGroup.NEVER_EVICTED:
        yield "  This assumes that the unknown input changes neither resources nor priority."
    is_resolved = resize is not None and resize["obstacle"] is None
    if resize:
        yield "To protect it, set:"
        yield from abridge(format_edit_set(pod, resize), verbose, _MAX_LISTED_EDITS)
        yield from _describe_consequences(pod, protection, resize, verbose)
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
    if priority:
        yield from _describe_priority(priority)


def _describe_consequences(
    pod: PodExplanation, protection: ProtectionJson, resize: ResizeJson, verbose: bool
) -> Iterator[str]:
    if resize["obstacle"]:
        yield f"  But {resize['obstacle']}."
        if not (protection["measured"] or protection["fixedContainers"] or protection["minimums"]):
            yield "  With --usage FILE, the request only has to cover the measured peak."
        return
    yield from describe_cost(pod, resize["cost"], verbose)
    effect = "OOM-killed" if protection["resource"] == MEMORY else "evicted"
    if any(change["after"] is None for change in resize["changes"]):
        yield f"  Use one value for both. Beyond it, the pod is {effect}."
    elif any("limits." in change["field"] for change in resize["changes"]):
        yield f"  Beyond the limit it is {effect}. If it needs more, raise both values."


def _describe_priority(advice: PriorityAdviceJson) -> Iterator[str]:
    change = advice["change"]
    yield f"To outlast similar pods, it needs a priority above {advice['highestRival']}:"
    yield f"  - {format_assignment(change, '<name>')} ({format_source(change)})"
