"""The warnings about a missing class that a release which was not checked may answer."""

from __future__ import annotations

from dataclasses import replace

from qoslint.core.results.findings import BuiltinProblem, Severity
from qoslint.core.results.gaps import GapCause
from qoslint.engine.runner import BoundProblem
from qoslint.project.state import ProjectState
from qoslint.renderers.records import ChartSpec


def lower_if_defined_elsewhere(bound: BoundProblem, state: ProjectState) -> BoundProblem:
    """Make the problem a note in a full run. The author of a change is still asked to confirm."""
    problem = bound.problem
    if not (isinstance(problem, BuiltinProblem) and problem.may_be_defined_elsewhere):
        return bound
    if state.selection.change or not _has_unchecked_release(bound.affected.cluster, state):
        return bound
    advice = "A release that was not checked may define it. If none does, add it to Git."
    return bound._replace(
        problem=replace(problem, severity=Severity.NOTE, help=problem.help or advice)
    )


def _has_unchecked_release(name: str, state: ProjectState) -> bool:
    if any(not tool.named for tool in state.discovery.tools.values()):
        return True  # Nothing states the cluster of a tool that qoslint does not run.
    cluster = next(item.cluster for item in state.all_clusters if item.cluster.name == name)
    plan = state.discovery.plan
    for target in plan.unrendered:
        definition, route = target.definition, target.route
        is_chart = definition is None or isinstance(definition.spec, ChartSpec)
        if not (is_chart or target.reason is GapCause.REMOTE) or plan.graph.is_ignored(route):
            continue
        # Outside any cluster, what belongs to no environment may be deployed with each of them.
        is_common = cluster.variant is not None and not plan.graph.variants.find(route)
        if is_common or cluster.contains(route):
            return True
    return False
