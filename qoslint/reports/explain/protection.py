"""The eviction group of a workload and its remedies, in the result of `qoslint explain`."""

from typing import Annotated, TypedDict

from qoslint.analysis.protection import (
    PRIORITY_CLASS_PATH,
    PriorityAdvice,
    Protection,
    ResizeAttempt,
)
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.what_if import TemplateEdit
from qoslint.eviction.groups import EvictionGroup
from qoslint.k8s.api.priority import PriorityClass
from qoslint.output.documents import Choices
from qoslint.reports.explain.edits import (
    CostJson,
    EditJson,
    EditSetJson,
    serialize_cost,
    serialize_edit,
    serialize_edit_set,
)


class ResizeJson(EditSetJson):
    """Edits that keep the pod within its request, unless there is an obstacle."""

    obstacle: str | None
    """Why the edits fail or are not enough; None if they work."""
    cost: CostJson | None


class PriorityClassJson(TypedDict):
    """A PriorityClass of the cluster."""

    name: str
    value: int


class PriorityAdviceJson(TypedDict):
    """The classes that make the pod later and last in its group; None if there is none."""

    change: EditJson
    """The edit that selects the class `next`."""
    next: PriorityClassJson | None
    """The lowest class with which the pod passes or catches up with another."""
    highestRival: int
    """The highest priority among the other pods of its group, after the resize."""
    last: PriorityClassJson | None
    """The lowest class above `highestRival`."""


class ProtectionJson(TypedDict):
    """A workload's eviction group, and the changes that would make it later."""

    group: Annotated[str, Choices(*EvictionGroup)]
    resource: Annotated[str, Choices("memory", "ephemeral-storage")] | None
    """The resource whose request counts; None for inodes and process IDs."""
    hasRequest: bool
    measured: bool
    """Whether the group follows from the measured peak instead of the limits."""
    resize: ResizeJson | None
    """Edits that keep an exposed pod within its request."""
    fixedContainers: list[str]
    """Containers that can exceed their request, and that only an injector or operator can resize.
    """
    priority: PriorityAdviceJson | None
    """None if no user-defined priority would help."""


def serialize_protection(protection: Protection, evaluated: EvaluatedWorkload) -> ProtectionJson:
    """Serialize the result of `find_protection` for a workload."""
    resize, priority = protection.resize, protection.priority
    return {
        "group": str(protection.group),
        "resource": protection.resource,
        "hasRequest": protection.has_request,
        "measured": protection.is_measured,
        "resize": _serialize_resize(resize, evaluated) if resize else None,
        "fixedContainers": list(protection.fixed_containers),
        "priority": _serialize_priority(priority, evaluated) if priority else None,
    }


def _serialize_resize(attempt: ResizeAttempt, evaluated: EvaluatedWorkload) -> ResizeJson:
    edits, placeholders = attempt.resize
    before, after, cost = evaluated.effective, attempt.after.effective, None
    if before and after and not placeholders and attempt.obstacle is None:
        features = before.namespace_scope.scope.features
        cost = serialize_cost(before.pod, after.pod, evaluated.workload.replicas, features)
    return {
        **serialize_edit_set(edits, placeholders, evaluated.workload),
        "obstacle": attempt.obstacle,
        "cost": cost,
    }


def _serialize_priority(advice: PriorityAdvice, evaluated: EvaluatedWorkload) -> PriorityAdviceJson:
    name = advice.next_class.name if advice.next_class else None
    return {
        "change": serialize_edit(TemplateEdit(PRIORITY_CLASS_PATH, name), evaluated.workload),
        "next": _serialize_class(advice.next_class),
        "highestRival": advice.highest_rival,
        "last": _serialize_class(advice.last_class),
    }


def _serialize_class(priority_class: PriorityClass | None) -> PriorityClassJson | None:
    if priority_class is None:
        return None
    return {"name": priority_class.name, "value": priority_class.value}
