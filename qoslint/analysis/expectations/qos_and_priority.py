"""Expectations about the QoS class and priority of a workload."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import NamedTuple

from qoslint.analysis.expectations.evaluation import (
    ExpectationOutcome,
    ExpectationResult,
    Undetermined,
    Violated,
)
from qoslint.analysis.priorities import PRIORITY_CLASS_PATH
from qoslint.cluster.admission.effective_pod import (
    EffectivePod,
    EvaluatedWorkload,
    explain_unknown_rank,
)
from qoslint.cluster.admission.pod_evaluation import find_default_sources
from qoslint.cluster.admission.wording import describe_container, describe_obstacles
from qoslint.cluster.expectations import ExpectPriority
from qoslint.cluster.manifests.workloads import UNKNOWN_KIND
from qoslint.core.results.findings import OBJECT, FieldPart, RelatedField
from qoslint.core.text import join_with_and
from qoslint.k8s.api.pod import CPU, MEMORY, FieldPath
from qoslint.k8s.api.qos import QOSClass, ResourceBlock, find_guaranteed_obstacles, iter_qos_blocks

_MAX_LISTED = 4


class QOSMismatch(NamedTuple):
    """A deviation from the expected QoS class; only possible unless `proven`."""

    proven: bool
    reason: str
    """The actual class and its cause, as a clause: `it is Burstable: ...`."""
    related: tuple[RelatedField, ...] = ()
    """The blocking `resources` fields and the sources of their defaults."""
    path: FieldPath = ()
    """The first amount of the effective pod that prevents the class, if there is one."""


def find_qos_mismatch(evaluated: EvaluatedWorkload, expected: QOSClass) -> QOSMismatch | None:
    """Return why the pods do not or may not have the `expected` QoS class.

    Return None if they have it or are rejected.
    """
    if evaluated.admitted is False:
        return None
    if uncertainty := _explain_unknown_qos(evaluated):
        return QOSMismatch(proven=False, reason=uncertainty)
    effective = evaluated.effective
    if effective is None or effective.possible_classes == (expected,):
        return None
    actual = " or ".join(effective.possible_classes)
    if expected in effective.possible_classes:
        return QOSMismatch(
            proven=False, reason=f"it is {actual}, {_describe_dependency(effective)}"
        )
    reasons = tuple(find_qos_blockers(effective, expected))
    return QOSMismatch(
        proven=True,
        reason=f"it is {actual}: {format_qos_blockers(reasons)}",
        related=tuple(_iter_related(evaluated, effective, reasons)),
        path=(*reasons[0].path, *reasons[0].amount) if reasons else (),
    )


def _describe_dependency(effective: EffectivePod) -> str:
    if effective.gaps:
        return f"because {join_with_and(gap.reason for gap in effective.gaps)}"
    uncertain = effective.injection.unknown
    if uncertain:
        names = join_with_and(dict.fromkeys(injection.mutator for injection in uncertain))
        return f"depending on changes by {names}"
    return "depending on the admission order"


class QOSBlocker(NamedTuple):
    """A `resources` block that prevents a QoS class; `path` is empty for the whole pod."""

    path: FieldPath
    text: str
    amount: FieldPath = ()
    """The first offending amount in the block, such as `("limits", "cpu")`."""


def find_qos_blockers(effective: EffectivePod, expected: QOSClass) -> Iterator[QOSBlocker]:
    """Yield the blocks that keep a pod of another QoS class from being `expected`."""
    features = effective.namespace_scope.scope.features
    match expected:
        case QOSClass.GUARANTEED:
            all_obstacles = find_guaranteed_obstacles(effective.pod, features)
            for path, group in groupby(all_obstacles, key=lambda obstacle: obstacle.path):
                blocked = tuple(group)
                phrases = describe_obstacles(blocked)
                first = blocked[0]
                has_limit = first.limit is not None and first.limit.nanos > 0
                amount = "requests" if has_limit else "limits", first.resource
                text = f"{describe_container(first.container)} has {phrases}"
                yield QOSBlocker(path, text, amount)
        case QOSClass.BEST_EFFORT:
            for block in iter_qos_blocks(effective.pod, features):
                yield from _find_nonzero_amounts(block)
        case QOSClass.BURSTABLE if QOSClass.BEST_EFFORT in effective.possible_classes:
            *_, last = iter_qos_blocks(effective.pod, features)  # not an init container
            yield QOSBlocker(last.path, "no CPU or memory is requested")
        case QOSClass.BURSTABLE:
            yield QOSBlocker((), "all CPU and memory requests equal their limits")


def format_qos_blockers(reasons: Sequence[QOSBlocker]) -> str:
    """Join the first few blockers into one clause."""
    shown = "; ".join(reason.text for reason in reasons[:_MAX_LISTED])
    more = len(reasons) - _MAX_LISTED
    return f"{shown}; and {more} more" if more > 0 else shown


def _explain_unknown_qos(evaluated: EvaluatedWorkload) -> str:
    """Return why the QoS class is unknown as a clause, or "" if it is known."""
    effective, workload = evaluated.effective, evaluated.workload
    if effective is None:
        return f"it depends on unknown input ({', '.join(evaluated.unresolved_inputs)})"
    clause = f"the template is {' or '.join(effective.possible_classes)}"
    if UNKNOWN_KIND in workload.tags:
        return f"{clause}, but the {workload.object.kind} controller may change its pods"
    if len(effective.possible_classes) == 1 and evaluated.qos is None:
        return f"it depends on unknown input ({', '.join(evaluated.unknowns)})"
    return ""


def _find_nonzero_amounts(block: ResourceBlock) -> Iterator[QOSBlocker]:
    requests, limits = block.resources.requests, block.resources.limits
    phrases: dict[FieldPath, str] = {}
    for field, amounts in (("requests", requests), ("limits", limits)):
        for resource in (CPU, MEMORY):
            if resource in amounts and amounts[resource].nanos > 0:
                phrases[field, resource] = f"{field}.{resource} {amounts[resource]}"
    if phrases:
        text = f"{describe_container(block.container)} has {join_with_and(phrases.values())}"
        yield QOSBlocker(block.path, text, next(iter(phrases)))


def _iter_related(
    evaluated: EvaluatedWorkload, effective: EffectivePod, reasons: tuple[QOSBlocker, ...]
) -> Iterator[RelatedField]:
    for reason in reasons:
        if reason.path:
            yield RelatedField(evaluated.field_ref(reason.path, FieldPart.KEY), reason.text)
            yield from find_default_sources(effective, reason.path)


def evaluate_priority(evaluated: EvaluatedWorkload) -> Iterator[ExpectationResult]:
    """Evaluate a workload's priority expectations, unless its pods are rejected."""
    if evaluated.admitted is False:
        return
    for expectation in evaluated.expectations:
        if isinstance(expectation.condition, ExpectPriority):
            yield ExpectationResult(
                evaluated, expectation, _compare_priority(evaluated, expectation.condition)
            )


def _compare_priority(
    evaluated: EvaluatedWorkload, condition: ExpectPriority
) -> ExpectationOutcome:
    effective = evaluated.effective
    # The gaps of an operator model concern resources only.
    is_modeled = (
        evaluated.workload.built
        and effective
        and effective.pod.priority is not None
        and not effective.injection.unknown
    )
    if not is_modeled and (uncertainty := explain_unknown_rank(evaluated)):
        return Undetermined(uncertainty)
    assert evaluated.effective is not None
    pod = evaluated.effective.pod
    priority = pod.priority or 0
    name = pod.priority_class_name
    source = f"PriorityClass {name}" if name else "no PriorityClass"
    if condition.is_satisfied_by(priority):
        return None
    return Violated(
        f"{OBJECT} should have priority {condition.operator}{condition.value} but has {priority} "
        f"({source}).",
        path=PRIORITY_CLASS_PATH,
    )
