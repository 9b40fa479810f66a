"""Collection of check subjects, and execution of the checks on them.

A subject is the argument of one call, with the objects that its result applies to. If the
Deployments `api` and `web` have identical pods, `check_pod` runs once:

    Problem      HERE containers[0].resources    "OBJECT is BestEffort"
    Violation    api.yaml:14                     "Deployment shop/api is BestEffort"
    Violation    web.yaml:17                     "Deployment shop/web is BestEffort"

Each problem is bound to its objects, adapted to what is known about them, and then located.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain
from typing import Any, NamedTuple, TypeAlias

from qoslint.analysis.declared_objects import DeclaredObject, build_declared_object
from qoslint.cluster.admission.assumptions import describe_assumptions
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster, iter_namespaces
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.manifests.kinds import WorkloadKind
from qoslint.cluster.manifests.main_container import find_main_container
from qoslint.cluster.manifests.objects import KubeObject, truncate_label
from qoslint.cluster.manifests.workloads import UNKNOWN_KIND, Workload
from qoslint.cluster.nodes.configuration import NodeConfiguration
from qoslint.config.rule_pages import RuleTrait
from qoslint.core.findings import (
    HERE,
    OBJECT,
    Edit,
    FieldRef,
    Location,
    ObjectId,
    Problem,
    RelatedLocation,
    Severity,
    SuggestedSize,
    describe_values_keys,
)
from qoslint.core.progress import stage
from qoslint.core.span import FILE_START, FieldPath, format_field_path
from qoslint.engine.advice import is_left_to_chart_users, is_minor_advice
from qoslint.engine.registry import Rule
from qoslint.k8s.admission.scope import ScopeObjectError
from qoslint.plugin.pods import PodView
from qoslint.plugin.workloads import NamespaceView, WorkloadView
from qoslint.source.document import Document, InvalidDocument
from qoslint.usage.sizing import MeasuredRequest

_CHANGE_CHECKS = "qoslint.checks.changes."
_MAX_STATED_ASSUMPTIONS = 2


class AffectedObject(NamedTuple):
    """The object that a violation is reported for; `evaluated` is set for workloads."""

    label: str
    cluster: str
    evaluated: EvaluatedWorkload | None = None


class CheckSubject(NamedTuple):
    """The argument of one check call and the objects that its result applies to."""

    value: Any
    affected_objects: tuple[AffectedObject, ...]
    origin: FieldRef | Location | None = None
    """The location to report problems at, for subjects such as comments that are not objects."""
    may_be_unused: bool = False
    """Whether it may never reach a cluster as written, so that no problem is an error."""
    is_selected: Callable[[ObjectId], bool] | None = None
    """For a subject with many objects, the test of which ones to report problems for."""
    build_view: Callable[[Any], object] | None = None
    """Wraps `value` for the checks. A view holds derived data, so it lives only while they run."""


ChangeSubjects: TypeAlias = Mapping[str, tuple[CheckSubject, ...]]
"""The subjects of rules that compare revisions, keyed by check function name."""


def collect_subjects(
    invalid_documents: Iterable[tuple[InvalidDocument, Sequence[str]]],
    clusters: Iterable[EvaluatedCluster],
    nodes: Iterable[NodeConfiguration] = (),
    values: Iterable[tuple[DeclaredObject, str]] = (),
) -> Mapping[str, Iterable[CheckSubject]]:
    """Return the subjects by check function name, in file and cluster order.

    Each invalid document comes with the names of its clusters, if they are known.
    `values` holds unrendered Helm values and release objects, with cluster names. Subjects are
    built on demand, so the result can be passed to `run_checks` only once.
    """
    all_clusters = tuple(clusters)
    return {
        "check_document": tuple(map(_build_document_subject, invalid_documents)),
        "check_declared": chain(
            _collect_object_subjects(all_clusters), map(_build_values_subject, values)
        ),
        "check_workload": tuple(_collect_workload_subjects(all_clusters)),
        "check_pod": _collect_pod_subjects(all_clusters),
        "check_node": tuple(
            CheckSubject(node, (AffectedObject(node.name, node.cluster),)) for node in nodes
        ),
        "check_suppression": (),  # run later, once the other results are known
    }


def collect_group_subjects(
    clusters: Sequence[EvaluatedCluster], is_selected: Callable[[ObjectId], bool]
) -> Mapping[str, Iterable[CheckSubject]]:
    """Return the subjects of the checks that relate objects to each other.

    They see every object of `clusters`, so that a selection cannot change a total or a ranking.
    """

    def build(value: object, label: str, cluster: str) -> CheckSubject:
        return CheckSubject(value, (AffectedObject(label, cluster),), is_selected=is_selected)

    return {
        "check_namespace": (
            build(NamespaceView(namespace), f"Namespace {namespace.name}", item.cluster.name)
            for item in clusters
            for namespace in iter_namespaces(item)
        ),
        "check_cluster": [
            build(item, f"cluster {item.cluster.name}", item.cluster.name) for item in clusters
        ],
        "check_repository": [build(tuple(clusters), "the repository", "")],
    }


def collect_usage_subjects(
    requests: Sequence[MeasuredRequest], changes: ChangeSubjects
) -> Mapping[str, Iterable[CheckSubject]]:
    """Return the subjects of `check_usage`, and those of `check_change` with their usage."""
    by_workload: dict[EvaluatedWorkload, list[MeasuredRequest]] = {}
    for request in requests:
        by_workload.setdefault(request.evaluated, []).append(request)
    subjects: dict[str, list[CheckSubject]] = {"check_usage": []}
    for evaluated, measured in by_workload.items():
        affected = (_build_affected_object(evaluated),)
        subjects["check_usage"] += [CheckSubject(request, affected) for request in measured]
    for subject in changes.get("check_change", ()):
        change = replace(subject.value, measured=tuple(by_workload.get(subject.value.after, ())))
        subjects.setdefault("check_change", []).append(subject._replace(value=change))
    return subjects


def _build_document_subject(entry: tuple[InvalidDocument, Sequence[str]]) -> CheckSubject:
    document, clusters = entry
    rendered = document.source.rendered
    label = rendered.target if rendered else document.source.path
    return CheckSubject(document, tuple(AffectedObject(label, name) for name in clusters or [""]))


def _build_values_subject(entry: tuple[DeclaredObject, str]) -> CheckSubject:
    declared, cluster = entry
    obj = declared.object
    name = f"{obj.namespace}/{obj.name}" if obj.namespace else obj.name
    affected = AffectedObject(truncate_label(f"{obj.kind} {name}"), cluster)
    is_skipped_file = declared.is_unread_values
    return CheckSubject(declared, (affected,), may_be_unused=is_skipped_file)


def _build_affected_object(evaluated: EvaluatedWorkload) -> AffectedObject:
    return AffectedObject(evaluated.label, evaluated.cluster, evaluated)


def _collect_workload_subjects(clusters: Iterable[EvaluatedCluster]) -> Iterator[CheckSubject]:
    for cluster in clusters:
        build_view = partial(WorkloadView, kubelets=cluster.kubelets)
        for evaluated in cluster.workloads:
            affected = (_build_affected_object(evaluated),)
            yield CheckSubject(evaluated, affected, build_view=build_view)


def _collect_pod_subjects(clusters: Iterable[EvaluatedCluster]) -> Iterator[CheckSubject]:
    """Yield one subject per distinct pod, covering all workloads that have it."""
    for cluster in clusters:
        for evaluation, workloads in cluster.evaluations:
            by_main: dict[int, list[EvaluatedWorkload]] = {}
            for member in workloads:
                # Skip templates that an operator completes: their final pod is unknown.
                if not member.workload.operator_changes:
                    by_main.setdefault(find_main_container(member.workload), []).append(member)
            for index, members in by_main.items():
                view = PodView(evaluation.effective, evaluation.kubelets, None, evaluation, index)
                yield CheckSubject(view, tuple(map(_build_affected_object, members)))


def _collect_object_subjects(clusters: Iterable[EvaluatedCluster]) -> Iterator[CheckSubject]:
    """Yield one subject per object, covering all of its clusters."""
    clusters_by_object: dict[KubeObject, list[Cluster]] = {}
    workloads: dict[KubeObject, list[Workload]] = {}
    errors: dict[KubeObject, tuple[ScopeObjectError, ...]] = {}
    kinds: dict[KubeObject, WorkloadKind] = {}
    for evaluated in clusters:
        cluster = evaluated.cluster
        kinds.update(cluster.kinds)
        for invalid in cluster.find_invalid_objects():
            if not invalid.unresolved:
                errors[invalid.object] = invalid.errors
        for workload in cluster.workloads:
            workloads.setdefault(workload.object, []).append(workload)
        for obj in cluster.objects:
            clusters_by_object.setdefault(obj, []).append(cluster)
    for obj, owners in clusters_by_object.items():
        affected = (
            AffectedObject(truncate_label(f"{obj.kind} {owner.qualified_name(obj)}"), owner.name)
            for owner in owners
        )
        # Every cluster has its own copy of each pod template; one is enough.
        object_workloads = {item.spec_path: item for item in workloads.get(obj, ())}.values()
        yield CheckSubject(
            build_declared_object(obj, object_workloads, errors.get(obj, ()), kinds.get(obj)),
            tuple(affected),
        )


@dataclass(frozen=True, slots=True, eq=False)
class Violation:
    """A problem bound to a rule, one affected object and a source location."""

    rule: Rule
    severity: Severity
    ref: FieldRef
    template: str
    """The message with the `OBJECT` placeholder intact, used for deduplication."""
    location: Location
    related: tuple[RelatedLocation, ...]
    affected: AffectedObject
    edits: tuple[Edit, ...] = ()
    group_key: str = ""
    help: str = ""
    size: SuggestedSize | None = None
    values_keys: tuple[FieldPath, ...] = ()

    @property
    def message(self) -> str:
        """The message with the affected object's label filled in."""
        return self.template.replace(OBJECT, self.affected.label)


