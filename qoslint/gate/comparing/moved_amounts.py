"""The amounts that a change leaves written, but moves out of the reach of their container.

No cause is looked for. An amount has slipped if its container gets none or less, and either

    one key above it is renamed, added or removed, and nothing gets it from there, or
    it is now under the pod's own `resources`.

Wider rules block deliberate changes, such as choosing another size or omitting CPU limits.
"""

from __future__ import annotations

from bisect import bisect
from collections.abc import Iterator, Sequence
from functools import cache, cached_property

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.manifests.objects import RESOURCE_LISTS
from qoslint.core.results.findings import FieldRef, Location
from qoslint.core.span import FieldPath, get_at_path, get_line_span, walk_fields
from qoslint.diff.records import ChangedSetting, KeyMove, WorkloadChange
from qoslint.gate.comparing.files import ChangedFiles
from qoslint.gate.comparing.written_values import (
    FileValues,
    WrittenValue,
    compare_texts,
    is_same_setting,
)
from qoslint.project.selection.types import TargetName, name_target
from qoslint.project.state import ProjectState
from qoslint.source.files.encoding import find_misencoded_line
from qoslint.source.locations import locate_refs
from qoslint.source.syntax.stream import split_documents


def is_moved_to_pod(item: ChangedSetting) -> bool:
    """Return whether the pod's own `resources` newly have an amount that a container had."""
    if not item.edit.container:
        return False
    path = ("resources", *item.edit.setting)
    old, new = (get_at_path(side.workload.pod_spec, path) for side in (item.before, item.after))
    return new != old and is_same_setting(str(new), item.edit.before)


class MovedAmounts:
    """The search for the place to which a change moves an amount in its file."""

    def __init__(
        self,
        changes: Sequence[WorkloadChange],
        base: ProjectState,
        head: ProjectState,
        files: ChangedFiles,
    ) -> None:
        """Store both revisions. Nothing is parsed yet."""
        self._changes, self._base, self._head, self._files = changes, base, head, files
        self._is_newly_used = cache(self._has_new_user)

    def is_deleted(self, item: ChangedSetting, old: Location) -> bool:
        """Return whether the amount on a line that the change replaces is gone from its file."""
        if find_misencoded_line(self._head.loader.tree, old.file):
            return False  # Nothing shows what the file has now.
        values = self._read_values(old.file)
        if values is None:  # A template has no parsed values, so its deleted line decides.
            return True
        removed = _list_removed(values, item, old)
        return any(_find_moved_copy(values, value) is None for value in removed)

    def find(self, item: ChangedSetting, old: Location) -> tuple[KeyMove, Location] | None:
        """Return how the amount at `old` slipped, and the line of the key at fault.

        This may render the head again.
        """
        file = self._files.find_successor(old.file)
        if not (item.edit.container and file and self._files.is_edited(file)):
            return None
        values = self._read_values(old.file)
        if values is None:
            return None
        target = name_target(item.after.workload.object.document)
        for value in _list_removed(values, item, old):
            new = _find_moved_copy(values, value)
            if new is None or self._is_newly_used(file, new, target):
                continue
            is_new_key = all(other.keys != new.keys for other in values.base)
            if not (is_new_key and self._is_read(file, new, values)):
                move = KeyMove(value.keys, new.keys)
                return move, self._locate_key(file, new.key_lines, move.depth)
        return None

    def _locate_key(self, file: str, key_lines: Sequence[int], depth: int) -> Location:
        """Return the edited key. If the change only deletes one, return the key above it."""
        written = self._files.index_edits(file).written
        line = next(filter(written.__contains__, key_lines[depth:]), key_lines[max(depth - 1, 0)])
        return Location(file, get_line_span(self._head.read_text(file) or "", line))

    def _read_values(self, old_file: str) -> FileValues | None:
        """Return the values of a file of the base, or None if either revision does not parse."""
        file = self._files.find_successor(old_file)
        old_text, new_text = self._base.read_text(old_file), file and self._head.read_text(file)
        return compare_texts(old_text or "", new_text or "")

    def _has_new_user(self, file: str, value: WrittenValue, target: TargetName) -> bool:
        """Return whether a request or limit newly has an amount, and may have it from the move.

        A workload of another target, or a new one, counts only if it reads the edited document.
        """
        refs = []
        for change in self._changes:
            had = {path for path, _ in _iter_fields_with(value.text, change.before)}
            for path, ref in _iter_fields_with(value.text, change.after):
                if path in had:
                    continue
                if change.before and name_target(change.subject.workload.object.document) == target:
                    return True
                refs.append(ref)
        starts = [chunk.line for chunk in split_documents(self._head.read_text(file) or "")]
        for location in locate_refs(refs, self._head.documents).values():
            is_beside = bisect(starts, location.span.start.line) == bisect(starts, value.line)
            if not location.exact or (location.file == file and is_beside):
                return True
        return False

    def _is_read(self, file: str, value: WrittenValue, values: FileValues) -> bool:
        """Return whether a request or limit comes from a value, and not from an alias of it."""
        refs = [ref for item in self._affected for _, ref in _iter_fields_with(value.text, item)]
        for location in locate_refs(refs, self._head.documents).values():
            is_on_line = (location.file, location.span.start.line) == (file, value.line)
            if not (is_on_line and value.has_key(location.values_key)):
                continue
            # The key `resources` is also the end of the key `job.resources` of an alias.
            aliases = (item for item in values.head if item.line == value.line)
            sizes = (len(item.keys) for item in aliases if item.has_key(location.values_key))
            if not location.values_key or len(value.keys) == min(sizes):
                return True
        return False

    @cached_property
    def _affected(self) -> list[EvaluatedWorkload]:
        return [item for cluster in self._head.clusters for item in cluster.workloads]


