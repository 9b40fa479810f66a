"""QOS311: a static pod names a PriorityClass, which the kubelet never looks up."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from qoslint.analysis.declared_objects import RuleOptions
from qoslint.core.findings import OBJECT, Problem
from qoslint.k8s.api.priority import SYSTEM_PRIORITY_CLASSES
from qoslint.model.admission.effective_pod import EvaluatedWorkload
from qoslint.model.manifests.selectors import matches_any_wildcard


def check_workload(evaluated: EvaluatedWorkload, options: RuleOptions) -> Iterator[Problem]:
    """Report a static pod with a custom PriorityClass and no explicit `priority`."""
    effective, obj = evaluated.effective, evaluated.workload.object
    if effective is None or effective.admitted is False or obj.kind != "Pod":
        return
    static = bool({"static", "mirror"} & {*evaluated.workload.tags})
    name, value = effective.authored.priority_class_name, effective.pod.priority
    if (
        not name
        or name in SYSTEM_PRIORITY_CLASSES
        or value is None
        or effective.authored.priority is not None
    ):
        return
    if static or _matches_path(obj.file, options["paths"]):
        yield Problem(
            evaluated.workload.field_ref(("priorityClassName",)),
            f"{OBJECT} is a static pod, so the kubelet ignores PriorityClass {name} and uses "
            f"priority 0 instead of {value}.",
            help=f"Set `priority: {value}` in the pod spec.",
        )


def _matches_path(file: str, patterns: Iterable[str]) -> bool:
    """Return whether a pattern matches; one without a leading `*` is anchored at the root."""
    anchored = (
        pattern if pattern.startswith("*") else f"/{pattern.lstrip('/')}" for pattern in patterns
    )
    return matches_any_wildcard(f"/{file}", anchored)
