"""The entries of `expect` in the configuration that select no pod, or name an unknown cluster."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.expectations import ConfiguredExpectations
from qoslint.cluster.manifests.selectors import PodSelector
from qoslint.cluster.names import format_choices
from qoslint.config.file import ConfigFile
from qoslint.core.errors import find_closest_match
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import FieldRef, ObjectId
from qoslint.core.results.gaps import Gap, GapCause
from qoslint.core.span import FieldPath, format_field_path
from qoslint.discovery.inference.variants import split_variant

_MAX_UNKNOWN_CLUSTERS = 20
"""Aliases can repeat thousands of names, and locating each reads the configuration again."""


@dataclass(frozen=True, slots=True)
class UnmatchedExpectation:
    """An entry, located by `ref`, and all the workloads that it could have selected."""

    ref: FieldRef
    pods: PodSelector
    workloads: Sequence[EvaluatedWorkload]
    clusters: Sequence[str] = ()
    """The names that the entry is limited to."""
    gap: Gap | None = None
    """Set if `ref` is the name of an unknown cluster."""


def find_unmatched_expectations(
    entries: Iterable[ConfiguredExpectations],
    config: ObjectId,
    clusters: Iterable[EvaluatedCluster],
    unknown_clusters: Mapping[FieldPath, Gap],
) -> Iterator[UnmatchedExpectation]:
    """Yield each unknown cluster in the document `config`, and the other entries without pods."""
    workloads = [item for cluster in clusters for item in cluster.workloads]
    used = {expectation.origin for item in workloads for expectation in item.expectations}
    unknown_fields = group_by(unknown_clusters, lambda field: field[:2])
    for index, entry in enumerate(entries):
        if fields := unknown_fields.get(("expect", index)):
            for field in fields:
                gap = unknown_clusters[field]
                yield UnmatchedExpectation(FieldRef(config, field), entry.pods, (), gap=gap)
        elif entry.expectations and entry.expectations[0].origin not in used:
            ref = FieldRef(config, ("expect", index, "pods"))
            candidates = [item for item in workloads if entry.applies_in(item.cluster)]
            yield UnmatchedExpectation(ref, entry.pods, candidates, entry.clusters)


def report_unknown_clusters(
    entries: Iterable[ConfiguredExpectations], known: Collection[str], file: ConfigFile
) -> dict[FieldPath, Gap]:
    """Return gaps for the first names under `clusters` that are not known, by their field."""
    gaps: dict[FieldPath, Gap] = {}
    for index, entry in enumerate(entries):
        for position, name in enumerate(entry.clusters):
            if name in known:
                continue
            if len(gaps) == _MAX_UNKNOWN_CLUSTERS:
                return gaps
            field = "expect", index, "clusters", position
            message = (
                f"expect[{index}] is not checked in {name!r}, because no cluster or environment "
                "has that name."
            )
            gaps[field] = Gap(
                GapCause.UNKNOWN_CLUSTER,
                format_field_path(field),
                file.name,
                file.find_line(field),
                message,
                remedy=_suggest_cluster(name, sorted(known)),
            )
    return gaps


def _suggest_cluster(name: str, known: Sequence[str]) -> str:
    synonyms = (other for other in known if split_variant(other) == split_variant(name))
    if match := next(synonyms, None) or find_closest_match(name, known):
        return f"Did you mean {match!r}?"
    return f"Choose from {format_choices(known)}."
