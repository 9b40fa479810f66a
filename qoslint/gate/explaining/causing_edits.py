"""The edit that causes each finding of a change.

A reviewer sees only the edited lines, but a finding's location is often elsewhere. The search
follows the objects that a finding refers to, and knows nothing about rules. The first hit counts:

    1. its location, or a related one        the limit that now is below the request
    2. a field that changes its pods         the LimitRange's default; a request that was deleted
    3. a similar field of its objects        the replicas that now exceed a quota
    4. the nearest edit to their inputs      a renamed helper; a file taken out of a kustomization

If a quota or some nodes are exceeded, the fields that add to the need come before all of these.
If the change edits the `resources` block of the location, only the edits in that block count. The
last step never considers a file that only configures another release or environment.

The second step takes its fields from `diff.causes`. A field that the base had is found at the line
that replaces it, or beside its deletion.
"""

from __future__ import annotations

import posixpath
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cache, cached_property, partial
from itertools import chain, islice
from typing import NamedTuple

from qoslint.core.grouping import group_by
from qoslint.core.results.findings import (
    WHOLE_FILE,
    CausingEdit,
    FieldPart,
    FieldRef,
    Location,
    ObjectId,
)
from qoslint.core.span import FILE_START, FieldPath, LineIndex
from qoslint.diff.fields import diff_json
from qoslint.diff.impact import get_change_ref
from qoslint.diff.records import CauseKind, FieldChange, RevisionRef, RevisionSide, WorkloadChange
from qoslint.diff.references import BrokenReference
from qoslint.discovery.targets import TargetStatus
from qoslint.engine.kinds import Extent
from qoslint.engine.runner import Violation
from qoslint.gate.comparing.comparison import ComparedRevisions, locate_in_revision
from qoslint.gate.comparing.files import LineEdit, split_words
from qoslint.gitops.flux.variable_uses import list_variable_names
from qoslint.k8s.api.pod import CPU, MEMORY
from qoslint.project.selection.types import TargetName, name_target
from qoslint.project.state import ProjectState
from qoslint.renderers.parsing import get_resource_id
from qoslint.source.document import Document, InvalidDocument
from qoslint.source.files.encoding import find_misencoded_line
from qoslint.source.files.paths import iter_parents, join_path
from qoslint.source.files.remote import is_mounted

_MAX_VIOLATIONS = 20
_MAX_FIELDS = 5
"""The fields to try in each step. Locating one may render again."""
_MAX_RANKED_EDITS = 2_000
_CONTEXT_DISTANCE = 100
"""The files of a LimitRange or quota come after those of the target and all its deployers."""
_SELECTING_FIELDS = {
    CauseKind.PRIORITY_CLASS: "priorityClassName",
    CauseKind.RUNTIME_CLASS: "runtimeClassName",
}
"""The field of a pod through which a context object acts, if it has one."""
_RESOURCES = frozenset({CPU, MEMORY})
_SCALING_FIELDS = frozenset({"replicas", "minReplicas", "maxReplicas", "parallelism"})
_BINDING_FIELDS = frozenset({"nodeAffinity", "claimRef", "volumeName"})
"""The fields of a PersistentVolume or a claim that tie a pod to some nodes."""


class _Clues(NamedTuple):
    """What an edit is compared with, if no changed field leads to it."""

    inputs: Mapping[str, int]
    """The files that can have an effect, each with its distance from the finding."""
    words: frozenset[str]
    """The names that a responsible line may have, or have had."""
    paths: frozenset[str]
    """The files and directories that a responsible line may refer to."""
    variables: frozenset[str]
    """The variables that the finding's lines read."""


class _Closeness(NamedTuple):
    """How likely an edit is to be the cause. The fields are compared in order, and more wins."""

    is_not_comment: bool
    is_not_version_bump: bool
    changes_subject: bool
    """Whether it deletes the file, removes a name that the finding has, or sets its variable."""
    negative_input_distance: int
    removed_names: int
    shared_words: int
    shared_path: int
    negative_line_distance: int


