"""The sharers of a line: everything that an edit of a request or limit would reach.

A Helm value, a patch with `target: {kind: Deployment}`, a YAML anchor, or a base that is included
twice gives one line to several containers. To find out which, each place gets a unique amount, and
the project is rendered again. Nothing is written to disk.

    values.yaml:4  memory: 70001Mi    web gets 70001Mi, and so does worker: they share the line
                                      cache gets 35000Mi: a template computes it from the line

`--fix` and `explain` both use this search, first to choose the narrowest place for an amount.
`explain` then names the sharers that remain.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

from qoslint.analysis.priorities import PRIORITY_CLASS_PATH
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.manifests.objects import RESOURCE_LISTS, iter_authored_containers
from qoslint.core.fields import get_str
from qoslint.core.results.findings import FieldRef, Location
from qoslint.core.span import FieldPath, get_at_path, walk_fields
from qoslint.fixing.project_sizes import ProjectSizes, Readmit, list_inputs
from qoslint.fixing.resizing.bounds import OtherChange, SizeBounds
from qoslint.fixing.resizing.patches import Destination, PatchWriter
from qoslint.k8s.api.pod import CPU
from qoslint.source.document import Document, LocationQuery, Source
from qoslint.source.edit.changes import UnsafeEditError
from qoslint.source.edit.fields import SourceField
from qoslint.source.locations import locate_refs

_FIRST_SENTINEL = 70_001


class PodField(NamedTuple):
    """A request, limit or priority class of a workload, by its path in the PodSpec."""

    evaluated: EvaluatedWorkload
    path: FieldPath

    @property
    def container(self) -> str | None:
        """The name of the container, or None for a field of the pod itself."""
        return get_str(get_at_path(self.evaluated.workload.pod_spec, self.path[:2]), "name") or None

    @property
    def ref(self) -> FieldRef:
        """The field of the rendered object."""
        return self.evaluated.workload.field_ref(self.path)


@dataclass(frozen=True)
class Reach:
    """What changes in a project if some places get new values."""

    bounds: SizeBounds
    values: Mapping[Destination, str]
    after: ProjectSizes
    """The project with those values that can be written."""

    @cached_property
    def changes(self) -> dict[PodField, str]:
        """Each field that differs, with its new value, or "" if it has none."""
        before, changes = self.bounds.sizes, {}
        for key, evaluated in before.workloads.items():
            is_copy = evaluated.workload.object.document in before.copies
            if is_copy or key not in self.after.workloads:
                continue
            old, new = _index_settings(evaluated), _index_settings(self.after.workloads[key])
            for path in old | new:
                if old.get(path) != new.get(path):
                    changes[PodField(evaluated, path)] = new.get(path, "")
        return changes

    def list_pod_fields(self, place: Destination | None) -> list[PodField]:
        """Return the fields that get the value of a place."""
        if place is None:
            return []
        return [field for field, value in self.changes.items() if value == self.values[place]]

    def list_computed_fields(self) -> list[PodField]:
        """Return the fields that change to a value of no place, such as half of one."""
        written = set(self.values.values())
        return [field for field, value in self.changes.items() if value not in written]

    def list_other_objects(self, place: Destination | None) -> list[OtherChange]:
        """Return where the value of a place arrives in objects whose pods do not change."""
        if place is None:
            return []
        return [item for item in self._other_changes if item.value == self.values[place]]

    def count_blocks(self, place: Destination, built: LocationQuery) -> int:
        """Return how many blocks get the value of a place, in the build that has a given amount.

        The count is 0 if the place has no effect, cannot be edited, or breaks the build.
        A variable that repeats the amount has another key than `cpu` or `memory`, and is left out.
        """
        key = built.document.source.id, built.path[-1], self.values[place]
        return len(self._blocks.get(key, ()))

    def is_overridden(self, query: LocationQuery) -> bool:
        """Return whether a field keeps its old value, although values were written."""
        old = query.document
        new = self.after.documents.get((old.source.id, old.number))
        if self.after is self.bounds.sizes or not isinstance(new, Document):
            return False
        return get_at_path(new.data, query.path) == get_at_path(query.data, query.path)

    @cached_property
    def _other_changes(self) -> list[OtherChange]:
        resized = {field.evaluated.workload.object.document for field in self.changes}
        changes = self.bounds.iter_other_changes(self.after)
        return [item for item in changes if item.document not in resized]

    @cached_property
    def _blocks(self) -> dict[tuple[str, object, str], set[tuple[int, FieldPath]]]:
        """The blocks that have one of the values, by build, last key and value."""
        written = set(self.values.values())
        blocks: dict[tuple[str, object, str], set[tuple[int, FieldPath]]] = {}
        for (build, number), document in self.after.documents.items():
            old = self.bounds.sizes.documents.get((build, number))
            if not isinstance(document, Document):
                continue
            if isinstance(old, Document) and old.data == document.data:
                continue
            for path, value in walk_fields(document.data):
                if isinstance(value, str) and value in written:
                    blocks.setdefault((build, path[-1], value), set()).add((number, path[:-2]))
        return blocks


class SharerSearch:
    """The search in one state of the project."""

    def __init__(self, bounds: SizeBounds, patches: PatchWriter, readmit: Readmit) -> None:
        """Store the arguments. Nothing is rendered yet."""
        self.bounds = bounds
        self.patches = patches
        self._readmit = readmit

    def trace(self, resources: Mapping[Destination, object]) -> Reach:
        """Give each place a unique amount of its resource, such as `cpu`, and render again."""
        sentinels = {}
        for number, (place, resource) in enumerate(resources.items(), _FIRST_SENTINEL):
            sentinels[place] = f"{number}m" if resource == CPU else f"{number}Mi"
        return self.try_values(sentinels)

    def try_values(self, values: Mapping[Destination, str]) -> Reach:
        """Render again with those of the values that can be written."""
        writable = {
            place: value for place, value in values.items() if self._can_write(place, value)
        }
        texts: Mapping[str, str] = {}
        with suppress(UnsafeEditError):
            texts = self.patches.write_values(writable)
        return Reach(self.bounds, values, self._readmit(texts) if texts else self.bounds.sizes)

    def count_blocks(self, fields: Mapping[LocationQuery, SourceField]) -> dict[LocationQuery, int]:
        """Return, for each amount of a built object, how many blocks of that build share it."""
        reach = self.trace({field: built.path[-1] for built, field in fields.items()})
        return {built: reach.count_blocks(field, built) for built, field in fields.items()}

    def _can_write(self, place: Destination, value: str) -> bool:
        try:
            if isinstance(place, SourceField):
                self.patches.write_values({place: value})
        except UnsafeEditError:
            return False
        return True

    def iter_readers(
        self, line: Location, setting: FieldPath, edited_file: str, source: Source
    ) -> Iterator[PodField]:
        """Yield the fields that come from a line which cannot be tried, as in a template.

        The source maps answer, for the workloads that read `edited_file` or are in
        `source`. `setting` is a path in a container's `resources`, or else in the PodSpec.
        """
        if line.remote_file and not line.values_key:
            return  # Only a patch can change the value.
        sizes, fields = self.bounds.sizes, []
        for evaluated in sizes.workloads.values():
            is_reader = edited_file in list_inputs(evaluated) and not line.remote_file
            is_sibling = evaluated.workload.object.document.source.id == source.id
            if not (is_reader or is_sibling):
                continue
            if setting[0] in RESOURCE_LISTS:
                for path, _ in iter_authored_containers(evaluated.workload.pod_spec):
                    fields.append(PodField(evaluated, (*path, "resources", *setting)))
            else:
                fields.append(PodField(evaluated, setting))
        locations = locate_refs((item.ref for item in fields), sizes.documents)
        for item in fields:
            at = locations[item.ref]
            if (at.file, at.span, at.values_key) == (line.file, line.span, line.values_key):
                yield item


def _index_settings(evaluated: EvaluatedWorkload) -> dict[FieldPath, str]:
    settings = {}
    for path, value in walk_fields(evaluated.workload.pod_spec):
        is_amount = len(path) > 2 and path[-3] == "resources" and path[-2] in RESOURCE_LISTS
        if (is_amount and path[0] != "volumes") or path == PRIORITY_CLASS_PATH:
            settings[path] = str(value or "")
    return settings
