"""The settings that are still in Git, but no longer reach their container.

No cause is looked for. Each amount that differs is traced to its line at both revisions:

    base   app limits.memory 2Gi     from overlays/prod/kustomization.yaml:9, which is still there
    head   app limits.memory 256Mi   from base/web.yaml:21, which the change did not write

So the line in the overlay has lost its effect, whether through a sidecar inserted before
`containers/0` or through reordered values files. `moved_amounts` finds the amounts whose keys have
changed. The head is traced first, so an ordinary edit of an amount does not render the base again.

If the change deletes the line in the overlay, nothing is lost. But the user may expect no limit,
so a lower default that takes its place is reported too, as is a CPU request that becomes the limit.
"""

from __future__ import annotations

import posixpath
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.wording import describe_container
from qoslint.cluster.expectations import ExpectQos
from qoslint.cluster.manifests.objects import RESOURCE_LISTS
from qoslint.core.fields import get_field, iter_mappings
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import FieldPart, FieldRef, Location, LossKind
from qoslint.core.span import FieldPath, get_at_path, get_line_span
from qoslint.diff.fields import format_field_value
from qoslint.diff.messages import find_container, find_effective_setting
from qoslint.diff.records import (
    CauseKind,
    ChangedSetting,
    FieldChange,
    KeyMove,
    LostSettings,
    RestoredValue,
    WorkloadChange,
)
from qoslint.gate.comparing.files import ChangedFiles
from qoslint.gate.comparing.moved_amounts import MovedAmounts, is_moved_to_pod
from qoslint.gate.comparing.written_values import is_same_setting, list_written_values
from qoslint.k8s.api.pod import CPU, ContainerType
from qoslint.k8s.api.quantity import QuantityError, parse_quantity
from qoslint.project.state import ProjectState
from qoslint.source.files.paths import is_under_templates
from qoslint.source.locations import locate_refs
from qoslint.source.path_roles import is_vendored


class _Sources(NamedTuple):
    """The line that sets a value at the base, and the one that does at the head."""

    old: Location
    new: Location


def find_lost_settings(
    changes: Sequence[WorkloadChange], base: ProjectState, head: ProjectState, files: ChangedFiles
) -> Iterator[LostSettings | RestoredValue]:
    """Yield the lost settings of each workload, and the defaults of deleted ones.

    This may render both revisions again.
    """
    sources = _trace_candidates(changes, base, head, files)
    search = MovedAmounts(changes, base, head, files)
    at_pod_level = []
    moved: dict[ChangedSetting, tuple[KeyMove, Location]] = {}
    kept: dict[ChangedSetting, Location] = {}
    for item, (old, new) in sources.items():
        if is_moved_to_pod(item):
            at_pod_level.append(item)
        elif not _is_raised(item.edit) and (move := search.find(item, old)):
            moved[item] = move
        elif _writes_replacement(new, item, files):
            continue
        elif (line := files.find_kept_line(old.file, old.span.start.line)) is None:
            is_replaced = item.edit.after is None or old.file != new.file
            is_surprising = _has_lower_default(item) or _is_raised_to_limit(item)
            if is_replaced and is_surprising and search.is_deleted(item, old):
                file = old.file if head.read_text(old.file) is not None else ""
                yield RestoredValue(item.after, item.edit, new, file)
        # The same line gives another value if it has a variable or an expression.
        elif (old.file, line) != (new.file, new.span.start.line):
            kept[item] = Location(old.file, get_line_span(head.read_text(old.file) or "", line))

    for items in group_by(at_pod_level, lambda item: item.after).values():
        yield _describe_move_to_pod(items, head, files)
    for items in group_by(moved, lambda item: (item.after, moved[item][1])).values():
        key_move, location = moved[items[0]]
        yield LostSettings(items[0].after, _list_edits(items), location, LossKind.MOVED, key_move)
    yield from _describe_kept_settings(kept, sources, head, files)


def _trace_candidates(
    changes: Sequence[WorkloadChange], base: ProjectState, head: ProjectState, files: ChangedFiles
) -> dict[ChangedSetting, _Sources]:
    """Locate the settings that may be lost. Their memory limits come first."""
    candidates = [item for item in iter_changed_settings(changes) if _may_be_lost(item)]
    candidates.sort(key=lambda item: item.edit.setting != ("limits", "memory"))
    located = locate_refs([item.head_ref for item in candidates], head.documents)
    replacements = {}
    for item in candidates:
        new = _find_line(located[item.head_ref], item.edit.after, head)
        if item.edit.after is None or not _writes_replacement(new, item, files):
            replacements[item] = new
    sources = {}
    for item, old in locate_former_settings(replacements, base).items():
        if old.exact and not is_vendored(old.file):
            sources[item] = _Sources(old, replacements[item])
    return sources


def _list_edits(items: Iterable[ChangedSetting]) -> tuple[FieldChange, ...]:
    return tuple(item.edit for item in items)