class EditFinder:
    """The search for the causing edits in one comparison."""

    def __init__(self, compared: ComparedRevisions) -> None:
        """Store the comparison. Nothing is searched yet."""
        self._compared, self._files = compared, compared.files
        self._head, self._base = compared.head, compared.base
        self._diff_object = cache(self._compute_object_diff)
        self._find_ref_edit = cache(self._locate_edit)
        self._list_edits = cache(self._collect_edits)
        self._list_inputs = cache(self._collect_inputs)

    def find(self, location: Location, group: Sequence[Violation] = ()) -> CausingEdit | None:
        """Return the edit for a finding and its violations. This may render again.

        The result is None if the change edits nothing that is known to reach the finding.
        """
        violations = group[:_MAX_VIOLATIONS]
        if edit := self._find_growth_edit(violations) or self._find_head_edit(location):
            return edit
        field_edits = filter(None, chain.from_iterable(map(self._iter_field_edits, violations)))
        block_edits = self._list_block_edits(location, violations)
        if block_edits:
            in_block = {CausingEdit(item.file, item.line) for item in block_edits}
            field_edits = filter(in_block.__contains__, field_edits)
        edit = next(field_edits, None)
        if edit and edit.line:
            return edit
        clues = self._collect_clues(location, violations)
        if edit:  # A deleted file has no line, but the line that listed the file may be edited too.
            return self._find_referring_line(edit, clues) or edit
        return self._find_nearest(location, clues, block_edits or self._iter_edits(clues))

    def _find_growth_edit(self, violations: Sequence[Violation]) -> CausingEdit | None:
        """An edit at the location may free room, unless it is part of a new object."""
        grown = (i for i in violations if i.growth and not self._is_added(i.ref.object))
        refs = islice(chain.from_iterable(item.growth for item in grown), _MAX_FIELDS)
        edits = (self._find_ref_edit(RevisionRef(RevisionSide.HEAD, ref)) for ref in refs)
        return next(filter(None, edits), None)

    def _list_block_edits(
        self, location: Location, violations: Sequence[Violation]
    ) -> list[LineEdit]:
        """Return the edits in the finding's own block. A CPU line cannot explain a memory error."""
        if location.span == FILE_START or not self._list_edits(location.file):
            return []
        own = set[str]()
        for violation in violations:
            own |= _list_key_words(violation.ref.path) & _RESOURCES or _RESOURCES
        edits = self._files.list_block_edits(location.file, location.span.start.line)
        return [edit for edit in edits if edit.words & own or not edit.words & _RESOURCES]

    def _list_changes(self, violation: Violation) -> list[WorkloadChange]:
        changes: list[WorkloadChange] = []
        for obj in _list_objects(violation):
            changes += self._changes.get(obj, ())
        if cluster := violation.affected.cluster:
            return [change for change in changes if change.subject.cluster == cluster]
        return changes

    def _iter_field_edits(self, violation: Violation) -> Iterator[CausingEdit | None]:
        """Try the fields that may cause a violation, the most likely first."""
        for related in violation.related:
            yield self._find_head_edit(related.location)
        yield from self._iter_cause_edits(violation, self._list_changes(violation))
        if violation.ref in self._references:
            return  # The user of a missing object is not at fault, unless its location is edited.
        for obj in _list_objects(violation):
            yield self._find_upgrade_edit(obj)
            fields = (item for item in self._diff_object(obj) if _is_relevant(item, violation))
            yield from self._iter_closest_edits(violation, fields)
            if violation.is_about_budget and self._is_added(obj):
                name = FieldRef(obj, ("metadata", "name"))
                yield self._find_ref_edit(RevisionRef(RevisionSide.HEAD, name))
        if isinstance(failure := _get_document(violation.ref.object, self._head), InvalidDocument):
            yield from self._iter_deployer_edits(failure)
        elif violation.rule.check.kind.reads > Extent.OBJECT and not self._is_config_edited:
            # Any workload of the cluster may take the room, or the place in a ranking.
            others = self._changes_by_cluster.get(violation.affected.cluster, ())
            yield from self._iter_cause_edits(violation, others)

    def _is_added(self, obj: ObjectId) -> bool:
        document = _get_document(obj, self._head)
        if not isinstance(document, Document):
            return False
        return _identify_object(document) not in self._base_documents

    @cached_property
    def _is_config_edited(self) -> bool:
        """Whether a new expectation or node may be the cause, rather than another workload."""
        file = self._head.config.file
        edits = self._list_edits(file.name) if file else ()
        return not all(edit.is_comment for edit in edits)

    def _iter_cause_edits(
        self, violation: Violation, changes: Sequence[WorkloadChange]
    ) -> Iterator[CausingEdit | None]:
        fields = []
        for change in changes[:_MAX_VIOLATIONS]:
            if change.before is None:
                fields.append(FieldChange("", None, "present", get_change_ref(change)))
            for cause in change.causes:
                for field in cause.edits:
                    fields.append(field._replace(field=_SELECTING_FIELDS.get(cause.kind, "")))
        return self._iter_closest_edits(violation, fields)

    def _iter_closest_edits(
        self, violation: Violation, fields: Iterable[FieldChange]
    ) -> Iterator[CausingEdit | None]:
        possible = [item for item in fields if not _is_other_resource(item, violation)]
        ranked = sorted(possible, key=lambda item: _measure_likeness(item, violation), reverse=True)
        for field in ranked[:_MAX_FIELDS]:
            yield self._find_ref_edit(field.ref)
            yield self._find_upgrade_edit(field.ref.ref.object)
            if field.base_ref:  # The value may come from a default, now that its override is gone.
                yield self._find_ref_edit(RevisionRef(RevisionSide.BASE, field.base_ref))

    def _iter_deployer_edits(self, failure: InvalidDocument) -> Iterator[CausingEdit | None]:
        """Try the fields of a failed target's deployer, unless the target's files are edited."""
        deployer = failure.source.rendered.declared_by if failure.source.rendered else None
        if deployer is None:
            return
        inputs = self._list_inputs(name_target(failure))
        if any(self._list_edits(file) for file, distance in inputs.items() if distance == 0):
            return
        fields = self._diff_object(ObjectId(*deployer, ()))
        in_spec = (field for field in fields if field.ref.ref.path[:1] == ("spec",))
        for field in islice(in_spec, _MAX_FIELDS):
            yield self._find_ref_edit(field.ref)

    def _find_upgrade_edit(self, obj: ObjectId) -> CausingEdit | None:
        """Return the edited version of the remote source or archive that an object comes from."""
        document = _get_document(obj, self._head)
        name = document and document.source.rendered and document.source.rendered.target
        for upgrade in self._compared.upgrades:
            if upgrade.target == name and upgrade.is_packaged:
                return self._find_head_edit(upgrade.location)
        return None

    def _locate_edit(self, ref: RevisionRef) -> CausingEdit | None:
        is_head = ref.side is RevisionSide.HEAD
        location = self._compared.locations.get(ref)
        if location is None:
            [(_, location)] = locate_in_revision([ref.ref], self._head if is_head else self._base)
        return self._find_head_edit(location) if is_head else self._find_base_edit(location)

    def _find_head_edit(self, location: Location) -> CausingEdit | None:
        """Test only the first line, because a span can be a whole pod template."""
        file, line = location.file, location.span.start.line
        if location.span != FILE_START and line in self._files.index_edits(file).written:
            return CausingEdit(file, line)
        is_binary_edit = any(not edit.line for edit in self._list_edits(file))
        if is_binary_edit and find_misencoded_line(self._head.loader.tree, file) == line:
            return CausingEdit(file, line)
        return None

    def _find_base_edit(self, location: Location) -> CausingEdit | None:
        file = self._files.find_successor(location.file)
        if file is None:
            return CausingEdit(location.file)
        edit = self._files.index_edits(file).replaced.get(location.span.start.line)
        return CausingEdit(file, edit.line) if edit and location.span != FILE_START else None

    def _compute_object_diff(self, obj: ObjectId) -> list[FieldChange]:
        """Compare an object with its namesake at the base, in all fields."""
        new = _get_document(obj, self._head)
        old = self._base_documents.get(_identify_object(new)) if isinstance(new, Document) else None
        if not isinstance(new, Document) or old is None:
            return []
        fields = []
        for path, before, after in islice(diff_json(old.data, new.data), _MAX_RANKED_EDITS):
            base_ref = FieldRef(ObjectId(old.source.id, old.number, ()), path)
            ref = RevisionRef(RevisionSide.BASE, base_ref)
            if after is not None:
                ref = RevisionRef(RevisionSide.HEAD, FieldRef(obj._replace(root=()), path))
            fields.append(FieldChange("", before, after, ref, None, base_ref if before else None))
        return fields

    def _collect_clues(self, location: Location, violations: Sequence[Violation]) -> _Clues:
        line = self._read_line(location)
        words = {*split_words(line), posixpath.basename(location.file)}
        variables = set(list_variable_names(line))
        files, targets = [location.file], []
        is_failure = False
        for violation in violations:
            words |= _list_key_words(violation.ref.path)
            words.update(step for step in violation.ref.path if isinstance(step, str))
            for related in violation.related[:_MAX_FIELDS]:
                variables.update(list_variable_names(self._read_line(related.location)))
            for obj in _list_objects(violation):
                if document := _get_document(obj, self._head):
                    targets.append(name_target(document))
                    is_failure |= isinstance(document, InvalidDocument)
                    words.update(self._iter_missing_keys(document))
                elif obj.document == WHOLE_FILE:  # A value may change what a template prints.
                    targets += self._iter_readers(obj.source)
                    is_failure = True
            for _, before in self._references.get(violation.ref, ()):
                words |= split_words(before.name) | {before.name.rpartition("/")[2]}
                if before.provider:
                    files.append(before.provider.file)
                    targets += self._base_names.get(before.provider.target, ())
            targets += self._former_targets.get(violation.affected.label, ())
        for _, route in dict.fromkeys(targets):
            # One failure can stand for all variants of a chart, which the head then lacks.
            targets += self._lost_variants.get(route.file, ())

        inputs = dict.fromkeys(files, 0)
        for name in dict.fromkeys(targets):
            for _, status in self._statuses.get(name, ()):
                words |= _add_parts(split_words(status.failure))
                files += (*status.files, *status.unread_paths)
                if status.definition:
                    files.append(status.definition.declared_at.file)
            for file, distance in self._list_inputs(name).items():
                inputs[file] = min(distance, inputs.get(file, distance))
        for violation in violations:
            for file in self._iter_context_files(violation):
                inputs.setdefault(file, _CONTEXT_DISTANCE)
        for config in (self._head.config.file, self._base.config.file):
            # If the target fails to render, its own files are the likelier cause. If it renders,
            # and none of its similar fields was edited, the configuration is the likelier cause.
            if config:
                inputs[config.name] = 1 if is_failure else -1
        paths = {*files, *chain.from_iterable(map(iter_parents, files))} - {""}
        return _Clues(inputs, frozenset(words), frozenset(paths), frozenset(variables))

    def _iter_readers(self, file: str) -> Iterator[TargetName]:
        for target in self._head.selected.plan.targets:
            if file in target.inputs:
                yield target.name, target.route

    def _iter_missing_keys(self, document: Document | InvalidDocument) -> Iterator[str]:
        """Yield the parts of the Helm value for whose lack a target fails, if it does."""
        for _, status in self._statuses.get(name_target(document), ()):
            for key, failure in status.missing_values.items():
                if (failure.source.id, failure.number) == (document.source.id, document.number):
                    yield from key.split(".")

    def _iter_context_files(self, violation: Violation) -> Iterator[str]:
        """Yield the files that supply the objects whose change affects the pods of a violation."""
        yield from (related.location.file for related in violation.related)
        for change in self._list_changes(violation)[:_MAX_VIOLATIONS]:
            for cause in change.causes:
                side, ref = cause.edits[0].ref
                state = self._head if side is RevisionSide.HEAD else self._base
                if document := _get_document(ref.object, state):
                    yield document.source.path
                    yield from self._list_inputs(name_target(document))

    def _read_line(self, location: Location) -> str:
        return LineIndex(self._head.read_text(location.file) or "").line(location.span.start.line)

    def _collect_inputs(self, name: TargetName) -> dict[str, int]:
        """Return the files of a target at both revisions, and then those of its deployers.

        A deployer also reads the files that declare its other targets or give them values.
        Those are left out.
        """
        inputs: dict[str, int] = {}
        pending, seen = [(name, 0)], {name}
        for current, distance in pending:
            for state, status in self._statuses.get(current, ()):
                for file in (*status.inputs, *status.unread_paths, *status.parameter_files):
                    declared = self._declared_targets.get(file, ())
                    if not (distance and declared and seen.isdisjoint(declared)):
                        inputs.setdefault(file, distance)
                for file in status.files:
                    inputs.setdefault(file, distance + 1)
                deployer = state.documents.get(status.declared_by) if status.declared_by else None
                if deployer and name_target(deployer) not in seen:
                    seen.add(name_target(deployer))
                    pending.append((name_target(deployer), distance + 1))
        return inputs

    def _collect_edits(self, file: str) -> Sequence[LineEdit]:
        """Return the edits of a file. One that is gone, or is not text, has one without a line."""
        trees = self._base.loader.tree, self._head.loader.tree
        if is_mounted(file) or trees[0].identify(file) == trees[1].identify(file):
            return ()
        if self._head.read_text(file) is not None:
            return self._files.index_edits(file).edits
        return [LineEdit(file, 0, frozenset(), frozenset())]

    def _iter_edits(self, clues: _Clues) -> Iterator[LineEdit]:
        """Yield a limited number of the edits to the inputs, starting with the closest."""
        files = sorted(clues.inputs, key=clues.inputs.__getitem__)
        return islice(chain.from_iterable(map(self._list_edits, files)), _MAX_RANKED_EDITS)

    def _find_nearest(
        self, location: Location, clues: _Clues, candidates: Iterable[LineEdit]
    ) -> CausingEdit | None:
        """Prefer an edit that names the subject, and then the closest."""
        measure = partial(self._measure_closeness, location, clues)
        best = max(candidates, key=measure, default=None)
        if best is None:
            return None
        if best.line:
            return CausingEdit(best.file, best.line)
        edit = CausingEdit(best.file)
        if self._base.read_text(best.file) is not None:
            edit = CausingEdit(best.file, renamed_to=self._files.find_successor(best.file) or "")
        return self._find_referring_line(edit, clues) or edit

    def _measure_closeness(self, location: Location, clues: _Clues, edit: LineEdit) -> _Closeness:
        removed_names = len(edit.removed_words & clues.words) + _refers_to(edit, clues.paths)
        is_deleted = not edit.line and self._base.read_text(edit.file) is not None
        sets_variable = not edit.words.isdisjoint(clues.variables)
        shared_path = _count_shared_steps(edit.file.split("/"), location.file.split("/"))
        line_distance = 0
        if edit.file == location.file:
            line_distance = abs(edit.line - location.span.start.line)
        return _Closeness(
            is_not_comment=not edit.is_comment,
            is_not_version_bump=not edit.is_version_bump,
            changes_subject=removed_names > 0 or is_deleted or sets_variable,
            negative_input_distance=-clues.inputs[edit.file],
            removed_names=removed_names,
            shared_words=len(_add_parts(edit.words) & clues.words),
            shared_path=shared_path,
            negative_line_distance=-line_distance,
        )

    def _find_referring_line(self, gone: CausingEdit, clues: _Clues) -> CausingEdit | None:
        """Return an edited line that named a file which is gone, or one of its directories."""
        paths = frozenset(filter(None, (gone.file, *iter_parents(gone.file))))
        for edit in self._iter_edits(clues):
            if edit.line and _refers_to(edit, paths):
                return CausingEdit(edit.file, edit.line)
        return None

    @cached_property
    def _changes(self) -> Mapping[ObjectId, Sequence[WorkloadChange]]:
        kept = (change for change in self._compared.comparison.workloads if change.after)
        return group_by(kept, lambda change: change.subject.workload.object.id)

    @cached_property
    def _changes_by_cluster(self) -> Mapping[str, Sequence[WorkloadChange]]:
        return group_by(chain(*self._changes.values()), lambda change: change.subject.cluster)

    @cached_property
    def _references(self) -> Mapping[FieldRef, Sequence[BrokenReference]]:
        return group_by(self._compared.broken_references, lambda broken: broken.after.ref)

    @cached_property
    def _former_targets(self) -> dict[str, list[TargetName]]:
        """By label, the targets that had the objects which are no longer checked or deployed."""
        names: dict[str, list[TargetName]] = {}
        for loss in self._compared.losses:
            names.setdefault(loss.label, []).append(name_target(loss.before.document))
        return names

    @cached_property
    def _statuses(self) -> Mapping[TargetName, Sequence[tuple[ProjectState, TargetStatus]]]:
        pairs = []
        for state in (self._head, self._base):
            pairs += [(state, status) for status in state.discovery.plan.targets]
        return group_by(pairs, lambda pair: (pair[1].name, pair[1].route))

    @cached_property
    def _base_names(self) -> Mapping[str, Sequence[TargetName]]:
        names = ((status.name, status.route) for status in self._base.discovery.plan.targets)
        return group_by(names, lambda name: name[0])

    @cached_property
    def _lost_variants(self) -> Mapping[str, Sequence[TargetName]]:
        """By their Chart.yaml or kustomization, the standalone targets that only the base has."""
        statuses = self._base.discovery.plan.targets
        kept = {(status.name, status.route) for status in self._head.discovery.plan.targets}
        names = ((status.name, status.route) for status in statuses if not status.declared_by)
        return group_by((name for name in names if name not in kept), lambda name: name[1].file)

    @cached_property
    def _declared_targets(self) -> Mapping[str, Sequence[TargetName]]:
        """The deployed targets that each file declares, or gives Helm values."""
        names: dict[str, list[TargetName]] = {}
        for name, pairs in self._statuses.items():
            for _, status in pairs:
                if status.declared_by:
                    values_files = (layer.file for layer in status.values_layers)
                    for file in (*status.files[-1:], *values_files):
                        names.setdefault(file, []).append(name)
        return names

    @cached_property
    def _base_documents(self) -> dict[object, Document]:
        documents = self._base.documents.values()
        return {_identify_object(item): item for item in documents if isinstance(item, Document)}


