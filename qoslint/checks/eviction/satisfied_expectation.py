"""QOS411: an expectation is satisfied."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain

from qoslint.analysis.expectations.evaluation import (
    Satisfied,
    build_expectation_problem,
    describe_expectation,
)
from qoslint.analysis.expectations.fits import evaluate_fits
from qoslint.analysis.expectations.killed_after import evaluate_killed_after
from qoslint.analysis.expectations.outlives import evaluate_outlives
from qoslint.analysis.expectations.protected import evaluate_protected
from qoslint.analysis.expectations.qos_and_priority import evaluate_priority
from qoslint.core.findings import OBJECT, Problem
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster


def check_cluster(cluster: EvaluatedCluster) -> Iterator[Problem]:
    """Report each satisfied expectation as a note that gives the proof."""

    workload_results = chain.from_iterable(map(evaluate_priority, cluster.workloads))
    node_results = (
        evaluate(cluster)
        for evaluate in (
            evaluate_fits,
            evaluate_outlives,
            evaluate_killed_after,
            evaluate_protected,
        )
    )
    for evaluated, expectation, result in chain(workload_results, *node_results):
        if isinstance(result, Satisfied):
            message = (
                f"{OBJECT} {describe_expectation(expectation.condition)}, as expected: "
                f"{result.reason}."
            )
            yield build_expectation_problem(evaluated, expectation, message)