class CheckRun(NamedTuple):
    """The violations, and one message for each check call that raised an exception."""

    violations: tuple[Violation, ...]
    failures: tuple[str, ...]


_PendingViolation: TypeAlias = tuple[Rule, Problem, AffectedObject, FieldRef | Location]
"""A violation that is not yet located. The last item is where to report it."""

RefLocator: TypeAlias = Callable[[Iterable[FieldRef]], Mapping[FieldRef, Location]]


def filter_runnable(rules: Iterable[Rule], subjects: Collection[str]) -> tuple[Rule, ...]:
    """Return the rules whose check name is in `subjects`; change rules need two revisions."""
    if "check_change" not in subjects:
        # Asking these rules for their check would import the whole comparison of revisions.
        rules = [rule for rule in rules if not rule.page.check.startswith(_CHANGE_CHECKS)]
    return tuple(rule for rule in rules if rule.check.name in subjects)


@stage("running rules")
def run_checks(
    rules: Sequence[Rule],
    subjects: Mapping[str, Iterable[CheckSubject]],
    locate: RefLocator,
    needs_lines: Callable[[Document], bool] = lambda _: True,
) -> CheckRun:
    """Run each rule on its subjects, which are keyed by check function name.

    An exception in a check is recorded, and the run continues. `locate` is called once for all
    fields, because it may render again. It is not asked about a note on a chart's defaults, unless
    `needs_lines` holds for the document.
    """
    failures: list[str] = []
    workloads = [subject.value.workload for subject in subjects.get("check_workload", ())]
    problems = _call_checks(rules, subjects, failures.append)
    bound = _bind_to_objects(problems, workloads)
    adapted = _adapt_to_operators(bound, workloads)
    pending = [_place_at_chart(violation, needs_lines) for violation in adapted]
    locations = locate(_iter_refs(pending))
    return CheckRun(tuple(_build_violation(*args, locations) for args in pending), tuple(failures))


