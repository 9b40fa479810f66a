"""The result of `qoslint diff` (`schemas/changes.schema.json`)."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple, TypeAlias

from qoslint.analysis.diff.impact import CauseImpact, get_change_ref, group_by_cause
from qoslint.analysis.diff.properties import find_changed_container
from qoslint.analysis.diff.records import (
    Comparison,
    ExpectationChange,
    FieldChange,
    NodeChange,
    PropertyChange,
    RankChange,
    RankRange,
    ResizeAssessment,
    RevisionRef,
    WorkloadChange,
)
from qoslint.analysis.eviction.node_ranking import format_qualified_name
from qoslint.core.findings import OBJECT, Location
from qoslint.model.admission.effective_pod import EvaluatedWorkload

JsonObject: TypeAlias = dict[str, object]

SCHEMA_VERSION = 1
"""Incremented on incompatible changes."""


class ComparedRevision(NamedTuple):
    """One side of a comparison, as the user named it."""

    name: str
    """The name of a revision; empty for the work tree."""
    commit: str | None
    """None for the work tree."""

    @property
    def label(self) -> str:
        """The name of a base revision in messages."""
        return format_base_name(self.name, self.commit or "")


WORK_TREE = ComparedRevision("", None)
_COMMIT_ID = re.compile(r"[0-9a-f]{7,64}")
_SHORT_ID_LENGTH = 12


def format_base_name(name: str, commit: str) -> str:
    """Return `name`, or `the base COMMIT` if it is only a commit ID."""
    return f"the base {commit[:_SHORT_ID_LENGTH]}" if _COMMIT_ID.fullmatch(name) else name


def build_diff_document(
    base: ComparedRevision,
    head: ComparedRevision,
    comparison: Comparison,
    locations: Mapping[RevisionRef, Location],
) -> JsonObject:
    """Build the document, with causes by impact and workloads by cluster and name."""
    impacts = group_by_cause(comparison.workloads, locations)
    numbers: dict[WorkloadChange, list[int]] = {}
    for number, impact in enumerate(impacts):
        for change in impact.changes:
            numbers.setdefault(change, []).append(number)
    return {
        "schemaVersion": SCHEMA_VERSION,
        "base": base._asdict(),
        "head": head._asdict(),
        "causes": [_serialize_cause(impact, locations) for impact in impacts],
        "workloads": [
            _serialize_workload(change, numbers.get(change, ()), locations)
            for change in comparison.workloads
        ],
        "nodes": [_serialize_node(node, locations) for node in comparison.nodes],
        "unchanged": comparison.unchanged,
    }


def _serialize_cause(impact: CauseImpact, locations: Mapping[RevisionRef, Location]) -> JsonObject:
    cause = impact.cause
    return {
        "kind": str(cause.kind),
        "name": cause.name,
        "what": str(cause.change_type),
        "edits": _serialize_edits(cause.edits, locations),
        "workloads": [_serialize_name(change) for change in impact.changes],
    }


def _serialize_name(change: WorkloadChange) -> JsonObject:
    return {"cluster": change.subject.cluster, "pod": format_qualified_name(change.subject)}


def _serialize_edits(
    edits: Iterable[FieldChange], locations: Mapping[RevisionRef, Location]
) -> list[JsonObject]:
    return [
        {
            "field": edit.field,
            "before": edit.before,
            "after": edit.after,
            "at": _serialize_location(edit.ref, locations),
        }
        for edit in edits
    ]


def _serialize_location(ref: RevisionRef, locations: Mapping[RevisionRef, Location]) -> JsonObject:
    location = locations[ref]
    line, column = location.span.start
    return {"revision": str(ref.side), "file": location.file, "line": line, "column": column}


def _serialize_workload(
    change: WorkloadChange, causes: Sequence[int], locations: Mapping[RevisionRef, Location]
) -> JsonObject:
    subject, before = change.subject, change.before
    obj = subject.workload.object
    return {
        "cluster": subject.cluster,
        "namespace": subject.namespace,
        "kind": obj.kind,
        "name": obj.name,
        "fate": str(change.change_type),
        "was": None if before is None else format_qualified_name(before),
        "at": _serialize_location(get_change_ref(change), locations),
        "before": before and _serialize_summary(before),
        "after": change.after and _serialize_summary(change.after),
        "differences": [_serialize_difference(entry, change) for entry in change.differences],
        "causes": list(causes),
        "expectations": [_serialize_expectation(entry, subject) for entry in change.expectations],
        "resize": change.resize and _serialize_resize(change.resize),
        "ranks": list(map(_serialize_rank_change, change.ranks)),
    }


def _serialize_summary(evaluated: EvaluatedWorkload) -> JsonObject:
    effective = evaluated.effective
    created = effective if effective and effective.admitted is not False else None
    return {
        "admitted": evaluated.admitted,
        "rejections": [
            {"by": str(rejection.stage), "message": rejection.message}
            for rejection in evaluated.rejections
        ],
        "qosClasses": [str(qos) for qos in created.possible_classes] if created else [],
        "priority": created.pod.priority if created else None,
    }


def _serialize_difference(difference: PropertyChange, change: WorkloadChange) -> JsonObject:
    key = difference.key
    container = find_changed_container(change, key.container)
    return {
        "field": key.field,
        "container": key.container or None,
        "containerType": container and str(container.type),
        "node": key.node or None,
        "before": difference.before,
        "after": difference.after,
    }


def _serialize_expectation(change: ExpectationChange, subject: EvaluatedWorkload) -> JsonObject:
    return {
        "expects": change.description,
        "before": change.before or None,
        "after": change.after,
        "because": change.reason.replace(OBJECT, subject.label),
    }


def _serialize_resize(resize: ResizeAssessment) -> JsonObject:
    return {
        "rollout": resize.rollout,
        "inPlace": not resize.obstacles,
        "obstacles": list(resize.obstacles),
        "restarted": list(resize.restarted),
        "remarks": list(resize.remarks),
    }


def _serialize_rank_change(change: RankChange) -> JsonObject:
    return {
        "node": change.node,
        "pods": change.pods,
        "before": _serialize_ranks(change.before),
        "after": _serialize_ranks(change.after),
        "overtaken": list(change.overtaken),
    }


def _serialize_ranks(ranks: RankRange) -> JsonObject:
    return {"earliest": ranks.earliest, "latest": ranks.latest}


def _serialize_node(change: NodeChange, locations: Mapping[RevisionRef, Location]) -> JsonObject:
    return {
        "cluster": change.cluster,
        "name": change.name,
        "what": str(change.change_type),
        "differences": [
            {"field": entry.key.field, "before": entry.before, "after": entry.after}
            for entry in change.differences
        ],
        "edits": _serialize_edits(change.edits, locations),
        "pods": [format_qualified_name(entry) for entry in change.pods],
    }
