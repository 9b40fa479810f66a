"""Message fragments that describe changes and their causes."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.wording import (
    capitalize_first,
    describe_container,
    format_resource_name,
)
from qoslint.core.findings import Location
from qoslint.core.grouping import group_by
from qoslint.core.span import FieldPath
from qoslint.core.text import join_truncated, join_with_and
from qoslint.diff.properties import CONTAINER, find_changed_container
from qoslint.diff.records import (
    CauseKind,
    ChangeCause,
    ExposureChange,
    FieldChange,
    InputChangeType,
    PropertyKey,
    RevisionRef,
    RevisionSide,
    WorkloadChange,
)
from qoslint.k8s.api.pod import Container

_MAX_LISTED = 3
_PRESENT = "present"
ADMISSION_LABELS: Mapping[object, str] = {True: "admitted", False: "rejected", None: "unknown"}
EXPOSURE_CLAUSES: Mapping[str, str] = {
    ExposureChange.EXPOSED: "can now exceed its memory request, and is then evicted first",
    ExposureChange.FURTHER_EXPOSED: "can now exceed its memory request by more",
    ExposureChange.PROTECTED: "can no longer exceed its memory request",
}
NO_MEMORY_EVICTION = (
    "The hard memory eviction threshold is removed, so pods can be OOM-killed instead."
)


def find_effective_setting(evaluated: EvaluatedWorkload, edit: FieldChange) -> str | None:
    """Return what a pod gets for the setting of an edit, which may be a LimitRange's default."""
    container = _find_container(evaluated, edit.container)
    if edit.after is not None or container is None or not edit.container:
        return edit.after
    section, resource = edit.setting
    amount = getattr(container.resources, str(section)).get(resource)
    return None if amount is None else str(amount)


def _find_container(evaluated: EvaluatedWorkload, name: str) -> Container | None:
    containers = evaluated.effective.pod.containers_with_paths() if evaluated.effective else ()
    return next((container for _, container in containers if container.name == name), None)


def name_setting(setting: FieldPath) -> str:
    """Return `memory limit` for `("limits", "memory")`, or `PriorityClass`."""
    if len(setting) == 1:
        return "PriorityClass"
    section, resource = map(str, setting)
    return f"{format_resource_name(resource)} {section.removesuffix('s')}"


def describe_setting(setting: FieldPath, value: str | None) -> str:
    """Return `a memory limit of 1Gi`, `the PriorityClass high` or `no memory limit`."""
    name = name_setting(setting)
    if value is None:
        return f"no {name}"
    return f"the {name} {value}" if len(setting) == 1 else f"a {name} of {value}"


def describe_setting_owner(evaluated: EvaluatedWorkload, edit: FieldChange) -> str:
    """Return `container 'app' of Deployment shop/web`, or only the workload for a pod's field."""
    container = _find_container(evaluated, edit.container)
    return f"{describe_container(container)} of {evaluated.label}" if container else evaluated.label


def describe_replacements(evaluated: EvaluatedWorkload, edits: Iterable[FieldChange]) -> list[str]:
    """Say what each container gets instead of the settings that it had, without a final period."""
    lines = []
    for same in group_by(edits, lambda edit: edit.container).values():
        parts = []
        for edit in same:
            now = describe_setting(edit.setting, find_effective_setting(evaluated, edit))
            parts.append(f"{now} (it was {edit.before})")
        owner = capitalize_first(describe_setting_owner(evaluated, same[0]))
        lines.append(f"{owner} now has {join_with_and(parts)}")
    return lines


def describe_amounts(evaluated: EvaluatedWorkload, settings: Sequence[FieldPath]) -> Iterator[str]:
    """Say what each container has for some requests and limits, without a final period."""
    if evaluated.effective is None:
        return
    for container in evaluated.effective.pod.containers:
        parts = []
        for section, resource in settings:
            amount = getattr(container.resources, str(section)).get(resource)
            parts.append(
                describe_setting((section, resource), None if amount is None else str(amount))
            )
        owner = capitalize_first(describe_container(container))
        yield f"{owner} of {evaluated.label} has {join_with_and(parts)}"


