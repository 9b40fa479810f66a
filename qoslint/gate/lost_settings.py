"""The settings that are unchanged in Git, but no longer reach their container.

No cause is looked for. Each amount that differs is traced to its line at both revisions:

    base   app limits.memory 2Gi     from overlays/prod/kustomization.yaml:9, which is still there
    head   app limits.memory 256Mi   from base/web.yaml:21, which the change did not write

So the line in the overlay has lost its effect, whether through a sidecar inserted before
`containers/0`, reordered values files or a renamed key. The head is traced first, so an ordinary
edit of an amount does not render the base again.

If the change deletes the line in the overlay, nothing is lost. But the user may expect no limit,
so a lower default that takes its place is reported too.
"""

from __future__ import annotations

import posixpath
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.wording import describe_container
from qoslint.core.findings import FieldPart, FieldRef, Location
from qoslint.core.span import FieldPath, get_at_path, get_line_span, split_lines
from qoslint.diff.fields import format_field_value
from qoslint.diff.messages import find_effective_setting
from qoslint.diff.records import CauseKind, FieldChange, LostSettings, RestoredLimit, WorkloadChange
from qoslint.gate.files import ChangedFiles
from qoslint.k8s.api.quantity import QuantityError, parse_quantity
from qoslint.project.state import ProjectState
from qoslint.source.document import parse_valid_documents
from qoslint.source.locations import find_repeated_keys, locate_field, locate_refs
from qoslint.source.path_roles import is_vendored
from qoslint.source.paths import is_under_templates


class ChangedSetting(NamedTuple):
    """A setting that a workload had at the base revision, and whose value differs."""

    before: EvaluatedWorkload
    after: EvaluatedWorkload
    edit: FieldChange
    base_ref: FieldRef
    head_ref: FieldRef


def find_lost_settings(
    changes: Iterable[WorkloadChange], base: ProjectState, head: ProjectState, files: ChangedFiles
) -> Iterator[LostSettings | RestoredLimit]:
    """Yield the lost settings of each workload, by file, and the defaults of deleted limits.

    This may render both revisions again.
    """
    candidates = [item for item in iter_changed_settings(changes) if _may_be_lost(item)]
    located = locate_refs([item.head_ref for item in candidates], head.documents)
    replacements = {}
    for item in candidates:
        new = _find_line(located[item.head_ref], item.edit.after, head)
        if not _writes_replacement(new, item, files):
            replacements[item] = new

    lost: dict[ChangedSetting, Location] = {}
    sources = locate_former_settings(replacements, base)
    for item, old in sources.items():
        new = replacements[item]
        if not old.exact or is_vendored(old.file):
            continue
        line = files.find_kept_line(old.file, old.span.start.line)
        if line is None:
            is_replaced = item.edit.after is None or old.file != new.file
            if is_replaced and _has_lower_default(item) and _is_deleted(item, old, base, head):
                file = old.file if head.read_text(old.file) is not None else ""
                yield RestoredLimit(item.after, item.edit, new, file)
        # The same line gives another value if it has a variable or an expression.
        elif (old.file, line) != (new.file, new.span.start.line):
            lost[item] = Location(old.file, get_line_span(head.read_text(old.file) or "", line))

    groups: dict[tuple[EvaluatedWorkload, str], list[ChangedSetting]] = defaultdict(list)
    receivers = {item: _find_receiver(item, location, head) for item, location in lost.items()}
    for item, location in lost.items():
        is_deliberate = _is_overridden_default(
            item, location, replacements[item], lost.values(), files
        )
        if receivers[item] or not (is_deliberate or _is_raised(item.edit)):
            groups[item.after, location.file].append(item)
    for (workload, _), items in groups.items():
        items.sort(key=lambda item: item.edit.setting != ("limits", "memory"))
        receiver = next((receivers[item] for item in items if receivers[item]), "")
        moved_keys = [
            sources[item].values_key
            for item in items
            if sources[item].values_key not in ((), replacements[item].values_key)
        ]
        repeated_key, location = "", lost[items[0]]
        if not receiver and (repeated := _find_repeated_key(location, workload, head, files)):
            repeated_key, location = repeated
        yield LostSettings(
            workload=workload,
            edits=tuple(item.edit for item in items),
            location=location,
            receiver=receiver,
            unread_key=_find_shared_unread_key(moved_keys, workload, head),
            repeated_key=repeated_key,
        )


