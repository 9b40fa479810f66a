"""QOS002: a change moves a workload earlier in the eviction order."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from dataclasses import replace
from functools import partial

from qoslint.analysis.equal_amounts import describe_equal_amounts
from qoslint.analysis.priorities import PRIORITY_CLASS_PATH, is_priority_field
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.vertical_scaling import (
    apply_least_requests,
    describe_needed_minimum,
    list_exposing_requests,
)
from qoslint.cluster.admission.wording import describe_container
from qoslint.core.findings import OBJECT, FieldRef, Problem
from qoslint.core.span import get_at_path
from qoslint.core.text import join_truncated
from qoslint.diff.messages import EXPOSURE_CLAUSES, describe_change_causes
from qoslint.diff.records import CauseKind, ExposureChange, WorkloadChange
from qoslint.engine.consequences import find_resources_owner
from qoslint.eviction.exposure import MemoryBounds, iter_memory_bounds, list_exposing_bounds
from qoslint.k8s.api.pod import MEMORY


def check_change(change: WorkloadChange) -> Iterator[Problem]:
    """Report a pod or container that can newly exceed its memory request, and a lower priority."""
    if change.after is None or change.after.evictable is None:
        return
    if change.exposure in (ExposureChange.EXPOSED, ExposureChange.FURTHER_EXPOSED):
        yield _describe_exposure(change)
    priority = change.find_difference("priority")
    if priority is None:
        return
    before, after = priority.before, priority.after
    if isinstance(before, int) and isinstance(after, int) and after < before:
        causes = describe_change_causes(_select_edits(change, is_priority_field))
        yield Problem(
            change.after.workload.field_ref(PRIORITY_CLASS_PATH),
            f"The priority of {OBJECT} falls from {before} to {after}, so it can be evicted "
            f"earlier. This is because {causes}.",
            help=f"Use a PriorityClass with a value of at least {before}.",
        )


def _describe_exposure(change: WorkloadChange) -> Problem:
    bounds = _list_causes(change)
    names = {item.name for item in bounds}
    claim = f"{OBJECT} {EXPOSURE_CLAUSES[ExposureChange.EXPOSED]}"
    if change.exposure is ExposureChange.FURTHER_EXPOSED:
        containers = join_truncated([describe_container(item.container) for item in bounds])
        claim = f"{OBJECT} can now exceed its memory request through {containers} too"
    change = _select_edits(change, partial(_may_expose, names))
    ref = change.primary_ref
    for scaled in list_exposing_requests(change.subject.scaled):
        if scaled.old_limit.nanos and scaled.container in names:
            return Problem(
                ref if MEMORY in ref.path else scaled.ref,
                f"{claim}. This is because its autoscaler may request only {scaled.request} of "
                f"the limit {scaled.old_limit}.",
                help=f"Set {describe_needed_minimum(scaled)}.",
            )
    cause = describe_change_causes(change) if change.causes else "its autoscaler changed"
    assert change.subject.effective is not None
    limits = [(item.container, item.limit) for item in bounds]
    advice = describe_equal_amounts(MEMORY, limits, change.subject.effective, change.kubelets)
    return Problem(ref, f"{claim}. This is because {cause}.", help=advice)


def _list_causes(change: WorkloadChange) -> list[MemoryBounds]:
    """Return the containers through which the change exposes the pod."""
    effective = change.subject.effective
    assert effective is not None
    pod = apply_least_requests(effective.pod, change.subject.scaled)
    if change.exposure is ExposureChange.EXPOSED:
        return list_exposing_bounds(pod, effective.features)
    bounds = iter_memory_bounds(pod, effective.features)
    return [item for item in bounds if item.name in change.exposed_containers]


def _select_edits(
    change: WorkloadChange, is_relevant: Callable[[FieldRef, EvaluatedWorkload], bool]
) -> WorkloadChange:
    """Leave out the irrelevant edits of the pod template, unless no cause would remain."""
    causes = []
    for cause in change.causes:
        edits = cause.edits
        if cause.kind is CauseKind.TEMPLATE:
            edits = tuple(
                edit
                for edit in edits
                if edit.head_ref and is_relevant(edit.head_ref, change.subject)
            )
        if edits:
            causes.append(cause._replace(edits=edits))
    return replace(change, causes=tuple(causes)) if causes else change


def _may_expose(names: Collection[str | None], ref: FieldRef, evaluated: EvaluatedWorkload) -> bool:
    """Return whether an edit may affect the memory of one of the named containers."""
    is_other_amount = "resources" in ref.path[:-2] and MEMORY not in ref.path
    if is_other_amount or is_priority_field(ref, evaluated):
        return False
    assert evaluated.effective is not None
    name = get_at_path(evaluated.workload.object.data, (*find_resources_owner(ref.path), "name"))
    containers = {item.name for _, item in evaluated.effective.pod.containers_with_paths()}
    return name in names or name not in containers
