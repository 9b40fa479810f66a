"""What a change does to the settings that Git has, but that their containers do not get.

A full run only warns about such a setting. For a change, the base revision answers two questions:

    Does the change write it?      The base has no such finding, and the change edits its block.
    Does the change take it away?  A container that still exists got its value from there.

The answers are recorded as a `Loss`, and `core.results.verdicts` decides whether that is an
error. The finding also gets a sentence that says what the container has instead.

The comparison of the pods finds most losses a second time, without their cause (QOS011). If another
finding names the cause, that finding gets the verdict, and the user's choice for it counts.
"""

from __future__ import annotations

import posixpath
import re
from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cache, cached_property
from itertools import chain

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.names import rank_environment
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import Location, LossKind, LostValues, Severity
from qoslint.core.results.verdicts import History, Loss
from qoslint.core.span import FieldPath, format_field_path, get_line_span, split_lines
from qoslint.core.text import join_truncated, join_with_or
from qoslint.diff.messages import describe_amounts, describe_key_move, describe_replacements
from qoslint.diff.records import ChangedSetting, KeyMove, LostSettings
from qoslint.engine.kinds import Input
from qoslint.engine.runner import Violation
from qoslint.gate.comparing.comparison import ComparedRevisions
from qoslint.gate.comparing.files import iter_enclosing_lines
from qoslint.gate.comparing.lost_settings import iter_changed_settings, locate_former_settings
from qoslint.gate.comparing.written_values import FileValues, compare_texts, is_same_setting
from qoslint.project.check import RuleRun
from qoslint.project.evidence.error_evidence import ErrorEvidence, find_subject_document
from qoslint.project.selection.types import name_target
from qoslint.renderers.parsing import has_setting, is_setting_path
from qoslint.source.document import Document

_IN_HELM_VALUES = (LossKind.UNREAD_VALUE, LossKind.OTHER_BRANCH, LossKind.UNSELECTED)
_MAX_LISTED_CONTAINERS = 3
_ANCHOR = re.compile(r":\s+&\S")