def describe_change_cause(
    cause: ChangeCause, locations: Mapping[RevisionRef, Location], base: str
) -> str:
    """Describe a cause: `LimitRange shop/defaults was deleted (ns.yaml:4 in main)`.

    `base` is the display name of the base revision.
    """
    location = format_revision_ref(cause.edits[0].ref, locations, base)
    edits = join_truncated(
        (describe_field_change(change) for change in cause.edits[:_MAX_LISTED]), len(cause.edits)
    )
    match cause.kind, cause.change_type:
        case CauseKind.TEMPLATE, _:
            return f"{edits} ({location})"
        case CauseKind.NAMESPACE, _:
            edit = cause.edits[0]
            return f"it moved from namespace {edit.before} to {edit.after} ({location})"
        case CauseKind.UNKNOWN, _:
            return f"an unidentified input changed ({location})"
        case _, InputChangeType.CHANGED:
            details = f": {edits}" if cause.edits[0].field else ""
            return f"{cause.name} changed{details} ({location})"
    return f"{cause.name} was {cause.change_type} ({location})"


def describe_field_change(edit: FieldChange) -> str:
    """Describe a field change: `limits.cpu 1 was removed`, `value 5 → 7`."""
    if edit.before is None:
        return f"{edit.field} was added" if edit.after == _PRESENT else _describe_addition(edit)
    if edit.after is None:
        subject = edit.field if edit.before == _PRESENT else f"{edit.field} {edit.before}"
        return f"{subject} was removed"
    return f"{edit.field} {format_transition(edit.before, edit.after)}"


def _describe_addition(edit: FieldChange) -> str:
    return f"{edit.field} {edit.after} was added" if edit.after else f"{edit.field} differs"


def format_revision_ref(
    ref: RevisionRef, locations: Mapping[RevisionRef, Location], base: str
) -> str:
    """Format a reference as `file:line`, naming the revision if it is the base."""
    location = locations[ref]
    suffix = f" in {base}" if ref.side is RevisionSide.BASE else ""
    return f"{location.file}:{location.span.start.line}{suffix}"


def describe_change_causes(change: WorkloadChange) -> str:
    """Describe all causes of a workload change in one clause."""
    clauses = [
        describe_change_cause(cause, change.locations, change.base) for cause in change.causes
    ]
    return join_with_and(clauses) if clauses else "the cause is unknown"


def describe_changed_workloads(changes: Sequence[WorkloadChange]) -> str:
    """Describe the first workload's change and count the other workloads."""
    first = f"{changes[0].subject.label} ({summarize_change(changes[0])})"
    return join_truncated([first], len(changes))


def summarize_change(change: WorkloadChange) -> str:
    """Summarize the most significant difference of a workload in a few words."""
    admission = change.find_difference("admitted")
    if admission:
        return ADMISSION_LABELS[admission.after]
    for field, name in (("qosClass", ""), ("priority", "priority ")):
        if difference := change.find_difference(field):
            return f"{name}{format_transition(difference.before, difference.after)}"
    difference = change.differences[0]
    return (
        f"{_describe_property(change, difference.key)} "
        f"{format_transition(difference.before, difference.after)}"
    )


def _describe_property(change: WorkloadChange, key: PropertyKey) -> str:
    """Describe a property: `init container 'setup' requests.memory`."""
    if key.field == CONTAINER:
        return f"container {key.container!r}"
    if container := find_changed_container(change, key.container):
        return f"{describe_container(container)} {key.field}"
    return key.field


def format_transition(before: object, after: object) -> str:
    """Format a changed value as `1Gi → none`."""
    return " → ".join("none" if value is None else str(value) for value in (before, after))
