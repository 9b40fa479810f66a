"""What a change breaks or leaves unchecked: render failures, lost objects and other gaps."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace
from itertools import chain

from qoslint.cluster.manifests.objects import KubeObject, iter_objects
from qoslint.core.findings import FieldPart, Location, Notice, NoticeKind, select_notices
from qoslint.core.gaps import Cause, Gap
from qoslint.diff.coverage import CoverageLoss, find_lost_objects, find_lost_workloads
from qoslint.diff.records import Comparison
from qoslint.discovery.targets import TargetStatus
from qoslint.project.change.files import ChangedFiles
from qoslint.project.gaps.inputs import build_file_gap
from qoslint.project.selection.types import TargetName, get_route, name_target
from qoslint.project.state import ProjectState
from qoslint.source.document import Document, InvalidDocument, parse_valid_documents
from qoslint.source.locations import locate_field

_TOLERATED = (Cause.STANDALONE, Cause.UNSUPPORTED, Cause.FETCH_FAILED)
_CONTEXT_CAUSES = (Cause.BROKEN_CONTEXT, Cause.MISSING_CONTEXT, Cause.INVALID_SNAPSHOT)
_LINE_NUMBER = re.compile(r"(?<![\w/-])\d+")


def select_change_gaps(
    base: ProjectState, head: ProjectState, losses: Iterable[CoverageLoss]
) -> list[Gap]:
    """Return the gaps that a change adds or edits, or that may hide context of what it affects."""
    context_causes = set(_CONTEXT_CAUSES)
    if head.selection.change:  # These are then selected only with a target that they concern.
        context_causes |= {Cause.OTHER_TOOL, Cause.GENERATED_POLICY}
    # Each old gap excuses one gap at the head, so a second copy is new.
    known = Counter(gap.identity for gap in _iter_gaps(base))
    gaps = []
    for gap in _iter_gaps(head):
        known[gap.identity] -= 1
        if known[gap.identity] < 0 or gap.cause in context_causes:
            gaps.append(gap)
    for loss in losses:
        if loss.entry_point or not loss.after:  # An unknown pod already has a gap.
            message = f"it is no longer in {loss.old_cluster}"
            gaps.append(Gap(Cause.LOST, loss.label, loss.before.file, message=message))
    return [*gaps, *_iter_reassigned_entries(base, head)]


def _iter_gaps(state: ProjectState) -> Iterator[Gap]:
    yield from state.gaps
    yield from state.patches.gaps
    # A full run lists only the main file of a tool, but an edit to a library is unchecked too.
    listed = {path for gap in state.gaps for path in (gap.subject, *gap.inputs)}
    for file in state.selected.tool_files:
        if file not in listed:
            yield build_file_gap(Cause.OTHER_TOOL, file, state.loader.tree)


def list_uncompared_input(base: ProjectState, head: ProjectState) -> list[str]:
    """Name the changed targets, files and submodules whose pods one of the revisions lacks."""
    before, after = set(_iter_unread_input(base)), set(_iter_unread_input(head))
    return sorted({name for name, _ in before ^ after})


def _iter_unread_input(state: ProjectState) -> Iterator[tuple[str, str]]:
    """Yield the name and digest of each unread target, file and submodule."""
    for gap in state.build_coverage(_iter_gaps(state)).gaps:
        if gap.cause.kind in ("target", "file") or gap.cause is Cause.CHANGED_SUBMODULE:
            yield gap.subject, gap.digest


def drop_uncompared_workloads(
    comparison: Comparison, base: ProjectState, head: ProjectState
) -> Comparison:
    """Leave out the workloads that one revision lacks only because of unreadable input."""
    unread_at_base, unread_at_head = _find_unread_parts(base), _find_unread_parts(head)
    changes = []
    for change in comparison.workloads:
        document = change.subject.workload.object.document
        if change.after is None and not unread_at_head.isdisjoint(_iter_parts(document, base)):
            continue
        if change.before is None and not unread_at_base.isdisjoint(_iter_parts(document, head)):
            continue
        changes.append(change)
    return replace(comparison, workloads=tuple(changes))


def _find_unread_parts(state: ProjectState) -> set[TargetName | str]:
    """Return the targets that do not render, and the files that do not parse."""
    discovery = state.discovery
    targets = ((target.name, target.route) for target in discovery.plan.unrendered)
    broken = (item.source for item in discovery.invalid if item.reason is None)
    return {*targets, *(source.name or source.path for source in broken)}


def _iter_parts(document: Document, state: ProjectState) -> Iterator[TargetName | str]:
    """Yield the target and file of a document, and of each deployer above the document."""
    seen = set()
    current: Document | InvalidDocument | None = document
    while current is not None and id(current) not in seen:
        seen.add(id(current))
        source = current.source
        yield from (name_target(current), source.name or source.path)
        parent = source.rendered and source.rendered.declared_by
        current = state.documents.get(parent) if parent else None


def select_coverage_losses(base: ProjectState, head: ProjectState) -> Iterator[CoverageLoss]:
    """Yield the objects that `head` checks less, if selected at either revision."""
    plan = head.discovery.plan
    entry_points = {route.file for route in plan.graph.routes}
    # A target that is skipped or fails may still deploy its inputs.
    unloaded = {
        file for item in plan.targets if item.is_skipped or item.reason for file in item.inputs
    }
    unloaded.update(part.file for part in plan.skipped)

    def locate(obj: KubeObject) -> Location | None:
        file = obj.origin_file
        text = None if obj.is_rendered and file in unloaded else head.read_text(file)
        for document in parse_valid_documents(file, text or ""):
            for item in iter_objects(document):
                if item.kind == obj.kind and item.name in obj.name:  # Kustomize adds affixes.
                    return Location(file, locate_field(document, ("kind",), FieldPart.ENTRY)[0])
        return None

    def has_lost_entry_point(obj: KubeObject) -> bool:
        rendered, entry_point = obj.document.source.rendered, obj.route.file
        files = set(rendered.inputs if rendered else ()) - {entry_point}
        is_complete = all(head.read_text(file) is not None for file in files)
        return is_complete and entry_point not in entry_points

    selected = {obj for item in (*base.clusters, *head.clusters) for obj in item.cluster.objects}
    for loss in chain(
        find_lost_workloads(base.all_clusters, head.all_clusters, has_lost_entry_point),
        find_lost_objects(base.all_clusters, head.all_clusters, locate),
    ):
        if loss.before in selected or loss.after in selected:
            yield loss


def _iter_reassigned_entries(base: ProjectState, head: ProjectState) -> Iterator[Gap]:
    """Yield each entry point that still exists, but has left a cluster of `base`.

    Clusters are detected from all files, so a new file could otherwise separate existing pods from
    their LimitRanges, quotas and configured nodes.
    """
    graph = head.discovery.plan.graph
    for route, before in base.discovery.plan.graph.routes.items():
        if route in graph.routes:
            routes = [route]
        elif route.destination or route.variant:
            continue
        else:  # The file was deleted, or is now deployed by another entry point.
            routes = [
                item.route
                for item in head.discovery.plan.targets
                if route.file in (*item.files, *item.inputs)
            ]
        if routes and (lost := before.difference(*map(graph.find_clusters, routes))):
            message = f"This entry point is no longer in cluster {min(lost)}."
            yield Gap(Cause.LEFT_CLUSTER, route.file, route.file, message=message)


def promote_new_failures(
    base: ProjectState, head: ProjectState, files: ChangedFiles
) -> ProjectState:
    """Return `head` with errors for the targets and files that the change breaks."""
    broken = {*_iter_new_failures(base, head, files), *_iter_lost_renders(base, head)}
    leftovers = _select_leftovers(broken, base, head)
    broken -= leftovers
    broken.update(_iter_broken_roots(base, head))
    invalid = []
    for item in head.discovery.invalid:
        if item in leftovers:
            advice = "GitOps does not deploy it. Delete its remaining files."
            invalid.append(replace(item, reason=Cause.UNSUPPORTED, is_optional=False, help=advice))
        else:
            invalid.append(_promote_to_error(item) if item in broken else item)
    invalid += _iter_new_missing_values(base, head, files)
    failed = set(map(name_target, broken))
    statuses = tuple(
        item._replace(reason=Cause.RENDER_FAILED)
        if item.reason in _TOLERATED and (item.name, item.route) in failed
        else item
        for item in head.discovery.plan.targets
    )
    plan = replace(head.discovery.plan, targets=statuses)
    discovery = head.discovery._replace(invalid=tuple(invalid), plan=plan)
    return replace(head, discovery=discovery)


def _iter_new_failures(
    base: ProjectState, head: ProjectState, files: ChangedFiles
) -> Iterator[InvalidDocument]:
    known = {(item.source.path, _describe_cause(item)) for item in base.discovery.invalid}
    # A file that does not parse also fails the build that reads it. One finding is enough.
    builds = (item for item in head.discovery.invalid if item.reason is Cause.RENDER_FAILED)
    explained = {
        file for item in builds if item.source.rendered for file in item.source.rendered.inputs
    }
    for item in head.discovery.invalid:
        is_broken = item.reason is Cause.RENDER_FAILED or (
            item.reason is None and item.source.path not in explained
        )
        if is_broken:
            file = item.source.path
            cause = files.translate_name(_describe_cause(item), file)
            if (files.find_origin(file), cause) not in known:
                yield item


def _iter_lost_renders(base: ProjectState, head: ProjectState) -> Iterator[InvalidDocument]:
    """Yield the excused failures of the targets that rendered before the change."""
    rendered = {(item.name, item.route) for item in base.discovery.plan.targets if not item.reason}
    roots = {route.file for _, route in rendered}
    roots -= {item.route.file for item in base.discovery.plan.unrendered}
    for item in head.discovery.invalid:
        # A chart that lacks a dependency fails once, under another name than its variants.
        has_lost_dependency = item.remote is not None and get_route(item).file in roots
        if item.is_excused and (has_lost_dependency or name_target(item) in rendered):
            yield item


def _iter_broken_roots(base: ProjectState, head: ProjectState) -> Iterator[InvalidDocument]:
    """Yield the missing paths of roots that look unused only because of the missing path."""
    before, after = base.discovery.plan, head.discovery.plan
    for item in head.discovery.invalid:
        route = get_route(item)
        if item.missing_paths and after.graph.is_ignored(route) and before.graph.routes.get(route):
            readers = {
                target.route.file for target in before.targets if route.file in target.inputs
            }
            if readers <= {route.file}:  # Otherwise a kustomization has dropped the root.
                yield item


def _select_leftovers(
    failures: Collection[InvalidDocument], base: ProjectState, head: ProjectState
) -> set[InvalidDocument]:
    """Return the failures in applications that GitOps leaves out, and the change partly deletes."""
    before, after = base.discovery.plan, head.discovery.plan
    if any(
        _has_unknown_path(item) and after.graph.is_deployed(item.route) for item in after.targets
    ):
        return set()  # Such a target may deploy what seems to be left out.
    ignored = {
        item for item in failures if item.is_optional and after.graph.is_ignored(get_route(item))
    }
    remains: set[str] = set()
    for target in before.targets if ignored else ():
        if any(head.read_text(file) is None for file in target.inputs):
            remains.update(target.inputs)
    # The render of a failure has only the file with the error as its input.
    return {
        item
        for item in ignored
        if item.source.rendered and not remains.isdisjoint(item.source.rendered.inputs)
    }


def _has_unknown_path(target: TargetStatus) -> bool:
    if target.definition or target.is_remote or target.layers:
        return False
    return target.directory is None or "${" in target.directory


def _promote_to_error(failure: InvalidDocument) -> InvalidDocument:
    """Make a failure an error. A syntax error has no reason, and keeps none."""
    reason = Cause.RENDER_FAILED if failure.reason else None
    return replace(failure, reason=reason, is_optional=False)


def _iter_new_missing_values(
    base: ProjectState, head: ProjectState, files: ChangedFiles
) -> Iterator[InvalidDocument]:
    """Yield a failure for each Helm value that no pipeline had to supply before the change."""
    before = {(item.name, item.route): item for item in base.discovery.plan.targets}
    supplied = {(item.files, key) for item in before.values() for key in item.missing_values}
    for target in head.discovery.plan.targets:
        old = before.get((target.name, target.route))
        for key, failure in target.missing_values.items():
            origins = tuple(map(files.find_origin, target.files))
            # A new environment is deployed like the chart's other environments.
            is_known = key in old.missing_values if old else (origins, key) in supplied
            if not is_known:
                yield failure


def _describe_cause(failure: InvalidDocument) -> str:
    # Messages may contain line numbers, which an unrelated edit shifts.
    rendered = failure.source.rendered
    return f"{rendered.target if rendered else ''}: {_LINE_NUMBER.sub('', failure.message)}"


def select_change_notices(
    notices: tuple[Notice, ...], base: ProjectState, head: ProjectState
) -> Iterator[Notice]:
    """Yield the notices, making the rendering assumptions that a change adds visible.

    A hint about the configuration is left to the full run, unless the change causes the hint.
    """
    new = _list_new_assumptions(base, head)
    for notice in notices:
        if notice in new:
            yield replace(notice, kind=NoticeKind.HINT)
        elif notice.kind is not NoticeKind.HINT or notice not in base.discovery.assumptions:
            yield notice


def _list_new_assumptions(base: ProjectState, head: ProjectState) -> list[Notice]:
    """Return the assumptions that a change adds, and does not merely move to another file."""
    before = select_notices(base.discovery.assumptions)
    after = select_notices(head.discovery.assumptions)
    added = Counter(notice.message for notice in after) - Counter(
        notice.message for notice in before
    )
    old_places = {(notice.message, notice.file) for notice in before}
    new = []
    for notice in after:
        is_new = notice.message in added and (notice.message, notice.file) not in old_places
        if is_new and notice.kind is NoticeKind.ASSUMPTION:
            new.append(notice)
    return new
