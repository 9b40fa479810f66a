"""Attribution of changed pods to new versions of the remote sources that define them."""

from __future__ import annotations

from dataclasses import replace

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.core.findings import FieldPart
from qoslint.diff.records import (
    CauseKind,
    ChartBump,
    Comparison,
    FieldChange,
    RevisionRef,
    RevisionSide,
    WorkloadChange,
)
from qoslint.project.state import ProjectState
from qoslint.remote.lock import ResolvedSource
from qoslint.source.document import LocationQuery
from qoslint.source.remote import is_mounted, split_mount


def attribute_upgrades(
    comparison: Comparison, base: ProjectState, head: ProjectState
) -> Comparison:
    """List a version change first among the edits of a template, so findings point at it."""
    changes = (_attribute_upgrade(change, base, head) for change in comparison.workloads)
    return replace(comparison, workloads=tuple(changes))


def _attribute_upgrade(
    change: WorkloadChange, base: ProjectState, head: ProjectState
) -> WorkloadChange:
    if change.before is None or change.after is None:
        return change
    old, new = _find_source(change.before, base), _find_source(change.after, head)
    if old is None or new is None or old.digest == new.digest:
        return change
    before, after = (
        item.digest.removeprefix("sha256:")[:12] if old.version == new.version else item.version
        for item in (old, new)
    )
    name = new.url.rpartition("/")[2].removesuffix(".git")
    ref = change.after.workload.object.field_ref(("kind",), FieldPart.VERSION)
    edit = FieldChange(f"{name} version", before, after, RevisionRef(RevisionSide.HEAD, ref))
    causes = tuple(
        cause._replace(edits=(edit, *cause.edits)) if cause.kind is CauseKind.TEMPLATE else cause
        for cause in change.causes
    )
    if causes == change.causes:
        return change
    return replace(change, causes=causes, bumps=(ChartBump(name, before, after),))


def _find_source(evaluated: EvaluatedWorkload, state: ProjectState) -> ResolvedSource | None:
    document = evaluated.workload.object.document
    rendered = document.source.rendered
    if rendered is None or not any(map(is_mounted, rendered.inputs)):
        return None
    location = rendered.source_map.guess_location(LocationQuery(document, ("kind",), FieldPart.KEY))
    stored = state.loader.fetcher.mounts.find(split_mount(location.remote_file)[0])
    return stored.resolved if stored else None