def _find_repeated_key(
    setting: Location, evaluated: EvaluatedWorkload, head: ProjectState, files: ChangedFiles
) -> tuple[str, Location] | None:
    """Return the repeated key that discards the patch or the values file of a setting.

    The key must be in an edited file that builds the workload, or that declares its release.
    """
    rendered = evaluated.workload.object.document.source.rendered
    if rendered is None:
        return None
    declaration = rendered.declared_at.file if rendered.declared_at else ""
    line = split_lines(head.read_text(setting.file) or "")[setting.span.start.line - 1].strip()

    def brings_in_setting(file: str, value: str) -> bool:
        if file == setting.file:  # The patch is inline.
            return line in value
        if file == declaration:
            return _may_name_file(value, setting.file)
        return posixpath.normpath(posixpath.join(posixpath.dirname(file), value)) == setting.file

    for file in sorted({*rendered.inputs, declaration}.intersection(files.base_files)):
        for document in parse_valid_documents(file, head.read_text(file) or ""):
            for key in find_repeated_keys(document):
                if any(brings_in_setting(file, value) for _, value in key.list_discarded()):
                    span, _ = locate_field(document, key.path, FieldPart.KEY)
                    return str(key.path[-1]), Location(file, span)
    return None


def _may_name_file(reference: str, file: str) -> bool:
    """Return whether a path ends like a file. It may start with `../` or Argo CD's `$values/`."""
    parts = [part for part in reference.split("/") if part.strip(".") and not part.startswith("$")]
    return bool(parts) and file.split("/")[-len(parts) :] == parts


def _find_shared_unread_key(
    keys: Sequence[FieldPath], evaluated: EvaluatedWorkload, head: ProjectState
) -> FieldPath:
    """Return a key that a workload's chart does not read, although another release's chart does.

    Such a value is no mistake in a full run, so nothing else reports it.
    """
    if not keys:
        return ()
    for value in head.find_unread_values(evaluated):
        is_match = value.unread.key in keys and not value.unread.is_in_other_branch
        if is_match and value.is_read_elsewhere:
            return value.unread.name
    return ()


def is_same_setting(value: str, other: str | None) -> bool:
    """Return whether two values are the same class name or quantity, such as 1Gi and 1024Mi."""
    try:
        return parse_quantity(value).nanos == parse_quantity(other or "").nanos
    except QuantityError:
        return value == other


def iter_changed_settings(changes: Iterable[WorkloadChange]) -> Iterator[ChangedSetting]:
    """Yield the settings that a container had, and for which it gets another value or none."""
    for change in changes:
        before, after = change.before, change.after
        if before is None or after is None or after.admitted is False:
            continue  # A rejection has its own finding.
        for cause in change.causes:
            if cause.kind is not CauseKind.TEMPLATE:
                continue
            for edit in cause.edits:
                if edit.base_ref and edit.head_ref and edit.setting:
                    yield ChangedSetting(before, after, edit, edit.base_ref, edit.head_ref)


def locate_former_settings(
    settings: Collection[ChangedSetting], base: ProjectState
) -> dict[ChangedSetting, Location]:
    """Return the line that set each old value at the base."""
    located = locate_refs([item.base_ref for item in settings], base.documents)
    return {item: _find_line(located[item.base_ref], item.edit.before, base) for item in settings}


def _may_be_lost(item: ChangedSetting) -> bool:
    """A higher amount is no loss, unless another container may have got the old one."""
    return not _is_raised(item.edit) or bool(_list_new_holders(item))


def _list_new_holders(item: ChangedSetting) -> list[tuple[FieldRef, str]]:
    """Return the field and the name of each other container that newly has the old amount."""
    if not item.edit.container or item.after.effective is None:
        return []
    former = {name for name, _, _ in _iter_holders(item.before, item.edit)}
    holders = _iter_holders(item.after, item.edit)
    return [(ref, label) for name, ref, label in holders if name not in former]


