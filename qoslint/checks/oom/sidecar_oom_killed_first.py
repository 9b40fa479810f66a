"""QOS501: the OOM killer prefers a sidecar to the containers that depend on it."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import groupby
from operator import attrgetter

from qoslint.analysis.declared_objects import RuleOptions
from qoslint.core.findings import HERE, OBJECT, FieldRef, Problem
from qoslint.k8s.api.pod import MEMORY, Container, ContainerType
from qoslint.model.admission.pod_evaluation import ContainerOomScore, PodEvaluation
from qoslint.model.manifests.selectors import matches_any_wildcard


def check_pod(evaluation: PodEvaluation, options: RuleOptions) -> Iterator[Problem]:
    """Report the sidecar with the highest oom_score_adj, on the node with the widest gap.

    The gap to the lowest-scoring regular container must be at least `margin`.
    """
    by_node = groupby(evaluation.iter_running_scores(), key=attrgetter("kubelet"))
    pairs = [pair for _, scores in by_node for pair in _find_score_gap(list(scores), options)]
    if pairs:
        worst, best = max(pairs, key=lambda pair: pair[0].score - pair[1].score)
        requests = worst.container.resources.requests
        current = requests.get(MEMORY, "not set")
        yield Problem(
            FieldRef(HERE, (*worst.path, "resources", "requests", MEMORY)),
            f"Sidecar {worst.container.name!r} of {OBJECT} has oom_score_adj {worst.score} on "
            f"node {worst.kubelet.node.name}, so it can be OOM-killed before "
            f"{best.container.name!r} ({best.score}).",
            help=f"Raise the sidecar's memory request (currently {current}), or make the pod "
            "Guaranteed.",
        )


def _find_score_gap(
    scores: list[ContainerOomScore], options: RuleOptions
) -> Iterator[tuple[ContainerOomScore, ContainerOomScore]]:
    """Yield the highest-scoring sidecar and lowest-scoring other container, if far apart."""
    sidecars = [entry for entry in scores if _is_sidecar(entry.container, options["sidecars"])]
    others = [entry for entry in scores if not _is_sidecar(entry.container, options["sidecars"])]
    if sidecars and others:
        by_score = attrgetter("score")
        worst, best = max(sidecars, key=by_score), min(others, key=by_score)
        worst_regular = max(others, key=by_score)
        if worst.score >= worst_regular.score and worst.score - best.score >= options["margin"]:
            yield worst, best


def _is_sidecar(container: Container, patterns: tuple[str, ...]) -> bool:
    return container.type is ContainerType.SIDECAR or matches_any_wildcard(container.name, patterns)
