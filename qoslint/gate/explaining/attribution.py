"""The changed workloads that each finding of a change accounts for.

A new chart version that moves `resources` to `controller.resources` gives a finding about the
release, and another about the Helm value. Neither names a pod, but the comparison with the base
shows which pods they are about. `engine.consequences` then leaves out what follows for those pods.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import chain

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.wording import capitalize_first
from qoslint.config.rule_pages import RuleTrait
from qoslint.core.fields import as_list, get_str
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import Location, LossKind, Severity
from qoslint.core.span import format_field_path
from qoslint.core.text import join_with_and
from qoslint.diff.messages import describe_field_change
from qoslint.diff.records import FieldChange, LostSettings, WorkloadChange
from qoslint.diff.upgrades import Upgrade
from qoslint.discovery.result import PatchUse
from qoslint.engine.consequences import is_harmed_by
from qoslint.engine.deduplication import pick_primary
from qoslint.engine.runner import Violation
from qoslint.gate.comparing.comparison import ComparedRevisions
from qoslint.gate.comparing.written_values import compare_texts
from qoslint.project.selection.types import name_target

_POD_LEVEL_RULE = "QOS210"
_RESTORE = "If you did not mean to change this, restore what was there."
_MOVE_BACK = "This change puts `resources` on the pod. If it is for a container, move it there."


def add_accounted_workloads(violation: Violation, compared: ComparedRevisions) -> Violation:
    """Return the violation with the workloads whose change it reports, or is the reason for."""
    if violation.affected.evaluated or not violation.rule.page.explains:
        return violation
    workloads = (*violation.accounts_for, *_iter_accounted_workloads(violation, compared))
    return replace(violation, accounts_for=tuple(dict.fromkeys(workloads)))


def _iter_accounted_workloads(
    cause: Violation, compared: ComparedRevisions
) -> Iterator[EvaluatedWorkload]:
    for change in compared.comparison.workloads:
        if change.after and _is_located_in_change(cause, change, compared):
            yield change.after
    for upgrade in compared.upgrades:
        for change in upgrade.changes:
            has_fewer_amounts = any(item.after is None for item in change.differences)
            is_harmed = has_fewer_amounts and _has_same_target(cause, change.after, compared)
            is_summarized = change.after not in upgrade.edited
            if change.after and (is_summarized if upgrade.ref == cause.ref else is_harmed):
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
        if not isinstance(lost, LostSettings):
            continue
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


def explain_slipped_block(violation: Violation, compared: ComparedRevisions) -> Violation:
    """Name the container whose `resources` a change moves to a pod that is rejected for them.

    The errors of all environments get the same key, so that the edit is reported once.
    """
    evaluated = violation.affected.evaluated
    is_error = violation.rule.page.code == _POD_LEVEL_RULE and violation.severity is Severity.ERROR
    if not (evaluated and is_error):
        return violation
    causes = (item.causes for item in compared.comparison.workloads if item.after is evaluated)
    edits = [edit for cause in chain(*causes) for edit in cause.edits if len(edit.setting) > 1]
    added = [edit for edit in edits if not edit.owner and edit.before is None]
    amounts = {(edit.setting, edit.after) for edit in added}
    lost = [edit for edit in edits if edit.owner and (edit.setting, edit.before) in amounts]
    if not added:
        return violation
    place = compared.locations[added[0].ref]
    if not (lost or _has_moved_setting(place, compared)):
        return violation
    # If an overlay replaces the whole block, no container changes. The block follows the last one.
    last = (as_list(evaluated.workload.pod_spec.get("containers")) or [{}])[-1]
    owner = lost[0].owner if lost else f"container {get_str(last, 'name')!r}"
    return replace(
        violation,
        group_key=f"{place.file}:{place.span.start.line}",
        stable_key=f"{place.file} {owner}",
        details=(f"This change moves `resources` from {owner} to the pod",),
        help=f"Move the block back into {owner}, beside its `name`.",
    )


def _has_moved_setting(place: Location, compared: ComparedRevisions) -> bool:
    old_text = compared.base.read_text(compared.files.find_origin(place.file))
    values = compare_texts(old_text or "", compared.head.read_text(place.file) or "")
    move = values.find_move_under(place.span.start.line) if values else None
    return move is not None and "containers" in move.before


def add_former_amounts(group: Sequence[Violation], compared: ComparedRevisions) -> list[Violation]:
    """Say how the change alters the requests and limits for which a pod is rejected."""
    first = pick_primary(group)
    is_rejection = (
        first.severity is Severity.ERROR and RuleTrait.ADMISSION in first.rule.page.traits
    )
    edits = list(_iter_amount_edits(first, compared)) if is_rejection and not first.details else []
    if not edits:
        return list(group)
    details = tuple(capitalize_first(describe_field_change(edit)) for edit in edits if edit.owner)
    is_new_at_pod = any(not edit.owner and edit.before is None for edit in edits)
    advice = (
        f"{_MOVE_BACK if is_new_at_pod else _RESTORE} {first.help or first.rule.describe().help}"
    )
    return [replace(violation, details=details, help=advice) for violation in group]


def _iter_amount_edits(rejection: Violation, compared: ComparedRevisions) -> Iterator[FieldChange]:
    """Yield the edits of a rejected resource: of the container's old amounts, and of the pod's."""
    path = rejection.ref.path
    for change in compared.comparison.workloads:
        if change.after is None or change.after is not rejection.affected.evaluated:
            continue
        for edit in chain.from_iterable(cause.edits for cause in change.causes):
            if not (edit.head_ref and edit.setting) or edit.setting[-1:] != path[-1:]:
                continue
            is_own = edit.before is not None and edit.head_ref.path[:-2] == path[:-2]
            if is_own or (len(edit.setting) > 1 and not edit.owner):
                yield edit


def merge_upgrade_errors(
    violations: Iterable[Violation], upgrades: Sequence[Upgrade]
) -> Iterator[Violation]:
    """Give the values that one upgrade leaves without effect the same key, and all details."""
    by_upgrade = group_by(violations, lambda violation: _find_upgrade(violation, upgrades))
    for title, members in by_upgrade.items():
        keys = dict.fromkeys(f"`{format_field_path(item.ref.path)}`" for item in members)
        if not title or len(keys) == 1:
            yield from members
            continue
        summary = f"After the upgrade of {title}, no template reads {join_with_and(keys)}"
        details = dict.fromkeys(line for item in members for line in item.details)
        yield from (replace(item, group_key=title, details=(summary, *details)) for item in members)


def _find_upgrade(violation: Violation, upgrades: Sequence[Upgrade]) -> str:
    """Return the versions of the upgrade that takes away a Helm value, or ""."""
    loss = violation.evidence.loss if violation.evidence else None
    if loss is None or violation.severity is not Severity.ERROR or violation.affected.evaluated:
        return ""
    if loss.kind is LossKind.UNREAD_VALUE and not loss.is_written:
        for upgrade in upgrades:
            if any(change.after in violation.accounts_for for change in upgrade.changes):
                return upgrade.title
    return ""
