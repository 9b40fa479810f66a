"""The problems that exist only if Flux ignores a null for a subchart in `valuesFiles`.

Helm 4 keeps the subchart's limit in spite of such a null, so a larger request is rejected. An older
Flux has Helm 3, which removes the limit. Git need not say which of them runs, so the rule is run
again on the pods that Helm 3 renders. If it finds nothing there, the problem gets a doubt.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster, replace_workload
from qoslint.cluster.admission.what_if import admit_with_edits
from qoslint.core.fields import as_mapping
from qoslint.core.results.doubts import Doubt, DoubtKind
from qoslint.core.results.findings import BuiltinProblem, Severity
from qoslint.core.span import walk_fields
from qoslint.engine.kinds import Input
from qoslint.engine.registry import Rule
from qoslint.engine.runner import BoundProblem
from qoslint.project.selection.types import TargetName, name_target
from qoslint.project.state import ProjectState
from qoslint.renderers.helm.values import merge_layers
from qoslint.renderers.parsing import ResourceId, get_resource_id
from qoslint.renderers.records import ChartSpec

_IGNORED_NULL = Doubt(
    DoubtKind.DEPLOYER_VERSION,
    "it depends on a subchart's default that a `null` in `valuesFiles` removes only if Flux uses "
    "Helm 3. In `spec.values` of the HelmRelease, Helm 4 applies the `null` too",
    "",
)


def add_null_doubts(
    problems: Sequence[BoundProblem],
    state: ProjectState,
    check: Callable[[ProjectState, Sequence[Rule]], Iterable[BoundProblem]],
) -> list[BoundProblem]:
    """Add a doubt to each problem that can fail a run, and that the nulls would remove."""
    suspects = list(filter(_may_block, problems))
    names = {item.affected.cluster for item in suspects}
    render = cache(partial(_render_with_nulls, state))
    clusters = tuple(
        _apply_nulls(item, render) if item.cluster.name in names else item
        for item in state.all_clusters
    )
    if clusters == state.all_clusters:
        return list(problems)

    rules = {item.rule.page.code: item.rule for item in suspects}
    certain = set(map(_identify, check(replace(state, all_clusters=clusters), [*rules.values()])))
    # Helm 3 can get a pod rejected for another reason, such as a quota that requires a limit.
    rejected = {(i.cluster, i.label) for item in clusters for i in item.workloads if i.rejections}

    def is_doubtful(bound: BoundProblem) -> bool:
        evaluated = bound.affected.evaluated
        if evaluated and evaluated.rejections and (evaluated.cluster, evaluated.label) in rejected:
            return False
        return _may_block(bound) and _identify(bound) not in certain

    return [_add_doubt(item) if is_doubtful(item) else item for item in problems]


def _may_block(bound: BoundProblem) -> bool:
    """Return whether it is an error about pods, or a full budget, which a change can make one."""
    rule, problem = bound.rule, BuiltinProblem.from_problem(bound.problem)
    if problem.exceeded_quota or problem.full_nodes:
        return True
    is_error = (problem.severity or rule.severity) is Severity.ERROR
    is_about_pods = bound.affected.evaluated is not None or bound.affected.is_cluster
    return is_error and is_about_pods and rule.check.kind.requires is not Input.CHANGE


def _identify(bound: BoundProblem) -> Hashable:
    problem = BuiltinProblem.from_problem(bound.problem)
    # Which workload a problem about a budget names depends on the amounts.
    quota = problem.exceeded_quota.object if problem.exceeded_quota else None
    subject = problem.full_nodes or quota or (problem.ref.object, bound.affected.label)
    return bound.rule.page.code, bound.affected.cluster, problem.severity, problem.basis, subject


def _add_doubt(bound: BoundProblem) -> BoundProblem:
    problem = BuiltinProblem.from_problem(bound.problem)
    return bound._replace(problem=replace(problem, doubts=(*problem.doubts, _IGNORED_NULL)))


def _apply_nulls(
    cluster: EvaluatedCluster, render: Callable[[TargetName], Mapping[ResourceId, object]]
) -> EvaluatedCluster:
    """Return the cluster with the pods that Helm 3 renders, or itself if those are the same."""
    edited = cluster
    for evaluated in cluster.workloads:
        workload = evaluated.workload
        obj = workload.object
        data = as_mapping(render(name_target(obj.document)).get(get_resource_id(obj.data)))
        if not data or data == obj.data:
            continue
        if other := cluster.cluster.rebuild_workload(workload, data):
            after = admit_with_edits(other, (), cluster.cluster)
            edited = replace_workload(evaluated, after, edited)
    return edited


def _render_with_nulls(state: ProjectState, name: TargetName) -> Mapping[ResourceId, object]:
    """Return the objects of a release whose `valuesFiles` have a null, with that null applied."""
    target = state.discovery.plan.definitions.get(name)
    if not (target and isinstance(chart := target.spec, ChartSpec)):
        return {}
    written = merge_layers(chart.layers[: chart.default_layers])
    if all(value is not None for _, value in walk_fields(written)):
        return {}
    trial = replace(target, spec=chart._replace(default_layers=0))
    files = state.loader.scanner.render_trial(trial).parsed_files
    return {get_resource_id(item.data): item.data for file in files for item in file.documents}