def _list_objects(violation: Violation) -> list[ObjectId]:
    objects = [violation.ref.object]
    if violation.affected.evaluated:
        objects.append(violation.affected.evaluated.workload.object.id)
    objects += violation.contributors[:_MAX_VIOLATIONS]
    return list(dict.fromkeys(objects))


def _get_document(obj: ObjectId, state: ProjectState) -> Document | InvalidDocument | None:
    return state.documents.get((obj.source, obj.document))


def _identify_object(document: Document) -> object:
    return name_target(document), get_resource_id(document.data)[1:]


def _list_key_words(path: FieldPath) -> frozenset[str]:
    """Return the words of the last key: `requests` and `memory` for a quota's `requests.memory`."""
    return split_words(str(path[-1]).replace(".", " ")) if path else frozenset()


def _add_parts(words: frozenset[str]) -> frozenset[str]:
    """Add `service` and `port` for `service.port`, and `web` for `apps/web`."""
    parts = set(words)
    for word in words:
        parts |= split_words(word.replace(".", " ").replace("/", " "))
    return frozenset(parts)


def _is_other_resource(field: FieldChange, violation: Violation) -> bool:
    """Return whether a field is a CPU amount and the violation is about memory, or the reverse."""
    own = _list_key_words(field.ref.ref.path) & _RESOURCES
    other = _list_key_words(violation.ref.path) & _RESOURCES
    return bool(own and other) and own != other


