"""The advice for a pod that alone exceeds a ResourceQuota.

No pod is small enough for `pods: 0`. Such a quota bans the pods in its scope, for example those
that lack a certain PriorityClass. A pod is in the scope if it meets every requirement, so it is
enough to stop meeting one.
"""

from __future__ import annotations

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.rejections import WorkloadRejection
from qoslint.core.text import join_with_and, join_with_or
from qoslint.k8s.admission.resource_quotas import (
    POD_COUNT_KEYS,
    SCOPE_BEST_EFFORT,
    SCOPE_CROSS_NAMESPACE_POD_AFFINITY,
    SCOPE_NOT_TERMINATING,
    SCOPE_PRIORITY_CLASS,
    SCOPE_TERMINATING,
    ScopeRequirement,
)

_SCOPE_EXITS = {
    SCOPE_BEST_EFFORT: "give it a CPU or memory request",
    SCOPE_TERMINATING: "remove `activeDeadlineSeconds` from the pod's spec",
    SCOPE_NOT_TERMINATING: "set `activeDeadlineSeconds` in the pod's spec",
    SCOPE_CROSS_NAMESPACE_POD_AFFINITY: (
        "remove `namespaces` and `namespaceSelector` from its pod affinity and anti-affinity"
    ),
}
"""How a pod leaves each scope. It could leave NotBestEffort only by losing all its requests."""
_KINDS_WITH_DEADLINE = (("", "Pod"), ("batch", "Job"), ("batch", "CronJob"))
"""The API server refuses `activeDeadlineSeconds` in the template of a Deployment, for example."""


def suggest_quota_fix(evaluated: EvaluatedWorkload, rejection: WorkloadRejection) -> str:
    """Return the help for a rejection with `exceeded quota`."""
    key = rejection.cause.path[-1] if rejection.cause else ""
    if key not in POD_COUNT_KEYS:
        return "One pod alone exceeds the quota. Raise the quota, or make the pod smaller."
    last_resort = f"Raise `{key}` in the quota, or deploy the workload to another namespace."
    if not rejection.quota_scope:
        return f"The quota has no scope, so it allows no pods in this namespace. {last_resort}"
    scope = join_with_and(map(_format_requirement, rejection.quota_scope))
    ban = f"The quota allows no pods in its scope, which is {scope}."
    exits = [_suggest_exit(requirement, evaluated) for requirement in rejection.quota_scope]
    if not any(exits):
        return f"{ban} {last_resort}"
    return (
        f"{ban} To take the pod out of that scope, {', or '.join(filter(None, exits))}. "
        f"To allow such pods, raise `{key}` in the quota."
    )


def _format_requirement(requirement: ScopeRequirement) -> str:
    if requirement.scope != SCOPE_PRIORITY_CLASS:
        return f"`{requirement.scope}`"
    values = f" [{', '.join(requirement.values)}]" if requirement.values else ""
    return f"`{requirement.scope} {requirement.operator}{values}`"


def _suggest_exit(requirement: ScopeRequirement, evaluated: EvaluatedWorkload) -> str:
    """Return how a pod stops meeting a requirement, or "" if no sensible edit does that."""
    if requirement.scope == SCOPE_PRIORITY_CLASS:
        return _suggest_class(requirement, evaluated)
    obj = evaluated.workload.object
    can_have_deadline = (obj.group, obj.kind) in _KINDS_WITH_DEADLINE
    if requirement.scope == SCOPE_NOT_TERMINATING and not can_have_deadline:
        return ""
    return _SCOPE_EXITS.get(requirement.scope, "")


def _suggest_class(requirement: ScopeRequirement, evaluated: EvaluatedWorkload) -> str:
    match requirement.operator:
        case "NotIn":
            names = [f"`{name}`" for name in requirement.values if name]
            return f"set its `priorityClassName` to {join_with_or(names)}" if names else ""
        case "In":
            return "set its `priorityClassName` to a class that is not in the list"
        case "DoesNotExist":
            return "give it a `priorityClassName`"
    # With a global default, every pod has a class.
    effective = evaluated.effective
    has_default = effective and effective.namespace_scope.scope.default_priority_classes
    return "" if has_default else "remove its `priorityClassName`"
