"""What the base revision shows about the failures and rejections at the head.

This only records evidence. `core.results.verdicts` decides what follows from it.
"""

from __future__ import annotations

import posixpath
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property, lru_cache
from itertools import chain

from qoslint.core.grouping import group_by
from qoslint.core.results.doubts import DoubtKind, Doubts, select_doubts
from qoslint.core.results.gaps import GapCause
from qoslint.core.results.verdicts import DeploymentStatus, History
from qoslint.core.span import FILE_START, LineIndex
from qoslint.discovery.targets import TargetStatus
from qoslint.engine.runner import Violation
from qoslint.gate.comparing.broken_files import add_broken_files
from qoslint.gate.comparing.files import ChangedFiles
from qoslint.project.evidence.error_evidence import find_subject_document
from qoslint.project.selection.types import TargetName, get_route, name_target
from qoslint.project.state import ProjectState
from qoslint.renderers.parsing import get_resource_id
from qoslint.renderers.records import ChartSpec, list_values_files
from qoslint.renderers.target import RenderTarget
from qoslint.source.document import Document, InvalidDocument, Route
from qoslint.source.files.paths import is_under_templates
from qoslint.source.path_roles import find_directory_role

_index_lines = lru_cache(maxsize=4)(LineIndex)  # One file can have many failures.


def add_failure_history(
    base: ProjectState, head: ProjectState, files: ChangedFiles
) -> ProjectState:
    """Return `head` with the history of each failure, and the failures that it no longer waives."""
    head = add_broken_files(base, head, files)
    evidence = BaseEvidence(base, head, files)
    invalid = [evidence.complete_failure(failure) for failure in head.discovery.invalid]
    reported = {
        name_target(failure): failure.reason
        for failure in invalid
        if failure.is_finding and failure.reason in (GapCause.RENDER_FAILED, GapCause.UNSUPPORTED)
    }
    statuses = []
    for target in head.discovery.plan.targets:
        invalid += evidence.iter_new_waivers(target)
        reason = reported.get((target.name, target.route))
        if reason and target.reason in (GapCause.STANDALONE, GapCause.FETCH_FAILED):
            target = target._replace(reason=GapCause(reason))  # It is no longer merely listed.
        statuses.append(target)
    plan = replace(head.discovery.plan, targets=tuple(statuses))
    return replace(head, discovery=head.discovery._replace(invalid=tuple(invalid), plan=plan))


