"""The answer "Deployed" of `qoslint explain`, and the help that corrects it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from qoslint.cluster.names import describe_place
from qoslint.core.grouping import group_by
from qoslint.core.text import format_count, join_truncated
from qoslint.reports.explain.document import PodExplanation
from qoslint.reports.placement.text import (
    describe_corrections,
    describe_entry_exclusion,
    describe_placement,
)

_MAX_PLACEMENTS = 3


def list_placement_answers(pods: Sequence[PodExplanation], verbose: bool) -> list[tuple[str, str]]:
    """Return a row for each distinct placement of some pods that are otherwise equal."""
    by_text = group_by(pods, lambda pod: describe_placement(pod["placement"], pod["cluster"]))
    has_several_places = len(by_text) > 1 and len({pod["cluster"] for pod in pods}) > 1
    lines = []
    for text, group in by_text.items():
        places = join_truncated(dict.fromkeys(describe_place(pod["cluster"]) for pod in group))
        lines.append(f"For {places}: {text}" if has_several_places else text)
    if not verbose and len(lines) > _MAX_PLACEMENTS:
        rest = format_count(len(lines) - _MAX_PLACEMENTS, "more deployment")
        lines[_MAX_PLACEMENTS:] = [f"Add -v to see {rest}."]
    return [("" if index else "Deployed:", line) for index, line in enumerate(lines)]


def describe_placement_help(pods: Sequence[PodExplanation], verbose: bool) -> list[str]:
    """Return the corrections for the pods in no cluster, and for those that a cluster repeats."""
    lines = [f"help: {text}" for text in dict.fromkeys(_iter_help(pods, verbose)) if text]
    if not verbose and len(lines) > _MAX_PLACEMENTS:
        lines[_MAX_PLACEMENTS:] = ["Add -v to see how to correct the other deployments."]
    return lines


def _iter_help(pods: Sequence[PodExplanation], verbose: bool) -> Iterator[str]:
    definitions = group_by(pods, _identify_pod)
    for pod in pods:
        placement = pod["placement"]
        if not pod["standalone"]:
            # If one entry point deploys every definition, excluding it would end them all.
            rivals = definitions[_identify_pod(pod)]
            if any(other["placement"]["source"] != placement["source"] for other in rivals):
                yield describe_entry_exclusion(placement)
        elif verbose or placement["tool"]:  # Without GitOps, being in no cluster is normal.
            yield describe_corrections(placement)


def _identify_pod(pod: PodExplanation) -> tuple[str, ...]:
    return pod["cluster"], pod["kind"], pod["namespace"], pod["name"], pod["field"]
