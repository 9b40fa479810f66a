"""QOS401: pods can be evicted contrary to an `outlives` or `protected` expectation."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.expectations.evaluation import has_expectations, report_expectations
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster, include_context
from qoslint.cluster.assembly.expectations import ExpectOutlives, ExpectProtected
from qoslint.core.findings import Problem


def check_cluster(cluster: EvaluatedCluster) -> Iterator[Problem]:
    """Report each violated expectation, with a counterexample on one node."""
    if not has_expectations(cluster, ExpectOutlives, ExpectProtected):
        return

    # Imported here, because most runs have returned by now.
    from qoslint.analysis.expectations.outlives import evaluate_outlives
    from qoslint.analysis.expectations.protected import evaluate_protected

    checked, cluster = frozenset(cluster.workloads), include_context(cluster)
    results = (*evaluate_outlives(cluster), *evaluate_protected(cluster))
    yield from report_expectations(result for result in results if result.evaluated in checked)
