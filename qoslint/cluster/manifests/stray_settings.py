"""The settings of a custom resource that its kind's model does not read.

A setting is a CPU or memory amount under `requests` or `limits`, or a `priorityClassName`. The
search subtracts the fields that the model reads in any branch, so that a setting which the operator
overrides, or which belongs to a disabled component, is accounted for.

What remains is misplaced if the model looks for one of its keys nearby, and finds nothing there:

    written      podTemplate.containers[0].resources
    read         podTemplate.spec.containers            unset, so `containers` belongs here

Otherwise the operator may have a field that the model lacks, and the setting is only unchecked.
A setting inside a string, such as a manifest that a workflow step applies, is also unchecked.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from itertools import islice
from typing import NamedTuple

from qoslint.cluster.manifests.kinds import (
    ANY_ITEM,
    ANY_KEY,
    PathPattern,
    WorkloadKind,
    match_path_pattern,
)
from qoslint.cluster.manifests.objects import CONTAINER_LISTS, RESOURCE_LISTS, KubeObject
from qoslint.cluster.manifests.operators import list_read_fields
from qoslint.cluster.manifests.quantities import is_numeric
from qoslint.cluster.manifests.workloads import UNKNOWN_KIND, Workload
from qoslint.core.errors import correct_typo
from qoslint.core.fields import as_mapping
from qoslint.core.span import FieldPath, get_at_path, list_path_prefixes, walk_fields
from qoslint.k8s.api.pod import CPU, MEMORY
from qoslint.renderers.parsing import has_setting

_PRIORITY = "priorityClassName"
_BLOCK_FIELDS = (*RESOURCE_LISTS, "claims")
_MAX_SETTINGS = 100
_MAX_DISTANCE = 2
"""The most levels by which a field is taken to be misplaced."""


class StraySetting(NamedTuple):
    """A field with settings that reach no pod. Paths start at the object."""

    path: FieldPath
    destinations: tuple[FieldPath, ...] = ()
    """The nearest unset fields of that name that the model reads. Empty if there is none."""
    is_text: bool = False
    """Whether the field is a string that contains the settings."""


def find_stray_settings(
    obj: KubeObject, kind: WorkloadKind | None, workloads: Collection[Workload]
) -> list[StraySetting]:
    """Return the outermost fields of an object whose settings no model reads.

    The inside of a PodSpec is left to `analysis.misplaced_fields`. If the object is unchecked as a
    whole, only the fields that belong in one of its kind's pod templates are returned.
    """
    is_modeled = kind is not None and bool(kind.roles or kind.templates or kind.resources)
    is_unchecked = any(map(_is_unchecked, workloads))
    if not (is_modeled or workloads) or not all(item.is_custom for item in workloads):
        return []
    if is_unchecked and not (kind and kind.templates):
        return []
    used = {path for item in workloads if item.built for path in item.built.origins.values()}
    pod_fields = {path for item in workloads if not item.built for path in _list_pod_fields(item)}
    settings = []
    for path in _iter_settings(obj):
        if path not in used and pod_fields.isdisjoint(list_path_prefixes(path)):
            settings.append(path)
    if not settings:
        return []  # The usual case, which need not evaluate the model again.
    model = _ModelFields(obj, kind, used)
    unread = islice((path for path in settings if not model.reads(path)), _MAX_SETTINGS)
    strays = dict.fromkeys(map(model.find_stray, unread))
    return [stray for stray in strays if stray.destinations or not is_unchecked]


def _is_unchecked(workload: Workload) -> bool:
    if workload.unknown_pods:
        return True
    # A model builds a pod without containers if an object that it needs was not found.
    return workload.built is not None and not workload.pod_spec.get("containers")


def _list_pod_fields(workload: Workload) -> list[FieldPath]:
    """Return the PodSpec, or only its usual fields if it was found by convention."""
    if workload.unknown_pods:
        return []
    if UNKNOWN_KIND not in workload.tags:
        return [workload.spec_path]
    return [(*workload.spec_path, name) for name in (*CONTAINER_LISTS, "resources", _PRIORITY)]


def is_setting(path: FieldPath, value: object) -> bool:
    """Return whether a field is a CPU or memory request or limit, or a `priorityClassName`."""
    if path[-1] == _PRIORITY:
        return isinstance(value, str) and value != ""
    is_amount = path[-1] in (CPU, MEMORY) and len(path) > 1 and path[-2] in RESOURCE_LISTS
    return is_amount and is_numeric(value)


def _iter_settings(obj: KubeObject) -> Iterator[FieldPath]:
    for path, value in walk_fields({**obj.data, "status": None}):
        # The annotations can hold a copy of the object.
        if is_setting(path, value) or (path[0] != "metadata" and _has_text_settings(value)):
            yield path


def _has_text_settings(value: object) -> bool:
    return isinstance(value, str) and "\n" in value and has_setting(value)


def _is_within(path: FieldPath, parent: FieldPath) -> bool:
    return path[: len(parent)] == parent


class _ModelFields:
    """The fields that a kind's model reads in one object, whether or not they are set."""

    def __init__(self, obj: KubeObject, kind: WorkloadKind | None, used: set[FieldPath]) -> None:
        self._data = obj.data
        self._listed: set[FieldPath] = set()
        """The fields that the kind's definition names as settings."""
        fields = set(used)
        if kind is not None:
            for pattern in (*kind.resources, *kind.priority_class):
                self._listed.update(self._expand(pattern))
            for template in kind.templates:
                for spec in self._expand(template.spec):
                    fields.update((*spec, name) for name in (*CONTAINER_LISTS, _PRIORITY))
            fields |= list_read_fields(obj, kind)
        self._fields = {prefix for path in fields for prefix in list_path_prefixes(path)}
        self._branches = {path[:-1] for path in self._fields if path[-1] not in _BLOCK_FIELDS}
        self._by_name: dict[object, list[FieldPath]] = {}
        for path in sorted(self._fields | self._listed, key=str):
            self._by_name.setdefault(path[-1], []).append(path)
            if self._is_block(path):
                for name in RESOURCE_LISTS:
                    self._by_name.setdefault(name, []).append((*path, name))

    def _expand(self, pattern: PathPattern) -> Iterator[FieldPath]:
        """Yield the paths of a pattern, of which only the wildcards have to exist."""
        wildcards = [index for index, step in enumerate(pattern) if step in (ANY_ITEM, ANY_KEY)]
        end = max(wildcards, default=-1) + 1
        for path, _ in match_path_pattern(self._data, pattern[:end]):
            yield (*path, *pattern[end:])

    def _is_block(self, path: FieldPath) -> bool:
        """Return whether the model takes the field as a whole, for its requests and limits."""
        is_named = any("resource" in str(step).lower() for step in path[-2:])
        is_whole = path in self._fields and path not in self._branches
        return is_named and (is_whole or path in self._listed)

    def reads(self, setting: FieldPath) -> bool:
        """Return whether a setting can reach a pod, if not with the present values."""
        if setting in self._fields or setting in self._listed:
            return True
        return setting[-1] != _PRIORITY and self._is_block(setting[:-2])

    def find_stray(self, setting: FieldPath) -> StraySetting:
        """Return the outermost field around a setting that has a place, or else its block."""
        if _has_text_settings(get_at_path(self._data, setting)):
            return StraySetting(setting, is_text=True)
        for path in list_path_prefixes(setting):
            if path not in self._fields and (destinations := self._find_destinations(path)):
                return StraySetting(path, destinations)
        return StraySetting(setting if setting[-1] == _PRIORITY else setting[:-2] or setting[:1])

    def _find_destinations(self, path: FieldPath) -> tuple[FieldPath, ...]:
        name = path[-1]
        if not isinstance(name, str):
            return ()
        if name not in self._by_name:
            name = correct_typo(name, ("resources", *CONTAINER_LISTS)) or name
        is_block = not as_mapping(get_at_path(self._data, path)).keys().isdisjoint(RESOURCE_LISTS)
        by_distance: dict[int, list[FieldPath]] = {}
        for other in dict.fromkeys(self._by_name.get(name, ())):
            distance = _measure_distance(path[:-1], other[:-1])
            if distance > _MAX_DISTANCE or get_at_path(self._data, other):
                continue
            # Some operators have a `resources` with one block per component.
            if name in RESOURCE_LISTS or self._is_block(other) == is_block:
                by_distance.setdefault(distance, []).append(other)
        if by_distance:
            return tuple(by_distance[min(by_distance)])
        return self._find_other_names(path) if is_block and name == "resources" else ()

    def _find_other_names(self, path: FieldPath) -> tuple[FieldPath, ...]:
        """Return the only block beside a `resources`, such as Tekton's `computeResources`."""
        blocks = [item for item in self._fields if item[:-1] == path[:-1] and self._is_block(item)]
        return tuple(blocks) if len(blocks) == 1 and not get_at_path(self._data, blocks[0]) else ()


def _measure_distance(parent: FieldPath, other: FieldPath) -> int:
    """Count the keys between a mapping and one above or below it.

    A field that moves out of a list item would size other pods, so that is too far.
    """
    if _is_within(other, parent):
        return sum(isinstance(step, str) for step in other[len(parent) :])
    steps = parent[len(other) :]
    if _is_within(parent, other) and all(isinstance(step, str) for step in steps):
        return len(steps)
    return _MAX_DISTANCE + 1
