"""Grouping of workload changes by the edit that caused them."""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import NamedTuple

from qoslint.core.results.findings import FieldRef, Location
from qoslint.diff.records import (
    CauseKind,
    ChangeCause,
    Comparison,
    FieldChange,
    NodeChange,
    RevisionRef,
    WorkloadChange,
)

RevisionLocations = Mapping[RevisionRef, Location]


class CauseImpact(NamedTuple):
    """A cause and all workloads that it changed."""

    cause: ChangeCause
    """The cause, with the edits of all affected workloads merged."""
    changes: tuple[WorkloadChange, ...]


def iter_comparison_refs(comparison: Comparison) -> Iterator[RevisionRef]:
    """Yield every field reference in a comparison."""
    for change in comparison.workloads:
        yield get_change_ref(change)
        for cause in change.causes:
            yield from (edit.ref for edit in cause.edits)
    for node in comparison.nodes:
        yield from (edit.ref for edit in node.edits)


def get_change_ref(change: WorkloadChange) -> RevisionRef:
    """Return the reference to the changed workload's name."""
    return RevisionRef(change.side, change.subject.workload.object.field_ref(("metadata", "name")))


def group_by_cause(
    changes: Iterable[WorkloadChange], locations: RevisionLocations
) -> tuple[CauseImpact, ...]:
    """Group changes by cause, largest group first.

    Template edits from one source line, such as a shared base or chart value, are one cause.
    """
    groups: dict[object, _CauseGroup] = {}
    for change in changes:
        for cause in change.causes:
            group = groups.setdefault(_get_cause_key(cause, locations), _CauseGroup(cause, {}, {}))
            # Deduplicate identical edits at the same location.
            group.edits.update((_get_edit_key(edit, locations), edit) for edit in cause.edits)
            group.changes[change] = None
    impacts = [
        CauseImpact(entry.cause._replace(edits=tuple(entry.edits.values())), tuple(entry.changes))
        for entry in groups.values()
    ]
    return tuple(sorted(impacts, key=lambda impact: -len(impact.changes)))


class _CauseGroup(NamedTuple):
    cause: ChangeCause
    edits: dict[object, FieldChange]
    changes: dict[WorkloadChange, None]


def _get_cause_key(cause: ChangeCause, locations: RevisionLocations) -> object:
    first = cause.edits[0].ref
    location = locations[first]
    line = (first.side, location.file, location.span.start.line)
    if cause.kind is CauseKind.TEMPLATE:
        return line
    if cause.kind in (CauseKind.NAMESPACE, CauseKind.UNKNOWN, CauseKind.INJECTION):
        return cause.kind, line
    return cause.kind, cause.name, cause.change_type, location.file


def _get_edit_key(edit: FieldChange, locations: RevisionLocations) -> object:
    return edit.field, edit.before, edit.after, edit.ref.side, locations[edit.ref]


@dataclass(frozen=True, slots=True, eq=False)
class ChangeSet:
    """All changes of a run grouped by cause, as input to checks."""

    base: str
    """The display name of the base revision."""
    impacts: tuple[CauseImpact, ...]
    nodes: tuple[NodeChange, ...]
    locations: RevisionLocations
    documents: Container[tuple[str, int]]
    """(source, number) of the documents loaded from the head revision."""

    def iter_head_refs(self, edits: Iterable[FieldChange]) -> Iterator[FieldRef]:
        """Yield the references of the edits that can be reported in the head revision."""
        for edit in edits:
            ref = edit.head_ref
            if ref and (ref.object.source, ref.object.document) in self.documents:
                yield ref
