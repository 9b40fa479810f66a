"""The settings that are unchanged in Git, but no longer reach their container.

No cause is looked for. Each amount that differs is traced to its line at both revisions:

    base   app limits.memory 2Gi     from overlays/prod/kustomization.yaml:9, which is still there
    head   app limits.memory 256Mi   from base/web.yaml:21, which the change did not write

So the line in the overlay has lost its effect, whether through a sidecar inserted before
`containers/0`, reordered values files or a renamed key. The head is traced first, so an ordinary
edit of an amount does not render the base again.
"""

from __future__ import annotations

import posixpath
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.core.findings import FieldRef, Location
from qoslint.core.span import get_line_span, split_lines
from qoslint.diff.records import CauseKind, FieldChange, LostSettings, WorkloadChange
from qoslint.gate.files import ChangedFiles
from qoslint.k8s.api.quantity import QuantityError, parse_quantity
from qoslint.project.state import ProjectState
from qoslint.source.locations import locate_refs
from qoslint.source.path_roles import is_vendored
from qoslint.source.paths import is_under_templates


class _Candidate(NamedTuple):
    """A setting that a workload had at the base revision, and whose value differs."""

    before: EvaluatedWorkload
    after: EvaluatedWorkload
    edit: FieldChange
    base_ref: FieldRef
    head_ref: FieldRef


def find_lost_settings(
    changes: Iterable[WorkloadChange], base: ProjectState, head: ProjectState, files: ChangedFiles
) -> Iterator[LostSettings]:
    """Yield the lost settings of each workload, by file. This may render both revisions again."""
    candidates = list(_iter_candidates(changes))
    located = locate_refs([item.head_ref for item in candidates], head.documents)
    replacements = {}
    for item in candidates:
        new = _find_line(located[item.head_ref], item.edit.after, head)
        if not _is_written(new, item, files):
            replacements[item] = new

    located = locate_refs([item.base_ref for item in replacements], base.documents)
    lost: dict[_Candidate, Location] = {}
    for item, new in replacements.items():
        old = _find_line(located[item.base_ref], item.edit.before, base)
        if not old.exact or is_vendored(old.file):
            continue
        line = files.find_kept_line(old.file, old.span.start.line)
        # The same line gives another value if it has a variable or an expression.
        if line and (old.file, line) != (new.file, new.span.start.line):
            lost[item] = Location(old.file, get_line_span(head.read_text(old.file) or "", line))

    groups: dict[tuple[EvaluatedWorkload, str], list[_Candidate]] = defaultdict(list)
    for item, location in lost.items():
        if not _is_overridden_default(item, location, replacements[item], lost.values(), files):
            groups[item.after, location.file].append(item)
    for (workload, _), items in groups.items():
        items.sort(key=lambda item: item.edit.setting != ("limits", "memory"))
        yield LostSettings(workload, tuple(item.edit for item in items), lost[items[0]])


def _iter_candidates(changes: Iterable[WorkloadChange]) -> Iterator[_Candidate]:
    for change in changes:
        before, after = change.before, change.after
        if before is None or after is None or after.admitted is False:
            continue  # A rejection has its own finding.
        for cause in change.causes:
            if cause.kind is not CauseKind.TEMPLATE:
                continue
            for edit in cause.edits:
                if edit.base_ref and edit.head_ref and edit.setting and not _is_raised(edit):
                    yield _Candidate(before, after, edit, edit.base_ref, edit.head_ref)


def _is_raised(edit: FieldChange) -> bool:
    try:
        return parse_quantity(edit.after or "").exceeds(parse_quantity(edit.before or ""))
    except QuantityError:  # The setting is absent, or is a class.
        return False


def _find_line(location: Location, value: str | None, state: ProjectState) -> Location:
    """Narrow a location to the line with the value."""
    text = state.read_text(location.file) or ""
    first, last = location.span.start.line, location.span.end.line
    for number, line in enumerate(split_lines(text)[first - 1 : last], start=first):
        if value and value in line:
            return replace(location, span=get_line_span(text, number))
    return location


def _is_written(new: Location, item: _Candidate, files: ChangedFiles) -> bool:
    """Return whether the change writes the new value, or a null that removes the old value."""
    if new.remote_file or (item.edit.after is None and _is_default(new.file, item.after)):
        return False
    return files.has_written_line(new.file, new.span.start.line)


def _is_overridden_default(
    item: _Candidate, old: Location, new: Location, lost: Iterable[Location], files: ChangedFiles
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
