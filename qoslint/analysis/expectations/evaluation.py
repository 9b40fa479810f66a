"""Results of evaluating expectations, and their conversion to problems."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import NamedTuple, TypeAlias

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.expectations import (
    Expectation,
    ExpectedCondition,
    ExpectOutlives,
    ExpectPriority,
    ExpectProtected,
    ExpectQos,
    InvalidExpectation,
)
from qoslint.core.results.findings import (
    OBJECT,
    FieldPart,
    FieldRef,
    Problem,
    RelatedField,
    Severity,
)
from qoslint.eviction.exposure import MemoryBounds, list_exposing_bounds
from qoslint.k8s.api.pod import MEMORY, FieldPath


class Violated(NamedTuple):
    """An expectation that is proven false."""

    reason: str
    """The counterexample, as a sentence with `OBJECT` in place of the workload."""
    help: str = ""
    """The fix, and the conditions needed to reproduce the counterexample."""
    path: FieldPath = ()
    """The setting of the effective pod that violates it, if one does."""
    others: tuple[RelatedField, ...] = ()
    """Further settings that need the same fix."""


class Undetermined(NamedTuple):
    """An expectation that can be neither proven nor refuted."""

    reason: str
    """The missing information, as a clause."""
    help: str = ""


class Caveat(NamedTuple):
    """A way in which another workload can defeat an expectation that is otherwise met."""

    reason: str
    """A sentence with `OBJECT` in place of the workload."""
    help: str


ExpectationOutcome: TypeAlias = Violated | Caveat | Undetermined | None
"""None if the expectation is proven true."""


class ExpectationResult(NamedTuple):
    """The outcome of one expectation for one workload."""

    evaluated: EvaluatedWorkload
    expectation: Expectation
    outcome: ExpectationOutcome


def has_expectations(cluster: EvaluatedCluster, *kinds: type[ExpectedCondition]) -> bool:
    """Return whether any workload has an expectation of one of `kinds`."""
    return any(
        isinstance(expectation.condition, kinds)
        for evaluated in cluster.workloads
        for expectation in evaluated.expectations
    )


def report_expectations(results: Iterable[ExpectationResult]) -> Iterator[Problem]:
    """Yield a problem for each violated expectation and a note for each uncertain one."""
    for evaluated, expectation, outcome in results:
        match outcome:
            case Violated(reason, fix, path, others):
                problem = build_expectation_problem(evaluated, expectation, reason)
                problem = replace(problem, help=fix, related=others)
                yield point_at_setting(problem, evaluated, expectation, path)
            case Caveat(reason, fix):
                problem = build_expectation_problem(evaluated, expectation, reason)
                yield replace(problem, severity=Severity.NOTE, help=fix)
            case Undetermined(reason, fix):
                expected = describe_expectation(expectation.condition)
                message = f"Cannot verify that {OBJECT} {expected}: {reason}."
                problem = build_expectation_problem(evaluated, expectation, message)
                yield replace(problem, severity=Severity.NOTE, help=fix)


def find_exposed_request(evaluated: EvaluatedWorkload) -> FieldPath:
    """Return the path of the memory request that can be exceeded the most, or () if none can."""
    return next(iter(map_exposed_requests(evaluated)), ())


def map_exposed_requests(evaluated: EvaluatedWorkload) -> dict[FieldPath, MemoryBounds]:
    """Return the memory requests that can be exceeded by their paths, the largest excess first."""
    effective = evaluated.effective
    if effective is None:
        return {}
    paths = {container.name: path for path, container in effective.pod.containers_with_paths()}
    return {
        (*paths.get(bounds.name or "", ()), "resources", "requests", MEMORY): bounds
        for bounds in list_exposing_bounds(effective.pod, effective.features)
    }


def point_at_setting(
    problem: Problem, evaluated: EvaluatedWorkload, expectation: Expectation, path: FieldPath
) -> Problem:
    """Move a violated expectation to the offending field of the pod, if the user can set one."""
    ref, workload = evaluated.quantity_ref(path), evaluated.workload
    if not path or not (workload.is_settable(path) or ref.sizing_advice):
        return problem
    related = problem.related
    if expectation.ref:
        related += (RelatedField(expectation.ref, "the expectation"),)
    # The field may be in another object, which a PATH need not select.
    contributors = (workload.object.id,) if ref.sizing_advice else ()
    return replace(problem, ref=ref, related=related, contributors=contributors)


def build_expectation_problem(
    evaluated: EvaluatedWorkload, expectation: Expectation, message: str
) -> Problem:
    """Build a problem located at an expectation."""
    ref = get_expectation_ref(evaluated, expectation)
    return Problem(ref, message + describe_origin(expectation), object_label=evaluated.label)


def describe_origin(expectation: Expectation) -> str:
    """Return a message suffix with the origin of an expectation; empty for an annotation."""
    return "" if expectation.ref else f" The expectation is {expectation.origin}."


def get_expectation_ref(evaluated: EvaluatedWorkload, expectation: Expectation) -> FieldRef:
    """Return the annotation that declares the expectation, else the pod template."""
    return expectation.ref or evaluated.workload.field_ref((), FieldPart.KEY)


def describe_expectation(condition: ExpectedCondition) -> str:
    """Describe an expectation as a clause that follows the workload's name."""
    match condition:
        case ExpectQos(name):
            return f"is {name}"
        case ExpectPriority(sign, value):
            return f"has priority {sign}{value}"
        case ExpectOutlives():
            return "outlives the selected pods"
        case ExpectProtected():
            return "is protected from memory eviction"
        case InvalidExpectation(key):
            return f"satisfies {key}"