def _measure_likeness(field: FieldChange, violation: Violation) -> tuple[bool, int]:
    """Return whether both are about one resource or class, and how much of their paths is equal."""
    path, other = field.ref.ref.path, (*violation.ref.object.root, *violation.ref.path)
    shared = _count_shared_steps(map(str, path), map(str, other))
    words = _list_key_words(path) | {field.field}
    return not words.isdisjoint(_list_key_words(other)), shared


def _count_shared_steps(first: Iterable[str], second: Iterable[str]) -> int:
    """Return the length of the common prefix of two paths."""
    count = 0
    for step, other in zip(first, second, strict=False):
        if step != other:
            break
        count += 1
    return count


def _is_relevant(field: FieldChange, violation: Violation) -> bool:
    """Return whether a changed field can explain a violation, unlike a new image or label."""
    path, other = field.ref.ref.path, violation.ref.path
    has_same_key, shared = _measure_likeness(field, violation)
    is_amount = "resources" in path or (bool(path) and path[-1] in _SCALING_FIELDS)
    is_at_field = bool(other) and shared == len(path)
    is_inside = shared == len(other) and violation.ref.part is not FieldPart.KEY
    is_binding = not _BINDING_FIELDS.isdisjoint(path[1:2])
    return has_same_key or is_amount or is_binding or is_at_field or (bool(other) and is_inside)


def _refers_to(edit: LineEdit, paths: frozenset[str]) -> bool:
    """Return whether a line names one of the paths, from its own directory or from the root."""
    directory = posixpath.dirname(edit.file)
    own = {directory, *iter_parents(directory)}
    for word in edit.words:
        candidates = {join_path(directory, word)}
        if "/" in word:
            candidates.add(join_path("", word.lstrip("/")))
        if not paths.isdisjoint(candidates - own):
            return True
    return False