class LossEvidence:
    """The lost settings of the head, compared with those of the base."""

    def __init__(
        self, compared: ComparedRevisions, base: Iterable[Violation], run: RuleRun
    ) -> None:
        """Match the violations of both revisions by their settings, wherever those are written."""
        self._compared, self._files, self._run = compared, compared.files, run
        self._history = compared.base_evidence
        self._errors = ErrorEvidence(compared.head)
        self._find_taken_settings = cache(self._trace_taken_settings)
        head = chain(*run.baseline_match.new)
        known = Counter(setting for setting, _ in _list_occurrences(base))
        self._new: set[tuple[Hashable, Location]] = set()
        # Unedited lines go first, so that a copy cannot be mistaken for its original.
        for setting, location in sorted(_list_occurrences(head), key=self._is_occurrence_edited):
            if known[setting]:
                known[setting] -= 1
            else:
                self._new.add((setting, location))

    def _is_occurrence_edited(self, occurrence: tuple[Hashable, Location]) -> bool:
        return self._is_block_edited(occurrence[1])

    def is_new(self, violation: Violation) -> bool:
        """Return whether the base lacks one of the lost settings of a violation."""
        return not self._new.isdisjoint(_list_occurrences([violation]))

    def complete(self, group: Sequence[Violation]) -> list[Violation]:
        """Return the violations of one finding with their evidence, and so with their verdicts."""
        completed, taken = [], []
        for violation in group:
            if violation.lost is None or not self._may_be_caused(violation):
                completed.append(violation)
                continue
            if cause := self._find_cause(violation, self._possible_causes):
                severity = min(violation.severity, cause.severity)
                completed.append(replace(violation, severity=severity))
                continue
            own = self._find_taken_settings(violation)
            taken += own
            is_written = self.is_new(violation) and self._is_written(violation)
            is_moved = not _is_from_comparison(violation) and any(map(self._is_moved, own))
            loss = Loss(violation.lost.kind, is_written, bool(own), is_moved)
            evidence = self._errors.collect_for_loss(violation, loss)
            workloads = tuple(dict.fromkeys(item.after for item in own))
            completed.append(replace(violation, accounts_for=workloads).with_evidence(evidence))
        errors = [item for item in completed if item.evidence and item.severity is Severity.ERROR]
        move = self._find_move(errors[0]) if errors else None
        if move and self._may_undoing_work(errors, move):
            advice = describe_key_move(move)[1]
            completed = [replace(item, help=advice, is_help_to_undo=True) for item in completed]
            if taken:  # Undoing the move restores the container, which had no preset before.
                completed = [replace(item, inherited={}) for item in completed]
        elif move:
            completed = [replace(item, help=_suggest_read_key(item)) for item in completed]
        if any(item.details for item in completed):
            return completed
        details = _describe_taken(taken)
        if errors and not details:
            details = self._describe_unchanged(errors)
        return [replace(item, details=details) for item in completed]

    def _find_move(self, error: Violation) -> KeyMove | None:
        """Return how a Helm value moved, unless the rule knows both the key and the edit."""
        assert error.lost is not None
        has_help = error.help or error.baseline_remark
        if error.lost.kind not in _IN_HELM_VALUES or (error.suggested_keys and has_help):
            return None
        values = self._compare_values(error.location.file)
        return values.find_move_under(error.location.span.start.line) if values else None

    def _may_undoing_work(self, errors: Sequence[Violation], move: KeyMove) -> bool:
        """Return whether a template may read the former key, if only for a disabled component."""
        answers = []
        for error in errors:
            assert error.lost is not None
            if keys := [
                old for key, _ in error.lost.values for old in _iter_former_keys(key, move)
            ]:
                answers.append(self._may_read(error, keys))
        return not answers or any(answers)

    def _may_read(self, error: Violation, keys: Sequence[FieldPath]) -> bool:
        # A render shows what the analysis of the templates can miss.
        if any(key[: len(other)] == other for key in keys for other in error.suggested_keys):
            return True
        if self._find_taken_settings(error) and not error.suggested_keys:
            return True
        head, source = self._compared.head, error.ref.object.source
        targets = (i for i in head.discovery.plan.targets if i.document.source.id == source)
        target = next(targets, None)
        return target is None or head.loader.scanner.may_read_values(head.discovery, target, keys)

    def is_suppressed(self, violation: Violation) -> bool:
        """Return whether a loss is suppressed under the rule that names its cause."""
        suppressed = (item for item, _ in self._run.filtered.suppressed)
        return self._find_cause(violation, suppressed) is not None

    @cached_property
    def _possible_causes(self) -> list[Violation]:
        """An entry that the baseline already had accepts no further loss."""
        match, compared = self._run.baseline_match, self._compared
        is_rewritten = compared.head.config.rules.baseline != compared.base.config.rules.baseline
        return [*chain(*match.new), *chain(*match.baselined if is_rewritten else ())]

    def _find_cause(self, loss: Violation, others: Iterable[Violation]) -> Violation | None:
        """Return the violation that names the cause of a loss that only the comparison found."""
        if loss.lost is None or not _is_from_comparison(loss):
            return None
        if loss.lost.kind not in (LossKind.MOVED, LossKind.DISPLACED):
            return None  # It names the container or the key itself.
        for cause in others:
            if cause.lost is None or loss.rule.page.code not in cause.rule.page.explains:
                continue
            if not (self.is_new(cause) or self._is_block_edited(cause.location)):
                continue
            if set(self._find_taken_settings(cause)) & set(self._find_taken_settings(loss)):
                return cause
        return None

    def _is_moved(self, item: ChangedSetting) -> bool:
        for lost in self._compared.lost_settings:
            if not isinstance(lost, LostSettings) or lost.kind is not LossKind.MOVED:
                continue
            if lost.workload is item.after and item.edit in lost.edits:
                return True
        return False

    def _may_be_caused(self, violation: Violation) -> bool:
        """Return whether the change may cause a warning whose severity is not configured."""
        assert violation.lost is not None
        if violation.severity is not Severity.WARNING or violation.rule.configured_severity:
            return False
        if not (self.is_new(violation) or self._is_block_edited(violation.location)):
            return False
        # A block with a YAML anchor is there to be chosen, like one of several sizes.
        if violation.lost.kind in _IN_HELM_VALUES and self._has_anchor(violation.location):
            return any(map(self._is_moved, self._find_taken_settings(violation)))
        return True

    def _has_anchor(self, location: Location) -> bool:
        lines = split_lines(self._compared.head.read_text(location.file) or "")
        parents = iter_enclosing_lines(lines, location.span.start.line)
        return any(_ANCHOR.search(lines[number - 1]) for number in parents)

    def _is_written(self, violation: Violation) -> bool:
        assert violation.lost is not None
        location = violation.location
        # A third party's template is at fault, but it may discard what the change writes.
        if location.remote_file and violation.lost.kind is not LossKind.REPEATED_KEY:
            return False
        if violation.lost.kind in _IN_HELM_VALUES:
            if self._is_block_edited(location):
                return not self._is_in_new_chart(location.file)
            return not location.exact and self._is_added_elsewhere(violation.lost)
        # An unchanged patch or template can do harm once another file gives it something to lose.
        return self._is_block_edited(location) or self._has_edited_input(violation)

    def _is_added_elsewhere(self, lost: LostValues) -> bool:
        """Return whether the change adds a Helm value in any file, such as that of a generator."""
        for file in (*self._files.base_files, *self._files.new_files):
            if self._is_in_new_chart(file) or not has_setting(
                self._compared.head.read_text(file) or ""
            ):
                continue
            values = self._compare_values(file)
            for item in values.added if values else ():
                if any(item.has_key(key) and item.text == text for key, text in lost.values):
                    return True
        return False

    def _compare_values(self, file: str) -> FileValues | None:
        old_text = self._compared.base.read_text(self._history.find_old_path(file))
        return compare_texts(old_text or "", self._compared.head.read_text(file) or "")

    def _is_block_edited(self, location: Location) -> bool:
        """Return whether the change edits or indents a block, or one of the keys above it."""
        text = self._compared.head.read_text(location.file) or ""
        parents = iter_enclosing_lines(split_lines(text), location.span.start.line)
        if self._files.is_near_edit_or_indent(location.file, location.span):
            return True
        spans = (get_line_span(text, line) for line in parents)
        return any(self._files.has_edited_line(location.file, span) for span in spans)

    def _is_in_new_chart(self, file: str) -> bool:
        """Return whether a file has the defaults of a chart that the change adds."""
        directory, name = posixpath.split(file)
        chart = posixpath.join(directory, "Chart.yaml")
        if name != "values.yaml" or self._compared.head.read_text(chart) is None:
            return False
        return self._compared.base.read_text(self._history.find_old_path(chart)) is None

    def _has_edited_input(self, violation: Violation) -> bool:
        """Return whether the object worked at the base, and the change edits one of its files."""
        document = find_subject_document(violation, self._compared.head)
        if not isinstance(document, Document):
            return False
        if self._history.find_history(document) is not History.BROKEN:
            return False
        files = [document.source.path]
        for target in self._compared.head.discovery.plan.targets:
            if (target.name, target.route) == name_target(document):
                files += (*target.files, *target.inputs, *target.parameter_files)
        return any(map(self._files.is_edited, filter(self._files.has_file, files)))

    def _trace_taken_settings(self, violation: Violation) -> list[ChangedSetting]:
        """Return the settings that containers had from the lost values. This may render again."""
        assert violation.lost is not None
        candidates = []
        for item in self._changed_settings:
            if not self._is_affected(item.after, violation):
                continue
            if _may_have_set(violation.lost, item):
                candidates.append(item)
        if violation.lost.kind not in _IN_HELM_VALUES or violation.affected.evaluated:
            return candidates
        # Another component of the release may have had the same amount.
        sources = locate_former_settings(candidates, self._compared.base)
        return [item for item, old in sources.items() if self._is_same_value(old, violation)]

    def _is_same_value(self, old: Location, violation: Violation) -> bool:
        """Return whether a container's old source is the Helm value that has no effect now."""
        assert violation.lost is not None
        if any(old.values_key == key for key, _ in violation.lost.values):
            return True
        file, span = violation.location.file, violation.location.span
        if old.file != self._files.find_origin(file):
            return False
        line = self._files.find_kept_line(file, old.span.start.line)
        if line is None:  # The change moves or renames the value.
            return self._is_block_edited(violation.location)
        return span.start.line <= line <= span.end.line

    def _is_affected(self, evaluated: EvaluatedWorkload, violation: Violation) -> bool:
        """Return whether a violation is about a workload, its target or what deploys it."""
        obj, owner = evaluated.workload.object, violation.ref.object
        key, rendered = (owner.source, owner.document), obj.document.source.rendered
        if rendered and rendered.declared_by == key:
            return True
        if evaluated.cluster != violation.affected.cluster:
            return False
        document = self._compared.head.documents.get(key)
        if isinstance(document, Document) and not document.data:  # It stands for a whole target.
            return name_target(document) == name_target(obj.document)
        return obj.id == owner

    @cached_property
    def _changed_settings(self) -> list[ChangedSetting]:
        return list(iter_changed_settings(self._compared.comparison.workloads))

    def _describe_unchanged(self, errors: Sequence[Violation]) -> tuple[str, ...]:
        """Say what the containers have instead, unless they are too many to list."""
        first, settings = errors[0], set()
        for violation in errors:
            assert violation.lost is not None
            settings |= {path[-2:] for path, _ in violation.lost.values if is_setting_path(path)}
        amounts = sorted(item for item in settings if item[-1] != "priorityClassName")
        if not amounts:
            return ()
        lines: list[str] = []
        for cluster in self._compared.head.clusters:
            for evaluated in cluster.workloads:
                if not self._is_affected(evaluated, first):
                    continue
                if evaluated.effective is None:  # The setting may be meant for this very pod.
                    return ()
                lines += describe_amounts(evaluated, amounts)
        return tuple(lines) if len(lines) <= _MAX_LISTED_CONTAINERS else ()


