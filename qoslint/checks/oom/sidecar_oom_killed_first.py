"""QOS501: the OOM killer prefers a sidecar to the containers that depend on it."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import groupby
from operator import attrgetter

from qoslint.plugin import (
    MEMORY,
    OBJECT,
    ContainerView,
    OomScore,
    PodView,
    Problem,
    RuleOptions,
    matches_any_wildcard,
)


def check_pod(pod: PodView, options: RuleOptions) -> Iterator[Problem]:
    """Report the sidecar with the highest oom_score_adj, on the node with the widest gap.

    No regular container may score higher, and the lowest must score at least `margin` less.
    """
    if len(pod.containers) < 2:
        return
    pairs: list[tuple[OomScore, OomScore]] = []
    for _, scores in groupby(pod.oom_scores, key=attrgetter("node")):
        pairs.extend(_find_score_gap(list(scores), options))
    if not pairs:
        return
    worst, best = max(pairs, key=lambda pair: pair[0].score - pair[1].score)
    yield Problem(
        worst.container.ref("resources", "requests", MEMORY),
        f"Sidecar {worst.container.name!r} of {OBJECT} has oom_score_adj {worst.score} on "
        f"node {worst.node}, so it can be OOM-killed before "
        f"{best.container.name!r} ({best.score}).",
    )


def _find_score_gap(
    scores: list[OomScore], options: RuleOptions
) -> Iterator[tuple[OomScore, OomScore]]:
    """Yield the highest-scoring sidecar and lowest-scoring other container, if far apart."""
    sidecars = [entry for entry in scores if _is_sidecar(entry.container, options["sidecars"])]
    others = [entry for entry in scores if not _is_sidecar(entry.container, options["sidecars"])]
    if sidecars and others:
        by_score = attrgetter("score")
        worst, best = max(sidecars, key=by_score), min(others, key=by_score)
        worst_regular = max(others, key=by_score)
        if worst.score >= worst_regular.score and worst.score - best.score >= options["margin"]:
            yield worst, best


def _is_sidecar(container: ContainerView, patterns: tuple[str, ...]) -> bool:
    return container.is_sidecar or matches_any_wildcard(container.name, patterns)
