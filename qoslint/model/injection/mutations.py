"""The common form of all policies: a matcher, and assignments or an unknown effect.

Each policy format is flattened into field writes. Irrelevant writes are dropped, literal ones
become assignments, and any other makes the effect unknown.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from qoslint.core.findings import FieldRef
from qoslint.core.span import FieldPath
from qoslint.k8s.admission.assignments import (
    POD_ATTRIBUTES,
    Assignment,
    PodAssignment,
    ResourceAssignment,
)
from qoslint.k8s.api.pod import ResourceList
from qoslint.k8s.api.quantity import QuantityError, quantity_from_json
from qoslint.model.injection.matching import POD_SPEC, TEMPLATE_SPEC, Matcher
from qoslint.model.manifests.objects import CONTAINER_LISTS, KubeObject
from qoslint.model.manifests.placeholders import has_placeholder

UNKNOWN_CONTAINER = "?"
"""A path segment for containers that are not selected by name."""

_SPEC_PATHS = (("spec", "jobTemplate", *TEMPLATE_SPEC), TEMPLATE_SPEC, POD_SPEC)
_RELEVANT_FIELDS = frozenset({*POD_ATTRIBUTES, "resources", "overhead"})
_IRRELEVANT_FIELDS = frozenset(
    {"metadata", "nodeSelector", "volumes", "volumeClaimTemplates", "ephemeralContainers"}
)
_MAX_WRITES = 1000
_MAX_ASSIGNMENTS = 30


class UnsupportedMutationError(ValueError):
    """A mutation is not a list of literal assignments."""


class PolicyContext(NamedTuple):
    """The policy objects of a cluster by group and kind, and whether the set is complete."""

    by_kind: Mapping[tuple[str, str], tuple[KubeObject, ...]]
    complete: bool


class FieldWrite(NamedTuple):
    """A value that replaces a field of the admitted object. None removes the field.

    In `path`, a container list is followed by a name, `*` or `UNKNOWN_CONTAINER`.
    """

    path: tuple[str, ...]
    value: object
    overwrite: bool = True


class MutatingPolicy(NamedTuple):
    """A policy rule or webhook that may change pods."""

    name: str
    description: str
    """A clause that describes the mutation, for when its effect is unknown."""
    ref: FieldRef
    match: Matcher
    uses_namespace_labels: bool = False
    """Whether it selects on namespace labels other than the name."""
    unrestricted: bool = True
    """Whether it may change any field, rather than only add containers."""
    assignments: tuple[Assignment, ...] = ()
    """Empty if the effect is unknown."""
    spec_path: FieldPath = POD_SPEC
    """The expected path of the PodSpec in a matching object."""
    autogen_kinds: frozenset[str] = frozenset()
    """The controllers whose pod templates it treats as pods."""


def compile_writes(policy: MutatingPolicy, writes: Iterable[FieldWrite]) -> list[MutatingPolicy]:
    """Return one policy for each PodSpec path with relevant writes.

    It has no assignments if a write is not literal or `writes` raises UnsupportedMutationError.
    """
    by_root: dict[FieldPath, list[Assignment]] = {}
    try:
        for count, write in enumerate(writes):
            if count > _MAX_WRITES:
                return [policy]
            if _is_relevant(write.path):
                root = next((path for path in _SPEC_PATHS if write.path[: len(path)] == path), ())
                relative = write._replace(path=write.path[len(root) :])
                by_root.setdefault(root, []).extend(_convert_write(relative))
    except (UnsupportedMutationError, QuantityError):
        return [policy]
    if sum(map(len, by_root.values())) > _MAX_ASSIGNMENTS:
        return [policy]
    return [
        policy._replace(spec_path=root, assignments=tuple(assignments))
        for root, assignments in by_root.items()
    ]


def _is_relevant(path: tuple[str, ...]) -> bool:
    for index, key in enumerate(path):
        if key in CONTAINER_LISTS:
            return path[index + 2 : index + 3] in ((), ("resources",), ("restartPolicy",))
        if key in _IRRELEVANT_FIELDS:
            return False
        if key in _RELEVANT_FIELDS or has_placeholder(key):
            return True
    return any(root[: len(path)] == path for root in _SPEC_PATHS)


def _convert_write(write: FieldWrite) -> Iterator[Assignment]:
    path, value, overwrite = write
    if UNKNOWN_CONTAINER in path or any(map(has_placeholder, path)):
        raise UnsupportedMutationError
    in_container = bool(path) and path[0] in CONTAINER_LISTS
    match path:
        case ("priority" | "preemptionPolicy" as field,) if value is None:
            yield PodAssignment(field, None, overwrite)
        case ("priority",) if type(value) is int:
            yield PodAssignment("priority", value, overwrite)
        case ("priorityClassName" | "preemptionPolicy" | "runtimeClassName" as field,) if (
            isinstance(value, str) and not has_placeholder(value) and "$(" not in value
        ):
            yield PodAssignment(field, value, overwrite)
        case (_, _, "resources") if in_container and overwrite and isinstance(value, dict):
            for key in ("requests", "limits"):
                yield from _convert_write(FieldWrite((*path, key), value.get(key, {})))
        case (containers, name, "resources", "requests" | "limits" as field) if (
            in_container and isinstance(value, dict) and not any("(" in key for key in value)
        ):
            amounts = ResourceList((key, quantity_from_json(item)) for key, item in value.items())
            yield ResourceAssignment(containers, name, field, "*", amounts, overwrite)
        case (containers, name, "resources", "requests" | "limits" as field, resource) if (
            in_container and value is not None
        ):
            quantity = quantity_from_json(value)
            yield ResourceAssignment(containers, name, field, resource, quantity, overwrite)
        case _:
            raise UnsupportedMutationError