def _iter_former_keys(key: FieldPath, move: KeyMove) -> Iterator[FieldPath]:
    """Yield the Helm key that a setting had, if it is the one that moved.

    A move has the keys of the file, which can start above or below those of the release. It has
    no list indexes, so a key that it removes may have been a list.
    """
    positions = [index for index, step in enumerate(key) if isinstance(step, str)]
    old, new = move.before[move.depth :], move.after[move.depth :]
    positions = positions[-len(new) :]
    if tuple(key[index] for index in positions) != new:
        return
    parent, rest = key[: positions[0]], key[positions[0] :]
    if len(new) > len(old):
        yield (*parent, *key[positions[1] :])
    elif len(new) == len(old):
        yield (*parent, old[0], *rest[1:])
    else:
        yield (*parent, old[0], *rest)
        yield (*parent, old[0], 0, *rest)


def _suggest_read_key(violation: Violation) -> str:
    """Return the help for a Helm value whose former key has no effect either."""
    if violation.unrelated_keys:
        keys = join_truncated(f"`{format_field_path(key)}`" for key in violation.unrelated_keys)
        return (
            f"No template reads the former key either. The chart reads {keys}. Move the values "
            "to the key that is for the same container. If none is, edit a template to read them."
        )
    if not violation.suggested_keys:
        return violation.help
    keys = join_with_or(f"`{format_field_path(key)}`" for key in violation.suggested_keys)
    return (
        f"No template reads the former key either. Move the values to {keys}, if that is for "
        "the same container. If you no longer need them, delete them."
    )