def _bind_to_objects(
    problems: Iterable[tuple[Rule, CheckSubject, Problem]], workloads: Iterable[Workload]
) -> Iterator[_PendingViolation]:
    """Repeat each problem for every object that its subject stands for."""
    test_hooks = {workload.object.id for workload in workloads if "test" in workload.tags}
    for rule, subject, problem in problems:
        for affected in subject.affected_objects:
            bound = _state_assumptions(rule, _bind_problem(problem, affected), affected)
            if subject.may_be_unused:
                bound = _lower_error(rule, bound)
            # A Helm test runs for just a moment, so it only has to be admitted.
            if bound.ref.object not in test_hooks or RuleTrait.ADMISSION in rule.page.traits:
                yield rule, bound, affected, subject.origin or bound.ref


def _place_at_chart(
    pending: _PendingViolation, needs_lines: Callable[[Document], bool]
) -> _PendingViolation:
    """Put a note on a chart's defaults at its Chart.yaml, if the output only counts such notes."""
    rule, problem, affected, _ = pending
    evaluated = affected.evaluated
    if evaluated is None or problem.edits or not is_left_to_chart_users(rule.page, evaluated):
        return pending
    document = evaluated.workload.object.document
    chart = Location(document.source.path, FILE_START, exact=False)
    is_note = _resolve_severity(rule, problem, affected, chart) is Severity.NOTE
    if needs_lines(document) or not is_note:
        return pending
    return rule, replace(problem, related=()), affected, chart


