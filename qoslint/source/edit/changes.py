"""Requested changes to a JSON value, and verification of their result."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import NamedTuple, TypeAlias

from qoslint.core.results.findings import EditValue
from qoslint.core.span import FieldPath


class UnsafeEditError(Exception):
    """A change that cannot be applied to the text safely."""


class NewValue(NamedTuple):
    """The new value of a field."""

    value: EditValue


DELETE = NewValue({"": None})
"""Sentinel that removes a field. Compared by identity."""

ChangeTree: TypeAlias = dict[str | int, "ValueChange"]
ValueChange: TypeAlias = ChangeTree | NewValue
"""Either nested changes by key or index, or a replacement value."""


def build_change_tree(edits: Iterable[tuple[FieldPath, NewValue]]) -> ChangeTree:
    """Combine (path, value) edits into a tree. Raise UnsafeEditError if they conflict."""
    root: ChangeTree = {}
    for path, value in edits:
        if not path:
            raise UnsafeEditError
        *parents, last = path
        subtree = root
        for step in parents:
            child = subtree.setdefault(step, {})
            if isinstance(child, NewValue):
                raise UnsafeEditError
            subtree = child
        if subtree.setdefault(last, value) is not value and not _is_same_change(
            subtree[last], value
        ):
            raise UnsafeEditError
    return root


def _is_same_change(left: ValueChange, right: NewValue) -> bool:
    if left is DELETE or right is DELETE or not isinstance(left, NewValue):
        return False
    return is_json_equal(left.value, right.value)


def build_new_value(change: ValueChange) -> EditValue:
    """Return the value to insert for a missing field, or `DELETE.value` if there is none."""
    if isinstance(change, NewValue):
        return change.value
    mapping: dict[str, EditValue] = {}
    for key, subtree in change.items():
        if isinstance(key, int):
            raise UnsafeEditError
        value = build_new_value(subtree)
        if value is not DELETE.value:
            mapping[key] = value
    return mapping or DELETE.value


def is_json_equal(left: object, right: object) -> bool:
    """Compare JSON values strictly: 1 equals neither true nor 1.0."""
    if isinstance(left, Mapping) and isinstance(right, Mapping):
        return left is right or (
            left.keys() == right.keys()
            and all(is_json_equal(left[key], right[key]) for key in left)
        )
    if isinstance(left, str):
        return left == right
    if type(left) is not type(right):
        return False
    if isinstance(left, list) and isinstance(right, list):
        return left is right or (len(left) == len(right) and all(map(is_json_equal, left, right)))
    return left == right


def is_change_applied(change: ValueChange, before: object, after: object) -> bool:
    """Return whether `after` differs from `before` by exactly `change`."""
    if isinstance(change, NewValue):
        return change is not DELETE and is_json_equal(change.value, after)
    if not change:
        return is_json_equal(before, after)
    if isinstance(before, list):
        return isinstance(after, list) and _is_applied_to_list(change, before, after)
    return isinstance(after, dict) and _is_applied_to_mapping(change, before, after)


def _is_applied_to_list(change: ChangeTree, before: list[object], after: list[object]) -> bool:
    if any(not isinstance(step, int) or not 0 <= step < len(before) for step in change):
        return False
    retained = [index for index in range(len(before)) if change.get(index) is not DELETE]
    return len(retained) == len(after) and all(
        is_change_applied(change.get(index, {}), before[index], new)
        for index, new in zip(retained, after, strict=True)
    )


def _is_applied_to_mapping(change: ChangeTree, before: object, after: dict[str, object]) -> bool:
    if before is None:
        before = {}
    if not isinstance(before, dict):
        return False
    added: dict[str | int, EditValue] = {
        key: build_new_value(change[key]) for key in change if key not in before
    }
    added = {key: value for key, value in added.items() if value is not DELETE.value}
    retained = {key for key in before if change.get(key) is not DELETE}
    return (
        after.keys() == retained | added.keys()
        and all(is_change_applied(change.get(key, {}), before[key], after[key]) for key in retained)
        and all(is_json_equal(value, after[str(key)]) for key, value in added.items())
    )