def _is_from_comparison(violation: Violation) -> bool:
    return violation.rule.check.kind.requires is Input.CHANGE


def _list_occurrences(violations: Iterable[Violation]) -> list[tuple[Hashable, Location]]:
    """Return each lost setting once for each place. Indexes are left out, because items move."""
    occurrences: dict[tuple[Hashable, Location], None] = {}
    for violation in violations:
        if violation.lost is None:
            continue
        place = Location(violation.location.file, violation.location.span)
        for path, value in sorted(violation.lost.values, key=str):
            keys = tuple(step for step in path if isinstance(step, str))
            occurrences[(violation.rule.page.code, keys, value), place] = None
    return list(occurrences)


def _may_have_set(lost: LostValues, item: ChangedSetting) -> bool:
    """Return whether a lost value equals the old one of a setting, and is not for another one.

    A repeated key often has the name of its sibling, so its value may be for any setting.
    """
    for path, value in lost.values:
        is_other = is_setting_path(path) and path[-len(item.edit.setting) :] != item.edit.setting
        is_possible = lost.kind is LossKind.REPEATED_KEY or not is_other
        if is_possible and is_same_setting(value, item.edit.before):
            return True
    return False


def _describe_taken(settings: Iterable[ChangedSetting]) -> tuple[str, ...]:
    """Describe each workload in only one of its environments, which is production if possible."""
    ordered = sorted(dict.fromkeys(settings), key=lambda item: rank_environment(item.after.cluster))
    lines = []
    for items in group_by(ordered, lambda item: item.after.label).values():
        evaluated = items[0].after
        edits = [item.edit for item in items if item.after is evaluated]
        lines += describe_replacements(evaluated, edits)
    return tuple(lines[:_MAX_LISTED_CONTAINERS])
