"""The trial of a proposal: stating a guess must change no pod, lose no finding and add no error.

A stated cluster is stricter than a variant. For example, a LimitRange without a namespace stays in
its directory while the cluster is guessed, but applies to all of `default` in a stated cluster.
Rather than predict such effects, the project is checked with the proposal. Entries that change the
result are commented out, until the result is the same as without a configuration.

There are two exceptions. A values file whose name suggests that it is layered on another is stated
that way, because an edit of it could otherwise undercut the other file. And several releases in one
environment need names. Both may change pods, but must add no error.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import NamedTuple, TypeAlias

from qoslint.cluster.admission.summary import get_pod_status
from qoslint.core.errors import ConfigError
from qoslint.core.results.findings import Severity
from qoslint.project.check import check_state
from qoslint.project.init.proposal import ChartEntry, ClusterEntry, Proposal
from qoslint.project.state import ProjectState
from qoslint.source.document import Route

LoadProposal: TypeAlias = Callable[[Proposal], ProjectState]
"""A function that loads the project with a proposal as its configuration."""

_MAX_TRIALS = 4
_OTHER_ENTRY = "it depends on the entries that are commented out"


@dataclass(frozen=True)
class _Fact:
    """A pod or a finding, and the entries that may affect the fact."""

    label: str
    """The name of the pod or finding, to follow "this would change"."""
    content: Hashable = None
    entries: tuple[str, ...] = field(default=(), compare=False)
    """The clusters of its objects, and the files that start the routes of its targets."""


class _Outcome(NamedTuple):
    required: Counter[_Fact]
    """The pods and errors, which must be the same."""
    findings: frozenset[_Fact]
    """The other findings. A proposal may add findings, or turn a note into a warning."""
    errors: frozenset[_Fact]


_Comparison: TypeAlias = Callable[[_Outcome, _Outcome], list[_Fact]]


def comment_out_changes(proposal: Proposal, baseline: ProjectState, load: LoadProposal) -> None:
    """Set the `doubt` of the entries that change the result of `baseline`."""
    expected = _describe_outcome(baseline)

    def list_changes(trial: Proposal, compare: _Comparison = _compare_outcomes) -> list[_Fact]:
        try:
            return compare(expected, _describe_outcome(load(trial)))
        except ConfigError:  # A name or a path that the configuration cannot hold.
            return [_Fact("the result")]

    # Charts come first, so that a change is attributed to the right kind of entry.
    exact = {chart.file: chart for chart in proposal.charts if not chart.has_new_guesses}
    _comment_out_entries(exact, partial(list_changes, Proposal([], list(exact.values()))))
    if guessed := {chart.file: chart for chart in proposal.charts if chart.has_new_guesses}:
        trial = Proposal([], proposal.charts)
        _comment_out_entries(guessed, partial(list_changes, trial, _list_new_errors))
        expected = _describe_outcome(load(trial))
    clusters = {entry.cluster.name: entry for entry in proposal.clusters if entry.paths}
    _comment_out_entries(clusters, partial(list_changes, proposal))


def _comment_out_entries(
    entries: Mapping[str, ChartEntry | ClusterEntry], list_changes: Callable[[], list[_Fact]]
) -> None:
    """Doubt the entries that a change names, or else all, until nothing changes."""
    for _ in range(_MAX_TRIALS):
        stated = [name for name, entry in entries.items() if not entry.doubt]
        changes = list_changes() if stated else []
        if not changes:
            return
        labels = {name: fact.label for fact in changes for name in fact.entries}
        for name in [name for name in stated if name in labels] or stated:
            entries[name].doubt = f"listing this would change {labels.get(name, changes[0].label)}"
    for entry in entries.values():
        entry.doubt = entry.doubt or _OTHER_ENTRY


def _compare_outcomes(expected: _Outcome, actual: _Outcome) -> list[_Fact]:
    changed = (expected.required - actual.required) + (actual.required - expected.required)
    return sorted([*changed, *(expected.findings - actual.findings)], key=lambda fact: fact.label)


def _list_new_errors(expected: _Outcome, actual: _Outcome) -> list[_Fact]:
    return list(actual.errors - expected.errors)


def _describe_outcome(state: ProjectState) -> _Outcome:
    required, others, errors = Counter(_iter_pods(state)), set(), set()
    targets = state.discovery.plan.targets
    files = {target.name: target.route.file for target in targets}
    clusters_by_file: dict[str, set[str]] = defaultdict(set)
    for item in state.inventory.items:
        if item.is_supporting:
            clusters_by_file[item.object.file].update(state.selector.router.find_names(item.route))
    for finding in check_state(state).report.findings:
        entries = [*finding.clusters, *(files[name] for name in finding.targets if name in files)]
        if not finding.clusters:  # Such as an object that creates no pods.
            named = (item for item in targets if item.name in finding.targets)
            for route in [item.route for item in named] or [Route(finding.location.file)]:
                entries += state.selector.router.find_names(route)
        for note in finding.related:  # Such as the LimitRange of another variant that may apply.
            entries += clusters_by_file[note.location.file]
        label = f"{finding.rule} in {finding.location.file}"
        fact = _Fact(label, finding.location.span, tuple(entries))
        if finding.severity is Severity.ERROR:
            required[fact] += 1
            errors.add(fact)
        else:
            others.add(fact)
    return _Outcome(required, frozenset(others), frozenset(errors))


def _iter_pods(state: ProjectState) -> Iterator[_Fact]:
    for cluster in state.all_clusters:
        for evaluated in cluster.workloads:
            pod = evaluated.effective.pod if evaluated.effective else None
            name, route = cluster.cluster.name, evaluated.workload.object.route
            content = name, get_pod_status(evaluated), repr(pod)
            yield _Fact(evaluated.label, content, (name, route.file))