def _iter_holders(
    evaluated: EvaluatedWorkload, edit: FieldChange
) -> Iterator[tuple[str, FieldRef, str]]:
    """Yield the name, the field and the label of each container with the old value of an edit."""
    workload, effective = evaluated.workload, evaluated.effective
    if effective is None:
        return
    for path, container in effective.authored.containers_with_paths():
        field = (*path, "resources", *edit.setting)
        if format_field_value(get_at_path(workload.pod_spec, field)) == edit.before:
            yield container.name, workload.field_ref(field), describe_container(container)


def _find_receiver(item: ChangedSetting, kept: Location, head: ProjectState) -> str:
    """Return the container that gets its amount from the line of a lost setting, or ""."""
    holders = dict(_list_new_holders(item))
    for ref, location in locate_refs(holders, head.documents).items():
        source = _find_line(location, item.edit.before, head)
        if (source.file, source.span) == (kept.file, kept.span):
            return holders[ref]
    return ""


def _is_deleted(
    item: ChangedSetting, old: Location, base: ProjectState, head: ProjectState
) -> bool:
    """Return whether a value is gone from its file, and not only on a line that is edited."""
    value = item.edit.before or ""
    before, after = (state.read_text(old.file) or "" for state in (base, head))
    return after.count(value) < before.count(value)


def _has_lower_default(item: ChangedSetting) -> bool:
    """Return whether a container still has a limit, and a lower one than before."""
    new = find_effective_setting(item.after, item.edit)
    return item.edit.setting[0] == "limits" and _exceeds(item.edit.before, new)


def _is_raised(edit: FieldChange) -> bool:
    return _exceeds(edit.after, edit.before)


def _exceeds(first: str | None, second: str | None) -> bool:
    try:
        return parse_quantity(first or "").exceeds(parse_quantity(second or ""))
    except QuantityError:  # A setting is absent, or is a class.
        return False


def _find_line(location: Location, value: str | None, state: ProjectState) -> Location:
    """Narrow a location to the line with the value."""
    text = state.read_text(location.file) or ""
    first, last = location.span.start.line, location.span.end.line
    for number, line in enumerate(split_lines(text)[first - 1 : last], start=first):
        if value and value in line:
            return replace(location, span=get_line_span(text, number))
    return location


def _writes_replacement(new: Location, item: ChangedSetting, files: ChangedFiles) -> bool:
    """Return whether the change writes the new value, or a null that removes the old value."""
    if new.remote_file or (item.edit.after is None and _is_default(new.file, item.after)):
        return False
    return files.has_written_line(new.file, new.span.start.line)


def _is_overridden_default(
    item: ChangedSetting,
    old: Location,
    new: Location,
    lost: Iterable[Location],
    files: ChangedFiles,
) -> bool:
    """Return whether a default gives way on purpose, as when a change repairs or adds a patch.

    The result is also True if the default gives way to a setting that another container has lost.
    """
    if not _is_default(old.file, item.before):
        return False
    old_inputs, new_inputs = set(_list_inputs(item.before)), set(_list_inputs(item.after))
    if old.file in old_inputs - new_inputs:
        return True
    if item.edit.after is None or new.file == old.file:
        return False
    is_misdirected = any((new.file, new.span) == (other.file, other.span) for other in lost)
    return is_misdirected or files.is_edited(new.file) or new.file in new_inputs - old_inputs


def _is_default(file: str, evaluated: EvaluatedWorkload) -> bool:
    """Return whether a file is the workload's manifest, or a chart's template or values.yaml."""
    directory, name = posixpath.split(file)
    if name == "values.yaml":
        return posixpath.join(directory, "Chart.yaml") in _list_inputs(evaluated)
    return file == evaluated.workload.object.origin_file or is_under_templates(file)


def _list_inputs(evaluated: EvaluatedWorkload) -> Sequence[str]:
    rendered = evaluated.workload.object.document.source.rendered
    return rendered.inputs if rendered else ()
