"""QOS502: the OOM kill order can violate a killed-after expectation."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.expectations.evaluation import has_expectations, report_expectations
from qoslint.analysis.expectations.killed_after import evaluate_killed_after
from qoslint.core.findings import Problem
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster
from qoslint.model.clusters.expectations import ExpectKilledAfter


def check_cluster(cluster: EvaluatedCluster) -> Iterator[Problem]:
    """Report each violated expectation, with the scores of both pods on one node."""
    if not has_expectations(cluster, ExpectKilledAfter):
        return

    yield from report_expectations(evaluate_killed_after(cluster))
