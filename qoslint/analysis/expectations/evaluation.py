"""Results of evaluating expectations, and their conversion to problems."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple, TypeAlias

from qoslint.core.findings import OBJECT, FieldPart, FieldRef, Problem, Severity
from qoslint.core.text import join_with_and
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster
from qoslint.model.admission.effective_pod import EvaluatedWorkload
from qoslint.model.clusters.expectations import (
    Expectation,
    ExpectedCondition,
    ExpectFits,
    ExpectKilledAfter,
    ExpectOutlives,
    ExpectPriority,
    ExpectProtected,
    ExpectQos,
    InvalidExpectation,
)


class Satisfied(NamedTuple):
    """An expectation that is proven true."""

    reason: str
    """The proof, as a clause."""


class Violated(NamedTuple):
    """An expectation that is proven false."""

    reason: str
    """The counterexample, as a sentence with `OBJECT` in place of the workload."""


class Undetermined(NamedTuple):
    """An expectation that can be neither proven nor refuted."""

    reason: str
    """The missing information, as a clause."""


ExpectationOutcome: TypeAlias = Satisfied | Violated | Undetermined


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
    """Yield a problem for each violated expectation and a note for each undetermined one."""
    for evaluated, expectation, outcome in results:
        match outcome:
            case Violated(reason):
                yield build_expectation_problem(evaluated, expectation, reason)
            case Undetermined(reason):
                clause = (
                    f"Whether {OBJECT} {describe_expectation(expectation.condition)} is not "
                    f"known: {reason}."
                )
                yield build_expectation_problem(evaluated, expectation, clause, Severity.NOTE)


def build_expectation_problem(
    evaluated: EvaluatedWorkload,
    expectation: Expectation,
    message: str,
    severity: Severity | None = None,
) -> Problem:
    """Build a problem for an expectation, naming its origin unless it is an annotation."""
    if expectation.ref is None:
        message = f"{message} ({expectation.origin} expects it.)"
    return Problem(
        get_expectation_ref(evaluated, expectation), message, (), severity, evaluated.label
    )


def get_expectation_ref(evaluated: EvaluatedWorkload, expectation: Expectation) -> FieldRef:
    """Return the annotation that declares the expectation, else the pod template."""
    return expectation.ref or evaluated.workload.field_ref((), FieldPart.KEY)


def describe_expectation(condition: ExpectedCondition) -> str:
    """Describe an expectation as a clause that follows the workload's name."""
    match condition:
        case ExpectQos(name):
            return f"is {name}, as expected,"
        case ExpectPriority(sign, value):
            return f"has priority {sign}{value}, as expected,"
        case ExpectFits(nodes):
            return f"fits on {join_with_and(nodes)}, as expected,"
        case ExpectOutlives():
            return "outlives what it is expected to outlive"
        case ExpectKilledAfter():
            return "is killed after what is expected to be killed first"
        case ExpectProtected():
            return "is protected from eviction for memory, as expected,"
        case InvalidExpectation(key):
            return f"is as {key} says"