class BaseEvidence:
    """The targets, files and objects of a base revision, and which of them worked."""

    def __init__(self, base: ProjectState, head: ProjectState, files: ChangedFiles) -> None:
        """Store both revisions."""
        self._base, self._head, self._files = base, head, files

    def complete_failure(self, failure: InvalidDocument) -> InvalidDocument:
        """Return a failure at the head with its history."""
        if failure.evidence.fault.is_only_listed or failure.reason is GapCause.OTHER_REVISION:
            return failure
        old = self._find_old_target(*name_target(failure))
        if failure.source.rendered:
            history = self._find_target_history(failure, old)
        else:
            history = self._find_file_history(failure.source.path)
        if history is History.BROKEN and self._is_newly_retired(failure):
            history = History.ADDED
        if history is History.BROKEN and self._is_partly_deleted(failure):
            history = History.PARTLY_DELETED
        evidence = failure.evidence._replace(history=history, base_doubts=_get_doubts(old))
        if history is History.BROKEN:
            failure = replace(failure, layering_help="")  # Its values were enough at the base.
            failure = self._blame_new_missing_value(failure, old)
        if history is History.BROKEN and failure.is_broken and failure.remote:
            return replace(
                failure, evidence=evidence, reason=GapCause.RENDER_FAILED
            )  # The version is gone.
        return replace(failure, evidence=evidence)

    def _blame_new_missing_value(
        self, failure: InvalidDocument, old: TargetStatus | None
    ) -> InvalidDocument:
        """Report a value that a change loses, instead of the YAML that its placeholder breaks."""
        if not failure.made_up_values:
            return failure
        route = get_route(failure)
        # The failure of a chart's defaults can stand for that of any environment.
        peers = [old] if old and route.variant else self._list_old_variants(route)
        peers = [peer for peer in peers if self._has_output(peer)]
        if not peers:
            return failure
        known = {key for peer in peers for key in peer.missing_values}
        if target := self._head.discovery.plan.definitions.get(name_target(failure)):
            known.update(target.pipeline_keys)
        templates = filter(is_under_templates, (failure.file, *failure.inputs))
        has_same_templates = not any(map(self._files.is_edited, templates))
        for key, missing in failure.made_up_values:
            # Any other edit of a template may have broken the YAML itself.
            is_edited = self._files.has_edited_line(missing.file, missing.span)
            is_likely_cause = has_same_templates or (is_edited and missing.file == failure.file)
            if key not in known and is_likely_cause:
                return failure.adopt_error(missing)
        return failure

    def complete_violation(self, violation: Violation) -> Violation:
        """Return a violation that the base lacks with the history of its object."""
        document = find_subject_document(violation, self._head)
        if violation.evidence is None or not isinstance(document, Document):
            return violation
        old = self._find_old_target(*name_target(document))
        history = self.find_history(document)
        return violation.with_evidence(
            violation.evidence._replace(history=history, base_doubts=_get_doubts(old))
        )

    def is_old_failure(self, violation: Violation) -> bool:
        """Return whether a violation is a failure that the base has too, at the same place."""
        owner = violation.ref.object
        failure = self._head.documents.get((owner.source, owner.document))
        is_failure = violation.rule.check.kind.is_about_failures
        if not (is_failure and isinstance(failure, InvalidDocument)):
            return False
        if failure.evidence.history is not History.UNCHANGED:
            return False
        file, *details = _identify_failure(failure)
        return (self.find_old_path(file), *details) in self._old_failure_places

    def find_history(self, document: Document) -> History:
        """Return whether an object was accepted at the base, or a target rendered there."""
        if document.data:
            file = self.find_old_path(document.source.path)
            has_worked = (file, get_resource_id(document.data).name) in self._accepted_objects
        else:
            old = self._find_old_target(*name_target(document))
            has_worked = old is not None and self._has_output(old)
        return History.BROKEN if has_worked else History.ADDED

    def iter_new_waivers(self, target: TargetStatus) -> Iterator[InvalidDocument]:
        """Yield a failure for each value or file that qoslint did not have to assume before."""
        waived = {**target.missing_values, **target.waived}
        if not waived:
            return
        old = self._find_old_target(target.name, target.route)
        # A new environment is deployed like the other environments of its chart.
        peers = [old] if old else self._list_old_variants(target.route)
        peers = [peer for peer in peers if self._has_output(peer)]
        known = {key for peer in peers for key in (*peer.missing_values, *peer.waived)}
        if target.definition:
            known.update(target.definition.pipeline_keys)
        for key, failure in waived.items():
            old_key = self._files.translate_name(key, failure.file)
            if not peers or key in known or old_key in known:
                continue
            history = History.PARTLY_DELETED if self._is_partly_deleted(failure) else History.BROKEN
            if old is None and select_doubts(failure.evidence.doubts, DoubtKind.GUESSED_VALUES):
                history = History.ADDED  # The new file may be only a part of an environment.
            evidence = failure.evidence._replace(history=history, base_doubts=_get_doubts(old))
            yield replace(failure, evidence=evidence)

    def _find_target_history(self, failure: InvalidDocument, old: TargetStatus | None) -> History:
        if old is None:
            return self._find_new_target_history(failure)
        for earlier in self._old_failures.get((old.name, old.route), ()):
            if _is_covered_by(failure, earlier):
                return History.UNCHANGED
        return History.BROKEN if self._has_output(old) else History.ADDED

    def _find_new_target_history(self, failure: InvalidDocument) -> History:
        """Look at the files of a target, since a target gets another name with another deployer."""
        file = self.find_old_path(failure.file)
        if file and any(old.file == file and old.is_broken for old in self._base.discovery.invalid):
            return History.UNCHANGED
        route, rendered = get_route(failure), failure.source.rendered
        if route.variant or (rendered and rendered.declared_by) or not failure.is_broken:
            return History.ADDED
        root = self.find_old_path(route.file)
        readers = (old for old in self._base.discovery.plan.targets if root in old.inputs)
        if not any(map(self._has_output, readers)):
            return History.ADDED
        # A chart that merely loses its deployer or a values file is not broken by that.
        values = (file for old in self._list_old_variants(route) for file in old.inputs)
        kept = (file for file in values if self._head.read_text(file) is not None)
        inputs = filter(None, chain([failure.file, failure.missing_file], failure.inputs, kept))
        return History.BROKEN if any(map(self._files.is_edited, inputs)) else History.UNCHANGED

    def _find_file_history(self, file: str) -> History:
        for failure in self._head.discovery.invalid:
            if failure.reason is GapCause.RENDER_FAILED and failure.file == file:
                return History.UNCHANGED  # One finding is enough, and the build has the history.
        old_path = self.find_old_path(file)
        if self._base.read_text(old_path) is None:
            return History.ADDED
        was_invalid = ("", Route(old_path)) in self._old_failures
        is_newly_invalid = self._files.is_edited(file) and not was_invalid
        return History.BROKEN if is_newly_invalid else History.UNCHANGED

    def _is_newly_retired(self, failure: InvalidDocument) -> bool:
        """Return whether the change moves a target to an archive, where its paths need not work."""
        file = get_route(failure).file
        is_retired = find_directory_role(file, ("retired",)) is not None
        was_retired = find_directory_role(self.find_old_path(file), ("retired",)) is not None
        return (
            failure.evidence.deployment_status is DeploymentStatus.IGNORED
            and is_retired
            and not was_retired
        )

    def _is_partly_deleted(self, failure: InvalidDocument) -> bool:
        """Return whether GitOps leaves a failed target out, and the change deletes its inputs."""
        before, after = self._base.discovery.plan, self._head.discovery.plan
        route, rendered = get_route(failure), failure.source.rendered
        if rendered is None or not after.graph.is_ignored(route):
            return False
        for target in after.targets:
            if _has_unknown_path(target) and after.graph.is_deployed(target.route):
                return False  # Such a target may deploy what seems to be left out.
        if failure.missing_paths and before.graph.routes.get(route.ends):
            readers = {old.route.file for old in before.targets if route.file in old.inputs}
            if readers <= {route.file}:
                return False  # It is a root that looks unused only because of the missing path.
        # The render of a failure has only the files with the error as its inputs.
        return bool(failure.missing_paths) or not self._remains.isdisjoint(rendered.inputs)

    @cached_property
    def _remains(self) -> set[str]:
        """The files of the targets of which the change deletes an input."""
        files: set[str] = set()
        for target in self._base.discovery.plan.targets:
            if any(self._is_deleted(file) for file in target.inputs):
                files.update(target.inputs)
        return files

    def _is_deleted(self, file: str) -> bool:
        # An archive has no text at either revision.
        return self._head.read_text(file) is None and self._base.read_text(file) is not None

    def find_old_path(self, file: str) -> str:
        """Return the path that a file was moved from. A copy has no history."""
        origin = self._files.find_origin(file) if file else ""
        return origin if origin != file and self._head.read_text(origin) is None else file

    def _find_old_target(self, name: str, route: Route) -> TargetStatus | None:
        """Find a target at the base, where its files or its entry point may be elsewhere."""
        return self._find_namesake(name, route) or self._find_renamed(name, route)

    def _find_renamed(self, name: str, route: Route) -> TargetStatus | None:
        """Find a removed deployer or configured release with the same directory and file."""
        new = self._head.discovery.plan.definitions.get((name, route))
        if new is None or not (new.deployer or new.is_configured):
            return None
        place = self.find_old_path(new.declared_at.file), new.directory, new.destination
        root = self.find_old_path(route.file)
        removed = [old for old in self._removed_targets.get(place, ()) if old.route.file == root]
        return next(iter(removed), None) if new.deployer else _find_former_release(new, removed)

    def find_former_name(self, name: str, route: Route) -> str:
        """Return the name that a configured release had before its `release` or `namespace`."""
        new = self._head.discovery.plan.definitions.get((name, route))
        old = self._find_old_target(name, route) if new and new.is_configured else None
        return old.name if old else name

    def _find_namesake(self, name: str, route: Route) -> TargetStatus | None:
        old_route = route._replace(file=self.find_old_path(route.file))
        if name not in self._old_targets and old_route != route:
            name = self._files.translate_name(name, route.file)
        namesakes = self._old_targets.get(name, ())
        for old in namesakes:
            if old.route.ends == old_route.ends:
                return old
        # A namesake that the head still has, as in another cluster, is another target.
        return next((old for old in namesakes if (name, old.route) not in self._head_names), None)

    def _list_old_variants(self, route: Route) -> list[TargetStatus]:
        root, targets = self.find_old_path(route.file), self._base.discovery.plan.targets
        return [
            old
            for old in targets
            if old.route.file == root and old.definition and not old.definition.deployer
        ]

    def _has_output(self, old: TargetStatus) -> bool:
        return old.reason is None or (old.name, old.route) in self._partly_rendered

    @cached_property
    def _partly_rendered(self) -> set[TargetName]:
        documents = self._base.discovery.documents
        return {
            name_target(item)
            for item in documents
            if item.source.rendered and item.source.rendered.is_partial
        }

    @cached_property
    def _old_targets(self) -> Mapping[str, Sequence[TargetStatus]]:
        # The status for another revision only accompanies that of the render.
        targets = (old for old in self._base.discovery.plan.targets if not old.revision)
        return group_by(targets, lambda target: target.name)

    @cached_property
    def _removed_targets(self) -> Mapping[tuple[str, str, str], Sequence[TargetStatus]]:
        """The targets that only the base has, by declaring file, directory and destination."""
        removed = defaultdict(list)
        for old in self._base.discovery.plan.targets:
            target = old.definition
            if target and (old.name, old.route) not in self._head_names:
                removed[target.declared_at.file, target.directory, target.destination].append(old)
        return removed

    @cached_property
    def _head_names(self) -> set[TargetName]:
        return {(target.name, target.route) for target in self._head.discovery.plan.targets}

    @cached_property
    def _old_failures(self) -> Mapping[TargetName, Sequence[InvalidDocument]]:
        return group_by(self._base.discovery.invalid, name_target)

    @cached_property
    def _old_failure_places(self) -> set[tuple[str, ...]]:
        return set(map(_identify_failure, self._base.discovery.invalid))

    @cached_property
    def _accepted_objects(self) -> set[tuple[str, str]]:
        """The file and name of each accepted object. A change's mistake may be in the kind."""
        workloads = [item for cluster in self._base.all_clusters for item in cluster.workloads]
        # A document counts as rejected only if all its workloads are, in every cluster.
        rejected = {id(item.workload.object.document) for item in workloads}
        rejected -= {id(item.workload.object.document) for item in workloads if not item.rejections}
        documents = (*self._base.discovery.documents, *self._base.discovery.values)
        return {
            (item.source.path, get_resource_id(item.data).name)
            for item in documents
            if id(item) not in rejected
        }


