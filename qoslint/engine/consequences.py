"""One finding for each cause: the findings that another finding already explains.

Values that put `resources` under a key that the chart does not read could be reported three times:

    QOS711  `mail.resources` has no effect; did you mean ...    kept, and says what follows
    QOS103  the pod is BestEffort; set requests                 they are set, under the wrong key
    QOS001  the pod changes from Burstable to BestEffort        only in a change

A rule page lists other rules under `explains`. A finding explains the findings of those rules, but
only for the workloads that it accounts for. In a change, the gate adds what the base revision shows
as `Violation.accounts_for`. An error about a change also replaces what others say about its field.

This is decided among the findings to report, so a rule that is switched off or suppressed explains
nothing. A finding never gives way to a less severe one, so the exit status stays the same.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import chain, takewhile

from qoslint.analysis.priorities import is_priority_field
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.core.findings import OBJECT, FieldRef, ObjectId, Severity
from qoslint.core.grouping import group_by
from qoslint.core.span import FieldPath, get_at_path
from qoslint.discovery.result import PatchUse
from qoslint.engine.deduplication import ViolationGroups, build_finding_key, group_violations
from qoslint.engine.kinds import Input
from qoslint.engine.locations import find_container_path
from qoslint.engine.runner import Violation
from qoslint.renderers.parsing import get_resource_id
from qoslint.source.locations import DocumentIndex

_MAX_CONSEQUENCES = 3


def drop_consequences(
    groups: ViolationGroups,
    accepted: ViolationGroups,
    dropping: Sequence[PatchUse],
    documents: DocumentIndex,
) -> ViolationGroups:
    """Leave out the violations that others explain, and let those others say what follows.

    `accepted` has the findings in the baseline, which was written without their consequences.
    """
    violations = list(chain(*groups))
    search = _CauseSearch([*violations, *chain(*accepted)], dropping, documents)
    effects: dict[Violation, list[Violation]] = defaultdict(list)
    kept = []
    for violation in violations:
        causes = search.find_causes(violation)
        for cause in causes:
            effects[cause].append(violation)
        if not causes:
            kept.append(violation)
    if not effects:
        return groups
    merged = []
    for group in group_violations(kept):
        explained = [effect for cause in group for effect in effects.get(cause, ())]
        merged.append([_add_consequences(cause, explained) for cause in group])
    return merged


def _add_consequences(cause: Violation, effects: Sequence[Violation]) -> Violation:
    """Keep the gaps of the effects, and one sentence for each of the first workloads."""
    sentences: dict[str, str] = {}
    for effect in effects:
        # If the cause already says what the containers get, only a new QoS class is news.
        if effect.consequence and (_is_about_change(effect) or not cause.details):
            label = effect.affected.label
            sentences.setdefault(label, effect.consequence.replace(OBJECT, label))
    details = (*cause.details, *list(sentences.values())[:_MAX_CONSEQUENCES])
    gaps = cause.gaps.union(*(effect.gaps for effect in effects))
    return replace(cause, details=details, gaps=gaps) if effects else cause


class _CauseSearch:
    """The violations that can explain others, by the object or target that they concern."""

    def __init__(
        self,
        violations: Iterable[Violation],
        dropping: Sequence[PatchUse],
        documents: DocumentIndex,
    ) -> None:
        self._documents = documents
        self._patches = group_by(dropping, lambda use: use.ref)
        self._causes: dict[Hashable, list[Violation]] = defaultdict(list)
        self._errors_by_field: dict[Hashable, list[Violation]] = defaultdict(list)
        self._errors_by_object: dict[ObjectId, list[Violation]] = defaultdict(list)
        for violation in violations:
            objects = [item.workload.object.id for item in _iter_accounted_workloads(violation)]
            if violation.rule.page.explains:
                for key in {*objects, *self._list_keys(violation.ref.object)}:
                    self._causes[key].append(violation)
            if violation.severity is Severity.ERROR:
                for obj in (*objects, _get_subject(violation)):
                    self._errors_by_object[obj].append(violation)
                if _is_about_change(violation):
                    self._errors_by_field[self._identify_field(violation)].append(violation)

    def _list_keys(self, obj: ObjectId) -> list[Hashable]:
        """Return the object, and the target that renders the object."""
        document = self._documents.get((obj.source, obj.document))
        if document is None or document.source.rendered is None:
            return [obj]
        return [obj, (document.source.rendered.target, document.source.route)]

    def _identify_field(self, violation: Violation) -> Hashable:
        key = build_finding_key(violation, self._documents)
        return key.object, key.field

    def find_causes(self, effect: Violation) -> list[Violation]:
        """Return the violations that make a finding unnecessary."""
        if errors := self._find_replacing_errors(effect):
            return errors
        # A finding about a workload can be located in another object, such as its autoscaler.
        subject = effect.ref.object if effect.group_key else _get_subject(effect)
        candidates = chain.from_iterable(
            self._causes.get(key, ()) for key in self._list_keys(subject)
        )
        causes = []
        for cause in dict.fromkeys(candidates):
            if not (_may_explain(cause, effect) and self._is_cause(cause, effect, subject)):
                continue
            # Two rules that explain each other are alternatives, so one must remain in the report.
            is_alternative = cause.rule.page.code in effect.rule.page.explains
            if not (is_alternative and self.find_causes(cause)):
                causes.append(cause)
        return causes

    def _find_replacing_errors(self, effect: Violation) -> list[Violation]:
        """Return the errors that say more about the same field, or about all the same workloads."""
        is_minor = effect.severity < Severity.ERROR
        is_overview = is_minor and _is_about_change(effect) and bool(effect.contributors)
        if is_overview and all(obj in self._errors_by_object for obj in effect.contributors):
            return self._errors_by_object[effect.contributors[0]]
        # A rule about changes can name the missing path for which a whole target fails.
        is_failed_target = not effect.ref.path and not _is_about_change(effect)
        if self._errors_by_field and (is_minor or is_failed_target):
            return self._errors_by_field.get(self._identify_field(effect), [])
        return []

    def _is_cause(self, cause: Violation, effect: Violation, subject: ObjectId) -> bool:
        """Return whether `cause` accounts for what `effect` says about the object `subject`."""
        if _is_other_subject(cause, effect):
            return False
        if cause.lost and cause.ref.object == subject and effect.rule.page.advice == "sizing":
            return _has_missing_amount(cause, effect.ref)
        if any(item.workload.object.id == subject for item in _iter_accounted_workloads(cause)):
            return True
        evaluated = effect.affected.evaluated
        if evaluated is None or evaluated.cluster != cause.affected.cluster:
            return False
        missing = effect.location.values_key
        if any(missing[: len(key)] == key for key in cause.suggested_keys):
            return True  # A Helm value without effect belongs at the key that `effect` says to set.
        return any(_is_due_to_patch(effect, cause, use) for use in self._patches.get(cause.ref, ()))


def _get_subject(violation: Violation) -> ObjectId:
    evaluated = violation.affected.evaluated
    return evaluated.workload.object.id if evaluated else violation.ref.object


def _is_about_change(violation: Violation) -> bool:
    return violation.rule.check.kind.requires is Input.CHANGE


def _iter_accounted_workloads(cause: Violation) -> Iterator[EvaluatedWorkload]:
    if cause.affected.evaluated and not cause.group_key:  # Otherwise it is about a shared object.
        yield cause.affected.evaluated
    yield from cause.accounts_for


def _may_explain(cause: Violation, effect: Violation) -> bool:
    """Compare their rules. No rule explains an error, or a finding more severe than its own."""
    page = effect.rule.page
    is_listed = not {page.code, page.advice}.isdisjoint(cause.rule.page.explains)
    if not is_listed or effect.severity is Severity.ERROR or effect.severity > cause.severity:
        return False
    is_tie = effect.severity == cause.severity and cause.rule.page.code in page.explains
    return not is_tie or cause.rule.page.code < page.code  # Keep one of them.


def _is_other_subject(cause: Violation, effect: Violation) -> bool:
    """Return whether findings in one object concern two roles, or its priority and an amount."""
    evaluated, other = effect.affected.evaluated, cause.affected.evaluated
    if evaluated is None or cause.ref.object != evaluated.workload.object.id:
        return False
    if other and other.workload.spec_path != evaluated.workload.spec_path:
        return True
    if cause.lost:
        are_priorities = {"priority" in str(path[-1]).lower() for path, _ in cause.lost.values}
    else:
        are_priorities = {is_priority_field(cause.ref, evaluated)}
    return is_priority_field(effect.ref, evaluated) not in are_priorities


def _has_missing_amount(cause: Violation, missing: FieldRef) -> bool:
    """Return whether the lost values of an object include the amount that a container lacks."""
    assert cause.lost is not None
    for path, _ in cause.lost.values:
        owner = find_container_path(path) or find_resources_owner(cause.ref.path[:-1])
        if path[-1] == _get_resource(missing) and missing.path[: len(owner)] == owner:
            return True
    return False


def _get_resource(missing: FieldRef) -> str:
    """Return the resource that a finding asks for. A whole `resources` block means memory."""
    return "cpu" if "cpu" in missing.path else "memory"


def find_resources_owner(path: FieldPath) -> FieldPath:
    """Return the path of what has the `resources` that a field is in, or else the field's path."""
    return tuple(takewhile(lambda step: step != "resources", path))


def is_harmed_by(evaluated: EvaluatedWorkload, use: PatchUse) -> bool:
    """Return whether a patch drops settings of a workload, and not of one with the same name."""
    obj = evaluated.workload.object
    if not use.dropped or (use.target.name, use.target.route) != (obj.target.name, obj.route):
        return False
    _, kind, namespace, name = get_resource_id(obj.data)
    return use.dropped.identity == (kind, namespace, name)


def _is_due_to_patch(effect: Violation, cause: Violation, use: PatchUse) -> bool:
    evaluated = effect.affected.evaluated
    if evaluated is None or use.dropped is None or not is_harmed_by(evaluated, use):
        return False
    if effect.location.cause:
        return effect.location.file == cause.location.file
    # No source map blames a patch for what the output of a chart loses.
    container = (*find_resources_owner(effect.ref.path), "name")
    name = get_at_path(evaluated.workload.object.document.data, container)
    has_amount = any(_get_resource(effect.ref) in setting.field for setting in use.settings)
    return has_amount and use.dropped.container == name
