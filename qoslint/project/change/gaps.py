"""What a change breaks or leaves unchecked: render failures, lost objects and other gaps."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Hashable, Iterable, Iterator
from dataclasses import replace
from itertools import chain

from qoslint.cluster.manifests.objects import KubeObject, iter_objects
from qoslint.core.findings import FieldPart, Location, Notice, NoticeKind
from qoslint.diff.coverage import CoverageLoss, find_lost_objects, find_lost_workloads
from qoslint.diff.records import Comparison
from qoslint.discovery.targets import TargetStatus
from qoslint.project.change.files import ChangedFiles
from qoslint.project.selection.types import TargetName, get_route, name_target
from qoslint.project.state import ProjectState
from qoslint.render.parsing import UnreadReason
from qoslint.source.document import Document, InvalidDocument, parse_valid_documents
from qoslint.source.locations import locate_field

_TOLERATED = (UnreadReason.STANDALONE, UnreadReason.UNSUPPORTED, UnreadReason.FETCH_FAILED)
_LINE_NUMBER = re.compile(r"(?<![\w/-])\d+")


def list_new_gaps(
    base: ProjectState, head: ProjectState, losses: Iterable[CoverageLoss]
) -> tuple[str, ...]:
    """Describe what is unchecked at `head` and was absent, different or checked at `base`."""
    known = Counter(key for key, _ in _iter_gaps(base))
    new = []
    for key, description in _iter_gaps(head):
        known[key] -= 1
        if known[key] < 0:
            new.append(description)
    for notice in _list_new_assumptions(base, head):
        message = notice.message.rstrip(".")
        new.append(f"{notice.file}: {message}" if notice.file else message)
    new += _iter_reassigned_entries(base, head)
    # An unknown pod is already listed with its cause.
    new += (
        f"{loss.label} (no longer in {loss.old_cluster})"
        for loss in losses
        if loss.entry_point or not loss.after
    )
    return tuple(dict.fromkeys(new))


def list_uncompared_input(base: ProjectState, head: ProjectState) -> list[str]:
    """Name the changed targets, files and submodules whose pods one of the revisions lacks."""
    before, after = set(_iter_unread_input(base)), set(_iter_unread_input(head))
    return sorted({name for name, _ in before ^ after})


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


def _iter_unread_input(state: ProjectState) -> Iterator[tuple[str, Hashable]]:
    """Yield the name of each unread target or file, and a value that changes with its content."""
    selected, identify = state.selected, state.loader.tree.identify
    declarations = {(item.source.id, item.number): item for item in state.discovery.documents}
    explained: set[str] = set()
    for target in selected.plan.unrendered:
        # The digest of a failed target covers neither its parameters nor its missing source.
        declaration = declarations.get(target.declared_by) if target.declared_by else None
        texts = declaration and declaration.text, *(item.text for item in target.values_layers)
        inputs = tuple(map(identify, target.inputs))
        yield target.name, (target.route, target.digest, target.failure, texts, inputs)
        explained.update(target.inputs)
    for file in chain(selected.tool_files, *selected.not_understood.values()):
        if file not in explained:
            yield file, identify(file)
    for notice in selected.assumptions:
        if notice.kind is NoticeKind.UNCHECKED:
            yield from ((subject, None) for subject in notice.subjects)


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


def _iter_reassigned_entries(base: ProjectState, head: ProjectState) -> Iterator[str]:
    """Describe each entry point that still exists, but has left a cluster of `base`.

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
            yield f"{route.file} (no longer in cluster {min(lost)})"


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
            invalid.append(
                replace(item, reason=UnreadReason.UNSUPPORTED, is_optional=False, help=advice)
            )
        else:
            invalid.append(_promote_to_error(item) if item in broken else item)
    invalid += _iter_new_missing_values(base, head, files)
    failed = set(map(name_target, broken))
    statuses = tuple(
        item._replace(reason=UnreadReason.RENDER_FAILED)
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
    builds = (item for item in head.discovery.invalid if item.reason is UnreadReason.RENDER_FAILED)
    explained = {
        file for item in builds if item.source.rendered for file in item.source.rendered.inputs
    }
    for item in head.discovery.invalid:
        is_broken = item.reason is UnreadReason.RENDER_FAILED or (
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
    reason = UnreadReason.RENDER_FAILED if failure.reason else None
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
            yield replace(notice, kind=NoticeKind.UNCHECKED)
        elif notice.kind is not NoticeKind.HINT or notice not in base.discovery.assumptions:
            yield notice


def _list_new_assumptions(base: ProjectState, head: ProjectState) -> list[Notice]:
    """Return the rendering assumptions that a change adds, which count as gaps of the change.

    A condition that only the cluster can answer, for example, may hide a pod.
    """
    known = Counter(item.message for item in base.discovery.assumptions)
    old = {(item.message, item.file) for item in base.discovery.assumptions}
    added = Counter(item.message for item in head.discovery.assumptions) - known
    shown = set(head.notices)
    return [
        item
        for item in head.discovery.assumptions
        if item.kind is NoticeKind.ASSUMPTION and item in shown
        if item.message in added and (item.message, item.file) not in old
    ]


def _iter_gaps(state: ProjectState) -> Iterator[tuple[Hashable, str]]:
    """Yield the identity and description of each unchecked target, file and pod."""
    discovery, coverage = state.selected, state.coverage
    # The message names the missing source, so a second source in the same target is a new gap.
    for invalid in discovery.invalid:
        if rendered := invalid.source.rendered:
            yield (rendered.target, invalid.message), rendered.target
    # The files of a withheld target count as read, so an edit shows only in its content.
    for target in discovery.plan.targets:
        if target.blocked_by:
            yield (target.name, target.digest), target.name
    files = {
        **discovery.not_understood,
        "in no cluster": coverage.unassigned_files,
        "needs another tool": discovery.tool_files,
    }
    # A file is identified by its content: an edit is unchecked too, but a move adds nothing.
    for cause, paths in files.items():
        for path in dict.fromkeys(paths):
            yield (cause, state.read_text(path) or path), f"{path} ({cause})"
    for group in coverage.unchecked:
        if group.kind in ("object", "setting", "pod"):
            for name in group.names:
                yield (group.cause, name), f"{name} ({group.cause})"
    tool_files = set(discovery.tool_files)
    for notice in (*state.notices, *state.patches.notices):
        if notice.kind is NoticeKind.UNCHECKED and notice.file not in tool_files:
            for subject in notice.subjects or [notice.message]:
                yield subject, subject.rstrip(".")