def _describe_move_to_pod(
    items: Sequence[ChangedSetting], head: ProjectState, files: ChangedFiles
) -> LostSettings:
    """Locate the block in the values or, if those are not edited, where a template writes it."""
    evaluated = items[0].after
    for part in (FieldPart.KEY, FieldPart.PLACEMENT):
        ref = evaluated.workload.field_ref(("resources",), part)
        location = locate_refs([ref], head.documents)[ref]
        if files.is_edited(location.file):
            break
    is_dropped = evaluated.effective is not None and evaluated.effective.pod.resources is None
    is_harmful = is_dropped or any(map(_has_lower_default, items))
    return LostSettings(
        workload=evaluated,
        edits=_list_edits(items),
        location=Location(location.file, location.span, remote_file=location.remote_file),
        kind=LossKind.MOVED if is_harmful else LossKind.DISPLACED,
        is_at_pod_level=True,
    )


def _describe_kept_settings(
    kept: Mapping[ChangedSetting, Location],
    sources: Mapping[ChangedSetting, _Sources],
    head: ProjectState,
    files: ChangedFiles,
) -> Iterator[LostSettings]:
    """Yield, for each workload and file, the settings whose lines are still there."""
    receivers = {item: _find_receiver(item, location, head) for item, location in kept.items()}
    lost = []
    for item, location in kept.items():
        new = sources[item].new
        is_deliberate = _is_overridden_default(item, location, new, kept.values(), files)
        if receivers[item] or not (is_deliberate or _is_raised(item.edit)):
            lost.append(item)
    for items in group_by(lost, lambda item: (item.after, kept[item].file)).values():
        workload = items[0].after
        receiver = next((receivers[item] for item in items if receivers[item]), "")
        former_keys = []
        for old, new in map(sources.__getitem__, items):
            if old.values_key not in ((), new.values_key):
                former_keys.append(old.values_key)
        unread_key = _find_shared_unread_key(former_keys, workload, head)
        kind = LossKind.UNREAD_VALUE if unread_key else LossKind.DISPLACED
        yield LostSettings(
            workload=workload,
            edits=_list_edits(items),
            location=kept[items[0]],
            kind=LossKind.MISDIRECTED if receiver else kind,
            receiver=receiver,
            unread_key=unread_key,
        )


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
    """A higher amount is no loss, unless another container or the pod may have got the old one."""
    if _is_moved_to_container(item):
        return False
    return not _is_raised(item.edit) or bool(_list_new_holders(item)) or is_moved_to_pod(item)


def _is_moved_to_container(item: ChangedSetting) -> bool:
    """Return whether a container takes over an amount of the pod's own `resources`.

    Among several containers, one that already had the amount has it by coincidence. An init
    container takes nothing over, because the amount then no longer covers the application.
    """
    edit = item.edit
    if edit.container or edit.setting[0] not in RESOURCE_LISTS:
        return False
    old, new = (_list_container_amounts(side, edit.setting) for side in (item.before, item.after))
    if len(new) == 1 and _exceeds(new[0], edit.before):
        return True
    had, has = (sum(is_same_setting(text, edit.before) for text in side) for side in (old, new))
    return has > had or has == len(new) == 1


def _list_container_amounts(evaluated: EvaluatedWorkload, setting: FieldPath) -> list[str]:
    """Return one request or limit of each item of `containers`, or "" where it is not written."""
    containers = iter_mappings(get_field(evaluated.workload.pod_spec, "containers"))
    amounts = (get_at_path(container, ("resources", *setting)) for container in containers)
    return [format_field_value(amount) or "" for amount in amounts]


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


def _has_lower_default(item: ChangedSetting) -> bool:
    """Return whether a container still has a limit, and a lower one than before."""
    new = find_effective_setting(item.after, item.edit)
    return item.edit.setting[0] == "limits" and _exceeds(item.edit.before, new)


def _is_raised_to_limit(item: ChangedSetting) -> bool:
    """Return whether a container requests its higher CPU limit, probably by accident."""
    if item.edit.setting != ("requests", CPU) or item.edit.after is not None:
        return False  # Writing only a memory limit is a common way to make the request equal to it.
    expected = [expectation.condition for expectation in item.after.expectations]
    if item.before.admitted is False or ExpectQos("Guaranteed") in expected:
        return False  # The higher request is a repair.
    container = find_container(item.after, item.edit.container)
    if container is None or container.type is ContainerType.INIT:
        return False  # An init container seldom adds to what the pod reserves.
    is_limit = container.resources.requests.get(CPU) == container.resources.limits.get(CPU)
    return is_limit and _exceeds(find_effective_setting(item.after, item.edit), item.edit.before)


def _is_raised(edit: FieldChange) -> bool:
    return _exceeds(edit.after, edit.before)


def _exceeds(first: str | None, second: str | None) -> bool:
    try:
        return parse_quantity(first or "").exceeds(parse_quantity(second or ""))
    except QuantityError:  # A setting is absent, or is a class.
        return False


def _find_line(location: Location, value: str | None, state: ProjectState) -> Location:
    """Return the line of a value. Its location may be a whole block, or YAML in a string."""
    if value is None:
        return location
    text = state.read_text(location.file) or ""
    first, last = location.span.start.line, location.span.end.line
    written = list_written_values(text) if last > first else None
    inside = (item for item in written or () if first <= item.line <= last)
    line = next((item.line for item in inside if is_same_setting(item.text, value)), first)
    return replace(location, span=get_line_span(text, line))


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