def _iter_refs(pending: Iterable[_PendingViolation]) -> Iterator[FieldRef]:
    for _, problem, _, origin in pending:
        if isinstance(origin, FieldRef):
            yield origin
        for related in problem.related:
            yield related.ref


def _adapt_to_operators(
    pending: Iterable[_PendingViolation], workloads: Iterable[Workload]
) -> Iterator[_PendingViolation]:
    """Limit the problems of custom resources to what is known about their fields."""
    guessed = {w.object.id for w in workloads if w.unknown_pods and UNKNOWN_KIND in w.tags}
    seen = set()
    for rule, problem, affected, origin in pending:
        if problem.ref.object in guessed:
            yield rule, _lower_error(rule, problem), affected, origin
        elif not (affected.evaluated and affected.evaluated.workload.built):
            yield rule, problem, affected, origin
        else:
            # One field can size several containers, and may not use the units of a PodSpec.
            key = (rule.page.code, problem.ref, affected)
            if key not in seen:
                seen.add(key)
                yield rule, replace(problem, edits=()), affected, origin


def _lower_error(rule: Rule, problem: Problem) -> Problem:
    """Turn an error into a warning without a fix."""
    is_error = (problem.severity or rule.severity) is Severity.ERROR
    return replace(problem, severity=Severity.WARNING, edits=()) if is_error else problem


def _call_checks(
    rules: Sequence[Rule],
    subjects: Mapping[str, Iterable[CheckSubject]],
    on_failure: Callable[[str], None],
) -> Iterator[tuple[Rule, CheckSubject, Problem]]:
    for name in dict.fromkeys(rule.check.name for rule in rules):
        checks = [(rule, rule.check.function) for rule in rules if rule.check.name == name]
        # Run all rules on one subject before the next, so they share derived data.
        for subject in subjects[name]:
            argument = subject.build_view(subject.value) if subject.build_view else subject.value
            for rule, check in checks:
                try:
                    problems = [*check(argument)]
                except Exception as error:
                    label = subject.affected_objects[0].label
                    on_failure(f"{rule.page.code} on {label}: {type(error).__name__}: {error}")
                    continue
                for problem in problems:
                    if _is_selected(subject, problem):
                        yield rule, subject, problem


