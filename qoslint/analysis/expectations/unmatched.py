"""The entries of `expect` in the configuration that select no pod."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.assembly.expectations import ConfiguredExpectations
from qoslint.cluster.manifests.selectors import PodSelector
from qoslint.core.findings import FieldRef, ObjectId


@dataclass(frozen=True, slots=True)
class UnmatchedExpectation:
    """An entry, located by `ref`, and all the workloads that it could have selected."""

    ref: FieldRef
    pods: PodSelector
    workloads: Sequence[EvaluatedWorkload]


def find_unmatched_expectations(
    entries: Iterable[ConfiguredExpectations],
    config: ObjectId,
    clusters: Iterable[EvaluatedCluster],
) -> Iterator[UnmatchedExpectation]:
    """Yield the entries of the document `config` that apply to no workload of any cluster."""
    workloads = [item for cluster in clusters for item in cluster.workloads]
    used = {expectation.origin for item in workloads for expectation in item.expectations}
    for index, entry in enumerate(entries):
        if entry.expectations and entry.expectations[0].origin not in used:
            yield UnmatchedExpectation(
                FieldRef(config, ("expect", index, "pods")), entry.pods, workloads
            )
