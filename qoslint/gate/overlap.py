"""One finding for each cause: the findings of a change that another finding already explains.

A new chart version that moves `resources` to `controller.resources` could be reported five times:

    QOS005  the upgrade removes the requests and limits     kept for the amounts
    QOS711  `resources` has no effect; did you mean ...     kept for the remedy
    QOS001  the pod changes from Guaranteed to BestEffort   in the summary of the upgrade
    QOS003  the edit affects two workloads                  in the summary of the upgrade
    QOS103  the pod is BestEffort; set requests             requests are set, under the old key

A rule page lists other rules under `explains`. A finding explains the findings of those rules, but
only for the workloads that it accounts for. This module finds the workloads.

A finding about the change as a whole also gives way to errors that name all its workloads.

This is decided among the findings to report, so a rule that is switched off or suppressed explains
nothing. An error is never dropped, and neither is a warning in favor of a note.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from itertools import chain

from qoslint.analysis.priorities import is_priority_field
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.core.findings import ObjectId, Severity
from qoslint.diff.records import LostSettings, WorkloadChange
from qoslint.discovery.result import PatchUse
from qoslint.engine.consequences import find_container_path, is_harmed_by, may_explain
from qoslint.engine.deduplication import ViolationGroups
from qoslint.engine.kinds import Input
from qoslint.engine.runner import Violation
from qoslint.gate.comparison import ComparedRevisions
from qoslint.project.selection.types import name_target


def list_explained_groups(groups: ViolationGroups, compared: ComparedRevisions) -> list[bool]:
    """Return, for each finding, whether other findings explain all of its occurrences."""
    causes: dict[ObjectId, list[Violation]] = defaultdict(list)
    failing: set[ObjectId] = set()
    for violation in chain.from_iterable(groups):
        if violation.severity is Severity.ERROR:
            named = violation.affected.evaluated
            failing.add(named.workload.object.id if named else violation.ref.object)
        if violation.rule.page.explains:
            for evaluated in _iter_accounted_workloads(violation, compared):
                causes[evaluated.workload.object.id].append(violation)
    misplaced = [violation for violation in chain.from_iterable(groups) if violation.suggested_keys]

    def is_explained(effect: Violation) -> bool:
        if _is_overview(effect) and failing.issuperset(effect.contributors):
            return True
        if any(_is_meant_for(cause, effect, compared) for cause in misplaced):
            return True
        # A finding about a workload can be located in another object, such as its autoscaler.
        evaluated = None if effect.group_key else effect.affected.evaluated
        for cause in causes[evaluated.workload.object.id if evaluated else effect.ref.object]:
            if _is_other_subject(cause, effect) or _is_other_loss(cause, effect, compared):
                continue
            # Two rules that explain each other are alternatives, so one must remain in the report.
            is_alternative = cause.rule.page.code in effect.rule.page.explains
            if may_explain(cause, effect) and not (is_alternative and is_explained(cause)):
                return True
        return False

    return [all(map(is_explained, group)) for group in groups]


def _is_overview(violation: Violation) -> bool:
    """Return whether a warning or note only lists the workloads that an edit affects."""
    is_about_change = violation.rule.check.kind.requires is Input.CHANGE
    return is_about_change and bool(violation.contributors) and violation.severity < Severity.ERROR


def _is_meant_for(cause: Violation, effect: Violation, compared: ComparedRevisions) -> bool:
    """Return whether a Helm value without effect belongs at the key that `effect` says to set.

    This needs no base, so it also holds for a workload that the change adds.
    """
    missing = effect.location.values_key
    is_at_key = any(missing[: len(key)] == key for key in cause.suggested_keys)
    is_same_target = _has_same_target(cause, effect.affected.evaluated, compared)
    return is_at_key and is_same_target and may_explain(cause, effect)


def _is_other_subject(cause: Violation, effect: Violation) -> bool:
    """Return whether findings in one object concern two roles, or its priority and an amount."""
    evaluated, other = effect.affected.evaluated, cause.affected.evaluated
    if evaluated is None or cause.ref.object != evaluated.workload.object.id:
        return False
    if other and other.workload.spec_path != evaluated.workload.spec_path:
        return True
    return is_priority_field(cause.ref, evaluated) != is_priority_field(effect.ref, evaluated)


def _is_other_loss(cause: Violation, effect: Violation, compared: ComparedRevisions) -> bool:
    """Return whether a finding is about lost settings, but not the memory that `effect` misses."""
    if effect.rule.page.advice != "sizing":
        return False
    for lost in compared.lost_settings:
        if lost.edits[0].head_ref == cause.ref:
            refs = (edit.head_ref for edit in lost.edits)
            containers = [find_container_path(ref) for ref in refs if ref and "memory" in ref.path]
            return find_container_path(effect.ref) not in containers
    return False


def _iter_accounted_workloads(
    cause: Violation, compared: ComparedRevisions
) -> Iterator[EvaluatedWorkload]:
    """Yield the workloads whose change a finding reports, or the reason for that change."""
    if cause.affected.evaluated:
        if not cause.group_key:  # Otherwise the finding is about a shared object.
            yield cause.affected.evaluated
        return
    for change in compared.comparison.workloads:
        if change.after and _is_located_in_change(cause, change, compared):
            yield change.after
    for upgrade in compared.upgrades:
        for change in upgrade.changes:
            has_fewer_amounts = any(item.after is None for item in change.differences)
            is_harmed = has_fewer_amounts and _has_same_target(cause, change.after, compared)
            if change.after and (upgrade.ref == cause.ref or is_harmed):
                yield change.after

    yield from _iter_workloads_with_losses(cause, compared)


def _iter_workloads_with_losses(
    cause: Violation, compared: ComparedRevisions
) -> Iterator[EvaluatedWorkload]:
    """Yield the workloads that lose settings because of the patch or value in a finding."""
    audit = compared.head.patches
    uses = [use for use in (*audit.unmatched, *audit.dropping) if use.ref == cause.ref]
    accounted = {}
    if uses:
        for change in compared.comparison.workloads:
            if change.after and any(is_harmed_by(change.after, use) for use in uses):
                accounted[change.after] = True
    for lost in compared.lost_settings:
        if uses:
            is_cause = lost.workload.cluster == cause.affected.cluster and _has_settings(uses, lost)
        else:
            is_same_file = lost.location.file == cause.location.file
            is_cause = is_same_file and _has_same_target(cause, lost.workload, compared)
        # One loss with another cause leaves the workload unexplained.
        accounted[lost.workload] = is_cause and accounted.get(lost.workload, True)
    yield from (workload for workload, is_cause in accounted.items() if is_cause)


def _is_located_in_change(
    finding: Violation, change: WorkloadChange, compared: ComparedRevisions
) -> bool:
    """Return whether a finding is in a changed workload, or at the only cause of its change."""
    subject = change.subject
    is_in_workload = finding.ref.object == subject.workload.object.id
    if is_in_workload and finding.affected.cluster == subject.cluster:
        return True
    if len(change.causes) != 1:
        return False
    place = finding.location.file, finding.location.span
    for edit in change.causes[0].edits:
        # Workloads that share a Helm value have a field each, but the same line.
        location = compared.locations[edit.ref]
        is_same_place = (location.file, location.span) == place
        if edit.head_ref == finding.ref or is_same_place:
            return True
    return False


def _has_settings(uses: list[PatchUse], lost: LostSettings) -> bool:
    """Return whether the patches fail to apply, or drop, the very amounts that are lost."""
    settings = {(setting.field, setting.value) for use in uses for setting in use.settings}
    return all((edit.setting, edit.before) in settings for edit in lost.edits)


def _has_same_target(
    cause: Violation, evaluated: EvaluatedWorkload | None, compared: ComparedRevisions
) -> bool:
    document = compared.head.documents.get((cause.ref.object.source, cause.ref.object.document))
    if not (evaluated and document and document.source.rendered):
        return False
    return name_target(document) == name_target(evaluated.workload.object.document)
