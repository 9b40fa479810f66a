"""QOS809: a pod does not fit a node profile that it is expected to fit."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.expectations.evaluation import has_expectations, report_expectations
from qoslint.analysis.expectations.fits import evaluate_fits
from qoslint.core.findings import Problem
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster
from qoslint.model.clusters.expectations import ExpectFits


def check_cluster(cluster: EvaluatedCluster) -> Iterator[Problem]:
    """Report each violated `fits` expectation, for the first node that is too small."""
    if not has_expectations(cluster, ExpectFits):
        return

    yield from report_expectations(evaluate_fits(cluster))