def _list_removed(values: FileValues, item: ChangedSetting, old: Location) -> list[WrittenValue]:
    """Return the old amount, if its keys no longer have it. Its line can have other amounts too."""
    on_line = (value for value in values.removed if value.line == old.span.start.line)
    removed = [value for value in on_line if is_same_setting(value.text, item.edit.before)]
    for key in (old.values_key, item.edit.setting):
        if own := [value for value in removed if key and value.has_key(key)]:
            return own
    return removed


def _find_moved_copy(values: FileValues, old: WrittenValue) -> WrittenValue | None:
    """Return the place to which a slip takes a removed value, unless the two only look alike.

    A key that is renamed, added or removed moves the whole block below it. If the rest of
    `web.resources` stays, an equal limit under `mailer.resources` is another limit.
    """
    new = values.find_successor(old)
    if new is None:
        return None
    depth = KeyMove(old.keys, new.keys).depth
    block_depth = depth + 1 if len(new.keys) > len(old.keys) else depth + 2
    old_block = _list_block(values.base, old, block_depth)
    if not set(values.removed).issuperset(old_block):
        return None
    key = old.keys[: depth + 1]
    is_key_gone = _count_key(values.head, key) < _count_key(values.base, key)
    if is_key_gone or len(new.keys) != len(old.keys):
        return new
    # A key that is still there was not renamed, but a line above a block can give it to another.
    if len(old.keys) == block_depth and old.keys[-2] not in RESOURCE_LISTS:
        # A single value, such as `web.cpuLimit`, is no block, unless a sibling moves with it.
        kept_keys = {item.keys for item in values.head}
        gone = [item for item in values.removed if item.keys not in kept_keys or item == old]
        before = _index_block(_list_block(gone, old, depth + 1), depth + 1)
        after = _index_block(_list_block(values.added, new, depth + 1), depth + 1)
        return new if len(before.items() & after.items()) > 1 else None
    before = _index_block(old_block, block_depth)
    after = _index_block(_list_block(values.head, new, block_depth), block_depth)
    # The change may also edit one amount of the block.
    is_same = before.keys() == after.keys() and len(before.items() - after.items()) <= 1
    return new if is_same else None


def _index_block(block: Sequence[WrittenValue], depth: int) -> dict[tuple[str, ...], str]:
    return {item.keys[depth:]: item.text for item in block}


def _list_block(
    values: Sequence[WrittenValue], member: WrittenValue, depth: int
) -> list[WrittenValue]:
    """Return the values under the first keys of `member`. The lines tell list items apart."""
    block = member.keys[:depth], member.key_lines[:depth]
    return [item for item in values if (item.keys[:depth], item.key_lines[:depth]) == block]


def _count_key(values: Sequence[WrittenValue], key: tuple[str, ...]) -> int:
    return len({item.key_lines[: len(key)] for item in values if item.keys[: len(key)] == key})


def _iter_fields_with(
    amount: str, evaluated: EvaluatedWorkload | None
) -> Iterator[tuple[FieldPath, FieldRef]]:
    """Yield each request or limit with an amount, by a path that names its container."""
    if evaluated is None:
        return
    workload = evaluated.workload
    if evaluated.effective is None:  # Any block of the object may size a container.
        for path, value in walk_fields(workload.object.data):
            if len(path) > 1 and path[-2] in RESOURCE_LISTS and is_same_setting(str(value), amount):
                yield path, workload.object.field_ref(path)
        return
    for container_path, container in evaluated.effective.authored.containers_with_paths():
        block = (*container_path, "resources")
        for path, value in walk_fields(get_at_path(workload.pod_spec, block)):
            if path[0] in RESOURCE_LISTS and is_same_setting(str(value), amount):
                yield (container.name, *path), workload.field_ref((*block, *path))