def _is_selected(subject: CheckSubject, problem: Problem) -> bool:
    if subject.is_selected is None:
        return True
    return any(map(subject.is_selected, (problem.ref.object, *problem.contributors)))


def _state_assumptions(rule: Rule, problem: Problem, affected: AffectedObject) -> Problem:
    """Add the assumptions about a workload to the help of a rule that can fail the run."""
    if affected.evaluated is None or Severity.ERROR not in (problem.severity, rule.page.severity):
        return problem
    assumptions = list(describe_assumptions(affected.evaluated))[:_MAX_STATED_ASSUMPTIONS]
    if not assumptions:
        return problem
    return replace(problem, help=" ".join((problem.help or rule.describe().help, *assumptions)))


def _bind_problem(problem: Problem, affected: AffectedObject) -> Problem:
    """Resolve `HERE` in all references of a problem."""
    if problem.ref.object != HERE and not (problem.related or problem.edits):
        return problem
    return replace(
        problem,
        ref=_rebase_ref(problem.ref, affected),
        related=tuple(
            replace(related, ref=_rebase_ref(related.ref, affected)) for related in problem.related
        ),
        edits=tuple(replace(edit, ref=_rebase_ref(edit.ref, affected)) for edit in problem.edits),
    )


def _build_violation(
    rule: Rule,
    problem: Problem,
    affected: AffectedObject,
    origin: FieldRef | Location,
    locations: Mapping[FieldRef, Location],
) -> Violation:
    if problem.object_label:
        affected = affected._replace(label=problem.object_label)
    location = locations[origin] if isinstance(origin, FieldRef) else origin
    keys = _list_values_keys(location, problem, locations)
    advice = problem.help
    severity = _resolve_severity(rule, problem, affected, location)
    if location.cause:
        # The usual advice is to set what is set already, but an error must name its assumptions.
        advice = f"{location.cause} {advice if severity is Severity.ERROR else ''}".rstrip()
        keys = keys[1:]
    if sentence := describe_values_keys(location, keys):
        advice = f"{advice or rule.describe().help} {sentence}"
    return Violation(
        rule=rule,
        severity=severity,
        ref=problem.ref,
        template=problem.message,
        location=location,
        related=tuple(
            _locate_related(locations[item.ref], item.message) for item in problem.related
        ),
        affected=affected,
        edits=problem.edits,
        group_key=problem.group_key,
        help=advice,
        size=problem.size,
        values_keys=keys,
    )


def _list_values_keys(
    location: Location, problem: Problem, locations: Mapping[FieldRef, Location]
) -> tuple[FieldPath, ...]:
    """Return the Helm values to set. The others alone would hide that the first field has none."""
    if not location.values_key:
        return ()
    others = (locations[item.ref].values_key for item in problem.related if item.needs_same_fix)
    return tuple(dict.fromkeys((location.values_key, *filter(None, others))))


def _locate_related(location: Location, message: str) -> RelatedLocation:
    # In a values file, an exact location already shows the key.
    if location.values_key and (not location.exact or "templates/" in location.file):
        message += f" (Helm value `{format_field_path(location.values_key)}`)"
    return RelatedLocation(location, message)


def _resolve_severity(
    rule: Rule, problem: Problem, affected: AffectedObject, location: Location
) -> Severity:
    """Prefer the problem's severity unless the config overrides the rule's."""
    if rule.configured_severity:
        return rule.configured_severity
    severity = problem.severity or rule.severity
    if severity is Severity.WARNING and is_minor_advice(rule.page, affected.evaluated, location):
        return Severity.NOTE
    return severity


def _rebase_ref(ref: FieldRef, affected: AffectedObject) -> FieldRef:
    if ref.object == HERE and affected.evaluated is not None:
        return affected.evaluated.field_ref(ref.path, ref.part)
    return ref
