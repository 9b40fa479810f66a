"""QOS311: a static pod names a PriorityClass, which the kubelet never looks up."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from qoslint.plugin import OBJECT, Problem, RuleOptions, WorkloadView, matches_any_wildcard


def check_workload(workload: WorkloadView, options: RuleOptions) -> Iterator[Problem]:
    """Report a static pod with a custom PriorityClass and no explicit `priority`."""
    pod = workload.pod
    if workload.kind != "Pod" or pod is None or pod.priority is None:
        return
    has_custom_class = pod.priority_class_name and pod.system_priority is None
    if not has_custom_class or pod.effective.authored.priority is not None:
        return
    if workload.is_static or _has_matching_pattern(workload.file, options["paths"]):
        yield Problem(
            pod.ref("priorityClassName"),
            f"{OBJECT} is a static pod, so the kubelet ignores PriorityClass "
            f"{pod.priority_class_name} and uses priority 0 instead of {pod.priority}.",
            help=f"Set `priority: {pod.priority}` in the pod spec.",
        )


def _has_matching_pattern(file: str, patterns: Iterable[str]) -> bool:
    """Return whether a pattern matches. Without a leading `*`, a pattern starts at the root."""
    anchored = (
        pattern if pattern.startswith("*") else f"/{pattern.lstrip('/')}" for pattern in patterns
    )
    return matches_any_wildcard(f"/{file}", anchored)