def _identify_failure(failure: InvalidDocument) -> tuple[str, str, str]:
    """Return a failure's file, the text of its line, and the name of the file that it lacks."""
    line = ""
    if failure.span != FILE_START:
        line = _index_lines(failure.source.text).line(failure.span.start.line).strip()
    return failure.file or failure.source.path, line, posixpath.basename(failure.missing_file)


def _find_former_release(new: RenderTarget, removed: Sequence[TargetStatus]) -> TargetStatus | None:
    """Return the removed release of an environment that has the same files, or the only one."""
    if not isinstance(new.spec, ChartSpec):
        return None
    candidates = []
    for old in removed:
        if old.definition and old.definition.is_configured and old.route.variant == new.variant:
            if list_values_files(old.values_layers) == list_values_files(new.spec.layers):
                return old
            candidates.append(old)
    return candidates[0] if len(candidates) == 1 else None


def _is_covered_by(failure: InvalidDocument, earlier: InvalidDocument) -> bool:
    """Return whether the base already failed in the same part of a target."""
    if earlier.reason is GapCause.OTHER_REVISION:
        return False
    if not failure.is_broken:
        return True
    # A failed render has no source name, and covers all files of its target.
    return earlier.is_broken and earlier.source.name in ("", failure.source.name)


def _get_doubts(target: TargetStatus | None) -> Doubts:
    return target.definition.doubts if target and target.definition else ()


def _has_unknown_path(target: TargetStatus) -> bool:
    if target.definition or target.is_remote or target.layers:
        return False
    return target.directory is None or "${" in target.directory
